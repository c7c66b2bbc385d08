import seedrandom from 'seedrandom';

import { assert, must } from '../../../src/base/assert.ts';

/** Draws from one seeded stream, named after its use. */
export class Draw {
  readonly #random: () => number;

  constructor(stream: string) {
    const generator = seedrandom.alea(stream);
    this.#random = () => generator();
  }

  /** From 0 to below `bound`. */
  integer(bound: number): number {
    return Math.floor(this.#random() * bound);
  }

  chance(probability: number): boolean {
    return this.#random() < probability;
  }

  oneOf<T>(values: readonly T[]): T {
    return must(values[this.integer(values.length)]);
  }

  /** One of `values`, each as likely as its share; shares sum to 1. */
  byShare<T extends { readonly share: number }>(values: readonly T[]): T {
    let left = this.#random();
    for (const value of values) {
      left -= value.share;
      if (left < 0) return value;
    }
    assert(left < 1e-9, 'shares sum to 1');
    return must(values.at(-1));
  }

  /** Von Neumann's method: only comparisons, so that every engine draws the same, to the last bit. */
  exponential(mean: number): number {
    for (let whole = 0; ; whole++) {
      const fraction = this.#random();
      let descending = 1;
      let last = fraction;
      for (let next = this.#random(); next < last; next = this.#random()) {
        descending++;
        last = next;
      }
      if (descending % 2 === 1) return mean * (whole + fraction);
    }
  }

  /** Pareto's distribution of shape 1.5: many small values and few very large ones, cut off at `meansMax` means. */
  pareto(mean: number, meansMax: number): number {
    const least = mean / 3;
    // u^(-1/1.5) by roots that every engine rounds alike.
    const root = cubeRoot(1 - this.#random());
    return Math.min(least / (root * root), mean * meansMax);
  }
}

/** Newton's method: IEEE operations only, so that every engine has the same bits. `value` from above 0 to 1. */
function cubeRoot(value: number): number {
  let root = 1;
  for (let i = 0; i < 60; i++) root = (2 * root + value / (root * root)) / 3;
  return root;
}
