import { afterEach, describe, expect, it } from 'vitest';

import { nextRun } from '../../../src/api/jobs/next-run.ts';
import { parseSchedule } from '../../../src/api/jobs/schedule.ts';
import type { CronJob, Job } from '../../../src/api/types/batch.ts';
import { ttlAfterFinished } from '../../../src/controllers/housekeeping/ttl-after-finished.ts';
import { cronJob } from '../../../src/controllers/workloads/cronjob.ts';
import { job } from '../../../src/controllers/workloads/job.ts';
import { indexOf } from '../../../src/controllers/workloads/job-indexes.ts';
import { meta } from '../builders.ts';
import { ControllerHarness, withContext } from '../controller-harness.ts';

let lab: ControllerHarness;

const template = {
  metadata: { labels: { job: 'work' } },
  spec: { containers: [{ name: 'main', image: 'i' }] },
};
const jobs = (): Job[] => lab.server.objects<Job>('/apis/batch/v1/jobs');
const stored = (): Job => jobs()[0]!;
const conditions = (): string[] => (stored().status?.conditions ?? []).map(({ type }) => type);

function apply(spec: Partial<Job['spec']>): void {
  lab.server.put('/apis/batch/v1/jobs', {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: meta('work'),
    spec: { selector: { matchLabels: { job: 'work' } }, template, ...spec },
  });
}

describe('a Job', () => {
  afterEach(() => lab.stop());

  it('runs pods until enough have succeeded, and counts each once', async () => {
    lab = new ControllerHarness(job);
    lab.phaseOf = () => 'Succeeded';
    const active: number[] = [];
    lab.invariant = () =>
      void active.push(lab.pods().filter(({ status }) => status?.phase !== 'Succeeded').length);
    apply({ completions: 5, parallelism: 2 });
    await lab.advanceSeconds(20);
    expect(Math.max(...active)).toBe(2);
    expect(stored().status).toMatchObject({
      succeeded: 5,
      failed: 0,
      active: 0,
      uncountedTerminatedPods: {},
    });
    expect(conditions()).toEqual(['SuccessCriteriaMet', 'Complete']);
    expect(lab.pods().flatMap(({ metadata }) => metadata.finalizers ?? [])).toEqual([]);
    expect(lab.pods()).toHaveLength(5);
  });

  it.each([
    ['a', 'NonIndexed'],
    ['zz', 'NonIndexed'],
    ['a', 'Indexed'],
  ] as const)(
    'deletes the surplus pod %s of a %s Job, and keeps the one that runs',
    async (name, completionMode) => {
      lab = new ControllerHarness(job);
      apply({ completions: 1, parallelism: 2, completionMode });
      await lab.advanceSeconds(3);
      const [running] = lab.pods();
      const surplus = { ...running!, metadata: { ...running!.metadata, name, uid: name } };
      lab.server.put('/api/v1/pods', { ...surplus, status: { phase: 'Pending' } });
      await lab.advanceSeconds(5);
      expect(lab.pods().map(({ metadata }) => metadata.name)).toEqual([running!.metadata.name]);
      expect(stored().status).toMatchObject({ active: 1, failed: 0 });
    },
  );

  it('does not count a pod as active whose creation is refused', async () => {
    lab = new ControllerHarness(job);
    lab.refusePods();
    apply({});
    await lab.advanceSeconds(2);
    expect(stored().status).toMatchObject({ active: 0 });
  });

  it('completes each index once', async () => {
    lab = new ControllerHarness(job);
    const failedOnce = new Set<number>();
    lab.phaseOf = (pod) => {
      if (indexOf(pod) !== 1 || failedOnce.has(1)) return 'Succeeded';
      queueMicrotask(() => failedOnce.add(1));
      return 'Failed';
    };
    apply({ completions: 4, parallelism: 4, completionMode: 'Indexed' });
    await lab.advanceSeconds(40);
    expect(stored().status).toMatchObject({ succeeded: 4, failed: 1, completedIndexes: '0-3' });
  });

  it('backs off exponentially and fails after too many failures', async () => {
    lab = new ControllerHarness(job);
    lab.phaseOf = () => 'Failed';
    apply({ completions: 1, backoffLimit: 2 });
    await lab.advanceSeconds(8);
    expect(lab.pods()).toHaveLength(1);
    await lab.advanceSeconds(80);
    expect(lab.pods()).toHaveLength(3);
    expect(conditions()).toEqual(['FailureTarget', 'Failed']);
    expect(stored().status?.conditions?.[1]?.reason).toBe('BackoffLimitExceeded');
  });

  it('applies the backoff limit per index', async () => {
    lab = new ControllerHarness(job);
    lab.phaseOf = (pod) => (indexOf(pod) === 1 ? 'Failed' : 'Succeeded');
    apply({ completions: 3, parallelism: 3, completionMode: 'Indexed', backoffLimitPerIndex: 2 });
    await lab.advanceSeconds(8);
    expect(lab.pods()).toHaveLength(3);
    await lab.advanceSeconds(60);
    expect(stored().status).toMatchObject({ failed: 3, completedIndexes: '0,2', failedIndexes: '1' });
    expect(stored().status?.conditions?.[1]).toMatchObject({ type: 'Failed', reason: 'FailedIndexes' });
  });

  it.each([
    ['Ignore', 0, []],
    ['FailJob', 1, ['FailureTarget', 'Failed']],
  ] as const)('applies the failure policy for an exit code: %s', async (action, failed, expected) => {
    lab = new ControllerHarness(job);
    lab.phaseOf = () => 'Failed';
    apply({
      backoffLimit: 1,
      podFailurePolicy: { rules: [{ action, onExitCodes: { operator: 'In', values: [1] } }] },
    });
    await lab.advanceSeconds(60);
    expect([stored().status?.failed, conditions()]).toEqual([failed, expected]);
  });

  it('counts container restarts with restartPolicy OnFailure', async () => {
    lab = new ControllerHarness(job);
    apply({
      backoffLimit: 2,
      template: { ...template, spec: { ...template.spec, restartPolicy: 'OnFailure' } },
    });
    await lab.advanceSeconds(3);
    const status = { phase: 'Running', containerStatuses: [{ name: 'main', restartCount: 2 }] };
    lab.server.put('/api/v1/pods', { ...lab.pods()[0]!, status });
    await lab.advanceSeconds(5);
    expect(conditions()).toEqual(['FailureTarget', 'Failed']);
  });

  it('removes the finalizer from its running pods when it is deleted', async () => {
    lab = new ControllerHarness(job);
    apply({ parallelism: 2 });
    await lab.advanceSeconds(3);
    lab.server.remove('/apis/batch/v1/namespaces/default/jobs/work');
    await lab.advanceSeconds(3);
    expect(lab.pods().map(({ metadata }) => metadata.finalizers ?? [])).toEqual([[], []]);
  });

  it('pauses while suspended, fails at its deadline, and is deleted after its TTL', async () => {
    lab = new ControllerHarness(job, ttlAfterFinished);
    apply({ completions: 1, parallelism: 1, suspend: true });
    await lab.advanceSeconds(3);
    expect(lab.pods()).toEqual([]);
    expect(conditions()).toEqual(['Suspended']);
    const { metadata, spec, status } = stored();
    lab.server.put('/apis/batch/v1/jobs', {
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata,
      spec: { ...spec, suspend: false, activeDeadlineSeconds: 10, ttlSecondsAfterFinished: 20 },
      status,
    });
    await lab.advanceSeconds(5);
    expect(lab.pods()).toHaveLength(1);
    await lab.advanceSeconds(12);
    expect(conditions()).toContain('Failed');
    await lab.advanceSeconds(25);
    expect(jobs().filter((each) => each.metadata.deletionTimestamp === undefined)).toEqual([]);
  });
});

describe('a time that a wrong clock has stored', () => {
  afterEach(() => lab.stop());
  // The clock starts at 2026-09-21T14:30:00Z.
  const future = '2026-09-23T14:30:00Z';
  const putStarted = (spec) =>
    lab.server.put('/apis/batch/v1/jobs', {
      apiVersion: 'batch/v1',
      kind: 'Job',
      metadata: meta('work'),
      spec: { selector: { matchLabels: { job: 'work' } }, template, completions: 1, ...spec },
      status: { startTime: future },
    });

  it.each([
    ['*/2 * * * *', { metadata: meta('tick'), status: { lastScheduleTime: future } }],
    ['@every 2m', { metadata: meta('tick'), status: { lastScheduleTime: future } }],
    ['*/2 * * * *', { metadata: meta('tick', { creationTimestamp: future }) }],
  ])('does not stop a CronJob with %s, and repeats no earlier run', async (schedule, fields) => {
    lab = new ControllerHarness(cronJob);
    const spec = { schedule, jobTemplate: { spec: { template } } };
    lab.server.put('/apis/batch/v1/cronjobs', { apiVersion: 'batch/v1', kind: 'CronJob', spec, ...fields });
    await lab.advanceSeconds(110);
    expect(jobs()).toHaveLength(0);
    await lab.advanceSeconds(140);
    expect(jobs()).toHaveLength(2);
  });

  it('lets a Job complete, but not before its start', async () => {
    lab = new ControllerHarness(job);
    lab.phaseOf = () => 'Succeeded';
    putStarted({});
    await lab.advanceSeconds(10);
    expect(stored().status).toMatchObject({ startTime: future, completionTime: future });
  });

  it("does not postpone a Job's deadline", async () => {
    lab = new ControllerHarness(job);
    putStarted({ activeDeadlineSeconds: 20 });
    await lab.advanceSeconds(15);
    expect(conditions()).toEqual([]);
    await lab.advanceSeconds(15);
    expect(conditions()).toContain('Failed');
  });

  it.each([{}, { completionMode: 'Indexed', backoffLimitPerIndex: 3 }])(
    'does not prolong the backoff of a Job with %o',
    async (spec) => {
      lab = new ControllerHarness(job);
      apply({ completions: 1, ...spec });
      await lab.advanceSeconds(2);
      const state = { terminated: { exitCode: 1, finishedAt: future } };
      const status = { phase: 'Failed', containerStatuses: [{ name: 'main', state }] };
      lab.server.put('/api/v1/pods', { ...lab.pods()[0], status });
      await lab.advanceSeconds(7);
      expect(lab.pods()).toHaveLength(1);
      await lab.advanceSeconds(7);
      expect(lab.pods()).toHaveLength(2);
    },
  );
});

describe('a CronJob', () => {
  afterEach(() => lab.stop());

  // The clock starts at 2026-09-21T14:30:00Z.
  it.each([
    ['* 9 * * *', 'UTC', '2026-09-21T09:59:00Z'],
    ['* 9 * * *', 'Asia/Tokyo', '2026-09-21T00:59:00Z'],
    ['* * * * *', 'UTC', '2026-09-21T14:30:00Z'],
    ['@every 7m', 'UTC', '2026-09-21T14:28:00Z'],
  ])('starts only the latest run of %s in %s after a long outage', async (schedule, timeZone, latest) => {
    lab = new ControllerHarness(cronJob);
    lab.server.put('/apis/batch/v1/cronjobs', {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: meta('tick'),
      spec: { schedule, timeZone, jobTemplate: { spec: { template } } },
      status: { lastScheduleTime: '2026-09-14T00:00:00Z' },
    });
    await lab.advanceSeconds(5);
    expect(jobs().map(({ metadata }) => metadata.name)).toEqual([`tick-${Date.parse(latest) / 60_000}`]);
  });

  it('applies its concurrency policy to a Job that the cache does not show', async () => {
    lab = new ControllerHarness(cronJob);
    lab.server.holdEvents('jobs');
    lab.server.put('/apis/batch/v1/cronjobs', {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: meta('tick', { creationTimestamp: new Date(lab.platform.clock.wallMillis()).toISOString() }),
      spec: { schedule: '* * * * *', concurrencyPolicy: 'Forbid', jobTemplate: { spec: { template } } },
    });
    await lab.advanceSeconds(125);
    expect(jobs()).toHaveLength(1);
  });

  it('does not replace a run with itself after losing its status', async () => {
    lab = new ControllerHarness(cronJob);
    const cron = {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: meta('tick', { creationTimestamp: new Date(lab.platform.clock.wallMillis()).toISOString() }),
      spec: { schedule: '* * * * *', concurrencyPolicy: 'Replace', jobTemplate: { spec: { template } } },
    };
    lab.server.put('/apis/batch/v1/cronjobs', cron);
    await lab.advanceSeconds(65);
    const before = jobs();
    lab.server.put('/apis/batch/v1/cronjobs', cron);
    await lab.advanceSeconds(2);
    expect(jobs()).toEqual(before);
  });

  it('records one event for an active Job that is deleted or finishes', async () => {
    const reasons = [];
    lab = new ControllerHarness(
      withContext(cronJob, { recorder: { record: (_object, _type, reason) => reasons.push(reason) } }),
    );
    lab.server.put('/apis/batch/v1/cronjobs', {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: meta('tick', { creationTimestamp: new Date(lab.platform.clock.wallMillis()).toISOString() }),
      spec: { schedule: '* * * * *', jobTemplate: { spec: { template } } },
    });
    await lab.advanceSeconds(125);
    const [first, second] = jobs();
    lab.server.remove(`/apis/batch/v1/namespaces/default/jobs/${first.metadata.name}`);
    lab.server.put('/apis/batch/v1/jobs', {
      ...second,
      status: { conditions: [{ type: 'Failed', status: 'True' }] },
    });
    await lab.advanceSeconds(5);
    expect(reasons).toEqual(['SuccessfulCreate', 'SuccessfulCreate', 'MissingJob', 'SawCompletedJob']);
  });

  it('creates a Job on schedule, and retains the latest ones', async () => {
    lab = new ControllerHarness(cronJob, job);
    lab.phaseOf = () => 'Succeeded';
    const cron: CronJob = {
      apiVersion: 'batch/v1',
      kind: 'CronJob',
      metadata: meta('tick', { creationTimestamp: new Date(lab.platform.clock.wallMillis()).toISOString() }),
      spec: {
        schedule: '* * * * *',
        successfulJobsHistoryLimit: 2,
        jobTemplate: { spec: { completions: 1, selector: { matchLabels: { job: 'work' } }, template } },
      },
    };
    lab.server.put('/apis/batch/v1/cronjobs', cron as never);
    await lab.advanceSeconds(65);
    expect(jobs()).toHaveLength(1);
    await lab.advanceSeconds(240);
    expect(jobs()).toHaveLength(2);
    expect(
      lab.server.get<CronJob>('/apis/batch/v1/namespaces/default/cronjobs/tick')?.status?.lastScheduleTime,
    ).toBeDefined();
  });
});

it.each([
  ['*/15 * * * *', 'UTC', '2026-03-01T10:07:30Z', '2026-03-01T10:15:00Z'],
  ['0 8-17/3 * * MON-FRI', 'UTC', '2026-03-06T17:30:00Z', '2026-03-09T08:00:00Z'],
  ['30 2 29 2 *', 'UTC', '2026-03-01T00:00:00Z', '2028-02-29T02:30:00Z'],
  ['0 0 13 * 5', 'UTC', '2026-03-01T00:00:00Z', '2026-03-06T00:00:00Z'],
  ['@daily', 'Europe/Berlin', '2026-07-01T12:00:00Z', '2026-07-01T22:00:00Z'],
  ['TZ=Asia/Tokyo 0 9 * * *', 'UTC', '2026-07-01T12:00:00Z', '2026-07-02T00:00:00Z'],
  ['@every 90m', 'UTC', '2026-07-01T12:00:00Z', '2026-07-01T13:30:00Z'],
  ['@every 2500ms', 'UTC', '2026-07-01T12:00:00.700Z', '2026-07-01T12:00:02Z'],
  ['30, * * * *', 'UTC', '2026-07-01T12:45:00Z', '2026-07-01T13:30:00Z'],
  [', * * * *', 'UTC', '2026-07-01T12:45:00Z', undefined],
  ['0 0 */2 * 1', 'UTC', '2026-07-01T12:00:00Z', '2026-07-03T00:00:00Z'],
  ['0 0 */2 * 1', 'UTC', '2026-07-05T12:00:00Z', '2026-07-06T00:00:00Z'],
  ['0 0 2,* * 1', 'UTC', '2026-07-01T12:00:00Z', '2026-07-06T00:00:00Z'],
  ['0 0\n* * *', 'UTC', '2026-07-01T12:00:00Z', '2026-07-02T00:00:00Z'],
  ['30 2 * * *', 'Europe/Berlin', '2026-03-28T12:00:00Z', '2026-03-30T00:30:00Z'],
  ['0 0 30 2 *', 'UTC', '2026-07-01T12:00:00Z', undefined],
])('schedule %s in %s: the next run after %s is %s', (schedule, zone, after, expected) => {
  const next = nextRun(parseSchedule(schedule).value, zone, Date.parse(after));
  expect(next === undefined ? undefined : new Date(next).toISOString().replace('.000', '')).toBe(expected);
});
