import { type ChildProcess, spawn } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

import { assert, must } from '../../../src/base/assert.ts';
import { GrpcEtcdClient } from '../../../src/etcd/client/grpc-client.ts';
import { HashKVRequest, HashKVResponse } from '../../../src/etcd/proto/rpc.ts';
import { GrpcChannel } from '../../../src/grpc/channel.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { Violation } from './history.ts';

const readyLine = 'ready to serve client requests';
const readyMillisMax = 60_000;
const requestMillisMax = 5_000;

export interface MemberOptions {
  readonly name: string;
  /** The program and leading arguments of a command that accepts etcd's flags. */
  readonly command: readonly string[];
  /** The parent of its data directory and its log. */
  readonly directory: string;
  readonly clientPort: number;
  readonly peerPort: number;
  /** The `NAME=URL` list of all members. */
  readonly initialCluster: string;
  readonly flags: readonly string[];
}

/** A member process that is killed and restarted on the same data. Its output goes to NAME.log. */
export class Member {
  readonly name: string;
  readonly address: Address;
  readonly dataDirectory: string;
  readonly #platform: Platform;
  readonly #options: MemberOptions;
  readonly #log: string;
  #child: ChildProcess | undefined;
  #expected = false;
  #client: GrpcEtcdClient | undefined;
  #channel: GrpcChannel | undefined;
  /** The highest revision that it has ever reported. */
  #highestRevision = 0;

  constructor(platform: Platform, options: MemberOptions) {
    this.#platform = platform;
    this.#options = options;
    this.name = options.name;
    this.address = { host: '127.0.0.1', port: options.clientPort };
    this.dataDirectory = join(options.directory, options.name);
    this.#log = join(options.directory, `${options.name}.log`);
  }

  get running(): boolean {
    return this.#child !== undefined;
  }

  /** A client for this member alone, valid until the process exits. */
  get client(): GrpcEtcdClient {
    return must(this.#client, 'the member is not serving');
  }

  get serves(): boolean {
    return this.#client !== undefined;
  }

  /**
   * Starts the process, and resolves when it serves or has been killed. Rejects with Violation if it exits by
   * itself.
   */
  async start(): Promise<void> {
    assert(this.#child === undefined, `${this.name} is already running`);
    const { command, clientPort, peerPort, initialCluster, flags } = this.#options;
    const clientUrl = `http://127.0.0.1:${clientPort}`;
    const peerUrl = `http://127.0.0.1:${peerPort}`;
    const own = Object.entries({
      name: this.name,
      'data-dir': this.dataDirectory,
      'listen-client-urls': clientUrl,
      'advertise-client-urls': clientUrl,
      'listen-peer-urls': peerUrl,
      'initial-advertise-peer-urls': peerUrl,
      'initial-cluster': initialCluster,
    }).flatMap(([flag, value]) => [`--${flag}`, value]);
    const [program, ...first] = command;
    const child = spawn(must(program), [...first, ...own, ...flags], { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    this.#expected = false;
    appendFileSync(this.#log, `--- ${new Date().toISOString()} started as process ${child.pid}\n`);
    await new Promise<void>((resolve, reject) => {
      let begin = '';
      let ready = false;
      const timer = setTimeout(() => {
        reject(new Violation(`${this.name} was not ready within ${readyMillisMax} ms: see ${this.#log}`));
      }, readyMillisMax);
      const read = (chunk: Buffer): void => {
        const text = chunk.toString();
        appendFileSync(this.#log, text);
        if (ready) return;
        begin += text;
        if (!begin.includes(readyLine) || this.#child !== child || this.#expected) return;
        ready = true;
        clearTimeout(timer);
        this.#serve();
        resolve();
      };
      child.stdout.on('data', read);
      child.stderr.on('data', read);
      child.once('error', (error) => reject(error));
      child.once('exit', (code, signal) => {
        clearTimeout(timer);
        if (this.#child === child) this.#child = undefined;
        appendFileSync(this.#log, `--- ended: ${signal ?? `exit code ${code}`}\n`);
        if (this.#expected) resolve();
        else {
          const failure = new Violation(
            `${this.name} exited unexpectedly (${signal ?? `exit code ${code}`})`,
          );
          if (ready) this.onFailure(failure);
          else reject(failure);
        }
      });
    });
  }

  /** Called if the process exits unexpectedly after it started serving. */
  onFailure: (failure: Violation) => void = () => {};

  #serve(): void {
    this.#client = new GrpcEtcdClient(this.#platform, {
      endpoints: [this.address],
      requestTimeoutMillis: requestMillisMax,
    });
    this.#channel = new GrpcChannel(this.#platform, this.address);
  }

  /** Sends SIGKILL and resolves when the process has exited. Does nothing if it is not running. */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    this.#expected = true;
    const gone = new Promise<void>((resolve) => child.once('exit', () => resolve()));
    child.kill('SIGKILL');
    await gone;
    this.#client?.close();
    this.#channel?.close();
    this.#client = undefined;
    this.#channel = undefined;
  }

  /** Sends SIGKILL without waiting, for use when this process exits. */
  abandon(): void {
    this.#expected = true;
    this.#child?.kill('SIGKILL');
  }

  /**
   * Returns the member's applied revision, which must never decrease, even across restarts. Rejects with
   * Violation or EtcdError.
   */
  async revision(): Promise<number> {
    const { header } = await this.client.range({ key: 'none', countOnly: true, serializable: true });
    if (header.revision < this.#highestRevision) {
      throw new Violation(
        `the revision of ${this.name} went back from ${this.#highestRevision} to ${header.revision}`,
      );
    }
    this.#highestRevision = header.revision;
    return header.revision;
  }

  /** Returns the member's HashKV with the revisions that it covers. */
  async hash(revision: number): Promise<string> {
    const reply = await must(this.#channel).unary(
      '/etcdserverpb.Maintenance/HashKV',
      HashKVRequest.encode({ revision }),
      { timeoutMillis: requestMillisMax },
    );
    const { hash, compactRevision: compacted, hashRevision: of } = HashKVResponse.decode(reply);
    return `${hash.toString(16)} of ${of}, compacted at ${compacted}`;
  }
}
