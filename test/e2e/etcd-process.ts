import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';

import { assert, must } from '../../src/base/assert.ts';
import { freePort } from '../free-port.ts';
import { findTool } from '../tools.ts';

const root = resolve(import.meta.dirname, '../..');

/** The implementation: a real etcd, or `drydock etcd`. Both accept etcd's flags. */
export type Flavour = 'etcd' | 'drydock';

const drydock = join(root, 'dist/program/cli/drydock.js');
const readyLine = 'ready to serve client requests';
const readyMillisMax = 30_000;
/** How much of the end of the process's output is retained, to explain why it stopped. */
const outputCharsMax = 20_000;

export interface EtcdOptions {
  readonly flavour: Flavour;
  /** The path of drydock.js. Defaults to the build of this checkout. */
  readonly program?: string;
  readonly name?: string;
  /** An existing data directory. Defaults to a temporary one, which `close` removes. */
  readonly dataDirectory?: string;
  readonly ports?: Ports;
  /** `NAME=URL,…` for all initial members. Defaults to this member alone. */
  readonly initialCluster?: string;
  readonly initialClusterState?: 'new' | 'existing';
  readonly scheme?: 'http' | 'https';
  /** The scheme of the peer URL. Defaults to http. */
  readonly peerScheme?: 'http' | 'https';
  /** Additional command-line flags. */
  readonly flags?: readonly string[];
  /** Additional environment variables. */
  readonly env?: Readonly<Record<string, string>>;
}

export interface Ports {
  readonly client: number;
  readonly peer: number;
}

/** One member as a real process, which can be killed and restarted on the same data. */
export class EtcdProcess {
  readonly name: string;
  readonly ports: Ports;
  readonly dataDirectory: string;
  readonly #options: EtcdOptions;
  readonly #tempDirectory: string | undefined;
  #child: ChildProcess | undefined;
  #output = '';

  private constructor(options: EtcdOptions, ports: Ports) {
    this.#options = options;
    this.name = options.name ?? 'default';
    this.ports = ports;
    if (options.dataDirectory === undefined)
      this.#tempDirectory = mkdtempSync(join(tmpdir(), 'drydock-etcd-'));
    this.dataDirectory = options.dataDirectory ?? join(must(this.#tempDirectory), 'data');
  }

  /** Creates a member without starting it. */
  static async create(options: EtcdOptions): Promise<EtcdProcess> {
    return new EtcdProcess(options, options.ports ?? (await freePorts()));
  }

  /** Creates and starts a member. Throws with its output if it exits before it is ready. */
  static async start(options: EtcdOptions): Promise<EtcdProcess> {
    const member = await EtcdProcess.create(options);
    await member.start();
    return member;
  }

  /** The client address, as `127.0.0.1:PORT`. */
  get endpoint(): string {
    return `127.0.0.1:${this.ports.client}`;
  }

  get clientUrl(): string {
    return `${this.#options.scheme ?? 'http'}://${this.endpoint}`;
  }

  get peerUrl(): string {
    return `${this.#options.peerScheme ?? 'http'}://127.0.0.1:${this.ports.peer}`;
  }

  get pid(): number {
    return must(this.#child?.pid, `${this.name} has not been started`);
  }

  get running(): boolean {
    return this.#child !== undefined && this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** The last exit code. It is undefined while the process runs, and null if a signal killed it. */
  get exitCode(): number | null | undefined {
    return this.running ? undefined : this.#child?.exitCode;
  }

  /** The end of the process's output. */
  get output(): string {
    return this.#output;
  }

  /** Resident memory in bytes. */
  get residentBytes(): number {
    const found = /VmRSS:\s+(\d+) kB/.exec(readFileSync(`/proc/${this.pid}/status`, 'utf8'));
    return Number(must(found)[1]) * 1024;
  }

  /** Starts the process and waits until it is ready. Throws with its output if it exits first. */
  async start(): Promise<void> {
    assert(!this.running, `${this.name} is already running`);
    const { flavour, program = drydock, flags = [], initialCluster, initialClusterState } = this.#options;
    const own = Object.entries({
      name: this.name,
      'data-dir': this.dataDirectory,
      'listen-client-urls': this.clientUrl,
      'advertise-client-urls': this.clientUrl,
      'listen-peer-urls': this.peerUrl,
      'initial-advertise-peer-urls': this.peerUrl,
      'initial-cluster': initialCluster ?? `${this.name}=${this.peerUrl}`,
      'initial-cluster-state': initialClusterState ?? 'new',
    }).flatMap(([flag, value]) => [`--${flag}`, value]);
    own.push(...flags);
    const [command, args] =
      flavour === 'etcd'
        ? [must(findTool('etcd'), 'etcd is not installed'), own]
        : [process.execPath, [program, 'etcd', ...own]];
    // Tests bound the memory of a member, so etcd runs with Go's default.
    const env = { ...process.env, GOGC: undefined, ...this.#options.env };
    const child = spawn(command, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    this.#output = '';
    await new Promise<void>((resolve_, reject) => {
      const timer = setTimeout(() => {
        reject(new Error(`${this.name} is not ready after ${readyMillisMax} ms:\n${this.#output}`));
      }, readyMillisMax);
      const read = (chunk: Buffer): void => {
        this.#output = (this.#output + chunk.toString()).slice(-outputCharsMax);
        if (!this.#output.includes(readyLine)) return;
        clearTimeout(timer);
        resolve_();
      };
      child.stdout.on('data', read);
      child.stderr.on('data', read);
      child.once('exit', (code, signal) => {
        clearTimeout(timer);
        reject(new Error(`${this.name} exited with ${code ?? signal}:\n${this.#output}`));
      });
    });
  }

  /** Sends a signal and waits for the process to exit. Does nothing if it has already exited. */
  async stop(signal: 'SIGTERM' | 'SIGKILL' | 'SIGINT' = 'SIGTERM'): Promise<void> {
    const child = this.#child;
    if (child === undefined || !this.running) return;
    const ended = new Promise<void>((resolve_) => child.once('exit', () => resolve_()));
    child.kill(signal);
    await ended;
  }

  async close(): Promise<void> {
    await this.stop('SIGKILL');
    if (this.#tempDirectory !== undefined) rmSync(this.#tempDirectory, { recursive: true, force: true });
  }
}

/** Starts a new cluster of `count` members. */
export async function startCluster(
  flavour: Flavour,
  count: number,
  flags: readonly string[] = [],
): Promise<EtcdProcess[]> {
  const ports = await Promise.all(Array.from({ length: count }, () => freePorts()));
  const initialCluster = ports.map(({ peer }, i) => `m${i}=http://127.0.0.1:${peer}`).join(',');
  const members = await Promise.all(
    ports.map((own, i) => EtcdProcess.create({ flavour, name: `m${i}`, ports: own, initialCluster, flags })),
  );
  try {
    await Promise.all(members.map((member) => member.start()));
  } catch (error) {
    await Promise.all(members.map((member) => member.close()));
    throw error;
  }
  return members;
}

export async function freePorts(): Promise<Ports> {
  return { client: await freePort(), peer: await freePort() };
}
