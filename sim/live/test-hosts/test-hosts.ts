/**
 * Test hosts: hosts of src/host/namespaces with faults, for scenarios and tests that need several machines. They run the
 * same programs as real hosts, and share only the kernel and the clock.
 *
 * - Network faults are applied in the switch, not in the hosts, so they affect established connections and
 *   pod traffic too.
 * - A power cut drops the writes that were not synced, unless the hosts are in a user namespace.
 * - With $DRYDOCK_TEST_HOST_LOGS, each set of hosts leaves its logs and its CPU counters below that directory.
 */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { assert } from '../../../src/base/assert.ts';
import { UserError } from '../../../src/base/user-error.ts';
import {
  childCgroups,
  claimCgroups,
  createCgroups,
  removeCgroups,
  rootCgroups,
  type Cgroup,
} from '../../../src/host/namespaces/cgroups.ts';
import { isInstalled, outputOf, requireSuccess } from '../../../src/host/namespaces/commands.ts';
import { HostSwitch } from '../../../src/host/namespaces/host-switch.ts';
import { spawnInUserNamespace, type IdMapping } from '../../../src/host/namespaces/user-namespace.ts';
import { packageDirectory } from '../../../src/host/program.ts';
import { HostDisk } from './host-disk.ts';
import { TestHost } from './test-host.ts';

/** Returns why test hosts with their own disks cannot run on this machine, with a remedy, or undefined if they can. */
export function missingForHosts(): string | undefined {
  if (process.platform !== 'linux') return 'test hosts need Linux';
  if (process.getuid?.() !== 0) return 'test hosts need root: run this as root';
  if (!existsSync('/dev/loop-control')) return 'test hosts need loop devices: run `modprobe loop`';
  for (const [program, source] of [
    ['ip', 'iproute2'],
    ['nft', 'nftables'],
    ['unshare', 'util-linux'],
    ['mkfs.ext4', 'e2fsprogs'],
    ['perl', 'perl'],
  ] as const) {
    if (!isInstalled(program)) return `test hosts need ${program}: install the package ${source}`;
  }
  try {
    execFileSync('unshare', ['--net', '--mount', '--pid', '--cgroup', '--fork', 'nft', 'list', 'ruleset'], {
      stdio: 'pipe',
    });
  } catch (error) {
    return `test hosts need namespaces and nftables, which are unavailable on this machine: ${(error as Error).message}`;
  }
  return undefined;
}

const directoryPrefix = 'drydock-hosts-';
const diskMegabytesDefault = 32 * 1024;

/** Removes the disks and empty cgroups that killed runs of this user left behind. */
async function removeLeftovers(ids: IdMapping | undefined): Promise<void> {
  for (const name of readdirSync(tmpdir())) {
    const pid = name.startsWith(directoryPrefix)
      ? Number.parseInt(name.slice(directoryPrefix.length), 10)
      : 0;
    if (!(pid > 0) || existsSync(`/proc/${pid}`)) continue;
    const directory = join(tmpdir(), name);
    if (statSync(directory, { throwIfNoEntry: false })?.uid !== process.getuid!()) continue;
    await removeHosts(directory, childCgroups(rootCgroups(), name), ids);
  }
}

async function removeHosts(
  directory: string,
  cgroups: readonly Cgroup[],
  ids: IdMapping | undefined,
): Promise<void> {
  await removeCgroups(cgroups.map((cgroup) => cgroup.directory));
  if (ids === undefined) return rmSync(directory, { recursive: true, force: true });
  // Only the root of a user namespace can remove the files of its other users.
  const remover = await spawnInUserNamespace(ids, ['rm', '-rf', directory]);
  requireSuccess(`remove ${directory}`, await outputOf(remover));
}

/** Creates the parents of the hosts' cgroups. An ordinary user has none unless the machine delegates them. */
async function createParentCgroups(name: string, ids: IdMapping | undefined): Promise<readonly Cgroup[]> {
  if (ids !== undefined)
    return claimCgroups(name).catch((error: unknown) => {
      if (!(error instanceof UserError)) throw error;
      return [];
    });
  const cgroups = childCgroups(rootCgroups(), name);
  try {
    createCgroups(cgroups);
  } catch (error) {
    // The root cgroup of a container may have processes, and then cannot pass on controllers.
    if ((error as NodeJS.ErrnoException).code !== 'EBUSY') throw error;
  }
  // All hosts together get three times the default CPU weight. Much more would starve the tests beside them, because
  // the kernel's autogroups give a whole session the default weight.
  for (const { directory } of cgroups)
    for (const [file, weight] of Object.entries({ 'cpu.shares': '3072', 'cpu.weight': '300' }))
      if (existsSync(join(directory, file))) writeFileSync(join(directory, file), weight);
  return cgroups;
}

export interface TestHostsOptions {
  /** Runs the hosts in a user namespace with these IDs, which needs no root. Their disks are then directories. */
  readonly ids?: IdMapping | undefined;
  /** The size of each host's disk, which takes space only as it is written. Defaults to 32 GiB. */
  readonly diskMegabytes?: number;
  /** With `systemd`, each host runs it as PID 1, and has its own /etc and /usr/local. Defaults to `bash`. */
  readonly init?: 'bash' | 'systemd';
  /**
   * The names of the hosts to put on a second subnet, 10.78.0.0/24. A router joins the two. It knows no other
   * addresses, so it drops packets from and to pods.
   */
  readonly behindRouter?: readonly string[];
}

const subnets = [
  { prefix: '10.77.0', bridge: 'br0' },
  { prefix: '10.78.0', bridge: 'br1' },
] as const;

const subnetOf = ({ address }: TestHost): string => address.slice(0, address.lastIndexOf('.'));

const routerScript = `
ip link add br1 type bridge
${subnets.map(({ prefix, bridge }) => `ip address add ${prefix}.1/24 dev ${bridge}`).join('\n')}
ip link set br1 up
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter
`;

/** Hosts at 10.77.0.11, 10.77.0.12, …, all on one switch unless some are behind a router. */
export class TestHosts implements AsyncDisposable {
  readonly all: readonly TestHost[];
  /** Its mount namespace also has the disks. */
  readonly #switch: HostSwitch;
  readonly #directory: string;
  readonly #disks: HostDisk[] = [];
  readonly #cgroups: readonly Cgroup[];
  readonly #ids: IdMapping | undefined;
  readonly #logs: string | undefined;
  /** The packet loss in percent, keyed by `FROM TO`. */
  readonly #lost = new Map<string, number>();
  /** The switch's rules for faults of single hosts. */
  #hostRules: readonly string[] = [];
  /** Serializes changes of faults. */
  #applied: Promise<void> = Promise.resolve();

  private constructor(
    names: readonly string[],
    directory: string,
    hostSwitch: HostSwitch,
    cgroups: readonly Cgroup[],
    { init = 'bash', behindRouter, ids }: TestHostsOptions,
  ) {
    this.#switch = hostSwitch;
    this.#directory = directory;
    this.#cgroups = cgroups;
    this.#ids = ids;
    const logs = process.env['DRYDOCK_TEST_HOST_LOGS'];
    this.#logs = logs ? join(logs, basename(directory)) : undefined;
    if (this.#logs !== undefined) mkdirSync(this.#logs, { recursive: true });
    this.all = names.map((name, i) => {
      const disk = join(directory, name);
      const device = ids === undefined ? new HostDisk(disk, hostSwitch.pid) : undefined;
      if (device !== undefined) this.#disks.push(device);
      const { prefix, bridge } = subnets[behindRouter?.includes(name) === true ? 1 : 0];
      return new TestHost(hostSwitch, {
        name,
        address: `${prefix}.${11 + i}`,
        gateway: behindRouter && `${prefix}.1`,
        bridge,
        disk,
        device,
        init,
        logFile: this.#logs && join(this.#logs, `${name}.log`),
        cgroups: childCgroups(cgroups, name),
        sharedPaths: [packageDirectory, process.execPath],
      });
    });
  }

  /** Creates and boots the hosts, with the given names or as h1, h2 and so on. */
  static async create(hosts: number | readonly string[], options: TestHostsOptions = {}): Promise<TestHosts> {
    const { ids, behindRouter, diskMegabytes = diskMegabytesDefault } = options;
    await removeLeftovers(ids);
    const names = typeof hosts === 'number' ? Array.from({ length: hosts }, (_, i) => `h${i + 1}`) : hosts;
    const directory = mkdtempSync(join(realpathSync(tmpdir()), `${directoryPrefix}${process.pid}-`));
    const cgroups = await createParentCgroups(basename(directory), ids);
    const created = new TestHosts(names, directory, await HostSwitch.open(ids), cgroups, options);
    try {
      if (behindRouter !== undefined)
        await created.#switch.run('create the router', ['sh', '-e'], routerScript);
      for (const disk of created.#disks) await disk.create(diskMegabytes);
      await Promise.all(created.all.map((host) => host.boot()));
    } catch (error) {
      await created.close();
      throw error;
    }
    return created;
  }

  /** Drops all packets from `from` to `to`. The other direction is unaffected. */
  async cutOneWay(from: TestHost, to: TestHost): Promise<void> {
    await this.lose([[from, to]], 100);
  }

  /** Partitions `side` from the other hosts, in both directions. */
  async partition(...side: readonly TestHost[]): Promise<void> {
    await this.lose(this.linksOf(side), 100);
  }

  /** Sets the packet loss, in percent, on each FROM and TO pair. */
  async lose(links: readonly (readonly [TestHost, TestHost])[], percent: number): Promise<void> {
    for (const [from, to] of links) {
      assert(subnetOf(from) === subnetOf(to), 'packet loss across the router is not implemented');
      const link = `${from.name} ${to.name}`;
      if (percent > 0) this.#lost.set(link, percent);
      else this.#lost.delete(link);
    }
    await this.#applyFaults();
  }

  /** Drops the packets from and to `host` that are longer than `bytes`, as a switch port with a small MTU does. */
  async dropLargePackets(host: TestHost, bytes: number): Promise<void> {
    const rules = ['iifname', 'oifname'].map((side) => `${side} "${host.name}" meta length > ${bytes} drop`);
    this.#hostRules = [...this.#hostRules, ...rules];
    await this.#applyFaults();
  }

  /** Plugs the cable of `host` in, or pulls it, so that its link has no carrier. */
  setCable(host: TestHost, state: 'up' | 'down'): Promise<void> {
    return this.#switch.configure('change a cable', [`link set ${host.name} ${state}`]);
  }

  /** Clears all network faults, but plugs in no cable. */
  async heal(): Promise<void> {
    this.#lost.clear();
    this.#hostRules = [];
    await this.#applyFaults();
  }

  /** Returns all links between `side` and the other hosts, in both directions. */
  linksOf(side: readonly TestHost[]): readonly (readonly [TestHost, TestHost])[] {
    const others = this.all.filter((host) => !side.includes(host));
    return side.flatMap((one) => others.flatMap((other) => [[one, other] as const, [other, one] as const]));
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((host) => host.close()));
    await this.#switch.close();
    this.#saveCpuCounters();
    await removeHosts(this.#directory, this.#cgroups, this.#ids);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #saveCpuCounters(): void {
    // cgroup v2 counts CPU time even without controllers.
    const unified = this.#cgroups.find(({ controllers }) => controllers === undefined);
    if (this.#logs === undefined || unified === undefined) return;
    const counters = join(unified.directory, 'cpu.stat');
    if (existsSync(counters)) writeFileSync(join(this.#logs, 'cpu.stat'), readFileSync(counters));
  }

  /** Replaces all rules atomically. */
  #applyFaults(): Promise<void> {
    this.#applied = this.#applied.then(async () => {
      const rules = [...this.#lost].map(([link, percent]) => {
        const [from, to] = link.split(' ');
        return `iifname "${from}" oifname "${to}" ${percent < 100 ? `numgen random mod 100 < ${percent} ` : ''}drop`;
      });
      const table = `table bridge faults
delete table bridge faults
table bridge faults {
  chain forward {
    type filter hook forward priority 0
    ${[...rules, ...this.#hostRules].join('\n    ')}
  }
}
`;
      await this.#switch.run('set the packet filter', ['nft', '-f', '-'], table);
    });
    return this.#applied;
  }
}
