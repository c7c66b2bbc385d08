import { join } from 'node:path';

import { assert, must } from '../../../src/base/assert.ts';
import { GrpcEtcdClient } from '../../../src/etcd/client/grpc-client.ts';
import type { ManagedProcess } from '../../../src/host/managed-process.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { Platform } from '../../../src/platform/platform.ts';
import { MemberClient } from '../member-client.ts';
import { spawnMember } from '../member-process.ts';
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
  #child: ManagedProcess | undefined;
  #client: GrpcEtcdClient | undefined;
  #maintenance: MemberClient | undefined;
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
    await new Promise<void>((resolve, reject) => {
      let ready = false;
      const timer = setTimeout(() => {
        reject(new Violation(`${this.name} was not ready within ${readyMillisMax} ms: see ${this.#log}`));
      }, readyMillisMax);
      const child = spawnMember([...command, ...own, ...flags], this.#log, (line) => {
        if (ready || !line.includes(readyLine) || this.#child !== child || child.isKilled) return;
        ready = true;
        clearTimeout(timer);
        this.#serve();
        resolve();
      });
      this.#child = child;
      void child.exited.then((status) => {
        clearTimeout(timer);
        this.#child = undefined;
        if (child.pid === 0) reject(new Error(status));
        else if (child.isKilled) resolve();
        else (ready ? this.onFailure : reject)(new Violation(`${this.name} exited unexpectedly (${status})`));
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
    this.#maintenance = new MemberClient(this.#platform, this.address, {});
  }

  /** Sends SIGKILL and resolves when the process has exited. Does nothing if it is not running. */
  async kill(): Promise<void> {
    const child = this.#child;
    if (child === undefined) return;
    child.kill();
    await child.exited;
    this.#client?.close();
    this.#maintenance?.close();
    this.#client = undefined;
    this.#maintenance = undefined;
  }

  /** Sends SIGKILL without waiting, for use when this process exits. */
  abandon(): void {
    this.#child?.kill();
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
    const reply = await must(this.#maintenance).hashKv(revision, requestMillisMax);
    return `${reply.hash.toString(16)} of ${reply.revision}, compacted at ${reply.compactRevision}`;
  }
}
