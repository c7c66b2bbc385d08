import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';

import { assert, must } from '../../../src/base/assert.ts';

/** Of what a program prints the end is kept. */
const outputCharsMax = 100_000;

/** A program that runs on a host. */
export class HostProcess {
  /** Resolves with the exit code, or null when a signal or the host's crash ended it. */
  readonly exited: Promise<number | null>;
  readonly #child: ChildProcess;
  #output = '';

  constructor(child: ChildProcess, onOutput: (text: string) => void = () => {}) {
    this.#child = child;
    this.exited = once(child, 'close').then(([code]) => code as number | null);
    for (const stream of [child.stdout, child.stderr]) {
      stream?.on('data', (chunk: Buffer) => {
        const text = chunk.toString();
        this.#output = (this.#output + text).slice(-outputCharsMax);
        onOutput(text);
      });
    }
  }

  get hasEnded(): boolean {
    return this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /** The end of what it printed. */
  get output(): string {
    return this.#output;
  }

  /** By its number outside. */
  get pid(): number {
    return childOf(must(this.#child.pid));
  }

  /** Sends a signal; resolves with its exit code once it has ended. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    if (!this.hasEnded) process.kill(this.pid, signal);
    return this.exited;
  }

  /** Resolves once it has printed `text`. @throws with what it printed when it ends before, or takes too long */
  async says(text: string, millisMax = 20_000): Promise<void> {
    const until = performance.now() + millisMax;
    while (!this.#output.includes(text)) {
      if (this.hasEnded || performance.now() > until) {
        throw new Error(
          `${this.hasEnded ? 'it ended and' : `after ${millisMax} ms it`} never said "${text}":\n${this.#output}`,
        );
      }
      await new Promise((resume) => setTimeout(resume, 10));
    }
  }
}

/** The one child of a process that runs another in a process namespace of its own. */
export function childOf(pid: number): number {
  const child = Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'));
  assert(child > 0, `process ${pid} has a child`);
  return child;
}
