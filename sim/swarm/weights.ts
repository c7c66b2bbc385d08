import type { RandomStream } from '../engine/core/random-streams.ts';

export interface Weighted {
  readonly weight: number;
}

/** Picks one of `choices`, with a probability in proportion to its weight. */
export function pickWeighted<T extends Weighted>(random: RandomStream, choices: readonly T[]): T {
  let rest = random.between(
    0,
    choices.reduce((sum, { weight }) => sum + weight, 0),
  );
  return choices.find(({ weight }) => (rest -= weight) < 0) ?? choices.at(-1)!;
}

/** Returns a function that picks by weight, and makes each choice less likely after it has been picked. */
export function variedPicker<T extends Weighted>(random: RandomStream, choices: readonly T[]): () => T {
  const entries = choices.map((choice) => ({ choice, weight: choice.weight }));
  return () => {
    const entry = pickWeighted(random, entries);
    entry.weight /= 3;
    return entry.choice;
  };
}
