import { formatTime } from '../../../../src/api/formats/time.ts';
import { cronJobs, jobs } from '../../../../src/client/resources.ts';
import { cronJob } from '../../../../src/controllers/workloads/cronjob.ts';
import { isFinished } from '../../../checks/checkers/cluster/convergence/jobs.ts';
import { worldStartMillis } from '../../../engine/core/clock.ts';
import { choose } from '../actions.ts';
import { populate, type Operation } from '../objects/population.ts';
import { defineReconciler } from '../reconcilers/reconciler.ts';
import { choiceSchema } from '../value-schemas.ts';

/** A run begins at midnight UTC on Thursday, January 1. */
const schedule = [
  '* * * * *',
  '*/2 * * * *',
  '1-4 * * * *',
  '*/2 0,19 1 * 3',
  '*/2 * * 1 4',
  '@hourly',
  '@every 90s',
];

export const cronJobComponent = defineReconciler({
  name: 'cronjob',
  weight: 0.4,
  durationsMillis: [130_000, 400_000],
  writes: [cronJobs, jobs],
  actions: { 'finish-job': choiceSchema, 'fail-job': choiceSchema },
  users(random, plan) {
    const finish: Operation = (at) =>
      plan.add(at, random.pick(['finish-job', 'fail-job']), random.integer(12));
    const base = () => {
      const lastScheduleTime = formatTime(worldStartMillis - plan.magnitude(1, 10_000) * 60_000);
      const concurrencyPolicy = random.pick(['Allow', 'Forbid', 'Replace']);
      return {
        spec: { concurrencyPolicy, successfulJobsHistoryLimit: random.pick([0, 1, null]) },
        status: random.pick([null, { lastScheduleTime }]),
      };
    };
    // The harness aims faults at steps, so these steps precede the runs.
    for (const at of [119_900, 239_900]) finish(at);
    return [
      ...populate(plan, {
        ref: cronJobs,
        names: ['tick'],
        base,
        focus: ['spec'],
        values: { schedule },
        isStable: true,
      }),
      ...populate(plan, { ref: jobs, owners: [cronJobs] }),
      finish,
      finish,
    ];
  },
  setUp({ api }) {
    const finishAs = (type: string) => (choice: number) => {
      const job = choose(api, jobs, choice);
      const status = {
        startTime: job.metadata.creationTimestamp,
        completionTime: type === 'Complete' ? formatTime(api.wallMillis()) : undefined,
        conditions: [{ type, status: 'True' }],
      };
      if (!isFinished(job)) api.put(jobs, { ...job, status });
    };
    return {
      controllers: [cronJob],
      actions: { 'finish-job': finishAs('Complete'), 'fail-job': finishAs('Failed') },
      // A schedule never settles. The rules on writes and the goals still apply.
      isRoutine: () => api.list(cronJobs).some(({ spec }) => !spec.suspend),
    };
  },
});
