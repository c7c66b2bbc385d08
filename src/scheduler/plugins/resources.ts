import { amountNamed, type Amounts } from '../state/amounts.ts';
import { fields, integer, list, text, type Decoder } from '../config/decoders.ts';
import { ConfigurationError } from '../framework.ts';
import type { NodeView } from '../state/node-view.ts';
import type { PodShape } from '../state/pod-view.ts';

/** A resource that a plugin scores, as KubeSchedulerConfiguration names it. */
export interface ResourceSpec {
  readonly name: string;
  /** 1 to 100; 1 if absent. */
  readonly weight?: number;
}

const resourceFields = fields({ name: text, weight: integer(1, 100) });

export const resourceSpecs: Decoder<readonly ResourceSpec[]> = list((value, field) => {
  const { name, ...weight } = resourceFields(value, field);
  if (name === undefined) throw new ConfigurationError(`${field}.name`, 'is required');
  return { name, ...weight };
});

export const cpuAndMemory: readonly ResourceSpec[] = [{ name: 'cpu' }, { name: 'memory' }];

/** How much of a resource the node has, how much of it is requested there, and how much the pod adds. */
export interface ResourceUse {
  readonly capacity: number;
  readonly used: number;
  readonly asked: number;
}

/**
 * Of one resource; undefined if it does not count: the node has none, or it is a device that the pod does not ask for
 * (resource_allocation.go). `withDefaults` counts 100m and 200 MiB for containers that leave out CPU and memory.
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
    return { capacity, used: node.scoredRequested.milliCpu, asked: pod.scoredRequests.milliCpu };
  }
  if (withDefaults && name === 'memory') {
    return { capacity, used: node.scoredRequested.memoryBytes, asked: pod.scoredRequests.memoryBytes };
  }
  const asked = amountOf(pod.requests, name);
  return asked === 0 && isDevice(name)
    ? undefined
    : { capacity, used: amountOf(node.requested, name), asked };
}

export function amountOf(amounts: Amounts, name: string): number {
  switch (name) {
    case 'cpu':
      return amounts.milliCpu;
    case 'memory':
      return amounts.memoryBytes;
    // How many pods a node takes is no amount of anything.
    case 'pods':
      return 0;
    default:
      return amountNamed(amounts.others, name);
  }
}

/** What Kubernetes calls a scalar resource: extended resources, huge pages, volumes. */
function isDevice(name: string): boolean {
  return name.includes('/') || name.startsWith('hugepages-') || name.startsWith('attachable-volumes-');
}
