import { spawn, type ChildProcess, type SpawnOptions } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync, readFileSync, rmSync, statfsSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { join } from 'node:path';

import { assert, must } from '../../../src/base/assert.ts';
import { cgroupTrees, removeCgroups } from './cgroups.ts';
import { childOf, HostProcess } from './host-process.ts';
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
/** Between looking how much a disk holds and letting it hold no more, somebody may write. */
const fillAttemptsMax = 20;

export interface Output {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface TestHostOptions {
  readonly name: string;
  readonly address: string;
  /** Below it the host keeps what survives a crash: /var/lib, /var/log, its identity. */
  readonly disk: string;
  /** What it holds at most; absent: as much as this machine. */
  readonly diskMegabytes?: number;
  /** Names its cgroups, and no other's. */
  readonly group: string;
  /** Where its disk is mounted: a process whose mounts it sees when it starts. */
  readonly rack: number;
  /** Puts the host's end of a cable, eth0, into the network namespace of `pid`. */
  readonly plugIn: (pid: number) => Promise<void>;
  /** Pulls that cable out, if it is still there. */
  readonly unplug: () => Promise<void>;
}

interface Door {
  readonly server: Server;
  readonly host: string;
  readonly port: number;
}

/** A machine as far as its programs can tell: own network, processes, mounts, cgroups, name and disk. It shares kernel and clock. */
export class TestHost {
  readonly name: string;
  readonly address: string;
  readonly #options: TestHostOptions;
  /** By the socket that joins both sides. */
  readonly #doors = new Map<string, Door>();
  #power: ChildProcess | undefined;
  /** The host's first process, by its number outside. */
  #init = 0;

  constructor(options: TestHostOptions) {
    this.name = options.name;
    this.address = options.address;
    this.#options = options;
  }

  get isUp(): boolean {
    return this.#power !== undefined;
  }

  /** A path of the host, for whoever looks at its disk from outside. Only what is below /var/lib and /var/log is there. */
  pathOf(path: string): string {
    const [, folder, rest] = must(
      /^\/var\/(lib|log)(\/.*)?$/.exec(path),
      `${path} is not on the host's disk`,
    );
    return join(this.#diskFromOutside, must(folder), rest ?? '');
  }

  /** Where its cgroups are for this machine. */
  cgroupFolders(): readonly string[] {
    return cgroupTrees().map((tree) => join(tree, this.#options.group));
  }

  /** Switches it on; resolves when its network works. */
  async boot(): Promise<void> {
    assert(!this.isUp, `${this.name} is up`);
    const { group, disk, plugIn, rack } = this.#options;
    const power = spawn(
      'nsenter',
      ['-t', String(rack), '-m', 'bash', '-c', hostScript, 'host', 'boot', group, this.name, disk],
      { stdio: 'pipe' },
    );
    this.#power = power;
    let complaint = '';
    must(power.stderr).on('data', (chunk: Buffer) => (complaint += chunk.toString()));
    await Promise.race([
      once(must(power.stdout), 'data'),
      once(power, 'exit').then(() => Promise.reject(new Error(`${this.name} does not start: ${complaint}`))),
    ]);
    this.#init = childOf(must(power.pid));
    await plugIn(must(power.pid));
    const { code, stderr } = await this.run('ip', ['-batch', '-'], {
      input: `link set lo up\naddress add ${this.address}/24 dev eth0\nlink set eth0 up\n`,
    });
    assert(code === 0, () => `${this.name} has no network: ${stderr}`);
    for (const [socket, door] of this.#doors) await this.#openDoor(socket, door);
  }

  /**
   * Cuts the power: every process dies at once, and its network, /run and kernel state with them. What is on the disk stays. The kernel
   * ends the connections of the dead, and so tells their peers; not `silently`.
   */
  async crash({ silently = false } = {}): Promise<void> {
    const power = must(this.#power, `${this.name} is down`);
    this.#power = undefined;
    if (silently) await this.#options.unplug();
    const ended = once(power, 'exit');
    process.kill(this.#init, 'SIGKILL');
    await ended;
    // The kernel takes its time to forget the network of the dead.
    if (!silently) await this.#options.unplug();
    await removeCgroups(this.#options.group);
  }

  /** SIGSTOP or SIGCONT for everything that runs on it: it loses time. */
  signalAll(signal: 'SIGSTOP' | 'SIGCONT'): void {
    for (const pid of processesIn(must(this.cgroupFolders()[0]))) {
      try {
        process.kill(pid, signal);
      } catch (error) {
        // It has ended since.
        if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
      }
    }
  }

  /** From now on not a byte more fits on its disk; or again as much as at first. */
  async setDiskFull(full: boolean): Promise<void> {
    const { diskMegabytes, disk, rack } = this.#options;
    assert(diskMegabytes !== undefined, `the disk of ${this.name} has no size of its own`);
    for (let attempt = 1; ; attempt++) {
      const { blocks, bfree, bsize } = statfsSync(this.#diskFromOutside);
      const bytes = full ? (blocks - bfree) * bsize : diskMegabytes * 1024 * 1024;
      const remount = ['mount', '-o', `remount,size=${bytes}`, disk];
      const child = spawn('nsenter', ['-t', String(rack), '-m', ...remount], { stdio: 'ignore' });
      const [code] = (await once(child, 'exit')) as [number | null];
      if (code === 0) return;
      assert(
        attempt < fillAttemptsMax,
        `the disk of ${this.name} cannot be filled: it is written to all the time`,
      );
    }
  }

  /** Runs a command on the host to its end. */
  async run(command: string, args: readonly string[] = [], { input = '' } = {}): Promise<Output> {
    const child = this.#spawn(command, args, { stdio: 'pipe' });
    let [stdout, stderr] = ['', ''];
    must(child.stdout).on('data', (chunk: Buffer) => (stdout += chunk.toString()));
    must(child.stderr).on('data', (chunk: Buffer) => (stderr += chunk.toString()));
    // Who ends without reading has not failed for that.
    must(child.stdin).on('error', () => {});
    must(child.stdin).end(input);
    const [code] = (await once(child, 'close')) as [number | null];
    return { code, stdout, stderr };
  }

  /** Starts a program that goes on until it is stopped or the host crashes. `onOutput` is told what it prints. */
  start(command: string, args: readonly string[] = [], onOutput?: (text: string) => void): HostProcess {
    return new HostProcess(this.#spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] }), onOutput);
  }

  /**
   * A port of this machine's loopback that leads to a port of the host, as if one sat before it: no fault of the network
   * between hosts is in the way. With `host` it leads on from there to that address. Open whenever the host is up.
   */
  async door(port: number, host = this.address): Promise<number> {
    const socket = `/var/lib/door-${host}-${port}`;
    const server = createServer((outside) => {
      // A socket with a path belongs to the disk, not to a network: it joins the two.
      const inside = connect(this.pathOf(socket));
      outside.pipe(inside).pipe(outside);
      outside.on('error', () => inside.destroy()).on('close', () => inside.destroy());
      inside.on('error', () => outside.destroy()).on('close', () => outside.destroy());
    });
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    const door = { server, host, port };
    this.#doors.set(socket, door);
    await this.#openDoor(socket, door);
    return (server.address() as { port: number }).port;
  }

  /** Ends it for good. */
  async close(): Promise<void> {
    for (const { server } of this.#doors.values()) server.close();
    if (this.isUp) await this.crash();
  }

  get #diskFromOutside(): string {
    return `/proc/${this.#options.rack}/root${this.#options.disk}`;
  }

  async #openDoor(socket: string, { host, port }: Door): Promise<void> {
    rmSync(this.pathOf(socket), { force: true });
    const relay = this.start(process.execPath, ['-e', relaySource, socket, String(port), host]);
    await relay.says('open');
  }

  #spawn(command: string, args: readonly string[], options: SpawnOptions): ChildProcess {
    assert(this.isUp, `${this.name} is down`);
    const { group } = this.#options;
    return spawn('bash', ['-c', hostScript, 'host', 'run', group, String(this.#init), command, ...args], {
      ...options,
      cwd: '/',
      env: {
        PATH: process.env['PATH'],
        HOME: '/var/lib/home',
        NO_COLOR: '1',
        DRYDOCK_FAIL_ON_EXCEPTION: process.env['DRYDOCK_FAIL_ON_EXCEPTION'],
      },
    });
  }
}

/** Of a cgroup and all that are in it. */
function processesIn(folder: string): readonly number[] {
  const own = readFileSync(join(folder, 'cgroup.procs'), 'utf8').split('\n').filter(Boolean).map(Number);
  const below = readdirSync(folder, { withFileTypes: true }).filter((entry) => entry.isDirectory());
  return [...own, ...below.flatMap(({ name }) => processesIn(join(folder, name)))];
}
