import type { RandomStream, RandomStreams } from '../../engine/core/random-streams.ts';

/** The features that one seed enables. Each is decided by its own stream, so adding one changes no other. */
export class Features {
  readonly #streams: RandomStreams;
  readonly #decided = new Map<string, boolean>();

  constructor(streams: RandomStreams) {
    this.#streams = streams;
  }

  /** Reports whether this seed has the feature, which the given share of all seeds has. */
  has(name: string, share: number): boolean {
    return this.#decided.getOrInsertComputed(name, () =>
      this.#streams.stream(`swarm/feature/${name}`).chance(share),
    );
  }
}

/** Returns an integer from `low` to `high`, including both. */
export function count(random: RandomStream, low: number, high: number): number {
  return low + random.integer(high - low + 1);
}

/** Returns `fields` with the given probability, for spreading into an object. */
export function sometimes<T extends object>(random: RandomStream, chance: number, fields: T): T | undefined {
  return random.chance(chance) ? fields : undefined;
}
