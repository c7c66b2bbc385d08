import type { Checker, FactType, Observation, Violation } from '../../cluster/observations.ts';

/**
 * Bounds the number of list requests that API servers send to the store in any ten seconds. Even when many
 * clients relist at once, they should be served from the watch cache.
 */
export class StoreLists implements Checker {
  readonly name = 'store-lists';
  readonly factTypes: readonly FactType[] = ['store-listed'];
  exercised = false;
  readonly #max: number;
  #recent: number[] = [];

  constructor(max: number) {
    this.#max = max;
  }

  observe({ type, atMillis }: Observation): Violation | undefined {
    if (type !== 'store-listed') return undefined;
    this.exercised = true;
    this.#recent = this.#recent.filter((at) => at > atMillis - windowMillis);
    this.#recent.push(atMillis);
    if (this.#recent.length <= this.#max) return undefined;
    const message = `API servers listed from the store ${this.#recent.length} times within ${windowMillis / 1000} s; the limit is ${this.#max}`;
    return { checker: this.name, atMillis, message };
  }
}

const windowMillis = 10_000;
