import { spawn, type ChildProcess, type SpawnOptions, type StdioOptions } from 'node:child_process';
import { appendFileSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

import { assert, must } from '../../src/base/assert.ts';
import { quote } from '../../src/base/shell.ts';
import { signalIfRunning } from '../../src/host/managed-process.ts';
import { outputOf, toolEnvironment, type Output } from '../../src/host/namespaces/commands.ts';
import type { HostSwitch } from '../../src/host/namespaces/host-switch.ts';
import { NamespaceHost, type NamespaceHostOptions } from '../../src/host/namespaces/namespace-host.ts';
import { PortRelay } from '../../src/host/supervisor/port-relay.ts';
import { SocketBroker } from '../../src/platform/os/net/socket-broker.ts';
import { createOsPlatform } from '../../src/platform/os/os-platform.ts';
import type { HostDisk } from './host-disk.ts';
import { HostProcess } from './host-process.ts';
import { privateDirectoriesScript, systemdScript } from './systemd-script.ts';

export type { Output };

/** Hosts start at .11 to .16 and move in steps, so that no two ever have the same address. */
const [addressStep, addressesMax] = [20, 240];
const waitForSystemd = 'until systemctl -q is-active basic.target; do sleep 0.02; done';
const systemdSecondsMax = 60;

const earlyScript = `
# The disk of another host can recover from a power cut only if no mount of it is left.
for image in "\${disk%/*}"/*.img; do [ "$image" = "$disk.img" ] || umount -n -l "\${image%.img}" 2>&- || :; done
# Pods that run on the machine itself would otherwise show in this host's mount table.
for pod in $(grep -oE '/run/drydock(/memory|(/pods|-user-namespaces)/[^/ ]+) ' /proc/mounts); do umount -n -l "$pod" 2>&- || :; done
mkdir -p "$disk/units"
[ ! -e /etc/systemd/system ] || mount -n --bind "$disk/units" /etc/systemd/system`;

/**
 * Takes the PID of a host's init process, and kills it when standard input closes. Each line replaces the list of paused
 * nsenter processes, which are killed too, because the host cannot end before they have reaped their children.
 */
const guardScript = 'while read -r line; do paused=$line; done; kill -9 "$1" $paused';

/** Moves a directory to the host's disk at its first boot, and mounts it from there. */
const dataScript = (directory: string): string => `
[ -d "$disk/data" ] || { cp -a ${quote(directory)} "$disk/data"; sync -f "$disk/data"; }
mount -n --bind "$disk/data" ${quote(directory)}`;

/** `guard` kills `init` if this process dies, because neither systemd nor a paused host would notice that. */
interface Power {
  readonly init: number;
  readonly guard: ChildProcess;
}

export interface TestHostOptions extends Omit<NamespaceHostOptions, 'earlyScript' | 'initScript'> {
  /** The file system that is mounted at `disk`. Without one, the disk is a directory of this machine. */
  readonly device: HostDisk | undefined;
  /** A further directory of the host that is on its `device`, if it has one. It starts as a copy of the machine's. */
  readonly dataDirectory?: string;
  /** Receives the PID of each init process. */
  readonly onBoot?: (init: number) => void;
  readonly init: 'bash' | 'systemd';
  /** Receives the output of started programs, and systemd's journal. */
  readonly logFile: string | undefined;
}

/** A host in namespaces that tests can run programs on, connect to, pause and crash. */
export class TestHost {
  readonly name: string;
  address: string;
  /** Opens connections from the host's network while it is up. */
  readonly sockets: SocketBroker;
  readonly #options: TestHostOptions;
  readonly #host: NamespaceHost;
  /** The forwarded ports, each with the address that it leads to. */
  readonly #forwards = new Map<PortRelay, { host: string }>();
  /** The running nsenter processes. They are outside the host's PID namespace, and their children are inside. */
  readonly #children = new Set<ChildProcess>();
  #power: Power | undefined;
  #booting: Promise<void> | undefined;

  constructor(hostSwitch: HostSwitch, options: TestHostOptions) {
    const hasSystemd = options.init === 'systemd';
    const data = options.device && options.dataDirectory;
    this.name = options.name;
    this.address = options.address;
    this.#options = options;
    this.#host = new NamespaceHost(hostSwitch, {
      ...options,
      earlyScript:
        (hasSystemd ? privateDirectoriesScript : '') +
        earlyScript +
        (data === undefined ? '' : dataScript(data)),
      initScript: hasSystemd ? systemdScript : undefined,
    });
    this.sockets = new SocketBroker(() => this.#host.networkPrefix);
  }

  get isUp(): boolean {
    return this.#power !== undefined;
  }

  /** The PID of the host's init process on this machine. The host must be up. */
  get initPid(): number {
    return must(this.#power, `${this.name} is down`).init;
  }

  /** The words that make a command run as root on the host. */
  get prefix(): readonly string[] {
    return this.#host.prefix;
  }

  /** The words that make a command of the machine use only the host's network. */
  get networkPrefix(): readonly string[] {
    return this.#host.networkPrefix;
  }

  /**
   * Translates a path on the host to one that is accessible from outside. It must be below /var/lib, /var/log or
   * `dataDirectory`.
   */
  pathOf(path: string): string {
    const { dataDirectory, device } = this.#options;
    if (dataDirectory !== undefined && `${path}/`.startsWith(`${dataDirectory}/`))
      return device === undefined ? path : join(device.path, 'data', path.slice(dataDirectory.length));
    const [, directory, rest] = must(
      /^\/var\/(lib|log)(\/.*)?$/.exec(path),
      `${path} is not on the host's disk`,
    );
    return join(device?.path ?? this.#options.disk, must(directory), rest ?? '');
  }

  /** Returns the host's cgroup directories as seen from this machine. */
  cgroupDirectories(): readonly string[] {
    return this.#options.cgroups.map(({ directory }) => directory);
  }

  /** Limits the memory of the whole host until its next power cut. It then gets none of the machine's swap. */
  limitMemory(bytes: number): void {
    const find = (name: string): string | undefined =>
      this.cgroupDirectories()
        .map((directory) => join(directory, name))
        .find((path) => existsSync(path));
    const limit = find('memory.limit_in_bytes') ?? find('memory.max');
    assert(limit !== undefined, `the cgroup of ${this.name} has no memory controller`);
    // A kernel without swap accounting has neither of these files.
    const [withSwapV1, swapV2] = [find('memory.memsw.limit_in_bytes'), find('memory.swap.max')];
    if (swapV2 !== undefined) writeFileSync(swapV2, '0');
    // cgroup v1 rejects a memory limit above the limit for memory plus swap, so that limit is lifted first.
    if (withSwapV1 !== undefined) writeFileSync(withSwapV1, '-1');
    writeFileSync(limit, String(bytes));
    if (withSwapV1 !== undefined) writeFileSync(withSwapV1, String(bytes));
  }

  /** Boots the host, and resolves when its network works. */
  boot(): Promise<void> {
    return (this.#booting = this.#boot());
  }

  async #boot(): Promise<void> {
    const init = await this.#host.boot();
    const guard = spawn('sh', ['-c', guardScript, 'sh', String(init)], {
      detached: true,
      stdio: ['pipe', 'ignore', 'ignore'],
    });
    guard.stdin.on('error', () => {});
    this.#power = { init, guard };
    this.#options.onBoot?.(init);
    if (this.#options.init !== 'systemd') return;
    const booted = await this.run('timeout', [String(systemdSecondsMax), 'sh', '-c', waitForSystemd]);
    assert(booted.code === 0, () => `systemd failed to start on ${this.name}: ${booted.stderr}`);
    if (this.#options.logFile !== undefined) this.start('journalctl', ['--follow', '--no-tail']);
  }

  /**
   * Cuts the power. All processes die at once, and the network, /run, kernel state and, with a `device`, unsynced
   * writes are lost. The kernel closes the processes' connections, which the peers notice unless `silently` is set.
   * `onCut` is called just before the cut, long before the disk has recovered.
   */
  async crash({ silently = false, onCut = (): void => {} } = {}): Promise<void> {
    const { device } = this.#options;
    await this.#powerOff(async (power) => {
      onCut();
      if (silently) await this.#host.setConnected(false);
      // The disk fails before the processes die, because unmounting their overlays would sync it. They are paused so
      // that they cannot react to that.
      this.#signalTree(power, 'SIGSTOP');
      device?.cutPower();
    });
    await device?.recover();
  }

  /** Pauses or resumes every process on the host. */
  signalAll(signal: 'SIGSTOP' | 'SIGCONT'): void {
    if (this.#power !== undefined) this.#signalTree(this.#power, signal);
  }

  /** Makes the disk completely full, or frees that space again. */
  setDiskFull(full: boolean): Promise<void> {
    return must(this.#options.device, `the disk of ${this.name} is a directory`).setFull(full);
  }

  /** Runs a command on the host to completion. */
  async run(command: string, args: readonly string[] = [], { input = '' } = {}): Promise<Output> {
    return await outputOf(this.#spawn(command, args, 'pipe'), input);
  }

  /** Starts a program that runs until it is stopped or the host crashes. `onOutput` receives its output. */
  start(
    command: string,
    args: readonly string[] = [],
    onOutput?: (text: string) => void,
    { stdio = ['ignore', 'pipe', 'pipe'], env }: Pick<SpawnOptions, 'stdio' | 'env'> = {},
  ): HostProcess {
    const { logFile } = this.#options;
    return new HostProcess(this.#spawn(command, args, stdio, env), (text) => {
      if (logFile !== undefined && this.isUp) appendFileSync(logFile, text);
      onOutput?.(text);
    });
  }

  /**
   * Forwards a loopback port of this machine to a port of the host, and returns it. Network faults do not
   * affect it, unless `host` names another address to connect to from there. It works whenever the host is
   * up.
   */
  async forwardPort(port: number, host = this.address): Promise<number> {
    const target = { host, port };
    const platform = createOsPlatform({ hostname: this.name });
    const relay = new PortRelay(platform, this.sockets, () => (this.isUp ? [target] : []));
    this.#forwards.set(relay, target);
    return (await relay.listen({ host: '127.0.0.1', port: 0 })).port;
  }

  /** Makes the forwards to `previous` connect to `next`. */
  redirectForwards(previous: string, next: string): void {
    for (const target of this.#forwards.values()) if (target.host === previous) target.host = next;
  }

  /** Replaces the host's address with another one of its subnet, as DHCP does. A host that is down boots with it. */
  async changeAddress(): Promise<void> {
    const previous = this.address;
    this.address = previous.replace(/\d+$/, (last) => String((Number(last) + addressStep) % addressesMax));
    await this.#host.setAddress(this.address);
    this.redirectForwards(previous, this.address);
  }

  /** Shuts the host down permanently. */
  async close(): Promise<void> {
    // The caller of `boot` handles its failure.
    await Promise.allSettled([this.#booting]);
    await (this.isUp ? this.#powerOff() : this.#host.powerOff());
    for (const relay of this.#forwards.keys()) await relay.close();
  }

  async #powerOff(prepare?: (power: Power) => Promise<void>): Promise<void> {
    const power = must(this.#power, `${this.name} is down`);
    this.#power = undefined;
    try {
      await prepare?.(power);
    } finally {
      // nsenter must reap its child. It pauses itself when it finds the child paused, so one signal may not be enough.
      const timer = setInterval(() => this.#children.forEach((child) => child.kill('SIGCONT')), 10);
      power.guard.kill('SIGKILL');
      await this.#host.powerOff().finally(() => clearInterval(timer));
      this.sockets.close();
      for (const [relay, { host }] of this.#forwards) relay.resetConnectionsTo(host);
    }
  }

  #signalTree({ init, guard }: Power, signal: NodeJS.Signals): void {
    const pids = [init, ...[...this.#children].flatMap(({ pid }) => pid ?? [])];
    guard.stdin!.write(`${signal === 'SIGSTOP' ? pids.slice(1).join(' ') : ''}\n`);
    // A parent is signalled before its children are listed, so that a paused one cannot add another.
    for (const pid of pids) {
      signalIfRunning(pid, signal);
      pids.push(...childrenOf(pid));
    }
  }

  #spawn(
    command: string,
    args: readonly string[],
    stdio: StdioOptions,
    env?: NodeJS.ProcessEnv,
  ): ChildProcess {
    assert(this.isUp, `${this.name} is down`);
    const [program, ...words] = [...this.#host.prefix, command, ...args];
    const child = spawn(program!, words, {
      stdio,
      cwd: '/',
      // Ctrl-C must reach only this process, which then stops the host.
      detached: true,
      env: env ?? {
        PATH: toolEnvironment()['PATH'],
        HOME: '/var/lib/home',
        // A host with systemd has its own installation and /etc, and so its own cache and records of data directories.
        ...(this.#options.init === 'bash' && {
          XDG_CACHE_HOME: process.env['DRYDOCK_TEST_HOST_CACHE'],
          DRYDOCK_RECORD_DIR: '/var/lib/host-records',
        }),
        GOGC: process.env['GOGC'],
        NO_COLOR: '1',
        DRYDOCK_FAIL_ON_EXCEPTION: process.env['DRYDOCK_FAIL_ON_EXCEPTION'],
      },
    });
    this.#children.add(child);
    return child.once('exit', () => this.#children.delete(child));
  }
}

/** Returns the children of all threads of a process. Threads and processes can exit at any time. */
function childrenOf(pid: number): readonly number[] {
  const unlessGone = <T>(read: () => readonly T[]): readonly T[] => {
    try {
      return read();
    } catch (error) {
      if (!['ESRCH', 'ENOENT'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
      return [];
    }
  };
  return unlessGone(() => readdirSync(`/proc/${pid}/task`))
    .flatMap((task) =>
      unlessGone(() => readFileSync(`/proc/${pid}/task/${task}/children`, 'utf8').match(/\d+/g) ?? []),
    )
    .map(Number);
}
