import type { TrialResult } from './trial-process.ts';

/** The share of mutants that the swarm should find, and the median CPU time in which it should find them. */
const targets = { foundShare: 0.9, medianCpuSeconds: 60 };

export interface WitnessResult extends TrialResult {
  readonly scenario: string;
}

export interface MutantResult {
  readonly name: string;
  readonly witnesses: readonly WitnessResult[];
  readonly search?: TrialResult;
}

export interface SearchSummary {
  readonly searched: number;
  readonly found: number;
  /** Over all searched mutants. It is null if at least half of them were not found. */
  readonly medianCpuSeconds: number | null;
  readonly meetsTargets: boolean;
}

/** Reports whether the scenario fails only with the mutant. An impossible step does not detect a bug. */
export function isWitnessed({ failure, baselineFailures }: TrialResult): boolean {
  return failure !== undefined && failure.checker !== 'scenario' && baselineFailures.length === 0;
}

export function summarize(searches: readonly TrialResult[]): SearchSummary {
  const times = searches
    .map(({ failure, cpuSeconds }) => (failure === undefined ? Infinity : cpuSeconds))
    .toSorted((a, b) => a - b);
  const found = times.filter(Number.isFinite).length;
  const median = (times[(times.length - 1) >> 1]! + times[times.length >> 1]!) / 2;
  return {
    searched: times.length,
    found,
    medianCpuSeconds: Number.isFinite(median) ? median : null,
    meetsTargets: found / times.length >= targets.foundShare && median < targets.medianCpuSeconds,
  };
}

export function witnessText(name: string, result: WitnessResult): string {
  const { scenario, seeds, failure, baselineFailures } = result;
  const verdict = isWitnessed(result) ? 'witnessed' : 'NOT WITNESSED';
  const outcome = failure === undefined ? `no failure in ${seeds} seeds` : failureText(failure);
  return `${name}: ${verdict} by ${scenario}, ${outcome}${baselineText(baselineFailures)}`;
}

export function searchText(name: string, result: TrialResult): string {
  const { seeds, cpuSeconds, failure, baselineFailures } = result;
  const effort = `${cpuSeconds.toFixed(1)} CPU s and ${seeds} seeds`;
  const outcome =
    failure === undefined ? `NOT FOUND in ${effort}` : `found in ${effort}, ${failureText(failure)}`;
  return `${name}: ${outcome}${baselineText(baselineFailures)}`;
}

export function summaryText({ searched, found, medianCpuSeconds, meetsTargets }: SearchSummary): string {
  const median = medianCpuSeconds === null ? 'over the budget' : `${medianCpuSeconds.toFixed(1)} CPU s`;
  return [
    `found: ${found} of ${searched}, ${Math.floor((100 * found) / searched)}% (target: at least ${100 * targets.foundShare}%)`,
    `median: ${median} (target: under ${targets.medianCpuSeconds} s)`,
    meetsTargets ? 'both targets are met' : 'a target is missed',
  ].join('\n');
}

function failureText({ seed, checker, message }: NonNullable<TrialResult['failure']>): string {
  return `seed ${seed} violates ${checker}: ${message.split('\n', 1)[0]}`;
}

function baselineText(seeds: readonly number[]): string {
  return seeds.length === 0 ? '' : `; seeds that also fail without the mutant: ${seeds.join(', ')}`;
}
