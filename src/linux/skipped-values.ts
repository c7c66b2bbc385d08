import type { Logger } from '../platform/logger.ts';

/** Longer values are truncated in the log. */
const valueLengthMax = 100;

/** A value of an API object that was left out of the node's network configuration. */
export interface SkippedValue {
  /** The kind and name of the object: `Node worker-1`. */
  readonly object: string;
  readonly field: string;
  readonly value: unknown;
  readonly reason: string;
}

/** Reports that one value of an object is skipped. Returns undefined, so that it can follow `parse(…) ??`. */
export type Skip = (field: string, value: unknown, reason: string) => undefined;

/** Returns a `Skip` that appends to `skipped`. */
export function skipInto(skipped: SkippedValue[], object: string): Skip {
  return (field, value, reason) => void skipped.push({ object, field, value, reason });
}

/** Logs a skipped value when it first appears, and not again in each sync while it persists. */
export class SkippedValueLog {
  readonly #logger: Pick<Logger, 'warn'>;
  #logged: ReadonlySet<string> = new Set();

  constructor(logger: Pick<Logger, 'warn'>) {
    this.#logger = logger;
  }

  /** `skipped` is the complete list of one sync. */
  update(skipped: readonly SkippedValue[]): void {
    const current = new Set<string>();
    for (const { value, ...rest } of skipped) {
      const fields = { ...rest, value: String(value).slice(0, valueLengthMax) };
      const key = JSON.stringify(fields);
      if (!this.#logged.has(key) && !current.has(key))
        this.#logger.warn('skipped unusable network value', fields);
      current.add(key);
    }
    this.#logged = current;
  }
}
