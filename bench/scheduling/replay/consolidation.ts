/** The conditions under which a pool moves a node's jobs to other nodes, so that it can stop the node. */

import type { Pod } from '../../../src/api/types/pod.ts';
import { desiredHealthyOf, selectsPod } from '../../../src/api/pods/disruption-budget.ts';
import { totalMilliLeft, wholeGpuMilli } from '../../../src/scheduler/state/gpus.ts';
import type { NodeView } from '../../../src/scheduler/state/node-view.ts';
import type { JobState } from './run-recorder.ts';
import type { NodeChoice, ShadowCluster } from './shadow-cluster.ts';
import type { Trace } from './trace.ts';

/** Returns the largest allocated fraction of the node's CPU, memory and GPUs. */
export function utilizationOf({ requested, allocatable, gpus }: NodeView): number {
  return Math.max(
    requested.milliCpu / (allocatable.milliCpu || 1),
    requested.memoryBytes / (allocatable.memoryBytes || 1),
    gpus.milliLeft.length && 1 - totalMilliLeft(gpus) / (gpus.milliLeft.length * wholeGpuMilli),
  );
}

/** Reports whether the running jobs all fit on the chosen nodes. It leaves them where they are. */
export function fitElsewhere(shadow: ShadowCluster, jobs: readonly JobState[], choice: NodeChoice): boolean {
  for (const job of jobs) shadow.remove(job);
  const fit = jobs.every((job) => shadow.place(job, choice));
  for (const job of jobs) shadow.remove(job);
  for (const job of jobs) shadow.add(job);
  return fit;
}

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
