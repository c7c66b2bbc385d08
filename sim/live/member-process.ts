import { spawn, type ChildProcess } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

import type { FaultHits } from '../engine/core/fault-hits.ts';
import { assert, must } from '../../src/base/assert.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { MemberId } from '../../src/raft/types.ts';
import { MemberClient } from './member-client.ts';
import type { RealMember } from './real-member.ts';

/** The number of log lines included in the report of an unexpected exit. */
const lastLinesMax = 5;

export interface MemberProcessOptions {
  readonly name: string;
  readonly id: MemberId;
  /** The program and leading arguments of a command that accepts etcd's flags. */
  readonly command: readonly string[];
  readonly flags: readonly string[];
  /** The member's direct client address, without a relay. */
  readonly clientAddress: Address;
  /** The directory for its log. */
  readonly folder: string;
  readonly hits: FaultHits;
  readonly onLog: (line: string) => void;
  /** Called if the process exits without having been killed. */
  readonly onEnded: (how: string) => void;
}

/** A `drydock etcd` process that can be killed, paused and restarted on the same data. */
export class MemberProcess implements RealMember {
  readonly name: string;
  readonly id: MemberId;
  readonly client: MemberClient;
  readonly #options: MemberProcessOptions;
  readonly #lastLines: string[] = [];
  #child: ChildProcess | undefined;
  /** The processes that were killed, whose exit is expected. */
  readonly #killed = new Set<ChildProcess>();
  #wanted = false;
  #closed = false;
  #pausedUntilMillis = 0;

  constructor(platform: Platform, options: MemberProcessOptions) {
    this.#options = options;
    this.name = options.name;
    this.id = options.id;
    this.client = new MemberClient(platform, options.clientAddress);
  }

  get isUp(): boolean {
    return this.#wanted;
  }

  get logFile(): string {
    return join(this.#options.folder, `${this.name}.log`);
  }

  start(): void {
    if (this.#wanted || this.#closed) return;
    this.#wanted = true;
    // The previous process holds the ports and the data lock until it has exited.
    if (this.#child === undefined) this.#spawn();
  }

  /** Sends SIGKILL, which preserves the page cache. Does nothing if the member is down. */
  kill(): void {
    if (!this.#wanted) return;
    this.#wanted = false;
    this.#options.hits.hit('kill');
    this.#end();
  }

  /** A power loss cannot be simulated here, so this only kills the process. */
  crash(): void {
    this.kill();
  }

  crashAfterEvents(): void {
    this.#unsupported('events to count');
  }

  restart(): void {
    this.kill();
    this.start();
  }

  install(): void {
    this.#unsupported('releases');
  }

  setDiskFull(): void {
    this.#unsupported('a disk of its own');
  }

  renewCertificates(): void {
    this.#unsupported('certificates');
  }

  /** Sends SIGSTOP, and SIGCONT after `forMillis`. */
  pause(forMillis: number): void {
    const child = this.#child;
    if (child === undefined) return;
    this.#options.hits.hit('pause');
    const until = performance.now() + forMillis;
    this.#pausedUntilMillis = Math.max(this.#pausedUntilMillis, until);
    child.kill('SIGSTOP');
    setTimeout(() => {
      if (performance.now() >= this.#pausedUntilMillis - 1) child.kill('SIGCONT');
    }, forMillis);
  }

  /** Stops the member permanently. Resolves when the process has exited. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#wanted = false;
    this.client.close();
    const child = this.#child;
    if (child === undefined) return;
    const gone = new Promise((resolve) => child.once('close', resolve));
    this.#end();
    await gone;
  }

  #spawn(): void {
    const { command, flags, onLog, onEnded } = this.#options;
    const [program, ...first] = command;
    const child = spawn(must(program), [...first, ...flags], { stdio: ['ignore', 'pipe', 'pipe'] });
    this.#child = child;
    this.#pausedUntilMillis = 0;
    this.#log(`--- process ${child.pid} started`);
    let rest = '';
    const read = (chunk: Buffer): void => {
      const lines = `${rest}${chunk.toString()}`.split('\n');
      rest = lines.pop()!;
      for (const line of lines) {
        this.#log(line);
        onLog(line);
      }
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    let over = false;
    const ended = (how: string): void => {
      if (over) return;
      over = true;
      this.#log(`--- process ${child.pid} exited: ${how}`);
      this.#child = undefined;
      if (!this.#killed.delete(child)) {
        this.#wanted = false;
        onEnded(`exited unexpectedly: ${how}; last output: ${this.#lastLines.slice(0, -1).join(' | ')}`);
      } else if (this.#wanted) this.#spawn();
    };
    child.once('exit', (code, signal) => ended(signal ?? `exit code ${code}`));
    child.once('error', (error) => ended(error.message));
  }

  #unsupported(what: string): void {
    assert(false, `the scenario should have been rejected: a member behind relays does not have ${what}`);
  }

  #end(): void {
    if (this.#child === undefined) return;
    this.#killed.add(this.#child);
    this.#child.kill('SIGKILL');
  }

  #log(line: string): void {
    appendFileSync(this.logFile, `${line}\n`);
    this.#lastLines.push(line);
    if (this.#lastLines.length > lastLinesMax) this.#lastLines.shift();
  }
}
