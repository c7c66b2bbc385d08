import { formatTime } from '../../api/formats/time.ts';
import type { DiskSpace } from '../../platform/files.ts';
import { workingSetOf, type MachineUsage, type PodUsage } from '../node/usage.ts';
import { podStorageOf } from '../pod/storage.ts';
import type { EmptyDirUsage } from '../pod/storage.ts';
import type { ContainerStats, FilesystemUsage } from '../runtime/runtime.ts';
import type { VolumeState, VolumeStats } from '../volumes/volume.ts';

interface PodStats extends PodUsage {
  readonly emptyDirs: readonly EmptyDirUsage[];
  readonly volumes: readonly VolumeState[];
}

/** Builds the response of `/stats/summary`, in the format of stats/v1alpha1. */
export function statsSummary(
  nodeName: string,
  machine: MachineUsage | undefined,
  diskSpace: DiskSpace,
  pods: readonly PodStats[],
  nowMillis: number,
): object {
  const time = formatTime(nowMillis);
  const fs = { time, ...statsOf(diskSpace) };
  const onNodeFs = ({ usedBytes, inodesUsed }: FilesystemUsage): object => ({ ...fs, usedBytes, inodesUsed });
  return {
    node: {
      nodeName,
      ...(machine !== undefined && {
        cpu: { time, usageCoreNanoSeconds: machine.cpuUsageNanos },
        memory: {
          time,
          availableBytes: machine.memoryAvailableBytes,
          workingSetBytes: workingSetOf(machine),
          ...machine.memory,
        },
      }),
      fs,
    },
    pods: pods.map(({ pod, containers, emptyDirs, volumes, ...sum }) => ({
      podRef: { name: pod.metadata.name, namespace: pod.metadata.namespace, uid: pod.metadata.uid },
      startTime: pod.status?.startTime ?? null,
      containers: containers.map(({ name, startedAtMillis, writableLayer, logs, ...used }) => ({
        name,
        startTime: formatTime(startedAtMillis),
        ...usageOf(used, [used]),
        ...(writableLayer !== undefined && { rootfs: onNodeFs(writableLayer) }),
        ...(logs !== undefined && { logs: onNodeFs(logs) }),
      })),
      ...usageOf(sum, containers),
      ...volumeField([
        ...emptyDirs.map(({ name, medium, usedBytes, inodesUsed }) => ({
          name,
          ...(medium === 'Memory' ? { time } : fs),
          usedBytes,
          inodesUsed,
        })),
        ...volumes.flatMap(({ name, claimName, driverStats }) => {
          const stats = driverStats?.();
          const pvcRef = claimName && { name: claimName, namespace: pod.metadata.namespace };
          return stats === undefined ? [] : { name, time, ...stats, pvcRef };
        }),
      ]),
      'ephemeral-storage': onNodeFs(podStorageOf(emptyDirs, containers)),
    })),
  };
}

export function statsOf(diskSpace: DiskSpace): VolumeStats {
  return {
    availableBytes: diskSpace.freeBytes,
    capacityBytes: diskSpace.totalBytes,
    usedBytes: diskSpace.totalBytes - diskSpace.freeBytes,
    inodesFree: diskSpace.freeFiles,
    inodes: diskSpace.totalFiles,
    inodesUsed: diskSpace.totalFiles - diskSpace.freeFiles,
  };
}

function volumeField(volume: readonly object[]): object {
  return volume.length > 0 ? { volume } : {};
}

function usageOf(
  {
    atMillis,
    cpuUsageNanos,
    workingSetBytes,
  }: Pick<PodUsage, 'atMillis' | 'cpuUsageNanos' | 'workingSetBytes'>,
  containers: readonly ContainerStats[],
): object {
  const time = formatTime(atMillis);
  return {
    cpu: { time, usageCoreNanoSeconds: cpuUsageNanos },
    memory: { time, workingSetBytes, ...totalMemoryOf(containers) },
  };
}

/** Returns no fields unless the runtime reports them for every container. */
function totalMemoryOf(containers: readonly ContainerStats[]): object {
  const total = { usageBytes: 0, rssBytes: 0 };
  for (const { memory } of containers) {
    if (memory === undefined) return {};
    total.usageBytes += memory.usageBytes;
    total.rssBytes += memory.rssBytes;
  }
  return total;
}
