import { createHash } from 'node:crypto';

/** What was decided about one pod; `node` null: it has to wait. */
export interface LoggedDecision {
  /** Counts whatever the run counts: milliseconds, arrivals. */
  readonly at: number;
  readonly pod: string;
  readonly node: string | null;
  /** Of the node's GPUs, by index, those that it gets. */
  readonly devices: readonly number[];
}

/** Every decision of a run, in order. Two runs decided the same when their hashes are the same. */
export class DecisionLog {
  readonly #hash = createHash('sha256');
  readonly #write: (line: string) => void;

  /** `write` gets each line, with its end. */
  constructor(write: (line: string) => void = () => {}) {
    this.#write = write;
  }

  add({ at, pod, node, devices }: LoggedDecision): void {
    const line = `${JSON.stringify({ at, pod, node, ...(devices.length > 0 ? { devices } : {}) })}\n`;
    this.#hash.update(line);
    this.#write(line);
  }

  /** SHA-256 in hexadecimal digits. No more can be added. */
  end(): string {
    return this.#hash.digest('hex');
  }
}
