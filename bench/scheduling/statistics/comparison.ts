/** The statistics of several policies that ran with the same trace settings and seeds. */

import { metrics, type Metric } from '../replay/metrics.ts';
import type { RecordedRun } from '../runs/recorded.ts';
import type { RunResult } from '../runs/task.ts';
import { summarizeWarnings } from '../runs/warnings.ts';
import { estimateOf, isConstant, type Estimate } from './estimate.ts';
import {
  holm,
  pairedDifference,
  seedsForSignificance,
  significanceLevel,
  type PairedDifference,
} from './paired-difference.ts';
import { meanOf } from './summary.ts';

/** This is the format of `statistics.json`, so fields may only be added. */
export interface Comparison {
  /** The first one is the baseline. */
  readonly policies: readonly PolicySummary[];
  /** One for each metric and policy, unless the metric applies to none of the policy's runs. */
  readonly means: readonly MetricMean[];
  readonly differences: readonly MetricDifference[];
  /** The metrics that have no difference, because the policy started or finished other jobs than its reference. */
  readonly incomparable: readonly Pick<MetricDifference, 'policy' | 'metric'>[];
  /** What the log recorded for the same jobs, as means over the seeds. Absent if it has no start times. */
  readonly recorded?: RecordedRun;
  /** The number of significance tests, for which the p-values are corrected. */
  readonly tests: number;
  /** The fewest seeds with which a test could be significant, or null if there is no test. */
  readonly seedsNeeded: number | null;
  readonly warnings: readonly string[];
}

export interface PolicySummary {
  readonly policy: string;
  readonly clairvoyant: boolean;
  readonly seeds: number;
  /** Whether there are several seeds, and all of them gave the same metrics. */
  readonly repeated: boolean;
  /** The first policy before this one that has the same decision log for every seed. */
  readonly sameDecisionsAs?: string | undefined;
}

export interface MetricMean extends Estimate {
  readonly policy: string;
  readonly metric: string;
  readonly unit: string;
  /** The mean number of jobs per run that the metric leaves out, because they did not start or complete. */
  readonly excludedJobs: number;
  /** The number of seeds for which the metric has no value, such as when no job completed. */
  readonly excludedSeeds: number;
}

export interface MetricDifference extends PairedDifference {
  readonly policy: string;
  readonly metric: string;
  /** `p` after Holm's correction. */
  readonly correctedP: number | null;
  readonly significant: boolean;
}

/** Returns the runs of each policy, in the order in which the policies first appear. */
export function groupByPolicy(runs: readonly RunResult[]): ReadonlyMap<string, readonly RunResult[]> {
  return Map.groupBy(runs, ({ report }) => report.policy);
}

/** Returns the metrics with the given names or files, or by default those that are non-zero in at least one run. */
export function selectMetrics(runs: readonly RunResult[], names?: readonly string[]): readonly Metric[] {
  const known: readonly Metric[] = [...metrics, ...(runs[0]?.customMetrics ?? [])];
  if (names !== undefined)
    return names.flatMap((text) => known.filter(({ name, file = name }) => file === text));
  return metrics.filter(({ name, showsZero }) =>
    runs.some(
      ({ report, recorded }) =>
        (showsZero && name in report.metrics) ||
        (report.metrics[name] ?? 0) !== 0 ||
        (recorded?.metrics[name] ?? 0) !== 0,
    ),
  );
}

/** Compares each policy with the first one. */
export function comparePolicies(runs: readonly RunResult[], selected: readonly Metric[]): Comparison {
  const [baseline = [], ...others] = groupByPolicy(runs).values();
  const comparison = compare(
    runs,
    selected,
    others.map((group) => [group, baseline]),
  );
  const logs = baseline.flatMap(({ recorded }) => recorded ?? []);
  if (logs.length === 0) return comparison;
  const means = selected.flatMap(({ name }): [string, number][] => {
    const values = logs.flatMap((log) => log.metrics[name] ?? []);
    return values.length === 0 ? [] : [[name, meanOf(values)]];
  });
  const unknownJobs = meanOf(logs.map((log) => log.unknownJobs));
  return { ...comparison, recorded: { metrics: Object.fromEntries(means), unknownJobs } };
}

/** Compares each policy's runs in `after` with its own runs in `before`. */
export function compareConditions(
  before: readonly RunResult[],
  after: readonly RunResult[],
  selected: readonly Metric[],
): Comparison {
  const references = groupByPolicy(before);
  const pairs = [...groupByPolicy(after)].map(([policy, group]): Pair => [
    group,
    references.get(policy) ?? [],
  ]);
  return compare(after, selected, pairs);
}

type Pair = readonly [runs: readonly RunResult[], reference: readonly RunResult[]];

function compare(
  runs: readonly RunResult[],
  selected: readonly Metric[],
  pairs: readonly Pair[],
): Comparison {
  const groups = [...groupByPolicy(runs).values()];
  const testAt = (level: number): Omit<MetricDifference, 'correctedP' | 'significant'>[] =>
    selected.flatMap(({ name, covers }) =>
      pairs.flatMap((pair) => {
        const [a, b] = pairValues(pair, name);
        if (a.length === 0 || !coverSameJobs(pair, covers)) return [];
        return {
          policy: pair[0][0]!.report.policy,
          metric: name,
          ...pairedDifference(a, b, selected.length * pairs.length, level),
        };
      }),
    );
  const corrected = holm(testAt(significanceLevel).flatMap(({ p }) => p ?? []));
  // Holm's method rejects exactly the hypotheses with a p-value below this level.
  const level = significanceLevel / Math.max(1, corrected.filter((p) => p >= significanceLevel).length);
  let next = 0;
  return {
    policies: groups.map((group, i) => summarizePolicy(group, groups.slice(0, i))),
    means: selected.flatMap((metric) => groups.flatMap((group) => metricMean(group, metric) ?? [])),
    differences: testAt(level).map((difference) => {
      const correctedP = difference.p === null ? null : corrected[next++]!;
      return Object.assign(difference, { correctedP, significant: (correctedP ?? 1) < significanceLevel });
    }),
    incomparable: selected.flatMap(({ name, covers }) =>
      pairs
        .filter((pair) => !coverSameJobs(pair, covers))
        .map(([group]) => ({ policy: group[0]!.report.policy, metric: name })),
    ),
    tests: corrected.length,
    seedsNeeded: corrected.length === 0 ? null : seedsForSignificance(corrected.length),
    warnings: [
      ...summarizeWarnings(runs),
      ...selected
        .filter(({ name }) => !runs.some(({ report }) => name in report.metrics))
        .map(({ name }) => `the metric ${name} applies to none of the runs`),
    ],
  };
}

/** A policy that starves the slow jobs would otherwise have the better mean. One differing seed is enough for that. */
function coverSameJobs([runs, reference]: Pair, covers: Metric['covers']): boolean {
  if (covers === undefined) return true;
  const bySeed = new Map(reference.map((run) => [run.report.seed, run.excludedHashes[covers]]));
  return runs.every(({ report, excludedHashes }) => {
    return (bySeed.get(report.seed) ?? excludedHashes[covers]) === excludedHashes[covers];
  });
}

/** Returns the metric's values on both sides, for the seeds that have both. */
function pairValues([runs, reference]: Pair, metric: string): readonly [number[], number[]] {
  const bySeed = new Map(reference.map(({ report }) => [report.seed, report.metrics[metric]]));
  const paired = runs.filter(
    ({ report }) => metric in report.metrics && bySeed.get(report.seed) !== undefined,
  );
  return [
    paired.map(({ report }) => report.metrics[metric]!),
    paired.map(({ report }) => bySeed.get(report.seed)!),
  ];
}

function summarizePolicy(
  runs: readonly RunResult[],
  earlier: readonly (readonly RunResult[])[],
): PolicySummary {
  const { policy, clairvoyant } = runs[0]!.report;
  const repeated =
    runs.length > 1 &&
    [...metrics, ...(runs[0]!.customMetrics ?? [])].every(({ name }) =>
      isConstant(runs.map(({ report }) => report.metrics[name] ?? -1)),
    );
  // The log has no pauses and no changes of requests, so policies with one hash can still differ in their metrics.
  const outcomeOf = ({ report }: RunResult): string => JSON.stringify([report.decisionHash, report.metrics]);
  const outcomes = new Map(runs.map((run) => [run.report.seed, outcomeOf(run)]));
  const same = earlier.find(
    (others) =>
      others.length === runs.length &&
      others.every((run) => outcomes.get(run.report.seed) === outcomeOf(run)),
  );
  return { policy, clairvoyant, seeds: runs.length, repeated, sameDecisionsAs: same?.[0]!.report.policy };
}

function metricMean(
  runs: readonly RunResult[],
  { name, unit, covers, file }: Metric,
): MetricMean | undefined {
  const values = runs.flatMap(({ report }) => report.metrics[name] ?? []);
  if (values.length === 0) return undefined;
  const max = unit.startsWith('%') ? 100 : unit === '0 to 1' ? 1 : Infinity;
  return {
    policy: runs[0]!.report.policy,
    metric: name,
    unit,
    // The range of a custom metric is unknown.
    ...(file === undefined ? estimateOf(values, max) : estimateOf(values, Infinity, -Infinity)),
    excludedJobs: covers === undefined ? 0 : meanOf(runs.map(({ excluded }) => excluded[covers])),
    excludedSeeds: runs.length - values.length,
  };
}
