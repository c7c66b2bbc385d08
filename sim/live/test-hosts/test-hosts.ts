/**
 * Test hosts: three to six hosts in namespaces of this machine, on a private network, for scenarios and tests
 * that need several machines. They run the same programs as real hosts, and share only the kernel and the
 * clock.
 *
 * - Nothing is created in this machine's own network or mount namespace. Everything belongs to processes that
 *   exit with their parent.
 * - Network faults are applied in the switch, not in the hosts, so they affect established connections and
 *   pod traffic too.
 * - A power cut drops the writes that were not synced.
 * - With $DRYDOCK_TEST_HOST_LOGS, each set of hosts leaves its logs and its CPU counters below that directory.
 */
import { execFileSync, spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';

import { assert, must } from '../../../src/base/assert.ts';
import { findUnifiedTree, removeCgroups } from './cgroups.ts';
import { HostDisk } from './host-disk.ts';
import { TestHost } from './test-host.ts';

/** Returns why test hosts cannot run on this machine, with a remedy, or undefined if they can. */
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
    try {
      execFileSync('sh', ['-c', `command -v ${program}`], { stdio: 'ignore' });
    } catch {
      return `test hosts need ${program}: install the package ${source}`;
    }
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

/** Removes the disks and empty cgroups that killed runs left behind. */
async function removeLeftovers(): Promise<void> {
  for (const name of readdirSync(tmpdir())) {
    const pid = name.startsWith(directoryPrefix)
      ? Number.parseInt(name.slice(directoryPrefix.length), 10)
      : 0;
    if (!(pid > 0) || existsSync(`/proc/${pid}`)) continue;
    await removeCgroups(name);
    rmSync(join(tmpdir(), name), { recursive: true, force: true });
  }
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
  /** The process that holds the switch's network namespace and the disk mounts. */
  readonly #rack: ChildProcess;
  readonly #directory: string;
  readonly #disks: HostDisk[] = [];
  readonly #group: string;
  readonly #logs: string | undefined;
  /** The packet loss in percent, keyed by `FROM TO`. */
  readonly #lost = new Map<string, number>();
  /** Serializes changes of faults. */
  #applied: Promise<void> = Promise.resolve();

  private constructor(
    names: readonly string[],
    directory: string,
    rack: ChildProcess,
    { init = 'bash', behindRouter }: TestHostsOptions,
  ) {
    this.#rack = rack;
    this.#directory = directory;
    this.#group = basename(directory);
    const logs = process.env['DRYDOCK_TEST_HOST_LOGS'];
    this.#logs = logs ? join(logs, this.#group) : undefined;
    if (this.#logs !== undefined) mkdirSync(this.#logs, { recursive: true });
    this.all = names.map((name, i) => {
      const disk = new HostDisk(join(directory, name), must(rack.pid));
      this.#disks.push(disk);
      const { prefix, bridge } = subnets[behindRouter?.includes(name) === true ? 1 : 0];
      return new TestHost({
        name,
        address: `${prefix}.${11 + i}`,
        ...(behindRouter !== undefined && { gateway: `${prefix}.1` }),
        disk,
        init,
        logFile: this.#logs && join(this.#logs, `${name}.log`),
        group: `${this.#group}/${name}`,
        rack: must(rack.pid),
        plugIn: (pid) =>
          this.#atRack(
            'ip',
            ['-batch', '-'],
            `link add ${name} type veth peer name eth0 address 02:00:0a:4d:00:${11 + i} netns ${pid}\nlink set ${name} master ${bridge} up\n`,
          ),
        unplug: () => this.#atRack('sh', ['-c', `ip link delete ${name} 2>&- || :`], ''),
      });
    });
  }

  /** Creates and boots the hosts, with the given names or as h1, h2 and so on. */
  static async create(hosts: number | readonly string[], options: TestHostsOptions = {}): Promise<TestHosts> {
    await removeLeftovers();
    const names = typeof hosts === 'number' ? Array.from({ length: hosts }, (_, i) => `h${i + 1}`) : hosts;
    const directory = mkdtempSync(join(realpathSync(tmpdir()), `${directoryPrefix}${process.pid}-`));
    const rack = spawn(
      'unshare',
      ['--net', '--mount', '--propagation', 'private', 'bash', '-c', 'echo ready; read -r _'],
      { stdio: ['pipe', 'pipe', 'inherit'] },
    );
    await once(must(rack.stdout), 'data');
    const created = new TestHosts(names, directory, rack, options);
    try {
      await created.#atRack('ip', ['-batch', '-'], 'link add br0 type bridge\nlink set br0 up\n');
      if (options.behindRouter !== undefined) await created.#atRack('sh', ['-e'], routerScript);
      for (const disk of created.#disks) await disk.create(options.diskMegabytes ?? diskMegabytesDefault);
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

  /** Clears all network faults. */
  async heal(): Promise<void> {
    this.#lost.clear();
    await this.#applyFaults();
  }

  /** Returns all links between `side` and the other hosts, in both directions. */
  linksOf(side: readonly TestHost[]): readonly (readonly [TestHost, TestHost])[] {
    const others = this.all.filter((host) => !side.includes(host));
    return side.flatMap((one) => others.flatMap((other) => [[one, other] as const, [other, one] as const]));
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map((host) => host.close()));
    const ended = once(this.#rack, 'exit');
    must(this.#rack.stdin).end();
    await ended;
    this.#saveCpuCounters();
    await removeCgroups(this.#group);
    rmSync(this.#directory, { recursive: true, force: true });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  #saveCpuCounters(): void {
    const tree = findUnifiedTree();
    if (this.#logs === undefined || tree === undefined) return;
    const counters = join(tree, this.#group, 'cpu.stat');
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
    ${rules.join('\n    ')}
  }
}
`;
      await this.#atRack('nft', ['-f', '-'], table);
    });
    return this.#applied;
  }

  async #atRack(command: string, args: readonly string[], input: string): Promise<void> {
    const child = spawn('nsenter', ['-t', String(this.#rack.pid), '-n', '-m', command, ...args], {
      stdio: ['pipe', 'ignore', 'pipe'],
    });
    let errorOutput = '';
    must(child.stderr).on('data', (chunk: Buffer) => (errorOutput += chunk.toString()));
    must(child.stdin).on('error', () => {});
    must(child.stdin).end(input);
    const [code] = (await once(child, 'close')) as [number | null];
    if (code !== 0) throw new Error(`${command} failed on the switch: ${errorOutput}`);
  }
}
