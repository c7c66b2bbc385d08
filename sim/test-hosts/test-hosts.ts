/**
 * Test hosts: hosts of src/host/namespaces with faults, for tests that need several machines. They run the
 * same programs as real hosts, and share only the kernel and the clock.
 *
 * - A power cut drops the writes that were not synced.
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

import {
  childCgroups,
  createCgroups,
  removeCgroups,
  rootCgroups,
  type Cgroup,
} from '../../src/host/namespaces/cgroups.ts';
import { isInstalled } from '../../src/host/namespaces/commands.ts';
import { HostSwitch } from '../../src/host/namespaces/host-switch.ts';
import { packageDirectory } from '../../src/host/program.ts';
import { HostDisk } from './host-disk.ts';
import { HostGroup } from './host-group.ts';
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
async function removeLeftovers(): Promise<void> {
  for (const name of readdirSync(tmpdir())) {
    const pid = name.startsWith(directoryPrefix)
      ? Number.parseInt(name.slice(directoryPrefix.length), 10)
      : 0;
    if (!(pid > 0) || existsSync(`/proc/${pid}`)) continue;
    const directory = join(tmpdir(), name);
    if (statSync(directory, { throwIfNoEntry: false })?.uid !== process.getuid!()) continue;
    await removeHosts(directory, childCgroups(rootCgroups(), name));
  }
}

async function removeHosts(directory: string, cgroups: readonly Cgroup[]): Promise<void> {
  await removeCgroups(cgroups.map((cgroup) => cgroup.directory));
  rmSync(directory, { recursive: true, force: true });
}

function createParentCgroups(name: string): readonly Cgroup[] {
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

const routerScript = `
ip link add br1 type bridge
${subnets.map(({ prefix, bridge }) => `ip address add ${prefix}.1/24 dev ${bridge}`).join('\n')}
ip link set br1 up
echo 1 >/proc/sys/net/ipv4/ip_forward
echo 1 >/proc/sys/net/ipv4/conf/all/rp_filter
`;

/** Hosts at 10.77.0.11, 10.77.0.12, …, all on one switch unless some are behind a router. */
export class TestHosts extends HostGroup implements AsyncDisposable {
  readonly #directory: string;
  readonly #disks: readonly HostDisk[];
  readonly #cgroups: readonly Cgroup[];
  readonly #logs: string | undefined;

  private constructor(
    names: readonly string[],
    directory: string,
    hostSwitch: HostSwitch,
    cgroups: readonly Cgroup[],
    { init = 'bash', behindRouter }: TestHostsOptions,
  ) {
    const allLogs = process.env['DRYDOCK_TEST_HOST_LOGS'];
    const logs = allLogs ? join(allLogs, basename(directory)) : undefined;
    if (logs !== undefined) mkdirSync(logs, { recursive: true });
    const disks = names.map((name) => new HostDisk(join(directory, name), hostSwitch.pid));
    const hosts = names.map((name, i) => {
      const { prefix, bridge } = subnets[behindRouter?.includes(name) === true ? 1 : 0];
      return new TestHost(hostSwitch, {
        name,
        address: `${prefix}.${11 + i}`,
        gateway: behindRouter && `${prefix}.1`,
        bridge,
        disk: disks[i]!.mountPoint,
        device: disks[i],
        init,
        logFile: logs && join(logs, `${name}.log`),
        cgroups: childCgroups(cgroups, name),
        sharedPaths: [packageDirectory, process.execPath],
      });
    });
    super(hostSwitch, hosts);
    this.#directory = directory;
    this.#disks = disks;
    this.#cgroups = cgroups;
    this.#logs = logs;
  }

  /** Creates and boots the hosts, with the given names or as h1, h2 and so on. */
  static async create(hosts: number | readonly string[], options: TestHostsOptions = {}): Promise<TestHosts> {
    const { behindRouter, diskMegabytes = diskMegabytesDefault } = options;
    await removeLeftovers();
    const names = typeof hosts === 'number' ? Array.from({ length: hosts }, (_, i) => `h${i + 1}`) : hosts;
    const directory = mkdtempSync(join(realpathSync(tmpdir()), `${directoryPrefix}${process.pid}-`));
    const cgroups = createParentCgroups(basename(directory));
    const created = new TestHosts(names, directory, await HostSwitch.open(undefined), cgroups, options);
    try {
      if (behindRouter !== undefined)
        await created.switch.run('create the router', ['sh', '-e'], routerScript);
      for (const disk of created.#disks) await disk.create(diskMegabytes);
      await Promise.all(created.all.map((host) => host.boot()));
    } catch (error) {
      await created.close();
      throw error;
    }
    return created;
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((host) => host.close()));
    await this.switch.close();
    this.#saveCpuCounters();
    await removeHosts(this.#directory, this.#cgroups);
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
}
