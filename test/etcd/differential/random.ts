/** A seeded random generator (mulberry32). A seed gives the same sequence on every machine. */
export class Choices {
  #state: number;

  constructor(seed: number) {
    this.#state = seed >>> 0;
  }

  /** Returns a number in [0, 1). */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let mixed = this.#state;
    mixed = Math.imul(mixed ^ (mixed >>> 15), mixed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  /** Returns an integer in [0, below). */
  below(below: number): number {
    return Math.floor(this.next() * below);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  one<T>(list: readonly T[]): T {
    return list[this.below(list.length)]!;
  }

  /** Calls one of the generators, chosen with a probability proportional to its weight. */
  weighted<T>(generators: readonly (readonly [weight: number, make: () => T])[]): T {
    let at = this.next() * generators.reduce((sum, [weight]) => sum + weight, 0);
    for (const [weight, generate] of generators) {
      at -= weight;
      if (at < 0) return generate();
    }
    return generators.at(-1)![1]();
  }
}
