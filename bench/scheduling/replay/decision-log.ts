import { createHash } from 'node:crypto';

/** One scheduling decision. `node` is null if the job does not run. */
export interface LoggedDecision {
  /** The position in the run: milliseconds in a replay, or the arrival's index in an experiment. */
  readonly at: number;
  /** The job or pod, as `namespace/name`. */
  readonly pod: string;
  /** The node of the job's first pod. */
  readonly node: string | null;
  /** The indices of the GPUs that the job was assigned on that node. Not written if empty. */
  readonly devices?: readonly number[];
  /** The number of pods on each node, if the job has several pods. */
  readonly nodes?: Readonly<Record<string, number>> | undefined;
  /** Why the job waits or was stopped. */
  readonly reason?: string;
}

/** Lines are hashed in chunks of this many characters, because each call of the hash has a fixed cost. */
const chunkLength = 16_384;

/** Hashes every decision of a run in order. Two runs with equal hashes made the same decisions. */
export class DecisionLog {
  readonly #hash = createHash('sha256');
  readonly #write: ((line: string) => void) | undefined;
  #unhashed = '';

  /** `write` receives each line, including its line break. */
  constructor(write?: (line: string) => void) {
    this.#write = write;
  }

  add({ at, pod, node, devices, nodes, reason }: LoggedDecision): void {
    // This is several times faster than serializing an object.
    let line = `{"at":${at},"pod":${JSON.stringify(pod)},"node":${JSON.stringify(node)}`;
    if (devices !== undefined && devices.length > 0) line += `,"devices":[${devices.join()}]`;
    if (nodes !== undefined) line += `,"nodes":${JSON.stringify(nodes)}`;
    if (reason !== undefined) line += `,"reason":${JSON.stringify(reason)}`;
    line += '}\n';
    this.#write?.(line);
    this.#unhashed += line;
    if (this.#unhashed.length < chunkLength) return;
    this.#hash.update(this.#unhashed);
    this.#unhashed = '';
  }

  /** Returns the SHA-256 hash in hexadecimal. No decision can be added afterwards. */
  end(): string {
    return this.#hash.update(this.#unhashed).digest('hex');
  }
}
