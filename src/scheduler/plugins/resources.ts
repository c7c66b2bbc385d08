import { amountNamed, type Amounts } from '../state/amounts.ts';
import { fields, integer, list, text, type Decoder } from '../config/decoders.ts';
import { ConfigurationError } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';

/** A resource to score, as specified in a KubeSchedulerConfiguration. */
export interface ResourceSpec {
  readonly name: string;
  /** The resource's scoring weight, from 1 to 100. Defaults to 1. */
  readonly weight?: number;
}

const resourceFields = fields({ name: text, weight: integer(1, 100) });

export const resourceSpecs: Decoder<readonly ResourceSpec[]> = list((value, field) => {
  const { name, ...weight } = resourceFields(value, field);
  if (name === undefined) throw new ConfigurationError(`${field}.name`, 'is required');
  return { name, ...weight };
});

export const cpuAndMemory: readonly ResourceSpec[] = [{ name: 'cpu' }, { name: 'memory' }];

/** A node's capacity of one resource, the amount already requested on it, and the pod's request. */
export interface ResourceUse {
  readonly capacity: number;
  readonly used: number;
  readonly podRequest: number;
}

/**
 * Returns the usage of one resource. Returns undefined if the node has none, or if it is a scalar resource
 * that the pod does not request (resource_allocation.go). `withDefaults` counts 100m and 200 MiB for
 * containers without CPU and memory requests.
 */
export function resourceUse(
  pod: PodShape,
  node: NodeView,
  name: string,
  withDefaults: boolean,
): ResourceUse | undefined {
  const capacity = amountOf(node.allocatable, name);
  if (capacity === 0) return undefined;
  if (withDefaults && name === 'cpu') {
    return { capacity, used: node.scoredRequested.milliCpu, podRequest: pod.scoredRequests.milliCpu };
  }
  if (withDefaults && name === 'memory') {
    return { capacity, used: node.scoredRequested.memoryBytes, podRequest: pod.scoredRequests.memoryBytes };
  }
  const podRequest = amountOf(pod.requests, name);
  return podRequest === 0 && isScalarResource(name)
    ? undefined
    : { capacity, used: amountOf(node.requested, name), podRequest };
}

export function amountOf(amounts: Amounts, name: string): number {
  switch (name) {
    case 'cpu':
      return amounts.milliCpu;
    case 'memory':
      return amounts.memoryBytes;
    // The pod limit is a count, not a resource that pods request.
    case 'pods':
      return 0;
    default:
      return amountNamed(amounts.others, name);
  }
}

/**
 * Reports whether the resource is a Kubernetes scalar resource: extended, huge pages or attachable volumes.
 */
function isScalarResource(name: string): boolean {
  return name.includes('/') || name.startsWith('hugepages-') || name.startsWith('attachable-volumes-');
}
