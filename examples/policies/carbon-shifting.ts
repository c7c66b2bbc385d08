/**
 * Delays each job to the time with the lowest forecast of the series `carbon`, as studied in "Let's Wait Awhile"
 * (Wiesner et al., Middleware 2021). A job may end `slack` seconds later than if it started at once, or as many as its
 * label `slack` states. With `interrupt=true`, it runs in the cleanest intervals and pauses between them.
 *
 * A job without an estimate or a forecast, as on a real cluster, starts as soon as it fits. So does one that has
 * missed its plan for lack of room.
 */

import type { JobInfo, Pass, QueuePolicy, SeriesStep } from 'drydock/scheduling';

export const parameters = { slack: 8 * 3600, interrupt: false };

type Period = Pick<SeriesStep, 'fromMillis' | 'toMillis'>;

/** Returns the cleanest period that begins with a step and ends within the steps. */
function cleanestPeriod(steps: readonly SeriesStep[], millis: number, { series }: Pass): Period[] {
  const [best] = steps
    .map(({ fromMillis }) => ({ fromMillis, toMillis: fromMillis + millis }))
    .filter(({ toMillis }) => toMillis <= steps.at(-1)!.toMillis)
    .map((period) => ({ ...period, mean: series.mean('carbon', {}, period.fromMillis, period.toMillis)! }))
    .toSorted((a, b) => a.mean - b.mean);
  return best === undefined ? [] : [best];
}

/** Returns the cleanest steps that last `millis` together, in the order of time. */
function cleanestSteps(steps: readonly SeriesStep[], millis: number): Period[] {
  const chosen: Period[] = [];
  for (const { fromMillis, toMillis } of steps.toSorted((a, b) => a.value - b.value)) {
    if (millis <= 0) break;
    chosen.push({ fromMillis, toMillis: Math.min(toMillis, fromMillis + millis) });
    millis -= toMillis - fromMillis;
  }
  return chosen.toSorted((a, b) => a.fromMillis - b.fromMillis);
}

export function policy({ slack, interrupt }: typeof parameters): QueuePolicy {
  const plans = new WeakMap<JobInfo, Period[]>();

  function plan(job: JobInfo, pass: Pass): Period[] {
    const { estimateMillis } = job;
    if (estimateMillis === Infinity) return [];
    const deadline = pass.nowMillis + estimateMillis + 1000 * Number(job.labels['slack'] ?? slack);
    const steps = pass.series.steps('carbon', {}, pass.nowMillis, deadline);
    if (steps.length === 0) pass.warn('the cluster has no series carbon, so no job is delayed');
    return interrupt ? cleanestSteps(steps, estimateMillis) : cleanestPeriod(steps, estimateMillis, pass);
  }

  /** Reports whether the job should run now, and sets the timer to the next change of that. */
  function isDue(job: JobInfo, pass: Pass): boolean {
    const periods = plans.get(job)!;
    while (periods.length > 0 && periods[0]!.toMillis <= pass.nowMillis) periods.shift();
    if (periods.length === 0) return true;
    const { fromMillis, toMillis } = periods[0]!;
    pass.wakeAt(fromMillis > pass.nowMillis ? fromMillis : toMillis);
    return fromMillis <= pass.nowMillis;
  }

  return {
    ...(interrupt && { preemption: { progress: 'keep' } }),
    schedule(pass) {
      for (const job of pass.submitted) plans.set(job, plan(job, pass));
      for (const job of pass.running) if (!isDue(job, pass)) pass.preempt(job);
      for (const job of pass.pending) if (isDue(job, pass)) pass.start(job);
    },
  };
}
