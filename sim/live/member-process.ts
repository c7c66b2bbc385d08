import { appendFileSync } from 'node:fs';
import { join } from 'node:path';

import { ManagedProcess } from '../../src/host/managed-process.ts';
import type { FaultHits } from '../engine/core/fault-hits.ts';
import { assert } from '../../src/base/assert.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { MemberId } from '../../src/raft/types.ts';
import { MemberClient } from './member-client.ts';
import type { RealMember } from './real-member.ts';

/** The number of log lines included in the report of an unexpected exit. */
const lastLinesMax = 4;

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
  id: MemberId;
  readonly client: MemberClient;
  readonly #options: MemberProcessOptions;
  #child: ManagedProcess | undefined;
  /** The process that has been sent SIGTERM, so that its exit is expected. */
  #terminated: ManagedProcess | undefined;
  #isIdKnown: boolean;
  #wanted = false;
  hasCrashed = false;
  #closed = false;
  #pausedUntilMillis = 0;

  constructor(platform: Platform, options: MemberProcessOptions) {
    this.#options = options;
    this.name = options.name;
    this.id = options.id;
    // Only `drydock etcd` derives the ID that was predicted. etcd itself has no subcommand.
    this.#isIdKnown = options.command.slice(1).includes('etcd');
    this.client = new MemberClient(platform, options.clientAddress);
  }

  get isUp(): boolean {
    return this.#wanted;
  }

  get logFile(): string {
    return join(this.#options.folder, `${this.name}.log`);
  }

  learnId(id: MemberId): void {
    if (!this.#isIdKnown) this.id = id;
    this.#isIdKnown = true;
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
    this.#child?.kill();
  }

  stop(): void {
    if (!this.#wanted) return;
    this.#wanted = false;
    this.#terminated = this.#child;
    this.#child?.signal('SIGTERM');
  }

  /** A power loss cannot be simulated here, so this only kills the process. */
  crash(): void {
    this.hasCrashed = true;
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
    child.signal('SIGSTOP');
    setTimeout(() => {
      if (performance.now() >= this.#pausedUntilMillis - 1) child.signal('SIGCONT');
    }, forMillis);
  }

  /** Stops the member permanently. Resolves when the process has exited. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#wanted = false;
    this.client.close();
    const child = this.#child;
    if (child === undefined) return;
    const gone = new Promise((resolve) => child.child.once('close', resolve));
    child.kill();
    await gone;
  }

  #spawn(): void {
    const { command, flags, onLog, onEnded } = this.#options;
    const lastLines: string[] = [];
    const child = spawnMember([...command, ...flags], this.logFile, (line) => {
      if (lastLines.push(line) > lastLinesMax) lastLines.shift();
      onLog(line);
    });
    this.#child = child;
    this.#pausedUntilMillis = 0;
    void child.exited.then((status) => {
      this.#child = undefined;
      if (!child.isKilled && child !== this.#terminated) {
        this.#wanted = false;
        onEnded(`exited unexpectedly: ${status}; last output: ${lastLines.join(' | ')}`);
      } else if (this.#wanted) this.#spawn();
    });
  }

  #unsupported(what: string): void {
    assert(false, `the scenario should have been rejected: a member behind relays does not have ${what}`);
  }
}

/** Starts a member's process, and appends its start, output and exit to `logFile`. */
function spawnMember(
  command: readonly string[],
  logFile: string,
  onLog: (line: string) => void,
): ManagedProcess {
  const log = (line: string): void => appendFileSync(logFile, `${line}\n`);
  const onLine = (line: string): void => {
    log(line);
    onLog(line);
  };
  const child = new ManagedProcess(command, { onLine });
  log(`--- process ${child.pid} started at ${new Date().toISOString()}`);
  void child.exited.then((status) => log(`--- process ${child.pid} exited: ${status}`));
  return child;
}
