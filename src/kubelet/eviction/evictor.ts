import { parseTime } from '../../api/formats/time.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Lister } from '../../client/informer.ts';
import type { DiskSpace } from '../../platform/files.ts';
import type { Platform } from '../../platform/platform.ts';
import { cgroupParentOf } from '../container/resources.ts';
import { containFailure } from '../failures.ts';
import { KubeletMetrics } from '../kubelet-metrics.ts';
import type { ImageCollector } from '../node/image-collector.ts';
import { podUsages } from '../node/usage.ts';
import type { MachineUsage, PodUsage } from '../node/usage.ts';
import { qosClassOf } from '../pod/status.ts';
import type { PodFailure } from '../pod/status.ts';
import { measureEmptyDirs } from '../pod/storage.ts';
import type { EmptyDirUsage } from '../pod/storage.ts';
import type { PodWorkers } from '../pod/workers.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { consumersOf, type MeasuredPod } from './consumers.ts';
import type { DiskGuard, MeasuredVolume } from './disk-guard.ts';
import { disruptionCondition, isEvictable } from './eviction.ts';
import type { EvictionPolicy, Pressure } from './eviction.ts';
import { hasStorageLimit, storageExcessOf } from './local-storage.ts';
import { rankForEviction } from './ranking.ts';
import type { Baseline, Consumer } from './ranking.ts';
import { ShortageReport } from './shortage-report.ts';
import { formatAmount, formatUsage, isShort, readingsOf } from './signals.ts';
import type { Measure, Reading } from './signals.ts';
import { UsageHistory } from './usage-history.ts';
import { stopWorkloadCommand } from './workload-command.ts';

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
  /** Set on a real host, whose local volumes and own programs also use the disk. */
  readonly diskGuard?: DiskGuard | undefined;
  readonly images: ImageCollector;
  readonly runtime: Runtime;
  readonly pods: Lister<Pod>;
  readonly workers: PodWorkers;
  /** Called when the node's pressure conditions change. */
  readonly changed: () => void;
}

/** A reading of a hard or a soft threshold. */
interface Gauge extends Reading {
  /** Identifies the threshold from one check to the next. */
  readonly key: string;
  readonly isHard: boolean;
}

/** A threshold that calls for eviction, and who uses its resource. */
interface Shortage {
  readonly gauge: Gauge;
  readonly consumers: readonly Consumer[];
  readonly volumes: readonly MeasuredVolume[];
  readonly baselines: readonly Baseline[];
}

/** A hard eviction allows one second between SIGTERM and SIGKILL. */
const hardGraceMillis = 1_000;
const softGracePeriodSeconds = 90;
/** A pod with less than this part of its PID limit left is reported. */
const pidsFreeShareMin = 0.05;
/** The interval at which a guarded disk is polled between checks. A pod can write gigabytes in one check interval. */
const diskPollMillis = 500;
/** The time that an evicted pod gets to stop and to free its space. */
const settleMillis = 3 * hardGraceMillis;
/** How long the workers get to remove dead containers before the disk is measured again. */
const discardMillis = 1_000;
/** The task name under which this loop's unexpected exceptions are logged. */
const task = 'eviction';
const memoryTaint = 'node.kubernetes.io/memory-pressure';

/** Monitors the node's available resources and evicts pods when they fall below the thresholds. */
export class Evictor {
  readonly #platform: Platform;
  readonly #options: EvictorOptions;
  /** The monotonic time until which each pressure is reported. */
  readonly #pressures = new Map<Pressure, number>();
  /** The monotonic time at which each soft threshold was crossed, by the key of its gauge. */
  readonly #softSince = new Map<string, number>();
  /** By the key of the gauge. */
  readonly #histories = new Map<string, UsageHistory>();
  readonly #report: ShortageReport;
  readonly #startWallMillis: number;
  /** The pod last evicted for node pressure, and the monotonic time at which its grace period expires. */
  #last: { readonly uid: string; readonly untilMillis: number } | undefined;
  /** The monotonic time before which no check comes early, because an evicted pod has yet to free its space. */
  #settledMillis = 0;
  #usages: ReadonlyMap<string, PodUsage> = new Map();

  constructor(platform: Platform, options: EvictorOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#report = new ShortageReport(platform, options.diskGuard && options.directory);
    this.#startWallMillis = platform.clock.wallMillis();
  }

  async run(signal: AbortSignal): Promise<void> {
    const { logger } = this.#platform;
    do {
      try {
        await this.#check(signal);
        this.#platform.lastingErrors?.clear('kubelet', 'eviction');
      } catch (error) {
        const problem = containFailure(this.#platform, 'background-task', error, { task });
        this.#platform.lastingErrors?.publish({ component: 'kubelet', object: 'eviction', cause: problem });
        logger.warn('eviction check failed, retrying', { problem });
      }
    } while (await this.#waitForCheck(signal));
    this.#report.replace([], signal);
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

  async #check(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    const { diskGuard, workers } = this.#options;
    await this.#reclaimDisk(signal);
    await diskGuard?.refresh(workers.list().flatMap((worker) => worker.volumeStates()));
    const emptyDirs = await this.#enforceStorageLimits();
    await this.#reportPidLimits();
    const { gauges, space } = await this.#read();
    const nowMillis = clock.monotonicMillis();
    const due = this.#findDue(gauges, nowMillis);
    const before = [...this.#pressures.keys()].join();
    for (const { pressure } of due) this.#pressures.set(pressure, nowMillis + this.#options.pressureMillis);
    for (const [pressure, untilMillis] of this.#pressures)
      if (untilMillis <= nowMillis) this.#pressures.delete(pressure);
    if ([...this.#pressures.keys()].join() !== before) this.#options.changed();
    const shortages = await this.#measure(gauges, due, space, emptyDirs);
    // A shortage can last with no pod to evict, which must not hide another one.
    for (const shortage of shortages) {
      const { gauge, consumers, baselines } = shortage;
      if (!gauge.isHard && this.#isLastTerminating(nowMillis)) return;
      const [first] = rankForEviction(gauge, consumers, baselines);
      if (first === undefined) continue;
      this.#report.replace([], signal);
      return await this.#evictConsumer(shortage, first);
    }
    // The pod that was evicted last may still hold what is missing.
    const isFreeing = nowMillis < this.#settledMillis || this.#isLastTerminating(nowMillis);
    this.#report.replace(isFreeing ? [] : shortages, signal);
  }

  /** Removes unused images, and then dead containers and their images, for as long as the disk is short (E4). */
  async #reclaimDisk(signal: AbortSignal): Promise<void> {
    const { clock, files, logger } = this.#platform;
    const { policy, directory, images, pods, workers } = this.#options;
    const isDiskShort = async (): Promise<boolean> => {
      const space = await files.space(directory);
      return [policy.hard, policy.soft ?? {}].some((each) =>
        readingsOf(each, undefined, space).some(isShort),
      );
    };
    if (!(await isDiskShort())) return;
    const removeImages = async (): Promise<void> => {
      try {
        await images.reclaim(
          directory,
          pods.list().filter((pod) => !this.#isTerminated(pod)),
          isDiskShort,
        );
      } catch (error) {
        const problem = containFailure(this.#platform, 'background-task', error, { task });
        logger.warn('failed to remove unused images, retrying', { problem });
      }
    };
    await removeImages();
    if (!(await isDiskShort())) return;
    if (workers.list().filter((worker) => worker.discardDeadContainers()).length === 0) return;
    if (await clock.sleep(discardMillis, signal)) await removeImages();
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
        remedy: `to stop it, run \`${stopWorkloadCommand(pod)}\`; if it needs more, raise --pod-max-pids`,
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

  /** Returns the gauges of all thresholds, the hard ones first. */
  async #read(): Promise<{ readonly gauges: readonly Gauge[]; readonly space: DiskSpace }> {
    const { policy, machineUsage, directory } = this.#options;
    const machine = machineUsage?.();
    const space = await this.#platform.files.space(directory);
    const podsMemory = await this.#options.podsMemory?.();
    const podsPids = await this.#options.pidsOf?.();
    const gauges = (['hard', 'soft'] as const).flatMap((kind) =>
      readingsOf(policy[kind] ?? {}, machine, space, podsMemory, podsPids).map((reading) => ({
        ...reading,
        key: `${kind} ${reading.scope} ${reading.signal}`,
        isHard: kind === 'hard',
      })),
    );
    return { gauges, space };
  }

  /** Returns the gauges below a hard threshold, and those that have been below a soft one for its grace period. */
  #findDue(gauges: readonly Gauge[], nowMillis: number): readonly Gauge[] {
    const { softGracePeriodSeconds: waitSeconds = softGracePeriodSeconds, softGraceMillis } =
      this.#options.policy;
    const short = gauges.filter(isShort);
    for (const key of this.#softSince.keys())
      if (!short.some((each) => each.key === key)) this.#softSince.delete(key);
    return short.filter(({ key, signal, isHard }) => {
      if (isHard) return true;
      const sinceMillis = this.#softSince.getOrInsert(key, nowMillis);
      return nowMillis - sinceMillis >= (softGraceMillis?.[signal] ?? waitSeconds * 1000);
    });
  }

  /** Measures the consumers of each resource that is `due` or whose history needs it, and returns the former. */
  async #measure(
    gauges: readonly Gauge[],
    due: readonly Gauge[],
    space: DiskSpace,
    emptyDirs: ReadonlyMap<Pod, readonly EmptyDirUsage[]>,
  ): Promise<readonly Shortage[]> {
    const { diskGuard, workers } = this.#options;
    const nowMillis = this.#platform.clock.monotonicMillis();
    const shortages: Shortage[] = [];
    let pods: readonly MeasuredPod[] | undefined;
    let allVolumes: readonly MeasuredVolume[] | undefined;
    for (const gauge of gauges) {
      const history = this.#histories.getOrInsertComputed(gauge.key, () => new UsageHistory());
      // Only a real host has programs of its own, which the first measurement separates from the pods.
      if (!history.isDue(gauge, diskGuard !== undefined) && !due.includes(gauge)) {
        history.confirm(nowMillis);
        continue;
      }
      pods ??= await this.#measurePods(emptyDirs);
      if (gauge.pressure === 'disk')
        allVolumes ??= await diskGuard?.measureVolumes(
          pods.map(({ pod, usage }) => ({
            pod,
            hasContainers: usage !== undefined,
            volumes: workers.get(pod.metadata.uid)?.volumeStates() ?? [],
          })),
        );
      const volumes = gauge.pressure === 'disk' ? (allVolumes ?? []) : [];
      const consumers = consumersOf(gauge.resource, space, pods, volumes);
      const baselines = history.record(gauge, consumers, nowMillis);
      if (due.includes(gauge)) shortages.push({ gauge, consumers, volumes, baselines });
    }
    return shortages;
  }

  async #measurePods(emptyDirs: ReadonlyMap<Pod, readonly EmptyDirUsage[]>): Promise<readonly MeasuredPod[]> {
    const active = [...emptyDirs].filter(([pod]) => !this.#isTerminated(pod));
    const usages = active.length === 0 ? undefined : await this.#readUsages();
    return active.map(([pod, own]) => ({
      pod,
      usage: usages?.get(pod.metadata.uid),
      emptyDirs: own,
      // `startTime` is rounded down to seconds.
      isAdopted: (parseTime(pod.status?.startTime ?? '') ?? Infinity) + 1000 <= this.#startWallMillis,
    }));
  }

  /** Evicts the pods that exceed a storage limit, and returns the usage of every pod's emptyDirs. */
  async #enforceStorageLimits(): Promise<ReadonlyMap<Pod, readonly EmptyDirUsage[]>> {
    const { pods, workers } = this.#options;
    const emptyDirs = new Map<Pod, readonly EmptyDirUsage[]>();
    const running = pods.list().some(hasStorageLimit) ? await this.#readUsages() : undefined;
    for (const pod of pods.list()) {
      const { uid, namespace = '', name } = pod.metadata;
      emptyDirs.set(pod, []);
      try {
        const usages = await measureEmptyDirs(this.#platform.files, workers.get(uid)?.emptyDirs() ?? []);
        emptyDirs.set(pod, usages);
        const excess = isEvictable(pod)
          ? storageExcessOf(pod, usages, running?.get(uid)?.containers)
          : undefined;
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
   * Returns the usage of running containers, by pod UID. If the runtime fails, the result is the previous one, so that
   * other checks proceed and the next measurement does not look like growth.
   */
  async #readUsages(): Promise<ReadonlyMap<string, PodUsage>> {
    try {
      const usages = await podUsages(this.#options.runtime, this.#options.pods);
      this.#usages = new Map(usages.map((usage) => [usage.pod.metadata.uid, usage]));
    } catch (error) {
      const problem = containFailure(this.#platform, 'background-task', error, { task });
      this.#platform.logger.warn('failed to read the usage of containers', { problem });
    }
    return this.#usages;
  }

  /** Evicts one pod, or the pods of one volume (E1 in eviction.ts). */
  async #evictConsumer({ gauge, volumes }: Shortage, { key, pods, used }: Consumer): Promise<void> {
    const { diskGuard } = this.#options;
    const volume = volumes.find(({ path }) => path === key);
    const evict = (usage: string): void => {
      for (const pod of pods.filter(isEvictable)) this.#evictFor(gauge, pod, usage);
    };
    this.#settledMillis = this.#platform.clock.monotonicMillis() + settleMillis;
    if (volume !== undefined) return await diskGuard?.close(volume, evict);
    const usage = `The pod was using ${formatUsage(gauge.resource, used)}.`;
    evict(usage);
    this.#reportEviction(gauge, pods[0]!, usage);
  }

  #evictFor({ signal, resource, threshold, available, isHard }: Gauge, pod: Pod, usage: string): void {
    const { maxPodGracePeriodSeconds = Infinity } = this.#options.policy;
    const ownGraceMillis = (pod.spec.terminationGracePeriodSeconds ?? 30) * 1000;
    const graceMillis = Math.min(ownGraceMillis, isHard ? hardGraceMillis : maxPodGracePeriodSeconds * 1000);
    const { clock } = this.#platform;
    this.#last = { uid: pod.metadata.uid, untilMillis: clock.monotonicMillis() + graceMillis };
    const amounts = `Threshold quantity: ${formatAmount(resource, threshold)}, available: ${formatAmount(resource, available)}`;
    const message = `The node was low on resource: ${resource}. ${amounts}. ${usage} `;
    this.#evict(pod, signal, { message, condition: disruptionCondition(message) }, graceMillis);
  }

  /** Names the pod in `drydock status` for as long as the node reports the pressure. */
  #reportEviction({ resource }: Reading, pod: Pod, usage: string): void {
    const isReplaced = pod.metadata.ownerReferences?.some(({ controller }) => controller === true) === true;
    const stop = isReplaced ? `; to stop it, run \`${stopWorkloadCommand(pod)}\`` : '';
    this.#platform.lastingErrors?.publish({
      component: 'eviction',
      object: `Pod ${pod.metadata.namespace}/${pod.metadata.name}`,
      cause: `it was evicted, because the node was low on ${resource}. ${usage}`,
      remedy: `correct the workload or set its limits${stop}`,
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
