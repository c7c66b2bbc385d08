import { resolve } from 'node:path';

import { fatalErrorOf, tailOf, type Children } from './children.ts';
import { UserError } from '../../base/user-error.ts';

const pollMillis = 50;

/** A deadline shared by all startup waits. A wait also fails on Ctrl-C or when a child process exits. */
export class Deadline {
  readonly #endsAt: number;
  readonly #seconds: number;
  readonly #children: Children;
  readonly #signal: AbortSignal;

  constructor(millis: number, children: Children, signal: AbortSignal) {
    this.#endsAt = performance.now() + millis;
    this.#seconds = millis / 1000;
    this.#children = children;
    this.#signal = signal;
  }

  /**
   * Polls `reached` until it returns true. API and network errors are reported through `detail` and retried.
   */
  async until(what: string, detail: (text: string) => void, reached: () => Promise<boolean>): Promise<void> {
    let latest = '';
    for (;;) {
      try {
        if (await reached()) return;
      } catch (error) {
        if (error instanceof UserError || !(error instanceof Error)) throw error;
        if (error.name !== 'NetworkError' && error.name !== 'ApiError') throw error;
        latest = error.message;
        detail(latest);
      }
      if (this.#signal.aborted)
        throw new UserError(`interrupted while waiting for ${what}`, { exitCode: 130 });
      const dead = this.#children.all.find((child) => child.exitStatus !== undefined);
      if (dead !== undefined) {
        const fatalError = fatalErrorOf(dead);
        if (fatalError !== undefined) throw new UserError(`${dead.name} failed: ${fatalError}`);
        throw new UserError(
          `${dead.name} exited (${dead.exitStatus}) while waiting for ${what}; last lines of ${dead.logFile}:\n${tailOf(dead)}`,
        );
      }
      if (performance.now() > this.#endsAt) {
        throw new UserError(
          `timed out after ${this.#seconds} s waiting for ${what}${latest === '' ? '' : ` (last error: ${latest})`}: see the logs in ${resolve(this.#children.all[0]?.logFile ?? '.', '..')}`,
        );
      }
      await new Promise((resume) => {
        setTimeout(resume, pollMillis);
      });
    }
  }
}
