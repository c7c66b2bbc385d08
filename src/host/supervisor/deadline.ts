import { resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';

import { fatalErrorOf, tailOf, type Children } from './children.ts';
import { UserError } from '../../base/user-error.ts';

const pollMillis = 100;

/** A deadline shared by all startup waits. A wait also fails on Ctrl-C or when a child process exits. */
export class Deadline {
  readonly #endsAt: number;
  readonly #seconds: number;
  readonly #children: Children;
  readonly #signal: AbortSignal;
  #woken = Promise.withResolvers<void>();

  constructor(millis: number, children: Children, signal: AbortSignal) {
    this.#endsAt = performance.now() + millis;
    this.#seconds = millis / 1000;
    this.#children = children;
    this.#signal = signal;
  }

  /** Makes the current waits check their conditions at once. */
  readonly wake = (): void => {
    this.#woken.resolve();
    this.#woken = Promise.withResolvers();
  };

  /**
   * Polls `condition` until it returns true. API and network errors are reported through `detail` and retried.
   */
  async until(
    description: string,
    detail: (text: string) => void,
    condition: () => boolean | Promise<boolean>,
  ): Promise<void> {
    let lastError = '';
    for (;;) {
      const woken = this.#woken.promise;
      try {
        if (await condition()) return;
      } catch (error) {
        if (error instanceof UserError || !(error instanceof Error)) throw error;
        if (error.name !== 'NetworkError' && error.name !== 'ApiError') throw error;
        lastError = error.message;
        detail(lastError);
      }
      if (this.#signal.aborted)
        throw new UserError(`interrupted while waiting for ${description}`, { exitCode: 130 });
      const exited = this.#children.all.find((child) => child.exitStatus !== undefined);
      if (exited !== undefined) {
        const fatalError = fatalErrorOf(exited);
        if (fatalError !== undefined) throw new UserError(`${exited.name} failed: ${fatalError}`);
        throw new UserError(
          `${exited.name} exited (${exited.exitStatus}) while waiting for ${description}; last lines of ${exited.logFile}:\n${tailOf(exited)}`,
        );
      }
      if (performance.now() > this.#endsAt) {
        throw new UserError(
          `timed out after ${this.#seconds} s waiting for ${description}${lastError === '' ? '' : ` (last error: ${lastError})`}: see the logs in ${resolve(this.#children.all[0]?.logFile ?? '.', '..')}`,
        );
      }
      await Promise.race([woken, sleep(pollMillis)]);
    }
  }
}
