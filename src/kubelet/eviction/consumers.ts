/** Converts the measurements of pods and volumes to the input of the ranking. */

import type { Pod } from '../../api/types/pod.ts';
import type { DiskSpace, DiskUsage } from '../../platform/files.ts';
import type { PodUsage } from '../node/usage.ts';
import { podStorageOf, type EmptyDirUsage } from '../pod/storage.ts';
import type { MeasuredVolume } from './disk-guard.ts';
import { requestedBytes, type Consumer } from './ranking.ts';
import type { Reading } from './signals.ts';

export interface MeasuredPod {
  readonly pod: Pod;
  /** Undefined if no container runs. */
  readonly usage: PodUsage | undefined;
  readonly emptyDirs: readonly EmptyDirUsage[];
  /** Whether the pod started before this kubelet process, so that its first measurement is not growth. */
  readonly isAdopted: boolean;
}

export function consumersOf(
  resource: Reading['resource'],
  space: DiskSpace,
  pods: readonly MeasuredPod[],
  volumes: readonly MeasuredVolume[],
): readonly Consumer[] {
  const isInodes = resource === 'inodes';
  const amountOf = ({ bytes, files }: DiskUsage): number => (isInodes ? files : bytes);
  // A request or a claim covers the same part of the inodes as of the bytes.
  const scale = isInodes ? space.totalFiles / space.totalBytes : 1;
  const amountsOf = ({ pod, usage, emptyDirs }: MeasuredPod) => {
    if (resource === 'memory')
      return { used: usage?.workingSetBytes ?? 0, logs: 0, requested: requestedBytes(pod, resource) };
    // If the runtime does not count processes, no pod is evicted for PID pressure.
    if (resource === 'pids') return { used: usage?.processCount ?? 0, logs: 0, requested: 0 };
    const field = isInodes ? 'inodesUsed' : 'usedBytes';
    const containers = usage?.containers ?? [];
    return {
      used: podStorageOf(emptyDirs, containers)[field],
      logs: containers.reduce((sum, { logs }) => sum + (logs?.[field] ?? 0), 0),
      requested: requestedBytes(pod, 'ephemeral-storage') * scale,
    };
  };
  return [
    ...pods.map((measured) => {
      const { pod, isAdopted } = measured;
      const { used, logs, requested } = amountsOf(measured);
      const unbounded = used - logs;
      const initial = isAdopted ? unbounded : 0;
      return { key: pod.metadata.uid, pods: [pod], isVolume: false, used, requested, unbounded, initial };
    }),
    ...volumes.map((volume) => ({
      key: volume.path,
      pods: volume.pods,
      isVolume: true,
      used: amountOf(volume.usage),
      requested: volume.claimedBytes * scale,
      unbounded: amountOf(volume.usage),
      initial: amountOf(volume.initialUsage),
    })),
  ];
}
