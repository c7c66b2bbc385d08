import type { Pod } from '../../api/types/pod.ts';
import type { Lister } from '../../client/informer.ts';
import type { ContainerStats, Runtime, RuntimeContainer } from '../runtime/runtime.ts';

/** The resource usage of the whole machine. */
export interface MachineUsage {
  /** CPU time of all processors since the machine booted. */
  readonly cpuUsageNanos: number;
  readonly memoryTotalBytes: number;
  /** Memory available to new programs without swapping. */
  readonly memoryAvailableBytes: number;
  /** Set for a node that shares the machine, where others also reduce the available memory. */
  readonly workingSetBytes?: number;
  /** Used memory with the page cache, and anonymous memory. Absent if the system does not report them. */
  readonly memory?: { readonly usageBytes: number; readonly rssBytes: number };
  /**
   * The number of processes and threads, and the system's limit. Absent if the system does not report them.
   */
  readonly processes?: { readonly running: number; readonly max: number };
}

export function workingSetOf(machine: MachineUsage): number {
  return machine.workingSetBytes ?? machine.memoryTotalBytes - machine.memoryAvailableBytes;
}

export interface ContainerUsage extends ContainerStats {
  readonly name: string;
  readonly startedAtMillis: number;
}

/** The resource usage of a pod's running containers, which are sorted by name. */
export interface PodUsage {
  readonly pod: Pod;
  readonly containers: readonly ContainerUsage[];
  readonly cpuUsageNanos: number;
  readonly workingSetBytes: number;
  /** Absent if the runtime does not count processes. */
  readonly processCount?: number;
  readonly atMillis: number;
}

/** Returns the usage of all pods that have running containers, sorted by namespace and name. */
export async function podUsages(runtime: Runtime, pods: Lister<Pod>): Promise<readonly PodUsage[]> {
  const stats = new Map((await runtime.containerStats()).map((each) => [each.containerId, each]));
  const uids = new Map((await runtime.listPodSandbox()).map(({ id, config }) => [id, config.uid]));
  const byPod = new Map<string, ContainerUsage[]>();
  for (const container of await runtime.listContainers()) {
    const used = stats.get(container.id);
    const uid = uids.get(container.sandboxId);
    if (used === undefined || uid === undefined) continue;
    byPod.getOrInsert(uid, []).push(usageOf(container, used));
  }
  return pods.list().flatMap((pod) => {
    const containers = byPod.get(pod.metadata.uid) ?? [];
    if (containers.length === 0) return [];
    const sum = (of: (usage: ContainerUsage) => number): number =>
      containers.reduce((total, each) => total + of(each), 0);
    return {
      pod,
      containers,
      cpuUsageNanos: sum(({ cpuUsageNanos }) => cpuUsageNanos),
      workingSetBytes: sum(({ workingSetBytes }) => workingSetBytes),
      ...(containers.some(({ processCount }) => processCount !== undefined) && {
        processCount: sum(({ processCount = 0 }) => processCount),
      }),
      atMillis: Math.max(...containers.map(({ atMillis }) => atMillis)),
    };
  });
}

function usageOf(container: RuntimeContainer, used: ContainerStats): ContainerUsage {
  const startedAtMillis = container.startedAtMillis ?? container.createdAtMillis;
  return { ...used, name: container.name, startedAtMillis };
}
