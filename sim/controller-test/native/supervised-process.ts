import { constants } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';

import { exponentialDelayMillis } from '../../../src/base/exponential-delay.ts';
import { UserError } from '../../../src/base/user-error.ts';
import { ManagedProcess } from '../../../src/host/managed-process.ts';
import type { RunObserver } from '../../scenario/controller-run/executor.ts';
import type { Workspace } from './workspace.ts';

/** The pause before a restart. It doubles while the program keeps exiting by itself. */
const restartMillis = 200;
const restartMillisMax = 1600;
/** How long the output is still read after an exit. A process that has left the group may hold the pipes open. */
const drainMillisMax = 500;

export interface Launch {
  readonly command: readonly [string, ...string[]];
  readonly env: Readonly<Record<string, string>>;
}

/** Runs a program in its own process group, and starts it again whenever it has ended. */
export class SupervisedProcess {
  /** Resolves after `stop`, when the program has ended. Rejects with a UserError if it cannot be started. */
  readonly ended: Promise<void>;
  readonly #stopping = new AbortController();
  #process: ManagedProcess | undefined;

  constructor(launch: Launch, workspace: Workspace, observer: Pick<RunObserver, 'logged' | 'exited'>) {
    this.ended = this.#supervise(launch, workspace, observer);
  }

  /** Sends SIGKILL. The observer is not notified of this exit. */
  kill(): void {
    this.#process?.kill();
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
      const pauseMillis = exponentialDelayMillis(restartMillis, restartMillisMax, exits);
      exits = code === undefined ? 0 : exits + 1;
      await sleep(code === undefined ? restartMillis : pauseMillis, undefined, { signal }).catch(() => {});
    }
  }

  /** Resolves with the exit code, or with undefined after `kill`. */
  async #runOnce(
    { command, env }: Launch,
    workspace: Workspace,
    onLine: (line: string) => void,
  ): Promise<number | undefined> {
    this.#process = new ManagedProcess(command, { env, onLine, ownsGroup: true });
    const { child, exited } = this.#process;
    if (child.pid === undefined) throw new UserError(`failed to start ${command[0]}: ${await exited}`);
    workspace.setProcessGroup(child.pid);
    const closed = new Promise((resolve) => child.on('close', resolve));
    await exited;
    const { isKilled } = this.#process;
    workspace.setProcessGroup(undefined);
    await Promise.race([closed, sleep(drainMillisMax, undefined, { ref: false })]);
    for (const output of [child.stdout, child.stderr]) output?.destroy();
    return isKilled ? undefined : (child.exitCode ?? 128 + constants.signals[child.signalCode!]);
  }
}
