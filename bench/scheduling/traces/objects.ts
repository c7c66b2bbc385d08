import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { gpuAnnotations, nodeWithGpus, type GpuRequest } from '../../../src/scheduler/state/gpus.ts';

/**
 * Builds minimal API objects from a trace, so that the scheduler reads them as it reads those of a real
 * cluster.
 */

/** Traces do not specify a node's pod capacity. No trace reaches this limit. */
const podsPerNode = 1000;

export interface NodeSize {
  readonly milliCpu: number;
  readonly memoryMib: number;
  readonly gpus?: { readonly count: number; readonly model: string };
}

export function traceNode(name: string, { milliCpu, memoryMib, gpus }: NodeSize): Node {
  const { allocatable, labels } = nodeWithGpus(gpus?.count ?? 0, gpus?.model ?? '');
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { ...metadata(name), labels },
    spec: {},
    status: {
      allocatable: { cpu: `${milliCpu}m`, memory: `${memoryMib}Mi`, pods: `${podsPerNode}`, ...allocatable },
    },
  };
}

export interface PodSize {
  readonly milliCpu: number;
  readonly memoryMib: number;
  readonly gpu?: GpuRequest | undefined;
}

export function tracePod(name: string, { milliCpu, memoryMib, gpu }: PodSize): Pod {
  const requests = { cpu: `${milliCpu}m`, memory: `${memoryMib}Mi` };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...metadata(name),
      namespace: 'default',
      ...(gpu === undefined ? {} : { annotations: gpuAnnotations(gpu) }),
    },
    spec: { containers: [{ name: 'main', image: 'main', resources: { requests } }] },
  };
}

/** Returns a pod of a job's template that has its own name and UID. */
export function namedPod(template: Pod, name: string): Pod {
  return { ...template, metadata: { ...template.metadata, name, uid: name } };
}

function metadata(name: string): Node['metadata'] {
  return { name, uid: name, resourceVersion: '1', creationTimestamp: '1970-01-01T00:00:00Z' };
}
