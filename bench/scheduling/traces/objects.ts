import type { Node } from '../../../src/api/types/node.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import {
  gpuAnnotations,
  nodeWithGpus,
  nvidiaGpu,
  wholeGpuMilli,
  type GpuRequest,
} from '../../../src/scheduler/state/gpus.ts';
import { pullsKey } from '../../../src/scheduler/state/pulls.ts';

/**
 * Builds minimal API objects from a trace, so that the scheduler reads them as it reads those of a real
 * cluster.
 */

/** Traces do not specify a node's pod capacity. It is at least this, and at least one pod per core. */
const podsPerNode = 1000;
/** The greatest number of nodes of one type, and of a dump. */
export const nodesMax = 200_000;

/** A node has one such label for each of its partitions, because partitions may overlap. */
export const partitionLabelPrefix = 'partition.drydock.dev/';

export interface NodeSize {
  readonly milliCpu: number;
  readonly memoryMib: number;
  readonly gpus?: { readonly count: number; readonly model: string };
}

export function traceNode(
  name: string,
  { milliCpu, memoryMib, gpus }: NodeSize,
  otherLabels: Readonly<Record<string, string>> = {},
): Node {
  const pods = Math.max(podsPerNode, Math.ceil(milliCpu / 1000));
  const { allocatable, labels } = nodeWithGpus(gpus?.count ?? 0, gpus?.model ?? '');
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { ...traceMetadata(name), labels: { ...labels, ...otherLabels } },
    spec: {},
    status: {
      allocatable: { cpu: `${milliCpu}m`, memory: `${memoryMib}Mi`, pods: `${pods}`, ...allocatable },
    },
  };
}

export interface PodSize {
  readonly milliCpu: number;
  readonly memoryMib: number;
  readonly gpu?: GpuRequest | undefined;
  /** The pod runs only on the nodes of these partitions. */
  readonly partitions?: readonly string[] | undefined;
  /** The value of the annotation `pullsKey`. */
  readonly pulls?: string | undefined;
}

export function tracePod(name: string, { milliCpu, memoryMib, gpu, partitions, pulls }: PodSize): Pod {
  const nodeSelectorTerms = partitions?.map((partition) => ({
    matchExpressions: [{ key: partitionLabelPrefix + partition, operator: 'Exists' as const }],
  }));
  // An API server requires a limit equal to the request for an extended resource.
  const limits = gpu?.milli === wholeGpuMilli ? { [nvidiaGpu]: `${gpu.count}` } : undefined;
  const requests = { cpu: `${milliCpu}m`, memory: `${memoryMib}Mi`, ...limits };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      ...traceMetadata(name),
      namespace: 'default',
      ...((gpu ?? pulls) !== undefined && {
        annotations: { ...(gpu && gpuAnnotations(gpu)), ...(pulls && { [pullsKey]: pulls }) },
      }),
    },
    spec: {
      containers: [{ name: 'main', image: 'main', resources: { requests, ...(limits && { limits }) } }],
      ...(nodeSelectorTerms && {
        affinity: { nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } } },
      }),
    },
  };
}

/** Returns a pod of a job's template that has its own name and UID. */
export function namedPod(template: Pod, name: string): Pod {
  return { ...template, metadata: { ...template.metadata, name, uid: name } };
}

export function traceMetadata(name: string): Node['metadata'] {
  return { name, uid: name, resourceVersion: '1', creationTimestamp: '1970-01-01T00:00:00Z' };
}
