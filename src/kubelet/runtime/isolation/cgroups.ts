import { encodeUtf8 } from '../../../base/bytes.ts';
import type { Disk } from '../../../platform/disk.ts';
import { DiskError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { ContainerResources, ContainerStats } from '../runtime.ts';
import { readKernelFile } from './host-access.ts';
import { findMountOf, readMountTable } from './mount-table.ts';

export const cgroupRoot = '/sys/fs/cgroup';
const controllersV1 = ['memory', 'cpu', 'cpuacct', 'pids'];
const controllersV2 = ['memory', 'cpu', 'pids'];
/** The CFS period that all CPU quotas refer to. */
export const quotaPeriodMicros = 100_000;
/**
 * The delays between removal attempts. The kernel needs a short time to release a cgroup after its last
 * process has exited.
 */
const removalWaitsMillis = [10, 50, 200, 1000];
/** How often the processes of a cgroup are listed and killed, because they may fork meanwhile. */
const killRoundsMax = 32;

/** How a runtime creates cgroups: as directories, or as systemd units. */
export type CgroupDriver = 'cgroupfs' | 'systemd';

/** The settings of a cgroup above containers. A limit that is undefined is lifted. */
export interface GroupResources {
  readonly cpuShares: number;
  readonly cpuQuotaMicros?: number | undefined;
  readonly memoryLimitBytes?: number | undefined;
  /** The limit on processes and threads. Unlike the others, it stays as it is if undefined. */
  readonly pidsMax?: number | undefined;
}

export interface CgroupWrite {
  readonly file: string;
  readonly value: string;
  /** The write is skipped if the file does not exist. A kernel without swap accounting has no swap files. */
  readonly isOptional?: boolean;
}

/** A cgroup directory of the host, and its name below /sys/fs/cgroup in a container (empty for cgroup v2). */
export interface CgroupView {
  readonly source: string;
  readonly name: string;
}

/** A cgroup v1 hierarchy, and the directory of the agent's own cgroup in it. */
interface Hierarchy {
  readonly name: string;
  readonly agentDirectory: string;
}

/**
 * The host's cgroups, version 1 or 2. A hybrid host counts as version 1, because its v2 hierarchy has no
 * controllers. `path` is always the name of a cgroup below the root, such as `/kubepods/podUID/CONTAINER`.
 */
export class Cgroups {
  readonly isUnified: boolean;
  /** The controllers that the runtime uses but the kernel does not offer. Their limits are not enforced. */
  readonly missingControllers: readonly string[];
  readonly #platform: Platform;
  readonly #controllers: readonly string[];
  readonly #hierarchies: readonly Hierarchy[];
  readonly #cpuQuotaMicrosMax: number;

  /**
   * Detects the host's cgroup version and controllers. Returns undefined if the host has no cgroups. No CPU quota is
   * set above `cpuQuotaMicrosMax`, because version 1 rejects one that exceeds its parent's.
   */
  static async detect(platform: Platform, cpuQuotaMicrosMax = Infinity): Promise<Cgroups | undefined> {
    const available = await readKernelFile(platform.disk, `${cgroupRoot}/cgroup.controllers`);
    if (available !== undefined)
      return new Cgroups(platform, available.trim().split(' '), undefined, cpuQuotaMicrosMax);
    const hierarchies = await findHierarchies(platform.disk);
    const names = hierarchies.flatMap(({ name }) => name.split(','));
    return names.length === 0 ? undefined : new Cgroups(platform, names, hierarchies, cpuQuotaMicrosMax);
  }

  private constructor(
    platform: Platform,
    available: readonly string[],
    hierarchies: readonly Hierarchy[] | undefined,
    cpuQuotaMicrosMax: number,
  ) {
    this.#cpuQuotaMicrosMax = cpuQuotaMicrosMax;
    this.#platform = platform;
    this.isUnified = hierarchies === undefined;
    this.#hierarchies = hierarchies ?? [];
    const required = this.isUnified ? controllersV2 : controllersV1;
    // The controller `io` of version 2 only supplies metrics, so it may be missing.
    this.#controllers = [...required, 'io'].filter((name) => available.includes(name));
    this.missingControllers = required.filter((name) => !available.includes(name));
  }

  /** Reports whether the agent may create cgroups that limit CPU or memory. */
  async isDelegated(): Promise<boolean> {
    if (!this.#controllers.includes('cpu') && !this.#controllers.includes('memory')) return false;
    const path = '/drydock-probe';
    try {
      // With version 2, a writable cgroup that has processes cannot give its controllers to children.
      await this.ensureGroup(path, { cpuShares: 1024 });
      return true;
    } catch (error) {
      if (error instanceof DiskError) return false;
      throw error;
    } finally {
      await this.remove(path);
    }
  }

  directories(path: string): readonly string[] {
    if (this.isUnified) return [`${cgroupRoot}${path}`];
    return this.#hierarchies
      .filter((hierarchy) => this.#isManaged(hierarchy))
      .map(({ name }) => `${cgroupRoot}/${name}${path}`);
  }

  /**
   * Returns what a container sees of its cgroups. With version 1 that includes the hierarchies in which it
   * stays in the agent's cgroup, because Java ignores all limits unless it also finds cpuset and blkio.
   */
  views(path: string): readonly CgroupView[] {
    if (this.isUnified) return [{ source: `${cgroupRoot}${path}`, name: '' }];
    return this.#hierarchies.map((hierarchy) => ({
      source: this.#isManaged(hierarchy)
        ? `${cgroupRoot}/${hierarchy.name}${path}`
        : hierarchy.agentDirectory,
      name: hierarchy.name,
    }));
  }

  /**
   * Returns the writes that enable the controllers, one each, because a write of several fails as a whole.
   */
  delegation(path: string): readonly CgroupWrite[] {
    if (!this.isUnified) return [];
    const names = path.split('/').slice(0, -1);
    return names.flatMap((_name, i) => {
      const file = `${cgroupRoot}${names.slice(0, i + 1).join('/')}/cgroup.subtree_control`;
      return this.#controllers.map((controller) => ({ file, value: `+${controller}` }));
    });
  }

  /**
   * Returns the writes for all limits of a container except the CPU quota, in order. It gets no swap, and on cgroup
   * v2 the OOM killer kills all of its processes together.
   */
  limits(path: string, { cpuShares, memoryLimitBytes }: ContainerResources): readonly CgroupWrite[] {
    const writes: CgroupWrite[] = [];
    if (cpuShares !== undefined && this.#controllers.includes('cpu'))
      writes.push(this.#cpuWeight(path, cpuShares));
    if (!this.#controllers.includes('memory')) return writes;
    if (this.isUnified)
      writes.push(
        { file: this.#file(path, 'memory.swap.max'), value: '0', isOptional: true },
        { file: this.#file(path, 'memory.oom.group'), value: '1', isOptional: true },
      );
    if (memoryLimitBytes === undefined) return writes;
    const value = String(memoryLimitBytes);
    if (this.isUnified) return [...writes, { file: this.#memoryLimitFile(path), value }];
    // The kernel rejects a memory limit above the limit for memory plus swap, so that limit is lifted first.
    const withSwap = this.#file(path, 'memory.memsw.limit_in_bytes');
    return [
      ...writes,
      { file: withSwap, value: '-1', isOptional: true },
      { file: this.#memoryLimitFile(path), value },
      { file: withSwap, value, isOptional: true },
    ];
  }

  cpuQuota(path: string, { cpuQuotaMicros }: ContainerResources): CgroupWrite | undefined {
    if (cpuQuotaMicros === undefined || !this.#controllers.includes('cpu')) return undefined;
    return this.#cpuQuota(path, cpuQuotaMicros);
  }

  async update(path: string, resources: ContainerResources): Promise<void> {
    await this.#write([this.cpuQuota(path, resources), ...this.limits(path, resources)]);
  }

  /** Creates or updates a cgroup above containers. */
  async ensureGroup(
    path: string,
    { cpuShares, cpuQuotaMicros, memoryLimitBytes, pidsMax }: GroupResources,
  ): Promise<void> {
    for (const directory of this.directories(path)) {
      await this.#platform.disk.makeDirectory(directory);
      // Monitoring agents read cgroups without root.
      await this.#platform.files.setAccess(directory, { mode: 0o755 });
    }
    for (const write of this.delegation(path)) {
      // A parent may have enabled the controller already and forbid this write. Otherwise the writes below fail.
      await this.#write([write]).catch((error: unknown) => {
        if (!(error instanceof DiskError)) throw error;
      });
    }
    if (pidsMax !== undefined && this.#controllers.includes('pids'))
      await this.#write([{ file: this.#file(path, 'pids.max'), value: String(pidsMax) }]);
    const unlimited = this.isUnified ? 'max' : '-1';
    if (this.#controllers.includes('cpu'))
      await this.#write([
        this.#cpuWeight(path, cpuShares),
        this.#cpuQuota(path, cpuQuotaMicros ?? unlimited),
      ]);
    if (this.#controllers.includes('memory'))
      await this.#write([
        { file: this.#memoryLimitFile(path), value: String(memoryLimitBytes ?? unlimited) },
      ]);
  }

  /** Returns the cgroup's memory limit in bytes, or undefined if it has none. */
  async memoryLimit(path: string): Promise<number | undefined> {
    const bytes = Number(await readKernelFile(this.#platform.disk, this.#memoryLimitFile(path)));
    // Without a limit, version 1 reports nearly 2^63 and version 2 reports "max".
    return Number.isSafeInteger(bytes) ? bytes : undefined;
  }

  #memoryLimitFile(path: string): string {
    return this.#file(path, this.isUnified ? 'memory.max' : 'memory.limit_in_bytes');
  }

  #cpuWeight(path: string, shares: number): CgroupWrite {
    const [name, value] = this.isUnified ? ['cpu.weight', weightOf(shares)] : ['cpu.shares', shares];
    return { file: this.#file(path, name), value: String(value) };
  }

  #cpuQuota(path: string, wanted: number | string): CgroupWrite {
    const micros = typeof wanted === 'number' ? Math.min(wanted, this.#cpuQuotaMicrosMax) : wanted;
    return this.isUnified
      ? { file: this.#file(path, 'cpu.max'), value: `${micros} ${quotaPeriodMicros}` }
      : { file: this.#file(path, 'cpu.cfs_quota_us'), value: String(micros) };
  }

  async #write(writes: readonly (CgroupWrite | undefined)[]): Promise<void> {
    const { disk } = this.#platform;
    for (const write of writes) {
      if (write === undefined || (write.isOptional === true && !(await disk.exists(write.file)))) continue;
      const file = await disk.open(write.file, 'update');
      try {
        await file.write(0, encodeUtf8(write.value));
      } finally {
        await file.close();
      }
    }
  }

  /**
   * Returns the cgroup's resource usage, or undefined if it no longer exists. Without the memory controller,
   * the working set is 0.
   */
  async usage(path: string): Promise<Omit<ContainerStats, 'containerId' | 'atMillis'> | undefined> {
    const time = await this.read(path, this.isUnified ? 'cpu.stat' : 'cpuacct.usage');
    const used = this.#controllers.includes('memory')
      ? await this.read(path, this.isUnified ? 'memory.current' : 'memory.usage_in_bytes')
      : '0';
    if (time === undefined || used === undefined) return undefined;
    const details = (await this.read(path, 'memory.stat')) ?? '';
    const inactiveBytes = valueOf(details, this.isUnified ? 'inactive_file' : 'total_inactive_file');
    const count = await this.read(path, 'pids.current');
    const cpu = this.isUnified ? time : ((await this.read(path, 'cpu.stat')) ?? '');
    const throttling = {
      periods: valueOf(cpu, 'nr_periods'),
      throttledPeriods: valueOf(cpu, 'nr_throttled'),
      throttledNanos: this.isUnified ? valueOf(cpu, 'throttled_usec') * 1000 : valueOf(cpu, 'throttled_time'),
    };
    const memory = {
      usageBytes: Number(used),
      rssBytes: valueOf(details, this.isUnified ? 'anon' : 'total_rss'),
      cacheBytes: valueOf(details, this.isUnified ? 'file' : 'total_cache'),
    };
    return {
      cpuUsageNanos: this.isUnified ? valueOf(time, 'usage_usec') * 1000 : Number(time),
      workingSetBytes: Math.max(0, Number(used) - inactiveBytes),
      ...(details !== '' && { memory }),
      ...(throttling.periods > 0 && { throttling }),
      ...(count !== undefined && { processCount: Number(count) }),
    };
  }

  /** Returns whether the OOM killer has killed a process of the cgroup. */
  async isOutOfMemory(path: string): Promise<boolean> {
    return (await this.countOomKills(path)) > 0;
  }

  async countOomKills(path: string): Promise<number> {
    const text = await this.read(path, this.isUnified ? 'memory.events' : 'memory.oom_control');
    return valueOf(text ?? '', 'oom_kill');
  }

  /** Kills all processes of a cgroup, without starting one. */
  async kill(path: string): Promise<void> {
    const { disk, processes } = this.#platform;
    try {
      // Linux has this file since 5.14.
      if (this.isUnified && (await disk.exists(this.#file(path, 'cgroup.kill'))))
        return await this.#write([{ file: this.#file(path, 'cgroup.kill'), value: '1' }]);
      const [directory] = this.directories(path);
      const killed = new Set<string>();
      for (let round = 0; round < killRoundsMax; round++) {
        const listed = (await readKernelFile(disk, `${directory}/cgroup.procs`))?.match(/\d+/g) ?? [];
        const pids = listed.filter((pid) => !killed.has(pid));
        if (pids.length === 0) return;
        for (const pid of pids) {
          processes.signalProcess?.(Number(pid), 'KILL');
          killed.add(pid);
        }
      }
    } catch (error) {
      // The runtime removes the cgroup when the container has exited.
      if (!(error instanceof DiskError) || (await disk.exists(this.directories(path)[0] ?? ''))) throw error;
    }
  }

  /** Removes an empty cgroup. One that stays busy is left behind, which is harmless. */
  async remove(path: string): Promise<void> {
    await Promise.all(this.directories(path).map((directory) => this.#removeDirectory(directory)));
  }

  async #removeDirectory(directory: string): Promise<void> {
    const { files, clock } = this.#platform;
    for (const waitMillis of [...removalWaitsMillis, undefined]) {
      try {
        await files.removeDirectory(directory);
        return;
      } catch (error) {
        if (!(error instanceof DiskError)) throw error;
        if (error.code === 'ENOENT' || waitMillis === undefined) return;
        await clock.sleep(waitMillis);
      }
    }
  }

  #isManaged({ name }: Hierarchy): boolean {
    return name.split(',').some((controller) => this.#controllers.includes(controller));
  }

  /**
   * Returns the path of a cgroup file. Its name begins with its controller, which selects the hierarchy in
   * version 1.
   */
  #file(path: string, name: string): string {
    if (this.isUnified) return `${cgroupRoot}${path}/${name}`;
    const [controller = ''] = name.split('.');
    const hierarchy = this.#hierarchies.find((each) => each.name.split(',').includes(controller));
    return `${cgroupRoot}/${hierarchy?.name ?? controller}${path}/${name}`;
  }

  read(path: string, name: string): Promise<string | undefined> {
    return readKernelFile(this.#platform.disk, this.#file(path, name));
  }
}

async function findHierarchies(disk: Disk): Promise<readonly Hierarchy[]> {
  const memberships = ((await readKernelFile(disk, '/proc/self/cgroup')) ?? '').split('\n');
  const found = new Map<string, Hierarchy>();
  const table = await readMountTable(disk);
  for (const mount of table) {
    const { type, path, root, options } = mount;
    if (type !== 'cgroup' || !path.startsWith(`${cgroupRoot}/`)) continue;
    // A new /sys hides the hierarchies of the one below it.
    if (findMountOf(table, path) !== mount) continue;
    for (const membership of memberships) {
      const [, controller = '', own = ''] = /^\d+:([^:,]+)[^:]*:(.*)$/.exec(membership) ?? [];
      if (!options.includes(controller)) continue;
      const name = path.slice(cgroupRoot.length + 1);
      const below = own.startsWith(root) ? own.slice(root.length) : '';
      found.set(name, { name, agentDirectory: `${path}/${below}` });
    }
  }
  return [...found.values()];
}

/** Returns the value of the line `name value`, or 0 if there is none. */
function valueOf(text: string, name: string): number {
  const line = text.split('\n').find((each) => each.startsWith(`${name} `));
  return line === undefined ? 0 : Number(line.slice(name.length + 1));
}

/** Converts cgroup v1 shares (2..262144) to a v2 weight (1..10000) by the linear formula of runc 1.1. */
export function weightOf(shares: number): number {
  return Math.floor(1 + ((Math.max(2, Math.min(shares, 262_144)) - 2) * 9999) / 262_142);
}

/**
 * Converts a cgroup path to a systemd slice: `/kubepods/burstable/pod1-2` →
 * `kubepods-burstable-pod1_2.slice`.
 */
export function sliceOf(cgroupParent: string): string {
  const parts = cgroupParent.split('/').filter((part) => part !== '');
  return parts.length === 0 ? '' : `${parts.map((part) => part.replaceAll('-', '_')).join('-')}.slice`;
}
