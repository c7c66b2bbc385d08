import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, existsSync, readlinkSync, rmSync, writeFileSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';

import { assert, must } from '../../../src/base/assert.ts';
import { cgroupTrees, processesIn, removeCgroups } from './cgroups.ts';
import type { HostDisk } from './host-disk.ts';
import { lastChildOf, HostProcess } from './host-process.ts';
import { hostScript } from './host-script.ts';

const relaySource = `
const { connect, createServer } = require('node:net');
const [, path, port, host] = process.argv;
createServer((outside) => {
  const inside = connect(Number(port), host);
  outside.pipe(inside).pipe(outside);
  outside.on('error', () => inside.destroy()).on('close', () => inside.destroy());
  inside.on('error', () => outside.destroy()).on('close', () => outside.destroy());
}).listen(path, () => console.log('open'));
`;
/** Hosts start at .11 to .16 and move in steps, so that no two ever have the same address. */
const [addressStep, addressesMax] = [20, 240];
const waitForSystemd = 'until systemctl -q is-active basic.target; do sleep 0.02; done';
const systemdSecondsMax = 60;

export interface Output {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface TestHostOptions {
  readonly name: string;
  readonly address: string;
  /** The default gateway, if the network has a router. */
  readonly gateway?: string;
  /** Holds what survives a crash: /var/lib, /var/log and the host's identity. */
  readonly disk: HostDisk;
  readonly init: 'bash' | 'systemd';
  /** Receives the output of started programs, and systemd's journal. */
  readonly logFile: string | undefined;
  /** The unique name of the host's cgroup. */
  readonly group: string;
  /**
   * The PID of the process whose mount namespace contains the host's disk. The host starts from that
   * namespace.
   */
  readonly rack: number;
  /** Creates the host's eth0 in the network namespace of `pid` and connects it to the switch. */
  readonly plugIn: (pid: number) => Promise<void>;
  /** Removes that link, if it still exists. */
  readonly unplug: () => Promise<void>;
}

interface PortForward {
  readonly server: Server;
  readonly host: string;
  readonly port: number;
}

/**
 * A machine as far as its programs can tell, with its own network, PIDs, mounts, cgroups, host name and disk.
 * It shares the kernel and the clock.
 */
export class TestHost {
  readonly name: string;
  address: string;
  readonly #options: TestHostOptions;
  /** Keyed by the Unix socket that joins the two sides. */
  readonly #forwards = new Map<string, PortForward>();
  #power: ChildProcess | undefined;
  /** The PID of the host's init process, as seen from outside. */
  #init = 0;
  #booting: Promise<void> | undefined;

  constructor(options: TestHostOptions) {
    this.name = options.name;
    this.address = options.address;
    this.#options = options;
  }

  get isUp(): boolean {
    return this.#power !== undefined;
  }

  /**
   * Translates a path on the host to one that is accessible from outside. It must be below /var/lib or
   * /var/log.
   */
  pathOf(path: string): string {
    const [, directory, rest] = must(
      /^\/var\/(lib|log)(\/.*)?$/.exec(path),
      `${path} is not on the host's disk`,
    );
    return join(this.#options.disk.path, must(directory), rest ?? '');
  }

  /** Returns the host's cgroup directories as seen from this machine. */
  cgroupDirectories(): readonly string[] {
    return cgroupTrees().map((tree) => join(tree, this.#options.group));
  }

  /** Limits the memory of the whole host until its next power cut. */
  limitMemory(bytes: number): void {
    const file = this.cgroupDirectories()
      .flatMap((directory) => [join(directory, 'memory.limit_in_bytes'), join(directory, 'memory.max')])
      .find((path) => existsSync(path));
    writeFileSync(must(file, `the cgroup of ${this.name} has no memory controller`), String(bytes));
  }

  /** Boots the host, and resolves when its network works. */
  boot(): Promise<void> {
    return (this.#booting = this.#boot());
  }

  async #boot(): Promise<void> {
    assert(!this.isUp, `${this.name} is already up`);
    const { group, disk, init, plugIn, rack } = this.#options;
    const power = spawn(
      'nsenter',
      [
        '-t',
        String(rack),
        '-m',
        'bash',
        '-c',
        hostScript,
        'host',
        'boot',
        group,
        this.name,
        disk.mountPoint,
        init,
      ],
      { stdio: 'pipe' },
    );
    this.#power = power;
    let errorOutput = '';
    must(power.stderr).on('data', (chunk: Buffer) => (errorOutput += chunk.toString()));
    await Promise.race([
      once(must(power.stdout), 'data'),
      once(power, 'exit').then(() =>
        Promise.reject(new Error(`${this.name} failed to boot: ${errorOutput}`)),
      ),
    ]);
    this.#init = lastChildOf(must(power.pid));
    await plugIn(must(power.pid));
    const { gateway } = this.#options;
    const route = gateway === undefined ? '' : `route add default via ${gateway}\n`;
    const { code, stderr } = await this.run('ip', ['-batch', '-'], {
      input: `link set lo up\naddress add ${this.address}/24 dev eth0\nlink set eth0 up\n${route}`,
    });
    assert(code === 0, () => `${this.name} has no network: ${stderr}`);
    if (init === 'systemd') {
      const booted = await this.run('timeout', [String(systemdSecondsMax), 'sh', '-c', waitForSystemd]);
      assert(
        booted.code === 0,
        () => `systemd failed to start on ${this.name}: ${booted.stderr}${errorOutput}`,
      );
      if (this.#options.logFile !== undefined) this.start('journalctl', ['--follow', '--no-tail']);
    }
    for (const [socket, forward] of this.#forwards) await this.#openForward(socket, forward);
  }

  /**
   * Cuts the power. All processes die at once, and the network, /run, kernel state and unsynced writes are lost. The
   * kernel closes the processes' connections, which the peers notice unless `silently` is set.
   * `onCut` is called just before the cut, long before the disk has recovered.
   */
  async crash({ silently = false, onCut = (): void => {} } = {}): Promise<void> {
    const { disk, unplug } = this.#options;
    await this.#powerOff(async () => {
      onCut();
      if (silently) await unplug();
      // The disk fails before the processes die, because unmounting their overlays would sync it. They are paused so
      // that they cannot react to that.
      this.signalAll('SIGSTOP');
      disk.cutPower();
    });
    await disk.recover();
  }

  /** Pauses or resumes every process on the host. */
  signalAll(signal: 'SIGSTOP' | 'SIGCONT'): void {
    this.#signalEach(() => signal);
  }

  /** Makes the disk completely full, or frees that space again. */
  setDiskFull(full: boolean): Promise<void> {
    return this.#options.disk.setFull(full);
  }

  /** Runs a command on the host to completion. */
  async run(command: string, args: readonly string[] = [], { input = '' } = {}): Promise<Output> {
    const child = this.#spawn(command, args, { stdio: 'pipe' });
    let [stdout, stderr] = ['', ''];
    must(child.stdout).on('data', (chunk: Buffer) => (stdout += chunk.toString()));
    must(child.stderr).on('data', (chunk: Buffer) => (stderr += chunk.toString()));
    // A command may exit without reading its input.
    must(child.stdin).on('error', () => {});
    must(child.stdin).end(input);
    const [code] = (await once(child, 'close')) as [number | null];
    return { code, stdout, stderr };
  }

  /** Starts a program that runs until it is stopped or the host crashes. `onOutput` receives its output. */
  start(command: string, args: readonly string[] = [], onOutput?: (text: string) => void): HostProcess {
    const { logFile } = this.#options;
    return new HostProcess(this.#spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] }), (text) => {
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
    const socket = `/var/lib/door-${host}-${port}`;
    const server = createServer((outside) => {
      // A Unix socket lives on the disk and not in a network namespace, so it can join the two.
      const inside = connect(this.pathOf(socket));
      outside.pipe(inside).pipe(outside);
      outside.on('error', () => inside.destroy()).on('close', () => inside.destroy());
      inside.on('error', () => outside.destroy()).on('close', () => outside.destroy());
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const forward = { server, host, port };
    this.#forwards.set(socket, forward);
    await this.#openForward(socket, forward);
    return (server.address() as { port: number }).port;
  }

  /** Makes the forwards to `previous` connect to `next`. */
  async redirectForwards(previous: string, next: string): Promise<void> {
    for (const [socket, forward] of this.#forwards) {
      if (forward.host !== previous) continue;
      const redirected = { ...forward, host: next };
      this.#forwards.set(socket, redirected);
      if (this.isUp) await this.#openForward(socket, redirected);
    }
  }

  /** Replaces the host's address with another one of its subnet, as DHCP does. A host that is down boots with it. */
  async changeAddress(): Promise<void> {
    const previous = this.address;
    this.address = previous.replace(/\d+$/, (last) => String((Number(last) + addressStep) % addressesMax));
    if (this.isUp) {
      const { gateway } = this.#options;
      const route = gateway === undefined ? '' : `route add default via ${gateway}\n`;
      const { code, stderr } = await this.run('ip', ['-batch', '-'], {
        input: `address delete ${previous}/24 dev eth0\naddress add ${this.address}/24 dev eth0\n${route}`,
      });
      assert(code === 0, () => `failed to change the address of ${this.name}: ${stderr}`);
    }
    await this.redirectForwards(previous, this.address);
  }

  /** Shuts the host down permanently. */
  async close(): Promise<void> {
    for (const { server } of this.#forwards.values()) server.close();
    // Until the boot ends, `#init` may be the PID of the previous boot. Its caller handles a failure.
    await Promise.allSettled([this.#booting]);
    if (this.isUp) await this.#powerOff();
  }

  async #powerOff(prepare?: () => Promise<void>): Promise<void> {
    const ended = once(must(this.#power, `${this.name} is down`), 'exit');
    this.#power = undefined;
    try {
      await prepare?.();
    } finally {
      process.kill(this.#init, 'SIGKILL');
      // unshare and nsenter run outside the host's PID namespace, and must reap their children. nsenter pauses itself
      // when it finds its child paused, so one signal may not be enough.
      const outside = readlinkSync('/proc/self/ns/pid');
      const signalOf = (pid: number): NodeJS.Signals =>
        readlinkSync(`/proc/${pid}/ns/pid`) === outside ? 'SIGCONT' : 'SIGKILL';
      const timer = setInterval(() => this.#signalEach(signalOf), 10);
      await ended.finally(() => clearInterval(timer));
      // The kernel removes a dead network namespace only after a delay.
      await this.#options.unplug();
      await removeCgroups(this.#options.group);
    }
  }

  #signalEach(signalOf: (pid: number) => NodeJS.Signals): void {
    for (const pid of processesIn(must(this.cgroupDirectories()[0]))) {
      try {
        process.kill(pid, signalOf(pid));
      } catch (error) {
        // The process has already exited.
        if (!['ESRCH', 'ENOENT', 'EACCES'].includes((error as NodeJS.ErrnoException).code ?? '')) throw error;
      }
    }
  }

  async #openForward(socket: string, { host, port }: PortForward): Promise<void> {
    rmSync(this.pathOf(socket), { force: true });
    const relay = this.start(process.execPath, ['-e', relaySource, socket, String(port), host]);
    await relay.waitForOutput('open');
  }

  #spawn(command: string, args: readonly string[], options: SpawnOptions): ChildProcess {
    assert(this.isUp, `${this.name} is down`);
    const { group, init } = this.#options;
    return spawn('bash', ['-c', hostScript, 'host', 'run', group, String(this.#init), command, ...args], {
      ...options,
      cwd: '/',
      env: {
        PATH: process.env['PATH'],
        HOME: '/var/lib/home',
        // A host with systemd runs its own installation, so it also has its own cache.
        XDG_CACHE_HOME: init === 'bash' ? process.env['DRYDOCK_TEST_HOST_CACHE'] : undefined,
        GOGC: process.env['GOGC'],
        NO_COLOR: '1',
        DRYDOCK_FAIL_ON_EXCEPTION: process.env['DRYDOCK_FAIL_ON_EXCEPTION'],
      },
    });
  }
}
