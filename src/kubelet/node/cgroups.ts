import { Batcher } from '../../base/batcher.ts';
import type { Platform } from '../../platform/platform.ts';
import { bytesOf, cpuSharesOf, milliOf, qosCgroups } from '../container/resources.ts';
import type { Measure } from '../eviction/signals.ts';
import { containFailure, problemOf } from '../failures.ts';
import type { KubeletOptions } from '../kubelet-options.ts';
import { Cgroups } from '../runtime/isolation/cgroups.ts';
import type { GroupResources } from '../runtime/isolation/cgroups.ts';
import { readIdMaps } from '../runtime/isolation/id-maps.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import { allocatableOf } from './allocatable.ts';
import { defaultPidLimits } from './default-limits.ts';
import { readContainerCounters, type ContainerCounters } from './container-counters.ts';
import { sliceCgroupOf, SystemdSlices } from './systemd-slices.ts';

/** How often `kubepods` and the QoS classes are written again, as in the upstream kubelet. */
const reconcileMillis = 60_000;
/** How often the host's PID limit is read, because its administrator can change it at any time. */
const pidsPollMillis = 2000;
/** A default limit is not applied to a cgroup that already uses more than this part of it. */
const usedShareMax = 0.8;
/** The kernel's upper bound for PIDs, which lifts a limit. */
const unlimitedPids = 2 ** 22;
/** The default threshold of `memory.available`. */
const evictionMarginBytes = 100 * 1024 * 1024;
const allPods = qosCgroups.Guaranteed;
const writableRemedy = 'run the agent as root, with /sys/fs/cgroup mounted writable';

type NodeCgroupOptions = Pick<
  KubeletOptions,
  | 'cgroupDriver'
  | 'capacity'
  | 'reserved'
  | 'podPidsLimit'
  | 'defaultLimits'
  | 'machineUsage'
  | 'cpuQuotaMicros'
>;

/**
 * Manages the cgroups above containers: `kubepods`, its QoS classes and the pods. The kernel compares CPU weights
 * only among siblings, so a request has an effect only if every level is weighted.
 */
export class NodeCgroups {
  /** Called when the PID limit of each pod has changed. */
  podLimitChanged = (): void => {};
  /** Returns the memory requests of the node's pods in bytes, or undefined until they are known. */
  requestedMemory = (): number | undefined => undefined;
  readonly #options: NodeCgroupOptions;
  #defaultPids: ReturnType<typeof defaultPidLimits> | undefined;
  /** The memory limit that stays in effect while the running pods need more than the default reservation leaves. */
  #formerMemory: { readonly limitBytes: number | undefined } | undefined;
  readonly #platform: Platform;
  readonly #cgroups: Cgroups;
  readonly #slices: SystemdSlices | undefined;
  readonly #total: GroupResources;
  /** The CPU requests of the active Burstable pods in millicores, by cgroup path. */
  readonly #burstableMillis = new Map<string, number>();
  /**
   * Serializes the writes to the classes, so that an older sum cannot replace a newer one. Pods that start together
   * share one pass, which takes about a hundred system calls.
   */
  readonly #classWrites = new Batcher<void, void>(Infinity, (requests) =>
    this.#writeClasses().then(() => requests),
  );

  /** Returns undefined if the runtime uses no cgroups, or if the agent cannot write them. */
  static async open(platform: Platform, options: NodeCgroupOptions): Promise<NodeCgroups | undefined> {
    const cgroups = options.cgroupDriver && (await Cgroups.detect(platform, options.cpuQuotaMicros));
    if ((options.podPidsLimit ?? 0) > 0 && (cgroups?.missingControllers.includes('pids') ?? true))
      platform.logger.warn(
        'ignoring --pod-max-pids, because this node cannot use the pids cgroup controller',
      );
    // A user namespace has only the controllers that were delegated to it, which is not a fault of the kernel.
    if (options.cgroupDriver !== undefined && (await readIdMaps(platform.disk)).isInitial)
      reportMissingControllers(platform, cgroups, options);
    if (cgroups === undefined) return undefined;
    const node = new NodeCgroups(platform, cgroups, options);
    try {
      await node.#findFormerMemoryLimit();
      // A failure of systemd can be temporary, so it does not disable the slices.
      if (options.cgroupDriver === 'cgroupfs')
        await node.set(qosCgroups.BestEffort, { cpuShares: cpuSharesOf(0) });
      return node;
    } catch (error) {
      platform.logger.warn(
        'failed to create the QoS cgroups, so CPU requests and reservations are not enforced',
        {
          problem: problemOf(error),
        },
      );
      reportUnenforced(platform, 'CPU requests and reservations', problemOf(error), writableRemedy);
      return undefined;
    }
  }

  private constructor(platform: Platform, cgroups: Cgroups, options: NodeCgroupOptions) {
    const { cgroupDriver, capacity, reserved } = options;
    this.#options = options;
    this.#platform = platform;
    this.#cgroups = cgroups;
    this.#readDefaultPids();
    this.#slices =
      cgroupDriver === 'systemd' ? new SystemdSlices(platform.processes, cgroups.isUnified) : undefined;
    // The eviction threshold is not subtracted, so that eviction begins before the kernel kills a container.
    const { cpu, memory } = allocatableOf({ capacity, reserved });
    const bytes = bytesOf(memory);
    if (bytes === 0)
      platform.logger.warn(
        'ignoring the memory reservation for the limit of all pods, because it leaves them nothing',
      );
    this.#total = {
      cpuShares: cpuSharesOf(milliOf(cpu) ?? 0),
      cpuQuotaMicros: options.cpuQuotaMicros,
      memoryLimitBytes: bytes === 0 ? undefined : bytes,
    };
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, lastingErrors } = this.#platform;
    const pollMillis = this.#defaultPids === undefined ? reconcileMillis : pidsPollMillis;
    let dueMillis = 0;
    do {
      const isChanged = this.#readDefaultPids();
      if (isChanged || pollMillis === reconcileMillis || clock.monotonicMillis() >= dueMillis) {
        // The first passes after an upgrade wait for the list of pods.
        const isWaiting = this.#formerMemory !== undefined && this.requestedMemory() === undefined;
        dueMillis = clock.monotonicMillis() + (isWaiting ? 0 : reconcileMillis);
        await this.reconcile();
      }
      if (isChanged) this.podLimitChanged();
    } while (await clock.sleep(pollMillis, signal));
    lastingErrors?.clear('cgroups');
  }

  /** The limit on the processes and threads of each pod. */
  get podPidsLimit(): number | undefined {
    const limit = this.#options.podPidsLimit ?? this.#defaultPids?.eachPod;
    return limit === -1 ? unlimitedPids : limit;
  }

  /** Returns whether the limits have changed. */
  #readDefaultPids(): boolean {
    const { defaultLimits, machineUsage } = this.#options;
    const hostPids = defaultLimits?.pids === true ? machineUsage?.().processes?.max : undefined;
    const before = this.#defaultPids;
    if (hostPids !== undefined) this.#defaultPids = defaultPidLimits(hostPids);
    return this.#defaultPids?.allPods !== before?.allPods;
  }

  /** Pods that were started without the default reservation, as before an upgrade, must not be evicted for it. */
  async #findFormerMemoryLimit(): Promise<void> {
    if (this.#options.defaultLimits?.memory !== true) return;
    const limitBytes = await this.#cgroups.memoryLimit(this.#cgroupOf(allPods));
    const isHigher = (limitBytes ?? Infinity) > (this.#total.memoryLimitBytes ?? Infinity);
    const usage = await this.#cgroups.usage(this.#cgroupOf(allPods));
    if (isHigher && usage !== undefined && usage.processCount !== 0) this.#formerMemory = { limitBytes };
  }

  /** Returns the memory limit of all pods. The former one ends once their usage and requests fit the new one. */
  async #memoryLimitOfAll(): Promise<number | undefined> {
    const { memoryLimitBytes = Infinity } = this.#total;
    const former = this.#formerMemory;
    if (former === undefined) return this.#total.memoryLimitBytes;
    const requestedBytes = this.requestedMemory();
    if (requestedBytes === undefined) return former.limitBytes;
    const usedBytes = await this.#workingSetOf(allPods);
    const fits =
      requestedBytes <= memoryLimitBytes &&
      usedBytes + evictionMarginBytes <= memoryLimitBytes * usedShareMax;
    const object = 'the memory reservation is not enforced yet';
    if (fits) {
      this.#formerMemory = undefined;
      this.#platform.lastingErrors?.clear('pod limits', object);
      return this.#total.memoryLimitBytes;
    }
    const cause = 'the pods that ran before it was introduced use or request more than it leaves them';
    const remedy = 'move pods to other nodes, or choose a reservation with --kube-reserved';
    this.#platform.lastingErrors?.publish({ component: 'pod limits', object, cause, remedy });
    return former.limitBytes;
  }

  /** Writes `kubepods` and the QoS classes. A failure is logged, and `run` retries. */
  reconcile(): Promise<void> {
    return this.#classWrites.run();
  }

  async #writeClasses(): Promise<void> {
    const burstableMillis = [...this.#burstableMillis.values()].reduce((sum, each) => sum + each, 0);
    for (const [path, resources] of [
      [allPods, { ...this.#total, pidsMax: this.#defaultPids?.allPods }],
      [qosCgroups.Burstable, { cpuShares: cpuSharesOf(burstableMillis) }],
      [qosCgroups.BestEffort, { cpuShares: cpuSharesOf(0) }],
    ] as const) {
      try {
        const memoryLimitBytes = path === allPods ? await this.#memoryLimitOfAll() : undefined;
        await this.set(path, { ...resources, memoryLimitBytes });
        this.#platform.lastingErrors?.clear('cgroups', path);
      } catch (error) {
        const problem = containFailure(this.#platform, 'background-task', error, { task: 'QoS cgroups' });
        this.#platform.lastingErrors?.publish({ component: 'cgroups', object: path, cause: problem });
        this.#platform.logger.warn('failed to update cgroup, retrying', { path, problem });
      }
    }
  }

  /** Counts the CPU request of the pod with the cgroup `path` towards its class. It is 0 once the pod has stopped. */
  async setCpuRequest(path: string, millis: number): Promise<void> {
    if (!path.startsWith(`${qosCgroups.Burstable}/`) || (this.#burstableMillis.get(path) ?? 0) === millis)
      return;
    if (millis === 0) this.#burstableMillis.delete(path);
    else this.#burstableMillis.set(path, millis);
    await this.reconcile();
  }

  /**
   * Creates or updates a cgroup. If it uses more memory than its new limit, this rejects and leaves the limit as it
   * is, because on cgroup v2 the kernel would kill containers.
   */
  async set(path: string, wanted: GroupResources): Promise<void> {
    const resources = (await this.#outgrowsDefaultPids(path, wanted))
      ? { ...wanted, pidsMax: undefined }
      : wanted;
    const driver = this.#slices ?? this.#cgroups;
    const { memoryLimitBytes } = resources;
    const usedBytes = memoryLimitBytes === undefined ? 0 : await this.#workingSetOf(path);
    if (usedBytes <= (memoryLimitBytes ?? 0)) return await driver.ensureGroup(path, resources);
    const current = await this.#cgroups.memoryLimit(this.#cgroupOf(path));
    await driver.ensureGroup(path, { ...resources, memoryLimitBytes: current });
    const message = `cannot set the memory limit (${memoryLimitBytes}) below current usage`;
    throw new RuntimeError('Unavailable', message);
  }

  /** Reports whether a default PID limit would be new to a cgroup, and keep its processes from forking. */
  async #outgrowsDefaultPids(path: string, { pidsMax }: GroupResources): Promise<boolean> {
    if (pidsMax === undefined || (path !== allPods && this.#options.podPidsLimit !== undefined)) return false;
    const { total } = await this.pidsOf(path);
    return total > pidsMax && (await this.#countPids(path)) > pidsMax * usedShareMax;
  }

  /** Measures the PIDs of a cgroup, by default that of all pods, against its limit. */
  async pidsOf(path: string = allPods): Promise<Measure> {
    const total = Number(await this.#cgroups.read(this.#cgroupOf(path), 'pids.max')) || Infinity;
    return { total, available: Math.max(0, total - (await this.#countPids(path))) };
  }

  async #countPids(path: string): Promise<number> {
    return Number((await this.#cgroups.read(this.#cgroupOf(path), 'pids.current')) ?? 0);
  }

  async exists(path: string): Promise<boolean> {
    for (const directory of this.#cgroups.directories(this.#cgroupOf(path)))
      if (!(await this.#platform.disk.exists(directory))) return false;
    return true;
  }

  /** Stops counting a pod, and removes its slice if it has one. Returns the cgroup whose directories may remain. */
  async release(path: string): Promise<string> {
    await this.setCpuRequest(path, 0);
    try {
      await this.#slices?.remove(path);
    } catch (error) {
      this.#platform.logger.warn('failed to remove pod cgroup', { path, problem: problemOf(error) });
    }
    return this.#cgroupOf(path);
  }

  /** Measures the memory of all pods against their common limit (upstream's `allocatableMemory.available`). */
  async podsMemory(): Promise<Measure> {
    const total =
      (this.#formerMemory === undefined ? this.#total.memoryLimitBytes : this.#formerMemory.limitBytes) ??
      Infinity;
    return { total, available: Math.max(0, total - (await this.#workingSetOf(allPods))) };
  }

  readCounters(podPath: string, containerId: string): Promise<ContainerCounters | undefined> {
    return readContainerCounters(this.#platform.disk, this.#cgroups, this.#cgroupOf(podPath), containerId);
  }

  async #workingSetOf(path: string): Promise<number> {
    return (await this.#cgroups.usage(this.#cgroupOf(path)))?.workingSetBytes ?? 0;
  }

  #cgroupOf(path: string): string {
    return this.#slices === undefined ? path : sliceCgroupOf(path);
  }
}

function reportMissingControllers(
  platform: Platform,
  cgroups: Cgroups | undefined,
  { podPidsLimit }: NodeCgroupOptions,
): void {
  if (cgroups === undefined)
    return reportUnenforced(platform, 'CPU and memory limits', 'the host has no cgroups', writableRemedy);
  for (const [name, limits, remedy] of [
    ['memory', 'memory limits', 'boot the kernel with cgroup_enable=memory'],
    ['cpu', 'CPU requests and limits', 'boot a kernel with CONFIG_CFS_BANDWIDTH'],
    ['pids', 'the limits of --pod-max-pids', 'boot a kernel with CONFIG_CGROUP_PIDS'],
  ] as const) {
    if (cgroups.missingControllers.includes(name) && (name !== 'pids' || (podPidsLimit ?? 0) > 0))
      reportUnenforced(platform, limits, `the ${name} cgroup controller is missing`, remedy);
  }
}

function reportUnenforced({ lastingErrors }: Platform, limits: string, cause: string, remedy: string): void {
  const object = `${limits} are not enforced`;
  lastingErrors?.publish({ component: 'pod limits', object, cause, remedy, isImmediate: true });
}
