/**
 * The pods of a job under a queue policy. The cache has one entry for several of them, without the job's labels, so that
 * wide jobs are cheap. A policy that reads `node.pods` gets each pod as it would without a queue policy.
 */

import type { PodView } from '../state/pod-view.ts';
import type { JobSpec } from './job.ts';

/** Returns the job's pod with this index, as an unbound pod with the given uid. */
export function podOf(spec: JobSpec, index: number, uid: string): PodView {
  const { name: job, pod, pods, podCount, tenant, estimateMillis = Infinity } = spec;
  const createdAtMillis = spec.progress.stopMillis ?? spec.submitMillis;
  if (pods !== undefined)
    return { ...pods[index]!, uid, createdAtMillis, nodeName: undefined, nominatedNode: undefined };
  const name = podCount === 1 ? job : `${job}-${index}`;
  return {
    ...pod,
    uid,
    name,
    key: `${pod.shape.namespace}/${name}`,
    tenant,
    estimateMillis,
    createdAtMillis,
  };
}

/** Returns the pods from index `first` on, each with its part of `devices`. `entry` has the shape of one of them. */
export function listPods(
  job: JobSpec,
  entry: PodView,
  [first, podCount]: readonly [number, number],
  devices: readonly number[],
  allocatedMillis: number,
): readonly PodView[] {
  const shape = { ...entry.shape, labels: { ...entry.shape.labels, ...job.labels } };
  const gpuCount = devices.length / podCount;
  return Array.from({ length: podCount }, (_, i) => ({
    ...podOf(job, first + i, i === 0 ? entry.uid : `${entry.uid}/${i}`),
    shape,
    devices: devices.slice(i * gpuCount, (i + 1) * gpuCount),
    // Only the end of the pass decides whether a job that was preempted and started again has a new run.
    get createdAtMillis() {
      return job.progress.stopMillis ?? job.submitMillis;
    },
    get startedAtMillis() {
      return job.progress.startMillis ?? allocatedMillis;
    },
  }));
}
