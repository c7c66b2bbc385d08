import { Batcher } from '../../base/batcher.ts';
import type { Platform } from '../../platform/platform.ts';
import { bytesOf, cpuSharesOf, milliOf, qosCgroups } from '../container/resources.ts';
import { containFailure, problemOf } from '../failures.ts';
import type { KubeletOptions } from '../kubelet-options.ts';
import { Cgroups } from '../runtime/isolation/cgroups.ts';
import type { GroupResources } from '../runtime/isolation/cgroups.ts';
import { readIdMaps } from '../runtime/isolation/id-maps.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import { allocatableOf } from './allocatable.ts';
import { readContainerCounters, type ContainerCounters } from './container-counters.ts';
import { sliceCgroupOf, SystemdSlices } from './systemd-slices.ts';

/** How often `kubepods` and the QoS classes are written again, as in the upstream kubelet. */
const reconcileMillis = 60_000;
const allPods = qosCgroups.Guaranteed;
const writableRemedy = 'run the agent as root, with /sys/fs/cgroup mounted writable';

type NodeCgroupOptions = Pick<KubeletOptions, 'cgroupDriver' | 'capacity' | 'reserved' | 'podPidsLimit'>;

/**
 * Manages the cgroups above containers: `kubepods`, its QoS classes and the pods. The kernel compares CPU weights
 * only among siblings, so a request has an effect only if every level is weighted.
 */
export class NodeCgroups {
  readonly podPidsLimit: number | undefined;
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
    const cgroups = options.cgroupDriver && (await Cgroups.detect(platform));
    if (options.podPidsLimit !== undefined && (cgroups?.missingControllers.includes('pids') ?? true))
      platform.logger.warn(
        'ignoring --pod-max-pids, because this node cannot use the pids cgroup controller',
      );
    // A user namespace has only the controllers that were delegated to it, which is not a fault of the kernel.
    if (options.cgroupDriver !== undefined && (await readIdMaps(platform.disk)).isInitial)
      reportMissingControllers(platform, cgroups, options);
    if (cgroups === undefined) return undefined;
    const node = new NodeCgroups(platform, cgroups, options);
    try {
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

  private constructor(
    platform: Platform,
    cgroups: Cgroups,
    { cgroupDriver, capacity, reserved, podPidsLimit }: NodeCgroupOptions,
  ) {
    this.#platform = platform;
    this.#cgroups = cgroups;
    this.podPidsLimit = podPidsLimit;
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
      memoryLimitBytes: bytes === 0 ? undefined : bytes,
    };
  }

  async run(signal: AbortSignal): Promise<void> {
    do await this.reconcile();
    while (await this.#platform.clock.sleep(reconcileMillis, signal));
    this.#platform.lastingErrors?.clear('cgroups');
  }

  /** Writes `kubepods` and the QoS classes. A failure is logged, and `run` retries. */
  reconcile(): Promise<void> {
    return this.#classWrites.run();
  }

  async #writeClasses(): Promise<void> {
    const burstableMillis = [...this.#burstableMillis.values()].reduce((sum, each) => sum + each, 0);
    for (const [path, resources] of [
      [allPods, this.#total],
      [qosCgroups.Burstable, { cpuShares: cpuSharesOf(burstableMillis) }],
      [qosCgroups.BestEffort, { cpuShares: cpuSharesOf(0) }],
    ] as const) {
      try {
        await this.set(path, resources);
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
  async set(path: string, resources: GroupResources): Promise<void> {
    const driver = this.#slices ?? this.#cgroups;
    const { memoryLimitBytes } = resources;
    const usedBytes = memoryLimitBytes === undefined ? 0 : await this.#workingSetOf(path);
    if (usedBytes <= (memoryLimitBytes ?? 0)) return await driver.ensureGroup(path, resources);
    const current = await this.#cgroups.memoryLimit(this.#cgroupOf(path));
    await driver.ensureGroup(path, { ...resources, memoryLimitBytes: current });
    const message = `cannot set the memory limit (${memoryLimitBytes}) below current usage`;
    throw new RuntimeError('Unavailable', message);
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
  async podsMemory(): Promise<{ readonly total: number; readonly available: number }> {
    const total = this.#total.memoryLimitBytes ?? Infinity;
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
    if (cgroups.missingControllers.includes(name) && (name !== 'pids' || podPidsLimit !== undefined))
      reportUnenforced(platform, limits, `the ${name} cgroup controller is missing`, remedy);
  }
}

function reportUnenforced({ lastingErrors }: Platform, limits: string, cause: string, remedy: string): void {
  const object = `${limits} are not enforced`;
  lastingErrors?.publish({ component: 'pod limits', object, cause, remedy, isImmediate: true });
}
