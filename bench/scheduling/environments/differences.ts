/**
 * Compares runs of one trace in different environments. Besides latency, a cluster differs from a replay in
 * several ways. Simultaneous jobs arrive one by one, so `sjf` may start one before it sees a shorter one. The
 * pods of a job end one by one, so without a queue policy small jobs take the freed cores. A new leader
 * starts the policy with fresh state, and random tie-breaks differ. A policy's timer does not keep the run
 * going beyond the idle limit.
 */

import { partitionPoint } from '../../../src/base/lists.ts';
import type { LoggedDecision } from '../replay/decision-log.ts';
import type { JobRecord } from '../replay/metrics.ts';
import type { ReplayReport } from '../replay/run-recorder.ts';
import { meanOf, quantile } from '../statistics/summary.ts';

export const environments = ['replay', 'sim', 'live'] as const;
export type Environment = (typeof environments)[number];

/** A finished run in any environment. */
export interface ComparedRun {
  readonly environment: Environment;
  readonly report: ReplayReport;
  readonly placements: Placements;
}

/** How far a run differs from another one of the same trace and seed, which is the baseline. */
export interface RunDifference {
  readonly baseline: { readonly environment: Environment; readonly policy: string };
  /** By metric: the difference divided by the baseline's value. Null if only that value is 0. */
  readonly relative: Readonly<Record<string, number | null>>;
  /** Absent if no job started in both runs. */
  readonly jobs?: JobAgreement;
}

/** Compares the first start of each job that started in both runs. */
export interface JobAgreement {
  readonly compared: number;
  /** The start minus the baseline's start, in the trace's time. */
  readonly startDifferenceSeconds: Readonly<
    Record<'min' | 'p10' | 'median' | 'p90' | 'max' | 'meanAbsolute', number>
  >;
  /** The share of the largest set of jobs that start in the same order in both runs. */
  readonly sameOrder: number;
  /** The share of the jobs that have the same number of pods on the same nodes. */
  readonly sameNodes: number;
}

/** Collects the nodes of each job's first start from a decision log. */
export class Placements {
  readonly #byJob = new Map<string, string>();

  add(line: string): void {
    const { pod, node, nodes } = JSON.parse(line) as LoggedDecision;
    const job = pod.slice(pod.indexOf('/') + 1);
    if (node === null || this.#byJob.has(job)) return;
    const shares = Object.entries(nodes ?? { [node]: 1 }).map(([name, count]) => `${count} ${name}`);
    this.#byJob.set(job, shares.toSorted().join());
  }

  /** Returns a text that is equal for equal placements. */
  of(job: string): string | undefined {
    return this.#byJob.get(job);
  }
}

export function differenceOf(run: ComparedRun, baseline: ComparedRun): RunDifference {
  const relative = Object.entries(run.report.metrics).flatMap(([name, value]) => {
    const base = baseline.report.metrics[name];
    return base === undefined ? [] : [[name, relativeDifference(value, base)] as const];
  });
  const jobs = agreementOf(run, baseline);
  return {
    baseline: { environment: baseline.environment, policy: baseline.report.policy },
    relative: Object.fromEntries(relative),
    ...(jobs !== undefined && { jobs }),
  };
}

export function relativeDifference(value: number, base: number): number | null {
  if (value === base) return 0;
  return base === 0 ? null : (value - base) / Math.abs(base);
}

/** Returns the start minus the baseline's start in seconds, for each job that started in both runs. */
export function startDifferencesOf(run: ComparedRun, baseline: ComparedRun): readonly number[] {
  return pairedStarts(run, baseline).map(({ startMillis, baseMillis }) => (startMillis - baseMillis) / 1000);
}

function agreementOf(run: ComparedRun, baseline: ComparedRun): JobAgreement | undefined {
  const pairs = pairedStarts(run, baseline);
  if (pairs.length === 0) return undefined;
  const seconds = startDifferencesOf(run, baseline);
  // Jobs that start at the same time in the baseline may start in any order.
  const ordered = pairs.toSorted((a, b) => a.baseMillis - b.baseMillis || a.startMillis - b.startMillis);
  const sameNodes = pairs.filter(({ name }) => run.placements.of(name) === baseline.placements.of(name));
  return {
    compared: pairs.length,
    startDifferenceSeconds: {
      min: quantile(seconds, 0),
      p10: quantile(seconds, 0.1),
      median: quantile(seconds, 0.5),
      p90: quantile(seconds, 0.9),
      max: quantile(seconds, 1),
      meanAbsolute: meanOf(seconds.map(Math.abs)),
    },
    sameOrder: longestAscending(ordered.map(({ startMillis }) => startMillis)) / pairs.length,
    sameNodes: sameNodes.length / pairs.length,
  };
}

function pairedStarts(
  run: ComparedRun,
  baseline: ComparedRun,
): readonly { readonly name: string; readonly startMillis: number; readonly baseMillis: number }[] {
  return run.report.jobs.flatMap((job, i) => {
    const [startMillis, baseMillis] = [firstStartOf(job), firstStartOf(baseline.report.jobs[i]!)];
    return startMillis === null || baseMillis === null ? [] : [{ name: job.name, startMillis, baseMillis }];
  });
}

function firstStartOf({ runs, startMillis }: JobRecord): number | null {
  return runs?.[0]?.startMillis ?? startMillis;
}

/** Returns the length of the longest subsequence that never decreases, by patience sorting. */
function longestAscending(values: readonly number[]): number {
  const tops: number[] = [];
  for (const value of values) {
    tops[partitionPoint(tops, (top) => top <= value)] = value;
  }
  return tops.length;
}
