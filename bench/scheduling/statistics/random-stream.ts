import seedrandom from 'seedrandom';

import { assert, must } from '../../../src/base/assert.ts';

/** A random number generator that is seeded by the name of its use. */
export class RandomStream {
  readonly #random: () => number;

  constructor(stream: string) {
    const generator = seedrandom.alea(stream);
    this.#random = () => generator();
  }

  /** Returns an integer in [0, bound). */
  integer(bound: number): number {
    return Math.floor(this.#random() * bound);
  }

  chance(probability: number): boolean {
    return this.#random() < probability;
  }

  oneOf<T>(values: readonly T[]): T {
    return must(values[this.integer(values.length)]);
  }

  /** Picks one of `values` with a probability equal to its share. The shares must sum to 1. */
  weighted<T extends { readonly share: number }>(values: readonly T[]): T {
    let left = this.#random();
    for (const value of values) {
      left -= value.share;
      if (left < 0) return value;
    }
    assert(left < 1e-9, 'the shares must sum to 1');
    return must(values.at(-1));
  }

  /**
   * Samples an exponential distribution by von Neumann's method. It uses only comparisons, so the result is
   * bit-identical on every JavaScript engine.
   */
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

  /** Samples a Pareto distribution with shape 1.5, capped at `meansMax` times the mean. */
  pareto(mean: number, meansMax: number): number {
    const least = mean / 3;
    // Computes u^(-1/1.5) from a cube root, because Math.pow rounds differently across engines.
    const root = cubeRoot(1 - this.#random());
    return Math.min(least / (root * root), mean * meansMax);
  }
}

/**
 * Returns the cube root of a value in (0, 1] by Newton's method. It uses only basic IEEE operations, so the
 * result is bit-identical on every engine.
 */
function cubeRoot(value: number): number {
  let root = 1;
  for (let i = 0; i < 60; i++) root = (2 * root + value / (root * root)) / 3;
  return root;
}
