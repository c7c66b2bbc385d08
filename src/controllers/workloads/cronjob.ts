import { equalJson } from '../../api/formats/json.ts';
import { nextRun } from '../../api/jobs/next-run.ts';
import { parseSchedule, type Schedule } from '../../api/jobs/schedule.ts';
import { ApiError, isApiError } from '../../api/meta/status.ts';
import { formatTime, parseTime } from '../../api/formats/time.ts';
import type { CronJob, CronJobStatus, Job } from '../../api/types/batch.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { keyOf, type Indexer, type ObjectKey } from '../../client/informer.ts';
import { cronJobs, jobs } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { findControlled } from '../indexes.ts';
import { controllerOf, controllerReference } from '../ownership.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';
import { isJobFinished } from './job-outcome.ts';
import { PastTimes } from './past-times.ts';

const workers = 5;
const scheduledAnnotation = 'batch.kubernetes.io/cronjob-scheduled-timestamp';

/** Creates Jobs on a CronJob's schedule. */
export const cronJob: Controller = reconcilingController('cronjob-controller', workers, (context, queue) => {
  const reconciler = new CronJobReconciler(context, queue);
  return (key) => reconciler.reconcile(key);
});

class CronJobReconciler {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #cronJobs: ResourceClient<CronJob>;
  readonly #jobs: ResourceClient<Job>;
  readonly #cronJobLister: Indexer<CronJob>;
  readonly #jobLister: Indexer<Job>;
  /** The names of the Jobs that may have been created but are not in the cache yet, by CronJob. */
  readonly #unobserved = new Map<ObjectKey, ReadonlySet<string>>();
  readonly #pastTimes: PastTimes;

  constructor(context: ControllerContext, queue: WorkQueue) {
    const { client, informers } = context;
    this.#context = context;
    this.#queue = queue;
    this.#pastTimes = new PastTimes(context.platform.clock);
    this.#cronJobs = client.resource(cronJobs);
    this.#jobs = client.resource(jobs);
    this.#cronJobLister = enqueueFrom(informers.get(cronJobs), queue);
    this.#jobLister = enqueueFrom(informers.get(jobs), queue, ownerKeysOf);
  }

  async reconcile(key: ObjectKey): Promise<void> {
    const cronJob = this.#cronJobLister.get(key);
    if (cronJob === undefined || cronJob.metadata.deletionTimestamp !== undefined) {
      this.#unobserved.delete(key);
      return;
    }
    const { spec } = cronJob;
    const cachedJobs = findControlled(this.#jobLister, cronJob);
    await this.#pruneHistory(cronJob, cachedJobs);
    const ownedJobs = [...cachedJobs, ...(await this.#fetchUnobserved(cronJob, cachedJobs))];
    let status = statusOf(cronJob, ownedJobs);
    const nowMillis = this.#context.platform.clock.wallMillis();
    const timeZone = spec.timeZone ?? 'UTC';
    const schedule = spec.suspend === true ? undefined : this.#parseSchedule(cronJob);
    const lastMillis = this.#pastTimes.correct(lastRunMillis(cronJob));
    const dueMillis = schedule && mostRecentScheduleTime(spec, schedule, lastMillis, nowMillis);
    if (dueMillis !== undefined) status = await this.#startJob(cronJob, ownedJobs, dueMillis, status);
    if (!equalJson(status, cronJob.status ?? {})) await this.#cronJobs.updateStatus({ ...cronJob, status });
    // After the write, which fails for a stale CronJob, so that each Job is reported once.
    this.#recordInactiveJobs(cronJob, ownedJobs);
    const next = schedule && nextRun(schedule, timeZone, alignToInterval(schedule, lastMillis, nowMillis));
    if (next !== undefined) this.#queue.addAfter(key, next - nowMillis + 100);
    if (this.#unobserved.has(key)) recheckCreation(this.#queue, key);
  }

  #recordInactiveJobs(cronJob: CronJob, ownedJobs: readonly Job[]): void {
    const { recorder } = this.#context;
    for (const { name, uid } of cronJob.status?.active ?? []) {
      const job = ownedJobs.find(({ metadata }) => metadata.uid === uid);
      if (job === undefined)
        recorder.record(cronJob, 'Normal', 'MissingJob', `Active job went missing: ${name}`);
      else if (isJobFinished(job)) {
        const condition = job.status?.completionTime === undefined ? 'Failed' : 'Complete';
        recorder.record(
          cronJob,
          'Normal',
          'SawCompletedJob',
          `Saw completed job: ${name}, condition: ${condition}`,
        );
      }
    }
  }

  /** A stored schedule can be invalid, for example if this host does not know its time zone. */
  #parseSchedule(cronJob: CronJob): Schedule | undefined {
    const parsed = parseSchedule(cronJob.spec.schedule);
    if (parsed.ok) return parsed.value;
    const message = `unparseable schedule: ${JSON.stringify(cronJob.spec.schedule)} : ${parsed.error}`;
    this.#context.recorder.record(cronJob, 'Warning', 'UnparseableSchedule', message);
    return undefined;
  }

  /** Reads the Jobs that the cache does not show yet, because the concurrency policy applies to them too. */
  async #fetchUnobserved(cronJob: CronJob, cachedJobs: readonly Job[]): Promise<readonly Job[]> {
    const key = keyOf(cronJob);
    const found: Job[] = [];
    const active = (cronJob.status?.active ?? []).flatMap(({ name }) => name || []);
    for (const name of new Set([...active, ...(this.#unobserved.get(key) ?? [])])) {
      if (cachedJobs.some(({ metadata }) => metadata.name === name)) continue;
      try {
        found.push(await this.#jobs.get(name, cronJob.metadata.namespace));
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    }
    const owned = found.filter((job) => controllerOf(job)?.uid === cronJob.metadata.uid);
    if (owned.length === 0) this.#unobserved.delete(key);
    else this.#unobserved.set(key, new Set(owned.map(({ metadata }) => metadata.name)));
    return owned;
  }

  async #startJob(
    cronJob: CronJob,
    ownedJobs: readonly Job[],
    dueMillis: number,
    status: CronJobStatus,
  ): Promise<CronJobStatus> {
    const { recorder } = this.#context;
    const { concurrencyPolicy = 'Allow' } = cronJob.spec;
    const running = ownedJobs.filter((job) => !isJobFinished(job));
    const lastScheduleTime = formatTime(dueMillis);
    // The name is derived from the scheduled time, so a run cannot start twice.
    const name = `${cronJob.metadata.name}-${Math.floor(dueMillis / 60_000)}`;
    if (ownedJobs.some(({ metadata }) => metadata.name === name)) return { ...status, lastScheduleTime };
    if (concurrencyPolicy === 'Forbid' && running.length > 0) {
      const message = 'Not starting job because prior execution is running and concurrency policy is Forbid';
      recorder.record(cronJob, 'Normal', 'JobAlreadyActive', message);
      return status;
    }
    if (concurrencyPolicy === 'Replace') {
      for (const { metadata } of running) {
        await this.#delete(metadata.name, metadata.namespace, metadata.uid);
        recorder.record(cronJob, 'Normal', 'SuccessfulDelete', `Deleted job ${metadata.name}`);
      }
    }
    const { metadata = {}, spec } = cronJob.spec.jobTemplate;
    const key = keyOf(cronJob);
    // Recorded first, because a request that fails may still create the Job.
    this.#unobserved.set(key, new Set(this.#unobserved.get(key)).add(name));
    let created: Job;
    try {
      created = await this.#jobs.create({
        apiVersion: 'batch/v1',
        kind: 'Job',
        metadata: {
          name,
          namespace: cronJob.metadata.namespace ?? '',
          ...(metadata.labels !== undefined && { labels: metadata.labels }),
          annotations: { ...metadata.annotations, [scheduledAnnotation]: lastScheduleTime },
          ownerReferences: [controllerReference(cronJob)],
        },
        spec,
      });
    } catch (error) {
      if (isApiError(error, 'AlreadyExists')) return { ...status, lastScheduleTime };
      if (error instanceof ApiError)
        recorder.record(cronJob, 'Warning', 'FailedCreate', `Error creating job: ${error.message}`);
      throw error;
    }
    recorder.record(cronJob, 'Normal', 'SuccessfulCreate', `Created job ${name}`);
    const active = concurrencyPolicy === 'Replace' ? [] : (status.active ?? []);
    return { ...status, active: [...active, referenceTo(created)], lastScheduleTime };
  }

  async #pruneHistory({ spec }: CronJob, ownedJobs: readonly Job[]): Promise<void> {
    for (const [type, limit] of [
      ['Complete', spec.successfulJobsHistoryLimit ?? 3],
      ['Failed', spec.failedJobsHistoryLimit ?? 1],
    ] as const) {
      const finished = ownedJobs
        .filter(({ status }) =>
          status?.conditions?.some((each) => each.type === type && each.status === 'True'),
        )
        .toSorted(
          (a, b) => (parseTime(a.status?.startTime ?? '') ?? 0) - (parseTime(b.status?.startTime ?? '') ?? 0),
        );
      for (const { metadata } of finished.slice(0, Math.max(0, finished.length - limit)))
        await this.#delete(metadata.name, metadata.namespace, metadata.uid);
    }
  }

  async #delete(name: string, namespace = '', uid: string): Promise<void> {
    try {
      await this.#jobs.delete(name, { namespace, uid, propagationPolicy: 'Background' });
    } catch (error) {
      if (!isApiError(error, 'NotFound') && !isApiError(error, 'Conflict')) throw error;
    }
  }
}

/**
 * Returns the latest scheduled time that has not been run, or undefined if there is none within the starting
 * deadline.
 */
function mostRecentScheduleTime(
  { startingDeadlineSeconds, timeZone = 'UTC' }: CronJob['spec'],
  schedule: Schedule,
  lastMillis: number,
  nowMillis: number,
): number | undefined {
  const earliest = startingDeadlineSeconds === undefined ? 0 : nowMillis - startingDeadlineSeconds * 1000;
  const since = alignToInterval(schedule, lastMillis, Math.max(earliest, lastMillis));
  const first = nextRun(schedule, timeZone, since);
  if (first === undefined || first > nowMillis) return undefined;
  if ('everyMillis' in schedule) return nowMillis - ((nowMillis - first) % schedule.everyMillis);
  // Bisect, because any number of runs may have been missed. The latest is between `due` and `end`.
  let [due, end] = [first, nowMillis];
  while (end - due >= 60_000) {
    const middle = (due + end) / 2;
    const next = nextRun(schedule, timeZone, middle);
    if (next !== undefined && next <= nowMillis) due = next;
    else end = middle;
  }
  return due;
}

function ownerKeysOf(job: Job): readonly ObjectKey[] {
  const owner = controllerOf(job);
  return owner?.kind === 'CronJob' ? [`${job.metadata.namespace ?? ''}/${owner.name}`] : [];
}

function lastRunMillis({ metadata, status }: CronJob): number {
  return parseTime(status?.lastScheduleTime ?? metadata.creationTimestamp) ?? 0;
}

/** For `@every`, returns the start of the interval that contains `millis`. Intervals count from the last run. */
function alignToInterval(schedule: Schedule, lastMillis: number, millis: number): number {
  return 'everyMillis' in schedule ? millis - ((millis - lastMillis) % schedule.everyMillis) : millis;
}

function statusOf({ status = {} }: CronJob, ownedJobs: readonly Job[]): CronJobStatus {
  const active = ownedJobs.filter((job) => !isJobFinished(job)).map(referenceTo);
  const completionTimes = ownedJobs.flatMap(({ status: each }) => each?.completionTime ?? []).toSorted();
  const lastSuccessfulTime = [status.lastSuccessfulTime ?? '', completionTimes.at(-1) ?? '']
    .toSorted()
    .at(-1)!;
  return {
    ...(active.length > 0 && { active }),
    ...(status.lastScheduleTime !== undefined && { lastScheduleTime: status.lastScheduleTime }),
    ...(lastSuccessfulTime !== '' && { lastSuccessfulTime }),
  };
}

function referenceTo({
  metadata: { name, namespace = '', uid },
}: Job): NonNullable<CronJobStatus['active']>[number] {
  return { apiVersion: 'batch/v1', kind: 'Job', name, namespace, uid };
}
