import { spawn } from 'node:child_process';
import { constants } from 'node:os';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';

import { UserError } from '../../../src/base/user-error.ts';
import { signalGroup } from '../../../src/platform/os/process/signal-group.ts';
import type { RunObserver } from '../../scenario/controller-run/executor.ts';
import type { Workspace } from './workspace.ts';

/** The pause before a restart. It doubles while the program keeps exiting by itself. */
const restartMillis = 200;
const restartMillisMax = 1600;
/** How long the output is still read after an exit. A process that has left the group may hold the pipes open. */
const drainMillisMax = 500;
const lineLengthMax = 16 * 1024;

export interface Launch {
  readonly command: readonly [string, ...string[]];
  readonly env: Readonly<Record<string, string>>;
}

/** Runs a program in its own process group, and starts it again whenever it has ended. */
export class SupervisedProcess {
  /** Resolves after `stop`, when the program has ended. Rejects with a UserError if it cannot be started. */
  readonly ended: Promise<void>;
  readonly #stopping = new AbortController();
  /** Kills the current process and its group. */
  #kill: (() => void) | undefined;

  constructor(launch: Launch, workspace: Workspace, observer: Pick<RunObserver, 'logged' | 'exited'>) {
    this.ended = this.#supervise(launch, workspace, observer);
  }

  /** Sends SIGKILL. The observer is not notified of this exit. */
  kill(): void {
    this.#kill?.();
  }

  stop(): Promise<void> {
    this.#stopping.abort();
    this.kill();
    return this.ended;
  }

  async #supervise(
    launch: Launch,
    workspace: Workspace,
    observer: Pick<RunObserver, 'logged' | 'exited'>,
  ): Promise<void> {
    const { signal } = this.#stopping;
    for (let exits = 0; !signal.aborted;) {
      const code = await this.#runOnce(launch, workspace, (line) => observer.logged(line));
      if (code !== undefined && !signal.aborted) observer.exited(code);
      const pauseMillis = Math.min(restartMillis * 2 ** exits, restartMillisMax);
      exits = code === undefined ? 0 : exits + 1;
      await sleep(code === undefined ? restartMillis : pauseMillis, undefined, { signal }).catch(() => {});
    }
  }

  /** Resolves with the exit code, or with undefined after `kill`. */
  async #runOnce(
    { command: [program, ...args], env }: Launch,
    workspace: Workspace,
    onLine: (line: string) => void,
  ): Promise<number | undefined> {
    const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'], detached: true });
    const { pid } = child;
    workspace.setProcessGroup(pid);
    let isKilled = false;
    this.#kill = () => {
      isKilled = true;
      signalGroup(pid ?? 0, 'SIGKILL');
    };
    const closed = new Promise((resolve) => child.on('close', resolve));
    for (const output of [child.stdout, child.stderr]) readLines(output, onLine);
    try {
      const code = await new Promise<number>((resolve, reject) => {
        child.on('error', (error) => reject(new UserError(`failed to start ${program}: ${error.message}`)));
        child.on('exit', (exitCode, signal) => resolve(exitCode ?? 128 + constants.signals[signal!]));
      });
      return isKilled ? undefined : code;
    } finally {
      this.#kill = undefined;
      // As in a container, the program's children end with it.
      signalGroup(pid ?? 0, 'SIGKILL');
      workspace.setProcessGroup(undefined);
      await Promise.race([closed, sleep(drainMillisMax, undefined, { ref: false })]);
      for (const output of [child.stdout, child.stderr]) output.destroy();
    }
  }
}

/** Splits output into lines. A longer line than `lineLengthMax` is passed on in parts. */
function readLines(output: Readable, onLine: (line: string) => void): void {
  let rest = '';
  const flush = (): void => {
    if (rest !== '') onLine(rest);
    rest = '';
  };
  output.setEncoding('utf8').on('end', flush);
  output.on('data', (chunk: string) => {
    const lines = (rest + chunk).split('\n');
    rest = lines.pop()!;
    for (const line of lines) onLine(line);
    if (rest.length > lineLengthMax) flush();
  });
}
