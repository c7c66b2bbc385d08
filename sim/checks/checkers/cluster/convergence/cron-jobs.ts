import { formatTime } from '../../../../../src/api/formats/time.ts';
import type { Job } from '../../../../../src/api/types/batch.ts';
import { cronJobs } from '../../../../../src/client/resources.ts';
import { worldStartMillis } from '../../../../engine/core/clock.ts';
import { runsOf } from '../../workloads/cronjob-rules.ts';
import { conditionOf } from '../../workloads/job-pods.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { mayBeRejected } from './admission.ts';
import { isFinished } from './jobs.ts';
import { discrepancy, mismatch, Snapshot, type Discrepancy } from './snapshot.ts';

/** Older runs are not searched for, because each sample would repeat that. */
const lookBackMillis = 600_000;

export function* activeJobDiscrepancies({ state }: Snapshot): Iterable<Discrepancy> {
  for (const cronJob of state.list(cronJobs).filter((one) => !isTerminating(one))) {
    for (const { uid, name } of cronJob.status?.active ?? []) {
      const job = state.byUid(uid) as Job | undefined;
      if (job === undefined || isFinished(job))
        yield discrepancy(cronJob, `still lists the Job ${name} as active`);
    }
  }
}

export function* scheduleDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const cronJob of snapshot.state.list(cronJobs).filter((one) => !isTerminating(one))) {
    const { metadata, spec, status = {} } = cronJob;
    if (mayBeRejected(metadata.namespace, 'Job', snapshot)) continue;
    const own = snapshot.controlledBy<Job>(cronJob, 'Job');
    const running = own.filter((job) => !isFinished(job)).map((job) => job.metadata.uid);
    yield* mismatch(cronJob, 'its active Jobs', status.active?.map(({ uid }) => uid) ?? [], running);
    if (own.some((job) => (job.status?.completionTime ?? '') > (status.lastSuccessfulTime ?? '')))
      yield discrepancy(cronJob, 'has an outdated lastSuccessfulTime');
    const limits = { Complete: spec.successfulJobsHistoryLimit, Failed: spec.failedJobsHistoryLimit };
    for (const [type, limit] of Object.entries(limits))
      if (own.filter((job) => !isTerminating(job) && conditionOf(job, type)).length > limit!)
        yield discrepancy(cronJob, `keeps more than ${limit} Jobs with the condition ${type}`);
    if (spec.suspend || (spec.concurrencyPolicy === 'Forbid' && running.length > 0)) continue;
    const { clockErrorMillis } = snapshot.health;
    const nowMillis = worldStartMillis + snapshot.nowMillis;
    const openMillis = Math.min(lookBackMillis, 1000 * (spec.startingDeadlineSeconds ?? Infinity));
    // A run can be due at any time, so a settled CronJob has one for an instant.
    const [due] = runsOf(
      cronJob,
      nowMillis - openMillis + clockErrorMillis,
      nowMillis - clockErrorMillis - 2000,
    );
    if (due !== undefined) yield discrepancy(cronJob, `has not started the run of ${formatTime(due)}`);
  }
}
