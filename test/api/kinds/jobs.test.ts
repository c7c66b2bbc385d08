import { describe, expect, it } from 'vitest';

import { parseSchedule } from '../../../src/api/jobs/schedule.ts';
import { cronJobs } from '../../../src/api/kinds/cronjobs.ts';
import { jobs } from '../../../src/api/kinds/jobs.ts';
import { KindTester } from './kind-tester.ts';
import type { Change } from './kind-tester.ts';

const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'app:1' }] } };
const job = new KindTester(jobs, { spec: { template } });
const indexed = { 'spec.completionMode': 'Indexed', 'spec.completions': 5 };

describe('jobs', () => {
  it('generate a selector and labels that match only their own pods', () => {
    const object = job.make({ 'spec.template.metadata': { labels: { app: 'x' } } });
    const labels = {
      app: 'x',
      'batch.kubernetes.io/controller-uid': 'u',
      'batch.kubernetes.io/job-name': 'x',
      'controller-uid': 'u',
      'job-name': 'x',
    };
    expect(object).toMatchObject({
      metadata: { generation: 1, labels },
      spec: {
        parallelism: 1,
        completions: 1,
        backoffLimit: 6,
        selector: { matchLabels: { 'batch.kubernetes.io/controller-uid': 'u' } },
        template: { metadata: { labels } },
      },
    });
    expect(job.make().metadata.labels).toHaveProperty('job-name');
    expect(job.make({ 'metadata.labels': { app: 'x' } }).metadata.labels).toEqual({ app: 'x' });
  });

  it.each<[Change, ...string[]]>([
    [indexed],
    [{ 'spec.parallelism': -1 }, 'spec.parallelism: Invalid value: -1: must be greater than or equal to 0'],
    [{ 'spec.completionMode': 'Indexed' }],
    [
      { 'spec.completionMode': 'Indexed', 'spec.parallelism': 2 },
      'spec.completions: Required value: when completion mode is Indexed',
    ],
    [
      { 'spec.maxFailedIndexes': 1 },
      'spec.backoffLimitPerIndex: Required value: when maxFailedIndexes is specified',
      'spec.maxFailedIndexes: Invalid value: 1: requires indexed completion mode',
    ],
    [
      { ...indexed, 'spec.backoffLimitPerIndex': 1, 'spec.maxFailedIndexes': 6 },
      'spec.maxFailedIndexes: Invalid value: 6: must be less than or equal to completions',
    ],
    [
      { 'spec.managedBy': 'me' },
      'spec.managedBy: Invalid value: "me": must be a domain-prefixed path (such as "acme.io/foo")',
    ],
    [
      { 'spec.template.spec.restartPolicy': undefined },
      'spec.template.spec.restartPolicy: Required value: valid values: "OnFailure", "Never"',
    ],
    [
      { 'spec.selector': { matchLabels: { a: 'b' } } },
      'spec.selector: Invalid value: {"matchLabels":{"a":"b","batch.kubernetes.io/controller-uid":"u"}}: `selector` not auto-generated',
      'spec.template.metadata.labels: Invalid value: {"batch.kubernetes.io/controller-uid":"u","batch.kubernetes.io/job-name":"x","controller-uid":"u","job-name":"x"}: `selector` does not match template `labels`',
    ],
    [
      { 'spec.podFailurePolicy': { rules: [{ action: 'FailIndex' }, { action: 'X', onExitCodes: {} }] } },
      'spec.podFailurePolicy.rules[0].action: Invalid value: "FailIndex": requires the backoffLimitPerIndex to be set',
      'spec.podFailurePolicy.rules[0]: Invalid value: specifying one of OnExitCodes and OnPodConditions is required',
      'spec.podFailurePolicy.rules[1].action: Unsupported value: "X": supported values: "Count", "FailIndex", "FailJob", "Ignore"',
      'spec.podFailurePolicy.rules[1].onExitCodes.operator: Required value: valid values: ["In" "NotIn"]',
      'spec.podFailurePolicy.rules[1].onExitCodes.values: Invalid value: null: at least one value is required',
    ],
    [
      {
        'spec.podFailurePolicy': {
          rules: [
            { action: 'Count', onExitCodes: { operator: 'In', values: [3, 0, 3], containerName: 'd' } },
          ],
        },
      },
      'spec.podFailurePolicy.rules[0].onExitCodes.containerName: Invalid value: "d": must be one of the container or initContainer names in the pod template',
      'spec.podFailurePolicy.rules[0].onExitCodes.values[1]: Invalid value: 0: must not be 0 for the In operator',
      'spec.podFailurePolicy.rules[0].onExitCodes.values[2]: Duplicate value: 3',
      'spec.podFailurePolicy.rules[0].onExitCodes.values: Invalid value: [3,0,3]: must be ordered',
    ],
    [
      { ...indexed, 'spec.successPolicy': { rules: [{ succeededIndexes: '0,2-9' }, {}] } },
      'spec.successPolicy.rules[0].succeededIndexes: Invalid value: "0,2-9": error parsing succeededIndexes: too large index: "9"',
      'spec.successPolicy.rules[1]: Required value: at least one of succeededCount or succeededIndexes must be specified',
    ],
    [
      { ...indexed, 'spec.successPolicy': { rules: [{ succeededIndexes: '0,2-4', succeededCount: 5 }] } },
      'spec.successPolicy.rules[0].succeededCount: Invalid value: 5: must be less than or equal to 4 (the number of indexes in the specified succeededIndexes field)',
    ],
  ])('validates create: %j', (change, ...expected) => {
    expect(job.createErrors(change)).toEqual(expected);
  });

  it.each<[Change, Change, ...string[]]>([
    [{ 'spec.parallelism': 3, 'spec.suspend': true }, {}],
    [{ 'spec.completions': 4 }, {}, 'spec.completions: Invalid value: 4: field is immutable'],
    [
      { 'spec.completions': 4 },
      indexed,
      'spec.completions: Invalid value: 4: can only be modified in tandem with spec.parallelism',
    ],
    [
      {
        'spec.podFailurePolicy': { rules: [{ action: 'Ignore', onPodConditions: [{ type: 'X' }] }] },
        'spec.podReplacementPolicy': 'Failed',
      },
      {},
      'spec.podFailurePolicy: Invalid value: {"Rules":[{"Action":"Ignore","OnExitCodes":null,"OnPodConditions":[{"Type":"X","Status":"True"}]}]}: field is immutable',
    ],
    [{ 'spec.template.spec.nodeSelector': { a: 'b' } }, { 'spec.suspend': true }],
    [{ 'spec.template.spec.containers.0.resources': { limits: { cpu: '1' } } }, { 'spec.suspend': true }],
  ])('validates update: %j applied to %j', (change, before, ...expected) => {
    expect(job.updateErrors(change, before)).toEqual(expected);
  });

  it('forbid template changes once they have started', () => {
    const [error] = job.updateErrors({ 'spec.template.spec.nodeSelector': { a: 'b' } });
    expect(error).toMatch(
      /^spec.template: Invalid value: {"labels":{.*"NodeSelector":{"a":"b"}.*: field is immutable$/,
    );
    const started = { 'spec.suspend': true, 'status.startTime': '2026-01-01T00:00:00Z' };
    expect(job.updateErrors({ 'spec.template.spec.nodeSelector': { a: 'b' } }, started)).toHaveLength(1);
  });

  const times = {
    'status.startTime': '2026-01-01T00:00:00Z',
    'status.completionTime': '2026-01-01T00:01:00Z',
  };
  const conditions = (...types: readonly string[]): Change => ({
    'status.conditions': types.map((type) => ({ type, status: 'True' })),
  });
  const complete = { ...times, ...conditions('SuccessCriteriaMet', 'Complete') };

  it.each<[Change, Change, ...string[]]>([
    [complete, {}],
    // `completions` was reduced, and `parallelism` has changed since.
    [
      { 'status.completedIndexes': '4', 'status.succeeded': 1 },
      { ...indexed, 'spec.parallelism': 2, 'status.completedIndexes': '4,5', 'status.succeeded': 2 },
    ],
    [
      conditions('Complete'),
      {},
      'status.completionTime: Required value: completionTime is required for Complete jobs',
      'status.conditions: Invalid value: cannot set Complete=True condition without the SuccessCriteriaMet=true condition',
      'status.startTime: Required value: startTime is required for finished job',
    ],
    [
      { 'status.conditions': [] },
      complete,
      'status.completionTime: Invalid value: "2026-01-01T00:01:00Z": cannot set completionTime when there is no Complete=True condition',
      'status.conditions: Invalid value: cannot disable the terminal Complete=True condition',
      'status.conditions: Invalid value: cannot disable the SuccessCriteriaMet=True condition',
    ],
    [
      { 'status.ready': 2, 'status.active': 1, 'status.succeeded': 0 },
      { 'status.succeeded': 1 },
      'status.ready: Invalid value: 2: cannot set more ready pods than active',
      'status.succeeded: Invalid value: 0: cannot decrease the succeeded counter',
    ],
    [
      { 'status.completedIndexes': '1-3', 'status.failedIndexes': '3' },
      { ...indexed, 'spec.backoffLimitPerIndex': 1 },
      'status.failedIndexes: Invalid value: "3": failedIndexes and completedIndexes overlap at index: 3',
    ],
  ])('validates status update: %j applied to %j', (change, before, ...expected) => {
    expect(job.statusErrors(change, before)).toEqual(expected);
  });

  it('show their status, completions and duration in the table', () => {
    const cells = (change: Change): readonly unknown[] =>
      job.cells(change, Date.parse('2026-01-01T00:00:30Z')).slice(1, 4);
    expect(cells({})).toEqual(['Running', '0/1', '']);
    expect(cells(complete)).toEqual(['Complete', '0/1', '60s']);
    expect(
      cells({
        'spec.completions': undefined,
        'spec.parallelism': 2,
        ...times,
        'status.completionTime': undefined,
      }),
    ).toEqual(['Running', '0/1 of 2', '30s']);
  });
});

const cron = new KindTester(cronJobs, {
  spec: { schedule: '0 * * * *', jobTemplate: { spec: { template } } },
});

describe('cron jobs', () => {
  it.each<[Change, ...string[]]>([
    [{ 'spec.timeZone': 'Europe/Prague' }],
    [{ 'spec.schedule': undefined }, 'spec.schedule: Required value'],
    [{ 'spec.timeZone': '' }, 'spec.timeZone: Invalid value: "": timeZone must be nil or non-empty string'],
    [{ 'spec.timeZone': '../etc' }, 'spec.timeZone: Invalid value: "../etc": unknown time zone ../etc'],
    [
      { 'spec.jobTemplate.spec.manualSelector': true },
      'spec.jobTemplate.spec.manualSelector: Unsupported value: true: supported values: "nil", "false"',
    ],
  ])('validates create: %j', (change, ...expected) => {
    expect(cron.createErrors(change)).toEqual(expected);
  });

  it.each([
    ['*/5 8-17 ? jan,Feb MON-FRI'],
    ['@every 1h30m'],
    ['@daily'],
    ['CRON_TZ=Asia/Tokyo 0 6 * * *'],
    ['@never', 'unrecognized descriptor: @never'],
    ['@every 5', 'failed to parse duration @every 5: time: missing unit in duration "5"'],
    ['60 * * * *', 'end of range (60) above maximum (59): 60'],
    ['* * 0 * *', 'beginning of range (0) below minimum (1): 0'],
    ['5-2 * * * *', 'beginning of range (5) beyond end of range (2): 5-2'],
    ['*/0 * * * *', 'step of range should be a positive number: */0'],
    ['x * * * *', 'failed to parse int from x: strconv.Atoi: parsing "x": invalid syntax'],
    ['1-2-3 * * * *', 'too many hyphens: 1-2-3'],
    ['1/2/3 * * * *', 'too many slashes: 1/2/3'],
    ['@every 1h5', 'failed to parse duration @every 1h5: time: missing unit in duration "1h5"'],
    ['@every 9999999h', 'failed to parse duration @every 9999999h: time: invalid duration "9999999h"'],
  ])('schedule %s', (schedule, problem?: string) => {
    expect(parseSchedule(schedule).error).toBe(problem);
  });
});
