import { confidenceInterval, isConstant, roundingTolerance, type Estimate } from './estimate.ts';
import { RandomStream } from './random-stream.ts';

/** The difference between two samples whose values are paired by seed. */
export interface PairedDifference extends Estimate {
  /** The two-sided p-value of a paired permutation (sign-flip) test. Null if there is only one sample. */
  readonly p: number | null;
}

export const significanceLevel = 0.05;
const flipsMin = 10_000;
/** Sampling this many flips for each test of a family keeps the smallest corrected p-value at 0.01. */
const flipsPerTest = 100;

/**
 * Compares `a` with `b`, where `a[i]` and `b[i]` come from the same seed. It requires at least one pair, and
 * is deterministic. `testsMax` is the number of tests for which the p-value may be corrected later.
 */
export function pairedDifference(a: readonly number[], b: readonly number[], testsMax = 1): PairedDifference {
  const differences = a.map((value, i) =>
    // Without this, rounding errors with a common sign would be significant.
    isConstant([value, b[i]!]) ? 0 : value - b[i]!,
  );
  if (isConstant(a) && isConstant(b))
    return { mean: differences[0]!, from: null, to: null, samples: 1, p: null };
  const p = signFlip(differences, Math.max(flipsMin, flipsPerTest * testsMax));
  return { ...confidenceInterval(differences), samples: differences.length, p };
}

/** Returns the fraction of sign assignments whose sum is at least as far from zero as the observed one. */
function signFlip(differences: readonly number[], flipsMax: number): number {
  const sizes = differences.filter((difference) => difference !== 0).map(Math.abs);
  const observed = Math.abs(sumOf(differences)) - roundingTolerance * sumOf(sizes);
  const isExact = 2 ** sizes.length <= flipsMax;
  const flips = isExact ? 2 ** sizes.length : flipsMax;
  const random = new RandomStream('sign flips');
  let extremeCount = 0;
  for (let flip = 0; flip < flips; flip++) {
    let sum = 0;
    let signs = flip;
    for (let i = 0; i < sizes.length; i++, signs >>= 1) {
      if (!isExact && i % 30 === 0) signs = random.integer(2 ** 30);
      sum += (1 - 2 * (signs & 1)) * sizes[i]!;
    }
    if (Math.abs(sum) >= observed) extremeCount++;
  }
  // When sampling, the observed assignment counts as one more sample.
  return isExact ? extremeCount / flips : (extremeCount + 1) / (flips + 1);
}

function sumOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value, 0);
}

/**
 * Returns the fewest seeds with which one of `tests` tests can be significant. With n seeds, the smallest
 * p-value is 2 / 2^n, and Holm's correction multiplies it by the number of tests.
 */
export function seedsForSignificance(tests: number): number {
  let seeds = 2;
  while ((tests * 2) / 2 ** seeds >= significanceLevel) seeds++;
  return seeds;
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
