import type { Random } from '../../platform/random.ts';

interface NumberRange {
  readonly from: number;
  /** Inclusive. */
  readonly to: number;
  /** The size of the lowest band, which is reserved for explicit requests until the rest is exhausted. */
  readonly band: number;
}

/** Returns a free number, searching from a random start, or undefined if all are taken. */
export function chooseFree(
  random: Random,
  { from, to, band }: NumberRange,
  isTaken: (number: number) => boolean,
): number | undefined {
  const middle = from + band <= to ? from + band : from;
  for (const [low, high] of [
    [middle, to],
    [from, middle - 1],
  ] as const) {
    const count = high - low + 1;
    if (count <= 0) continue;
    const start = random.integer(count);
    for (let i = 0; i < count; i++) {
      const number = low + ((start + i) % count);
      if (!isTaken(number)) return number;
    }
  }
  return undefined;
}
