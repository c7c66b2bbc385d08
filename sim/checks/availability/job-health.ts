import type { CronJob } from '../../../src/api/types/batch.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import { cronJobs, jobs, pods } from '../../../src/client/resources.ts';
import { controllerOf } from '../../../src/controllers/ownership.ts';
import { isKind, objectLabel } from '../../cluster/cluster-state.ts';
import type { RunningContainer } from '../../cluster/containers/running-container.ts';
import type { Observation } from '../../cluster/observations.ts';
import { workloadOf } from '../../cluster/pod-owner.ts';
import { blame, causeKey, type Cause, type CronJobReport } from '../../cluster/service-report.ts';
import type { Evidence } from './evidence.ts';
import { podObstacle } from './pod-obstacle.ts';

/** Two Jobs that do end can overlap after a fault, so only this many count as a pile-up. */
const pileUpJobsMin = 3;
/** Jobs that started closer together than this were released at once by the end of a fault. */
const overlapMillisMin = 30_000;

interface Totals {
  started: number;
  succeeded: number;
  runningMax: number;
  /** When the Jobs that run now started, by UID. */
  readonly running: Map<string, number>;
}

/** Finds Jobs that fail, never end, pile up or block their CronJob. */
export class JobHealth {
  readonly #context: Evidence;
  /** By the UID of a CronJob, or of a Job without one. */
  readonly #totals = new Map<string, Totals>();
  readonly #found = new Map<string, Cause>();

  constructor(context: Evidence) {
    this.#context = context;
  }

  observe(observation: Observation): void {
    const { state, history } = this.#context;
    if (observation.type === 'object-changed')
      return this.#jobChanged(observation.object, observation.previous);
    if (observation.type !== 'container-changed') return;
    const { podUid } = observation.process;
    const pod = history.of(podUid)?.pod;
    const job = pod && controllerOf(pod);
    if (pod === undefined || job?.kind !== jobs.kind) return;
    const owner = workloadOf(pod, state);
    const totals = this.#totalsOf(owner);
    const { running } = totals;
    if (state.containers(podUid).length === 0) running.delete(job.uid);
    else if (!running.has(job.uid)) running.set(job.uid, observation.atMillis);
    for (const uid of running.keys()) if (state.byUid(uid) === undefined) running.delete(uid);
    if (observation.atMillis - Math.min(...running.values()) >= overlapMillisMin || running.size === 1)
      totals.runningMax = Math.max(totals.runningMax, running.size);
  }

  cronJobs(): readonly CronJobReport[] {
    return this.#context.state.list(cronJobs).map((cronJob) => {
      const { started, succeeded, runningMax } = this.#totalsOf(cronJob);
      return { cronJob: objectLabel(cronJob), started, succeeded, runningMax };
    });
  }

  causes(): readonly Cause[] {
    const { state, network } = this.#context;
    const endless = network.containers().flatMap((running) => this.#endlessCause(running) ?? []);
    const piles = state.list(cronJobs).flatMap((cronJob): readonly Cause[] => {
      const { runningMax } = this.#totalsOf(cronJob);
      const { concurrencyPolicy = 'Allow', jobTemplate } = cronJob.spec;
      const neverEnds = endless.some(({ objects }) => objects.includes(objectLabel(cronJob)));
      if (concurrencyPolicy !== 'Allow' || runningMax < (neverEnds ? 2 : pileUpJobsMin)) return [];
      const diagnosis = blame(cronJob, {
        reason: 'job-pile-up',
        cause: `the Jobs of CronJob ${cronJob.metadata.name} pile up: ${runningMax} ran at once, because each starts before the last has ended`,
        remedy: 'set concurrencyPolicy to Forbid or Replace, and set activeDeadlineSeconds',
        details: { runningMax },
      });
      return [
        {
          ...diagnosis,
          severity: jobTemplate.spec.activeDeadlineSeconds === undefined ? 'error' : 'warning',
        },
      ];
    });
    const blocked = state
      .list(cronJobs)
      .filter(
        (cronJob) =>
          mayBlockSchedule(cronJob) && !endless.some(({ objects }) => objects.includes(objectLabel(cronJob))),
      )
      .map((cronJob) => this.#blockedSchedule(cronJob));
    return [...piles, ...endless, ...blocked, ...this.#found.values()];
  }

  /** No application code runs, and many schedules start no Job in a run, so a hang is usually only possible. */
  #blockedSchedule(cronJob: CronJob): Cause {
    const { state } = this.#context;
    const [obstacle] = state
      .list(pods)
      .filter((pod) => workloadOf(pod, state) === cronJob)
      .flatMap((pod) => podObstacle(pod, this.#context) ?? []);
    const diagnosis = blame(cronJob, {
      reason: 'job-blocks-schedule',
      basis: obstacle === undefined ? 'static' : 'simulated',
      cause: `CronJob ${cronJob.metadata.name} has concurrencyPolicy Forbid and no deadline, so a Job that hangs blocks all later runs${obstacle === undefined ? '' : `; ${obstacle.cause}`}`,
      remedy: 'set activeDeadlineSeconds in jobTemplate.spec to more than the longest normal run',
    });
    return { ...diagnosis, severity: 'warning' };
  }

  #jobChanged(job: ApiObject, previous: ApiObject | undefined): void {
    if (!isKind(job, jobs)) return;
    const owner = workloadOf(job, this.#context.state);
    const totals = this.#totalsOf(owner);
    if (previous === undefined) totals.started++;
    const end = endOf(job);
    if (end === undefined || (previous !== undefined && endOf(previous) !== undefined)) return;
    if (end.type === 'Complete') {
      totals.succeeded++;
      return;
    }
    const diagnosis = blame(owner, {
      reason: 'job-failed',
      cause: `a run of ${owner.kind} ${owner.metadata.name} failed: ${end.message ?? end.reason}`,
      ...(end.reason === 'BackoffLimitExceeded' && {
        remedy: 'raise backoffLimit, or ignore disruptions with a podFailurePolicy',
      }),
      details: { condition: end.reason ?? '' },
    });
    this.#found.set(causeKey(diagnosis), { ...diagnosis, severity: 'warning' });
  }

  #endlessCause(running: RunningContainer): Cause | undefined {
    const { state, network } = this.#context;
    const pod = network.podOf(running);
    const container = running.container.name;
    const job = state.byUid(controllerOf(pod)?.uid ?? '');
    const isRegular = pod.spec.containers.some(({ name }) => name === container);
    if (job === undefined || !isKind(job, jobs) || !isRegular || running.model?.isEndless !== true)
      return undefined;
    const owner = workloadOf(pod, state);
    const subject = `container ${container} of ${owner.kind} ${owner.metadata.name}`;
    const finished = pod.status?.containerStatuses?.find(
      (status) => status.state?.terminated?.exitCode === 0,
    );
    if (finished !== undefined) {
      const cause = `${subject} keeps running after container ${finished.name} has finished, so the Job never completes`;
      const remedy = 'make it a sidecar: an init container with restartPolicy Always';
      return {
        ...blame(owner, { reason: 'job-sidecar', cause, remedy, details: { container } }),
        severity: 'error',
      };
    }
    const policy = isKind(owner, cronJobs) ? owner.spec.concurrencyPolicy : undefined;
    if (
      (job.spec.activeDeadlineSeconds ?? pod.spec.activeDeadlineSeconds) !== undefined ||
      policy === 'Replace'
    )
      return undefined;
    const cause = `${subject} never ends${policy === 'Forbid' ? ', so concurrencyPolicy Forbid skips all later runs' : ''}`;
    return {
      ...blame(owner, {
        reason: policy === 'Forbid' ? 'job-blocks-schedule' : 'job-never-ends',
        cause,
        remedy: 'set activeDeadlineSeconds',
        details: { container },
      }),
      severity: 'warning',
    };
  }

  #totalsOf({ metadata: { uid } }: ApiObject): Totals {
    return this.#totals.getOrInsertComputed(uid, () => ({
      started: 0,
      succeeded: 0,
      runningMax: 0,
      running: new Map(),
    }));
  }
}

function mayBlockSchedule({ spec: { concurrencyPolicy, suspend, jobTemplate } }: CronJob): boolean {
  const deadline =
    jobTemplate.spec.activeDeadlineSeconds ?? jobTemplate.spec.template.spec.activeDeadlineSeconds;
  return concurrencyPolicy === 'Forbid' && suspend !== true && deadline === undefined;
}

function endOf(job: ApiObject) {
  const conditions = isKind(job, jobs) ? job.status?.conditions : undefined;
  return conditions?.find(
    ({ type, status }) => (type === 'Complete' || type === 'Failed') && status === 'True',
  );
}
