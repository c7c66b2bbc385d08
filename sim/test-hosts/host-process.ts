import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';

import { must } from '../../src/base/assert.ts';
import { lastChildOf } from '../../src/host/managed-process.ts';

/** The number of characters kept from the end of a program's output. */
const outputCharsMax = 100_000;

/** A program that runs on a host. */
export class HostProcess {
  /** Resolves with the exit code, or with null if a signal or the host's crash ended it. */
  readonly exited: Promise<number | null>;
  readonly child: ChildProcess;
  #output = '';
  /** Each is called once, at the next output or at the exit. */
  readonly #waiters: (() => void)[] = [];

  constructor(child: ChildProcess, onOutput: (text: string) => void = () => {}) {
    this.child = child;
    this.exited = once(child, 'close').then(([code]) => code as number | null);
    const wake = (): void => this.#waiters.splice(0).forEach((waiter) => waiter());
    child.once('exit', wake);
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        const text = chunk.toString();
        this.#output = (this.#output + text).slice(-outputCharsMax);
        onOutput(text);
        wake();
      });
    }
  }

  get hasEnded(): boolean {
    return this.child.exitCode !== null || this.child.signalCode !== null;
  }

  /** The end of its output. */
  get output(): string {
    return this.#output;
  }

  /** Its PID as seen from outside the host. */
  get pid(): number {
    return must(lastChildOf(must(this.child.pid)), `process ${this.child.pid} has no child`);
  }

  /** Sends a signal, and resolves with the exit code once the process has exited. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (!this.hasEnded) process.kill(this.pid, signal);
    return this.exited;
  }

  /** Resolves once the process has printed `text`. Rejects with its output if it exits first or times out. */
  async waitForOutput(text: string, millisMax = 20_000): Promise<void> {
    const until = performance.now() + millisMax;
    while (!this.#output.includes(text)) {
      if (this.hasEnded || performance.now() > until) {
        throw new Error(
          `${this.hasEnded ? 'the process exited' : `timed out after ${millisMax} ms`} without the output "${text}":\n${this.#output}`,
        );
      }
      await new Promise<void>((resume) => {
        const timer = setTimeout(resume, until - performance.now() + 1);
        this.#waiters.push(() => resume(clearTimeout(timer)));
      });
    }
  }
}
