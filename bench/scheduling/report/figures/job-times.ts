import { must } from '../../../../src/base/assert.ts';
import type { Distributions } from '../../runs/distributions.ts';
import type { RunResult } from '../../runs/task.ts';
import { groupByPolicy } from '../../statistics/comparison.ts';
import { meanOf } from '../../statistics/summary.ts';
import { exclusionsOf, policyLabel } from '../tables.ts';

/** The two times of a job that figures show, and the jobs that have them. */
export const jobTimes = [
  { name: 'jct', title: 'Job completion time', covers: 'completed', sum: 'jctSeconds' },
  { name: 'wait', title: 'Wait', covers: 'started', sum: 'waitSeconds' },
] as const;

export type JobTime = (typeof jobTimes)[number];

export interface PolicyDistributions {
  readonly policy: string;
  /** For the legend. It counts the jobs that the time leaves out. */
  readonly label: string;
  readonly bySeed: readonly Distributions[];
}

/** Returns the distributions of each policy, or none if no job of any run has the time. */
export function distributionsByPolicy(
  runs: readonly RunResult[],
  time: JobTime,
): readonly PolicyDistributions[] {
  if (runs.every(({ distributions }) => must(distributions).all[time.covers] === 0)) return [];
  return Array.from(groupByPolicy(runs), ([policy, group]) => {
    const excludedJobs = meanOf(group.map(({ excluded }) => excluded[time.covers]));
    return {
      policy,
      label:
        policyLabel(group[0]!.report) + exclusionsOf({ metric: time.name, excludedJobs, excludedSeeds: 0 }),
      bySeed: group.map(({ distributions }) => must(distributions)),
    };
  });
}
