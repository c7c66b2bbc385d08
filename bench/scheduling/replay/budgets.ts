/** Applies a trace's disruption budgets to the evictions of a policy or a pool. */

import type { Pod } from '../../../src/api/types/pod.ts';
import { desiredHealthyOf, selectsPod } from '../../../src/api/pods/disruption-budget.ts';
import type { JobState } from './run-recorder.ts';
import type { Trace } from './trace.ts';

/** Reports whether the disruption budgets allow the eviction of all victims at once. */
export function budgetsAllow<J extends Pick<JobState, 'index' | 'podCount'>>(
  trace: Trace,
  victims: readonly J[],
  all: Iterable<J>,
  isHealthy: (job: J) => boolean,
): boolean {
  const podsOf = ({ index, podCount }: J): readonly Pod[] =>
    trace.jobs[index]!.pods ?? Array.from({ length: podCount }, () => trace.jobs[index]!.pod);
  const open = [...all];
  return (trace.budgets ?? []).every((budget) => {
    const count = (jobs: readonly J[]): number =>
      jobs
        .flatMap(podsOf)
        .filter((pod) => pod.metadata.namespace === budget.metadata.namespace && selectsPod(budget, pod))
        .length;
    if (count(victims) === 0) return true;
    const remaining = count(open.filter(isHealthy)) - count(victims.filter(isHealthy));
    return remaining >= desiredHealthyOf(budget, count(open));
  });
}
