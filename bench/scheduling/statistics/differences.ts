/**
 * Tests the paired differences between policies, and finds the losses among them.
 *
 * Invariants:
 * - The interval of a difference excludes zero exactly if the difference is significant.
 * - Which metrics are selected, and how many policies are compared, cannot hide a gross loss.
 */

import type { Metric } from '../replay/metrics.ts';
import type { RunResult } from '../runs/task.ts';
import { isConstant } from './estimate.ts';
import {
  differencesOf,
  holm,
  significanceLevel,
  testDifferences,
  type PairedDifference,
} from './paired-difference.ts';
import { meanOf } from './summary.ts';

/** The runs of a policy, and those that it is compared with. */
export type Pair = readonly [runs: readonly RunResult[], reference: readonly RunResult[]];

export interface MetricDifference extends PairedDifference {
  readonly policy: string;
  readonly metric: string;
  /** `p` after Holm's correction. */
  readonly correctedP: number | null;
  readonly significant: boolean;
  /** Set if the policy is worse: significantly, or else grossly or on nearly every seed. */
  readonly loss?: 'significant' | 'possible' | undefined;
}

/** One metric of one pair, for the seeds that have a value on both sides. */
export interface Sample {
  readonly policy: string;
  readonly metric: Metric;
  readonly differences: readonly number[];
  /** False if the seeds are repeats of one run, or if both sides always have the same value. */
  readonly isTestable: boolean;
  readonly isWorse: boolean;
  /** Whether one of the two means is at least `grossRatio` times the other. */
  readonly isGross: boolean;
}

export interface Test extends Pick<MetricDifference, 'loss'> {
  readonly metric: Metric;
  /** Adds the interval, which costs more than the test. */
  complete(): MetricDifference;
}

const grossRatio = 2;
/** A loss below this p-value is reported as possible if Holm's correction rejects it. */
const possibleLevel = 0.01;

/** Returns undefined if no seed has a value on both sides, and `incomparable` if the values describe other jobs. */
export function sampleOf(pair: Pair, metric: Metric): Sample | 'incomparable' | undefined {
  const [runs, reference] = pair;
  const { name, covers, better } = metric;
  const bySeed = new Map(reference.map((run) => [run.report.seed, run]));
  const both = runs.flatMap((run) => {
    const other = bySeed.get(run.report.seed);
    return other === undefined ? [] : { run, other };
  });
  const valued = both.filter(({ run, other }) => name in run.report.metrics && name in other.report.metrics);
  const a = valued.map(({ run }) => run.report.metrics[name]!);
  const b = valued.map(({ other }) => other.report.metrics[name]!);
  const differences = differencesOf(a, b);
  const mean = meanOf(differences);
  const isWorse = better === 'less' ? mean > 0 : better === 'more' && mean < 0;
  // A policy that starves the slow jobs would have the better mean. If it is worse even so, that stays visible.
  if (
    covers !== undefined &&
    both.some(({ run, other }) => run.excludedHashes[covers] !== other.excludedHashes[covers]) &&
    !(isWorse && both.every(({ run, other }) => run.excluded[covers] >= other.excluded[covers]))
  )
    return 'incomparable';
  if (valued.length === 0) return undefined;
  const isFixed = isConstant(a) && isConstant(b);
  const [own, other] = [Math.abs(meanOf(a)), Math.abs(meanOf(b))];
  return {
    policy: runs[0]!.report.policy,
    metric,
    differences,
    isTestable: !isFixed || (mean !== 0 && valued.length > 1 && !pair.every(areRepeats)),
    isWorse,
    isGross: Math.max(own, other) >= grossRatio * Math.min(own, other),
  };
}

/** Reports whether there are several runs, and all of them have the same metrics. */
export function areRepeats(runs: readonly RunResult[]): boolean {
  const names = new Set(runs.flatMap(({ report }) => Object.keys(report.metrics)));
  return (
    runs.length > 1 &&
    [...names].every((name) => isConstant(runs.map(({ report }) => report.metrics[name] ?? -1)))
  );
}

/** Tests the samples with one Holm correction. */
export function testFamily(samples: readonly Sample[]): readonly Test[] {
  const testable = samples.filter(({ isTestable }) => isTestable);
  const ps = testable.map(({ differences }) => testDifferences(differences, samples.length).p);
  const corrected = holm(ps);
  // Holm's method rejects exactly the hypotheses with a p-value below this level.
  const level = significanceLevel / Math.max(1, corrected.filter((p) => p >= significanceLevel).length);
  const tested = new Map(testable.map((sample, i) => [sample, { p: ps[i]!, correctedP: corrected[i]! }]));
  return samples.map((sample) => {
    const { policy, metric, differences, isTestable } = sample;
    const { p = null, correctedP = null } = tested.get(sample) ?? {};
    const significant = (correctedP ?? 1) < significanceLevel;
    const loss = lossOf(sample, p, significant);
    const estimate = isTestable
      ? () => testDifferences(differences, samples.length, level)
      : () => ({ mean: differences[0]!, from: null, to: null, samples: 1, p });
    return {
      loss,
      metric,
      complete: () => ({ policy, metric: metric.name, ...estimate(), correctedP, significant, loss }),
    };
  });
}

function lossOf({ isWorse, isGross }: Sample, p: number | null, isSignificant: boolean): Test['loss'] {
  if (!isWorse) return undefined;
  if (isSignificant) return 'significant';
  return isGross || (p ?? 1) < possibleLevel ? 'possible' : undefined;
}
