import { formatTime, parseTime } from '../../../../src/api/formats/time.ts';
import { parseSchedule } from '../../../../src/api/jobs/schedule.ts';
import type { CronJob, Job } from '../../../../src/api/types/batch.ts';
import { cronJobs, jobs } from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import { conditionOf } from './job-pods.ts';
import {
  controllerRefOf,
  controllerUidOf,
  controllerUidsOf,
  isSameObject,
  isTerminating,
  versionsSince,
} from './objects.ts';
import { isFrom, unlessAny, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

export class CronJobRules extends WorkloadChecker {
  readonly name = 'cronjob-rules';

  protected check(write: Write): Problem {
    const { object: job, previous, isDeletion, request, view, state } = write;
    if ((previous !== undefined && !isDeletion) || !isKind(job, jobs)) return undefined;
    if (!isFrom(request, 'cronjob-controller')) return undefined;
    this.exercised = true;
    const knowledge = isDeletion ? 'batch' : 'expectations';
    const problem = unlessAny(
      controllerUidsOf(state.history, job).flatMap((uid) => view.versions(cronJobs, uid)),
      (cronJob) =>
        unlessAny(view.dependents(jobs, cronJob.metadata.uid, knowledge), ({ objects }) => {
          const reason = isDeletion
            ? checkDeletion(cronJob, job, objects)
            : checkCreation(write as Write<Job>, cronJob, objects);
          return reason && `${objectLabel(cronJob)} ${reason}`;
        }),
      'it belongs to no CronJob',
    );
    if (problem === undefined) return undefined;
    const isInherited = isDeletion && exceedsHistoryOfNamesake(write as Write<Job>);
    if (state.exemptions.grant('exempt-namesake-history', job.metadata.uid, isInherited)) return undefined;
    return `${isDeletion ? 'deleted' : 'created'} ${objectLabel(job)}, but ${problem}`;
  }
}

/** Kubernetes finds a CronJob's history by the owner's name, so it also prunes that of a deleted namesake. */
function exceedsHistoryOfNamesake({ object: job, request, view, state }: Write<Job>): boolean {
  const owner = controllerRefOf(job);
  if (request.guest === undefined || owner === undefined || finishOf(job) === undefined) return false;
  if (state.byUid(owner.uid) !== undefined) return false;
  const { namespace } = job.metadata;
  const hasOwnerName = (one: Job): boolean =>
    one.metadata.namespace === namespace && controllerRefOf(one)?.name === owner.name;
  const histories = Array.from(view.snapshots(jobs, hasOwnerName), ({ objects }) =>
    objects.filter(hasOwnerName),
  );
  return view
    .named(cronJobs, namespace, owner.name)
    .some((cronJob) => cronJob && histories.some((seen) => checkDeletion(cronJob, job, seen) === undefined));
}

function checkCreation(
  { object: job, request, view, state }: Write<Job>,
  cronJob: CronJob,
  seen: readonly Job[],
): Problem {
  const { suspend, concurrencyPolicy = 'Allow' } = cronJob.spec;
  if (suspend === true) return 'is suspended';
  if (isTerminating(cronJob)) return 'is being deleted';
  const time = scheduledTimeOf(job);
  const scheduledMillis = parseTime(time) ?? Number.NaN;
  if (Number.isFinite(scheduledMillis) && !view.mayBeAfter(scheduledMillis))
    return `is not due before ${time}`;
  const lastTime = cronJob.status?.lastScheduleTime;
  const lastMillis = parseTime(lastTime ?? '') ?? 0;
  if (scheduledMillis <= lastMillis && !view.mayDistrust(lastMillis))
    return `has already run the schedule of ${lastTime}`;
  const twin = state
    .list(jobs)
    .find(
      (other) =>
        controllerUidOf(other) === cronJob.metadata.uid &&
        !isSameObject(other, job) &&
        scheduledTimeOf(other) === time,
    );
  if (twin !== undefined) return `already has ${objectLabel(twin)} for ${time}`;
  // The cache may still show a Job that the controller has found to be deleted.
  const exists = ({ metadata }: Job): boolean =>
    versionsSince(state.history.track(metadata.uid) ?? [], request.sentAtMillis).every(
      (one) => one !== undefined && !isTerminating(one),
    );
  const running = seen.find((other) => finishOf(other) === undefined && exists(other));
  if (running === undefined || concurrencyPolicy === 'Allow') return undefined;
  return `has the concurrency policy ${concurrencyPolicy}, and ${objectLabel(running)} is still running`;
}

function checkDeletion({ spec }: CronJob, deleted: Job, seen: readonly Job[]): Problem {
  const job = seen.find((other) => isSameObject(other, deleted));
  if (job === undefined) return 'did not have this Job when the request was sent';
  const finish = finishOf(job);
  if (finish === undefined)
    return spec.concurrencyPolicy === 'Replace'
      ? undefined
      : 'must let it finish, because its concurrency policy is not Replace';
  const limit =
    finish === 'Complete' ? (spec.successfulJobsHistoryLimit ?? 3) : (spec.failedJobsHistoryLimit ?? 1);
  const startOf = ({ status }: Job): string => status?.startTime ?? '';
  const newer = seen.filter(
    (other) => other !== job && finishOf(other) === finish && startOf(other) >= startOf(job),
  );
  if (newer.length >= limit) return undefined;
  return `has a history limit of ${limit}, and only ${newer.length} newer Jobs with the condition ${finish}`;
}

function finishOf(job: Job): string | undefined {
  return conditionOf(job, 'Complete', 'Failed')?.type;
}

function scheduledTimeOf({ metadata }: Job): string {
  return metadata.annotations?.['batch.kubernetes.io/cronjob-scheduled-timestamp'] ?? '';
}

export function checkScheduledTime({ object: job, request, view }: Write<Job>): Problem {
  const millis = Date.parse(scheduledTimeOf(job));
  const isDue = (cronJob: CronJob): boolean => {
    const { status, metadata } = cronJob;
    const isDistrusted = view.mayDistrust(Date.parse(status?.lastScheduleTime ?? metadata.creationTimestamp));
    // Intervals then count from the moment at which the author saw that time, which is not known.
    if (isDistrusted && cronJob.spec.schedule.startsWith('@every')) return true;
    const since = isDistrusted ? { ...cronJob, status: { lastScheduleTime: formatTime(0) } } : cronJob;
    const runs = runsOf(since, millis - 1, Math.max(millis, request.sentAtWallMillis));
    const deadline = millis + 1000 * (cronJob.spec.startingDeadlineSeconds ?? Infinity);
    return runs[0] === millis && view.mayBeBefore(Math.min(deadline, runs[1] ?? Infinity));
  };
  return view.versions(cronJobs, controllerUidOf(job)).some(isDue)
    ? undefined
    : `created ${objectLabel(job)} for ${scheduledTimeOf(job)}`;
}

export function checkLastRuns({ object, previous, view }: Write<CronJob>): Problem {
  const field = (['lastScheduleTime', 'lastSuccessfulTime'] as const).find((one) => {
    const [before = '', time = ''] = [previous?.status?.[one], object.status?.[one]];
    const name = `${object.metadata.name}-${Math.floor(Date.parse(time) / 60_000)}`;
    const hasTime = (job: Job) =>
      one === 'lastScheduleTime' ? job.metadata.name === name : job.status?.completionTime === time;
    if (time < before && (one === 'lastSuccessfulTime' || !view.mayDistrust(Date.parse(before)))) return true;
    return time !== before && !view.tracks(jobs).some((track) => hasTime(track.at(-1)!.object));
  });
  return field && `reported a wrong ${field} for ${objectLabel(object)}`;
}

/** Returns the scheduled wall-clock times in a period that are later than the CronJob's last run. */
export function runsOf(
  { metadata, spec, status }: CronJob,
  afterMillis: number,
  untilMillis: number,
): number[] {
  const parsed = parseSchedule(spec.schedule);
  if (!parsed.ok) return [];
  const schedule = parsed.value;
  const lastMillis = Date.parse(status?.lastScheduleTime ?? metadata.creationTimestamp);
  const [origin, step] = 'fields' in schedule ? [0, 60_000] : [lastMillis, schedule.everyMillis];
  const fires = (millis: number): boolean => {
    if (!('fields' in schedule)) return true;
    const timeZone = schedule.timeZone ?? spec.timeZone;
    const date = new Date(timeZone ? localMillis(millis, timeZone) : millis);
    const parts = [
      date.getUTCMinutes(),
      date.getUTCHours(),
      date.getUTCDate(),
      date.getUTCMonth() + 1,
      date.getUTCDay(),
    ];
    const [minute, hour, day, month, weekday] = schedule.fields.map(({ values }, i) => values.has(parts[i]!));
    const needsBoth = schedule.fields[2].isWildcard || schedule.fields[4].isWildcard;
    return Boolean(minute && hour && month && (needsBoth ? day && weekday : day || weekday));
  };
  const [first, last] = [Math.max(afterMillis, lastMillis), untilMillis].map((millis) =>
    Math.floor((millis - origin) / step),
  ) as [number, number];
  return Array.from({ length: last - first }, (_, i) => origin + (first + i + 1) * step).filter(fires);
}

/** By time zone, because creating a format is slow. */
const formats: Record<string, Intl.DateTimeFormat> = {};

function localMillis(millis: number, timeZone: string): number {
  formats[timeZone] ??= new Intl.DateTimeFormat('sv', { timeZone, dateStyle: 'short', timeStyle: 'medium' });
  return Date.parse(`${formats[timeZone].format(millis)}Z`);
}
