import type { Series } from '../../../src/scheduler/jobs/queue-policy.ts';
import { usageError } from '../traces/options.ts';

/** Replaces a trace's series on a cluster, which cannot provide them. Any read fails the run. */
export class MissingSeries implements Series {
  readonly #policy: string;
  #isRead = false;

  constructor(policy: string) {
    this.#policy = policy;
  }

  get names(): never {
    return this.#read();
  }

  readonly at = (): never => this.#read();
  readonly mean = this.at;
  readonly steps = this.at;

  /** Call it after the run, because the policy may have caught the error of its read. @throws UserError */
  throwIfRead(): void {
    if (this.#isRead) this.#read();
  }

  #read(): never {
    this.#isRead = true;
    throw usageError(
      `policy ${this.#policy} reads the trace's series, which only a replay provides: remove --on, or the trace option series`,
    );
  }
}
