import type { Condition } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Lister } from '../../client/informer.ts';
import type { Platform } from '../../platform/platform.ts';
import { cgroupParentOf } from '../container/resources.ts';
import { containFailure } from '../failures.ts';
import { KubeletMetrics } from '../kubelet-metrics.ts';
import { podUsages } from '../node/usage.ts';
import type { MachineUsage } from '../node/usage.ts';
import { qosClassOf } from '../pod/status.ts';
import type { PodFailure } from '../pod/status.ts';
import { measureEmptyDirs, podStorageOf } from '../pod/storage.ts';
import type { ContainerStorage, EmptyDirUsage } from '../pod/storage.ts';
import type { PodWorkers } from '../pod/workers.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { DiskGuard } from './disk-guard.ts';
import { formatBytes, disruptionCondition, isEvictable } from './eviction.ts';
import type { EvictionPolicy, EvictionSignal, Pressure } from './eviction.ts';
import { hasStorageLimit, storageExcessOf } from './local-storage.ts';
import { shortagesOf } from './signals.ts';
import type { Measure, Shortage } from './signals.ts';
import { rankForEviction } from './ranking.ts';
import type { Consumer } from './ranking.ts';
import { deleteWorkloadCommand } from './workload-command.ts';

export interface EvictorOptions {
  readonly policy: EvictionPolicy;
  readonly checkMillis: number;
  /** How long a pressure condition is still reported after the pressure ends. */
  readonly pressureMillis: number;
  readonly machineUsage: (() => MachineUsage) | undefined;
  readonly directory: string;
  /** Measures the memory of all pods against their common limit, if they have one. */
  readonly podsMemory?: (() => Promise<Measure>) | undefined;
  /** Measures the PIDs of a pod's cgroup, or of all pods, against its limit. */
  readonly pidsOf?: ((path?: string) => Promise<Measure>) | undefined;
  /** If set, it chooses the pods to evict for disk pressure. */
  readonly diskGuard?: DiskGuard | undefined;
  readonly runtime: Runtime;
  readonly pods: Lister<Pod>;
  readonly workers: PodWorkers;
  /** Called when the node's pressure conditions change. */
  readonly changed: () => void;
}

/** A crossed threshold, and the grace period allowed to the pod that is evicted for it. */
interface EvictionTrigger extends Shortage {
  /** If undefined, the pod's own grace period applies. */
  readonly graceMillisMax: number | undefined;
}

/** A hard eviction allows one second between SIGTERM and SIGKILL. */
const hardGraceMillis = 1_000;
const softGracePeriodSeconds = 90;
/** A pod with less than this part of its PID limit left is reported. */
const pidsFreeShareMin = 0.05;
/** The interval at which a guarded disk is polled between checks. A pod can write gigabytes in one check interval. */
const diskPollMillis = 500;
/** The task name under which this loop's unexpected exceptions are logged. */
const task = 'eviction';
const memoryTaint = 'node.kubernetes.io/memory-pressure';

/** Monitors the node's available resources and evicts pods when they fall below the thresholds. */
export class Evictor {
  readonly #platform: Platform;
  readonly #options: EvictorOptions;
  /** The monotonic time until which each pressure is reported. */
  readonly #pressures = new Map<Pressure, number>();
  /** The monotonic time at which each signal fell below its soft threshold. */
  readonly #softSince = new Map<EvictionSignal, number>();
  /** The pod last evicted for node pressure, and the monotonic time at which its grace period expires. */
  #last: { readonly uid: string; readonly untilMillis: number } | undefined;
  /** The monotonic time before which no check comes early, because an evicted pod has yet to free its space. */
  #settledMillis = 0;

  constructor(platform: Platform, options: EvictorOptions) {
    this.#platform = platform;
    this.#options = options;
  }

  async run(signal: AbortSignal): Promise<void> {
    const { logger } = this.#platform;
    do {
      try {
        await this.#check();
        this.#platform.lastingErrors?.clear('kubelet', 'eviction');
      } catch (error) {
        const problem = containFailure(this.#platform, 'background-task', error, { task });
        this.#platform.lastingErrors?.publish({ component: 'kubelet', object: 'eviction', cause: problem });
        logger.warn('eviction check failed, retrying', { problem });
      }
    } while (await this.#waitForCheck(signal));
    this.#platform.lastingErrors?.clear('kubelet', 'eviction');
  }

  /** Waits for the next check, which comes early if the disk is filling up. Returns false if `signal` aborts. */
  async #waitForCheck(signal: AbortSignal): Promise<boolean> {
    const { clock } = this.#platform;
    const { checkMillis, diskGuard } = this.#options;
    if (diskGuard === undefined) return await clock.sleep(checkMillis, signal);
    const dueMillis = clock.monotonicMillis() + checkMillis;
    while (await clock.sleep(Math.min(diskPollMillis, checkMillis), signal)) {
      const nowMillis = clock.monotonicMillis();
      if (nowMillis >= dueMillis) return true;
      // The next regular check reports a disk that cannot be measured.
      if (nowMillis >= this.#settledMillis && (await diskGuard.needsCheck().catch(() => false))) return true;
    }
    return false;
  }

  /** Returns the pressure conditions for the node's status. */
  conditions(): readonly Pick<Condition, 'type' | 'status' | 'reason' | 'message'>[] {
    const hasPressure = (pressure: Pressure): boolean => this.#pressures.has(pressure);
    const memory = hasPressure('memory')
      ? ({
          status: 'True',
          reason: 'KubeletHasInsufficientMemory',
          message: 'kubelet has insufficient memory available',
        } as const)
      : ({
          status: 'False',
          reason: 'KubeletHasSufficientMemory',
          message: 'kubelet has sufficient memory available',
        } as const);
    const disk = hasPressure('disk')
      ? ({ status: 'True', reason: 'KubeletHasDiskPressure', message: 'kubelet has disk pressure' } as const)
      : ({
          status: 'False',
          reason: 'KubeletHasNoDiskPressure',
          message: 'kubelet has no disk pressure',
        } as const);
    const pid = hasPressure('pid')
      ? ({
          status: 'True',
          reason: 'KubeletHasInsufficientPID',
          message: 'kubelet has insufficient PID available',
        } as const)
      : ({
          status: 'False',
          reason: 'KubeletHasSufficientPID',
          message: 'kubelet has sufficient PID available',
        } as const);
    return [
      ...(this.#options.machineUsage === undefined ? [] : [{ type: 'MemoryPressure', ...memory }]),
      { type: 'DiskPressure', ...disk },
      ...(this.#options.machineUsage?.().processes === undefined ? [] : [{ type: 'PIDPressure', ...pid }]),
    ];
  }

  /** Returns the message with which to reject `pod` because of node pressure, or undefined to admit it. */
  rejectionFor(pod: Pod): string | undefined {
    if (this.#pressures.size === 0 || !isEvictable(pod)) return undefined;
    const tolerates = (pod.spec.tolerations ?? []).some(({ key, operator }) =>
      key === undefined || key === '' ? operator === 'Exists' : key === memoryTaint,
    );
    const isMemoryOnly = [...this.#pressures.keys()].every((pressure) => pressure === 'memory');
    if (isMemoryOnly && (qosClassOf(pod) !== 'BestEffort' || tolerates)) return undefined;
    const names = this.conditions().filter(({ status }) => status === 'True');
    return `The node had condition: [${names.map(({ type }) => type).join(' ')}]. `;
  }

  async #check(): Promise<void> {
    const { clock } = this.#platform;
    await this.#options.diskGuard?.refresh();
    const emptyDirUsages = await this.#enforceStorageLimits();
    await this.#reportPidLimits();
    const nowMillis = clock.monotonicMillis();
    const shortages = await this.#shortages(nowMillis);
    const before = [...this.#pressures.keys()].join();
    for (const { pressure } of shortages)
      this.#pressures.set(pressure, nowMillis + this.#options.pressureMillis);
    for (const [pressure, untilMillis] of this.#pressures)
      if (untilMillis <= nowMillis) this.#pressures.delete(pressure);
    if ([...this.#pressures.keys()].join() !== before) this.#options.changed();
    // A guarded disk can stay under pressure with no pod to evict, which must not hide another shortage.
    for (const trigger of shortages) {
      if (trigger.graceMillisMax !== hardGraceMillis && this.#isLastTerminating(nowMillis)) return;
      const { diskGuard } = this.#options;
      if (diskGuard === undefined || trigger.pressure !== 'disk')
        return await this.#evictOne(trigger, emptyDirUsages);
      if (await this.#evictDiskUser(diskGuard, trigger, emptyDirUsages)) return;
    }
  }

  /** Names the pods that are at their PID limits. They harm no other pod, so they are not evicted. */
  async #reportPidLimits(): Promise<void> {
    const { pidsOf, pods } = this.#options;
    if (pidsOf === undefined) return;
    const failures = [];
    for (const pod of pods.list().filter((each) => !this.#isTerminated(each))) {
      const { total, available } = await pidsOf(cgroupParentOf(pod));
      if (available >= total * pidsFreeShareMin) continue;
      failures.push({
        object: `Pod ${pod.metadata.namespace}/${pod.metadata.name}`,
        cause: `it uses ${total - available} of the ${total} processes and threads that a pod may have`,
        remedy: `to stop it, run \`${deleteWorkloadCommand(pod)}\`; if it needs more, raise --pod-max-pids`,
        isImmediate: true,
      });
    }
    this.#platform.lastingErrors?.replace('PID usage', failures);
  }

  #isLastTerminating(nowMillis: number): boolean {
    const last = this.#last;
    return (
      last !== undefined &&
      nowMillis < last.untilMillis &&
      this.#options.workers.get(last.uid)?.isTerminated === false
    );
  }

  /** Returns the thresholds that call for eviction, hard thresholds first. */
  async #shortages(nowMillis: number): Promise<readonly EvictionTrigger[]> {
    const { policy, machineUsage, directory } = this.#options;
    const machine = machineUsage?.();
    const diskSpace = await this.#platform.files.space(directory);
    const podsMemory = await this.#options.podsMemory?.();
    const podsPids = await this.#options.pidsOf?.();
    const hard = shortagesOf(policy.hard, machine, diskSpace, podsMemory, podsPids);
    const soft = shortagesOf(policy.soft ?? {}, machine, diskSpace, podsMemory, podsPids);
    for (const signal of this.#softSince.keys())
      if (!soft.some((each) => each.signal === signal)) this.#softSince.delete(signal);
    const { softGracePeriodSeconds: waitSeconds = softGracePeriodSeconds, maxPodGracePeriodSeconds } = policy;
    const sustained = soft.filter(({ signal }) => {
      const sinceMillis = this.#softSince.get(signal) ?? nowMillis;
      this.#softSince.set(signal, sinceMillis);
      return nowMillis - sinceMillis >= (policy.softGraceMillis?.[signal] ?? waitSeconds * 1000);
    });
    const softMillisMax = maxPodGracePeriodSeconds && maxPodGracePeriodSeconds * 1000;
    return [
      ...hard.map((each) => ({ ...each, graceMillisMax: hardGraceMillis })),
      ...sustained.map((each) => ({ ...each, graceMillisMax: softMillisMax })),
    ];
  }

  /** Evicts the pods that exceed a storage limit, and returns the usage of every pod's emptyDirs. */
  async #enforceStorageLimits(): Promise<ReadonlyMap<Pod, readonly EmptyDirUsage[]>> {
    const { pods, workers } = this.#options;
    const emptyDirs = new Map<Pod, readonly EmptyDirUsage[]>();
    const containers = pods.list().some(hasStorageLimit) ? await this.#containerStorage() : undefined;
    for (const pod of pods.list()) {
      const { uid, namespace = '', name } = pod.metadata;
      emptyDirs.set(pod, []);
      try {
        const usages = await measureEmptyDirs(this.#platform.files, workers.get(uid)?.emptyDirs() ?? []);
        emptyDirs.set(pod, usages);
        const excess = isEvictable(pod) ? storageExcessOf(pod, usages, containers?.get(uid)) : undefined;
        // No DisruptionTarget condition, because the pod caused this itself.
        if (excess !== undefined)
          this.#evict(pod, excess.signal, { message: `${excess.message} ` }, hardGraceMillis);
      } catch (error) {
        const fields = { pod: `${namespace}/${name}` };
        const problem = containFailure(this.#platform, 'background-task', error, { task, ...fields });
        this.#platform.logger.warn('failed to check the storage limits of a pod', { ...fields, problem });
      }
    }
    return emptyDirs;
  }

  /**
   * Returns the disk usage of running containers, by pod UID. The result is empty if the runtime fails, so
   * that other checks proceed.
   */
  async #containerStorage(): Promise<ReadonlyMap<string, readonly ContainerStorage[]>> {
    try {
      const usages = await podUsages(this.#options.runtime, this.#options.pods);
      return new Map(usages.map(({ pod, containers }) => [pod.metadata.uid, containers]));
    } catch (error) {
      const problem = containFailure(this.#platform, 'background-task', error, { task });
      this.#platform.logger.warn('failed to read the disk usage of containers', { problem });
      return new Map();
    }
  }

  /** Evicts the highest-ranked pod. Only one pod is evicted per check (E1 in eviction.ts). */
  async #evictOne(
    trigger: EvictionTrigger,
    emptyDirUsages: ReadonlyMap<Pod, readonly EmptyDirUsage[]>,
  ): Promise<void> {
    const { pressure, resource } = trigger;
    const { runtime, pods } = this.#options;
    const usages = pressure === 'disk' ? [] : await podUsages(runtime, pods);
    const storage = pressure === 'disk' ? await this.#containerStorage() : undefined;
    const consumers: readonly Consumer[] = {
      memory: () => usages.map(({ pod, workingSetBytes }) => ({ pod, used: workingSetBytes })),
      disk: () =>
        Array.from(emptyDirUsages, ([pod, volumes]) => ({
          pod,
          used: podStorageOf(volumes, storage?.get(pod.metadata.uid) ?? []).usedBytes,
        })),
      // If the runtime does not count processes, no pod is evicted for PID pressure.
      pid: () =>
        usages.flatMap(({ pod, processCount }) =>
          processCount === undefined ? [] : [{ pod, used: processCount }],
        ),
    }[pressure]();
    const ranked = rankForEviction(
      consumers.filter(({ pod }) => isEvictable(pod) && !this.#isTerminated(pod)),
      resource === 'inodes' ? 'ephemeral-storage' : resource,
    );
    const [chosen] = ranked;
    if (chosen === undefined) return;
    const used = pressure === 'pid' ? `${chosen.used} processes` : formatBytes(chosen.used);
    this.#evictFor(trigger, chosen.pod, `The pod was using ${used}.`);
    this.#reportEviction(trigger, chosen.pod, `The pod was using ${used}.`);
  }

  /** Evicts the pods that the guard chooses. Returns whether there were any. */
  async #evictDiskUser(
    guard: DiskGuard,
    trigger: EvictionTrigger,
    emptyDirUsages: ReadonlyMap<Pod, readonly EmptyDirUsage[]>,
  ): Promise<boolean> {
    const { policy, workers } = this.#options;
    const storage = await this.#containerStorage();
    const running = [...emptyDirUsages]
      .filter(([pod]) => isEvictable(pod) && !this.#isTerminated(pod))
      .map(([pod, emptyDirs]) => ({
        pod,
        hasContainers: storage.has(pod.metadata.uid),
        volumes: workers.get(pod.metadata.uid)?.volumeStates() ?? [],
        ephemeral: podStorageOf(emptyDirs, storage.get(pod.metadata.uid) ?? []),
      }));
    const thresholds = trigger.graceMillisMax === hardGraceMillis ? policy.hard : policy.soft;
    const { pods, usage, isVolume } = await guard.choose(
      trigger.resource === 'inodes' ? 'inodes' : 'ephemeral-storage',
      thresholds?.[trigger.signal] ?? '0',
      running,
    );
    for (const pod of pods) {
      this.#evictFor(trigger, pod, usage);
      if (!isVolume) this.#reportEviction(trigger, pod, usage);
    }
    if (pods.length > 0)
      this.#settledMillis =
        this.#platform.clock.monotonicMillis() + (isVolume ? 2 * hardGraceMillis : this.#options.checkMillis);
    await guard.publish();
    return pods.length > 0;
  }

  #evictFor(trigger: EvictionTrigger, pod: Pod, usage: string): void {
    const { signal, resource, threshold, available, graceMillisMax } = trigger;
    const ownGraceMillis = (pod.spec.terminationGracePeriodSeconds ?? 30) * 1000;
    const graceMillis = Math.min(ownGraceMillis, graceMillisMax ?? Infinity);
    const { clock } = this.#platform;
    this.#last = { uid: pod.metadata.uid, untilMillis: clock.monotonicMillis() + graceMillis };
    const message = `The node was low on resource: ${resource}. Threshold quantity: ${threshold}, available: ${available}. ${usage} `;
    this.#evict(pod, signal, { message, condition: disruptionCondition(message) }, graceMillis);
  }

  /** Names the pod in `drydock status` for as long as the node reports the pressure. */
  #reportEviction({ resource }: Shortage, pod: Pod, usage: string): void {
    this.#platform.lastingErrors?.publish({
      component: 'eviction',
      object: `Pod ${pod.metadata.namespace}/${pod.metadata.name}`,
      cause: `it was evicted, because the node was low on ${resource}. ${usage}`,
      remedy: `correct the workload or set its limits; to stop it, run \`${deleteWorkloadCommand(pod)}\``,
      isImmediate: true,
      lifetimeMillis: this.#options.pressureMillis,
    });
  }

  #isTerminated({ metadata, status }: Pod): boolean {
    const isTerminating = this.#options.workers.get(metadata.uid)?.isTerminating ?? true;
    return isTerminating || status?.phase === 'Succeeded' || status?.phase === 'Failed';
  }

  #evict(pod: Pod, signal: string, failure: Omit<PodFailure, 'reason'>, graceMillis: number): void {
    const worker = this.#options.workers.get(pod.metadata.uid);
    if (worker === undefined || worker.isTerminating) return;
    this.#platform.logger.warn('pod evicted', {
      pod: `${pod.metadata.namespace}/${pod.metadata.name}`,
      message: failure.message,
    });
    this.#platform.metrics?.group(KubeletMetrics).evictions.of(signal).add();
    worker.fail({ reason: 'Evicted', ...failure }, graceMillis);
  }
}
