import { RandomStream } from './random-stream.ts';
import { meanOf } from './summary.ts';

/** The difference between two samples whose values are paired by seed. */
export interface PairedDifference {
  readonly mean: number;
  /** `from` and `to` bound the 95% bootstrap confidence interval of the mean. */
  readonly from: number;
  readonly to: number;
  /** The two-sided p-value of a paired permutation (sign-flip) test. */
  readonly p: number;
}

const resamples = 10_000;
const confidence = 0.95;
/** Up to this many pairs, the test enumerates all sign flips instead of sampling them. */
const exactPairsMax = 13;

/**
 * Compares `a` with `b`, where `a[i]` and `b[i]` come from the same seed. It requires at least one pair, and
 * is deterministic.
 */
export function pairedDifference(a: readonly number[], b: readonly number[]): PairedDifference {
  const differences = a.map((value, i) => value - b[i]!);
  const mean = meanOf(differences);
  const random = new RandomStream('bootstrap');
  const means = Array.from({ length: resamples }, () =>
    meanOf(differences.map(() => random.oneOf(differences))),
  ).toSorted((x, y) => x - y);
  const at = (share: number): number => means[Math.min(resamples - 1, Math.floor(share * resamples))]!;
  return {
    mean,
    from: at((1 - confidence) / 2),
    to: at((1 + confidence) / 2),
    p: signFlip(differences, mean, random),
  };
}

/** Returns the fraction of sign assignments whose mean is at least as far from zero as the observed one. */
function signFlip(differences: readonly number[], mean: number, random: RandomStream): number {
  const sizes = differences.map(Math.abs);
  const isAsExtreme = (sum: number): boolean => Math.abs(sum / sizes.length) >= Math.abs(mean) - 1e-12;
  const isExact = sizes.length <= exactPairsMax;
  const tries = isExact ? 2 ** sizes.length : resamples;
  let extremeCount = 0;
  for (let i = 0; i < tries; i++) {
    let sum = 0;
    for (const [bit, size] of sizes.entries()) {
      const isNegative = isExact ? (i >> bit) & 1 : random.integer(2);
      sum += isNegative === 1 ? -size : size;
    }
    if (isAsExtreme(sum)) extremeCount++;
  }
  // When sampling, the observed assignment counts as one more sample.
  return isExact ? extremeCount / tries : (extremeCount + 1) / (tries + 1);
}

/** Applies the Holm-Bonferroni correction for multiple comparisons. The result is in the order of `ps`. */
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
