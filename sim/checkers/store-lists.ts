import type { Checker, FactType, Observation, Violation } from '../cluster/observations.ts';

/**
 * A bound: so many lists of API servers reach the store within ten seconds. However many watch and list again at once, they are
 * served from memory.
 */
export class StoreLists implements Checker {
  readonly name = 'store-lists';
  readonly sees: readonly FactType[] = ['store-listed'];
  readonly #max: number;
  #recent: number[] = [];

  constructor(max: number) {
    this.#max = max;
  }

  observe({ type, atMillis }: Observation): Violation | undefined {
    if (type !== 'store-listed') return undefined;
    this.#recent = this.#recent.filter((at) => at > atMillis - windowMillis);
    this.#recent.push(atMillis);
    if (this.#recent.length <= this.#max) return undefined;
    const message = `API servers listed ${this.#recent.length} times from the store within ${windowMillis / 1000} s; there may be ${this.#max} lists`;
    return { checker: this.name, atMillis, message };
  }

  finish(): undefined {
    return undefined;
  }
}

const windowMillis = 10_000;
