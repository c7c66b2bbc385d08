import { createHash } from 'node:crypto';

/** One scheduling decision. `node` is null if the pod is unschedulable. */
export interface LoggedDecision {
  /** The position in the run: milliseconds in a replay, or the arrival's index in an experiment. */
  readonly at: number;
  readonly pod: string;
  readonly node: string | null;
  /** The indices of the node's GPUs that the pod was assigned. */
  readonly devices: readonly number[];
}

/** Hashes every decision of a run in order. Two runs with equal hashes made the same decisions. */
export class DecisionLog {
  readonly #hash = createHash('sha256');
  readonly #write: (line: string) => void;

  /** `write` receives each line, including its line break. */
  constructor(write: (line: string) => void = () => {}) {
    this.#write = write;
  }

  add({ at, pod, node, devices }: LoggedDecision): void {
    const line = `${JSON.stringify({ at, pod, node, ...(devices.length > 0 ? { devices } : {}) })}\n`;
    this.#hash.update(line);
    this.#write(line);
  }

  /** Returns the SHA-256 hash in hexadecimal. No decision can be added afterwards. */
  end(): string {
    return this.#hash.digest('hex');
  }
}
