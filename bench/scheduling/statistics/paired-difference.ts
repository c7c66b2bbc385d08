import { Draw } from './draw.ts';

/** How one set of values differs from another, value by value: those of one seed belong together. */
export interface PairedDifference {
  readonly mean: number;
  /** 95 % of resampled means lie between these. */
  readonly from: number;
  readonly to: number;
  /** How often chance alone makes a difference as large, if there is none (sign-flip test). */
  readonly p: number;
}

const resamples = 10_000;
const inside = 0.95;
/** With so few pairs all flips of signs are tried. */
const exactPairsMax = 13;

/** `a[i]` and `b[i]` came of the same seed; at least one pair. The same values give the same answer. */
export function pairedDifference(a: readonly number[], b: readonly number[]): PairedDifference {
  const differences = a.map((value, i) => value - b[i]!);
  const mean = meanOf(differences);
  const draw = new Draw('bootstrap');
  const means = Array.from({ length: resamples }, () =>
    meanOf(differences.map(() => draw.oneOf(differences))),
  ).toSorted((x, y) => x - y);
  const at = (share: number): number => means[Math.min(resamples - 1, Math.floor(share * resamples))]!;
  return { mean, from: at((1 - inside) / 2), to: at((1 + inside) / 2), p: signFlip(differences, mean, draw) };
}

/** Of all ways to exchange the members of pairs, how many give a mean as far from zero. */
function signFlip(differences: readonly number[], mean: number, draw: Draw): number {
  const sizes = differences.map(Math.abs);
  const isAsFar = (sum: number): boolean => Math.abs(sum / sizes.length) >= Math.abs(mean) - 1e-12;
  const isExact = sizes.length <= exactPairsMax;
  const tries = isExact ? 2 ** sizes.length : resamples;
  let asFar = 0;
  for (let i = 0; i < tries; i++) {
    let sum = 0;
    for (const [bit, size] of sizes.entries()) {
      const isNegative = isExact ? (i >> bit) & 1 : draw.integer(2);
      sum += isNegative === 1 ? -size : size;
    }
    if (isAsFar(sum)) asFar++;
  }
  // Of drawn ways the one that was observed is another.
  return isExact ? asFar / tries : (asFar + 1) / (tries + 1);
}

/** Holm's correction: with many comparisons some look significant by chance. In the order of `ps`. */
export function holm(ps: readonly number[]): readonly number[] {
  const order = [...ps.keys()].toSorted((a, b) => ps[a]! - ps[b]!);
  const corrected = ps.slice();
  let most = 0;
  for (const [rank, index] of order.entries()) {
    most = Math.max(most, Math.min(1, ps[index]! * (ps.length - rank)));
    corrected[index] = most;
  }
  return corrected;
}

export function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0) / values.length;
}

/** Of a sample; 0 for one value. */
export function deviationOf(values: readonly number[]): number {
  if (values.length < 2) return 0;
  const mean = meanOf(values);
  return Math.sqrt(values.reduce((sum, value) => sum + (value - mean) ** 2, 0) / (values.length - 1));
}
