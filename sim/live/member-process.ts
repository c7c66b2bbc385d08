import { spawn, type ChildProcess } from 'node:child_process';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

import type { FaultHits } from '../core/fault-hits.ts';
import { assert, must } from '../../src/base/assert.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { MemberId } from '../../src/raft/types.ts';
import { MemberClient } from './member-client.ts';
import type { RealMember } from './real-site.ts';

/** Of its log, for whoever is told that it ended. */
const lastLinesMax = 5;

export interface MemberProcessOptions {
  readonly name: string;
  readonly id: MemberId;
  /** Program and first arguments: what takes etcd's flags. */
  readonly command: readonly string[];
  readonly flags: readonly string[];
  /** Where it serves clients, without a relay between. */
  readonly clientAddress: Address;
  /** Where its log goes. */
  readonly folder: string;
  readonly hits: FaultHits;
  readonly onLog: (line: string) => void;
  /** It ended though nobody killed it. */
  readonly onEnded: (how: string) => void;
}

/** A `drydock etcd` that is killed, stopped and started again on the same data. */
export class MemberProcess implements RealMember {
  readonly name: string;
  readonly id: MemberId;
  readonly client: MemberClient;
  readonly #options: MemberProcessOptions;
  readonly #lastLines: string[] = [];
  #child: ChildProcess | undefined;
  /** Those that were told to end, and are not to be wondered at. */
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
    // The one before holds the ports and the lock of the data until it is gone.
    if (this.#child === undefined) this.#spawn();
  }

  /** SIGKILL: the page cache stays. Nothing if it is down. */
  kill(): void {
    if (!this.#wanted) return;
    this.#wanted = false;
    this.#options.hits.hit('kill');
    this.#end();
  }

  /** A killed process is the most that can be done: this machine keeps its power. */
  crash(): void {
    this.kill();
  }

  crashAfterEvents(): void {
    this.#refuse('events to count');
  }

  restart(): void {
    this.kill();
    this.start();
  }

  install(): void {
    this.#refuse('releases');
  }

  setDiskFull(): void {
    this.#refuse('a disk of its own');
  }

  renewCertificates(): void {
    this.#refuse('certificates');
  }

  /** SIGSTOP, and SIGCONT in its time. */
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

  /** For good; resolves when the process is gone. */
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
    this.#note(`--- process ${child.pid} begins`);
    let rest = '';
    const read = (chunk: Buffer): void => {
      const lines = `${rest}${chunk.toString()}`.split('\n');
      rest = lines.pop()!;
      for (const line of lines) {
        this.#note(line);
        onLog(line);
      }
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    let over = false;
    const ended = (how: string): void => {
      if (over) return;
      over = true;
      this.#note(`--- process ${child.pid} ended: ${how}`);
      this.#child = undefined;
      if (!this.#killed.delete(child)) {
        this.#wanted = false;
        onEnded(`ended by itself: ${how}; it said last: ${this.#lastLines.slice(0, -1).join(' | ')}`);
      } else if (this.#wanted) this.#spawn();
    };
    child.once('exit', (code, signal) => ended(signal ?? `exit code ${code}`));
    child.once('error', (error) => ended(error.message));
  }

  #refuse(what: string): void {
    assert(false, `the scenario was refused: a member behind relays has no ${what}`);
  }

  #end(): void {
    if (this.#child === undefined) return;
    this.#killed.add(this.#child);
    this.#child.kill('SIGKILL');
  }

  #note(line: string): void {
    appendFileSync(this.logFile, `${line}\n`);
    this.#lastLines.push(line);
    if (this.#lastLines.length > lastLinesMax) this.#lastLines.shift();
  }
}
