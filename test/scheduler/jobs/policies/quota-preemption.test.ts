import { expect, it } from 'vitest';

import { runReplay } from '../../../../bench/scheduling/api.ts';
import { workspace } from '../../../bench/bench-command.ts';
import { runJobs, type TestJob } from './run-jobs.ts';

/** Submits one job each second, and returns the indexes of those that are preempted. */
async function victimsOf(parameters: string, ...jobs: Partial<TestJob>[]): Promise<number[]> {
  const { restarts } = await runJobs(
    `quota(${parameters})`,
    '1x64c64g8gpu',
    jobs.map((job, at) => ({ at, run: 100, ...job })),
  );
  return restarts.flatMap((count, i) => (count > 0 ? i : []));
}
const [a, b, c] = ['a', 'b', 'c'].map((tenant) => (cpus: number, rest = {}) => ({ tenant, cpus, ...rest }));

it('reclaims only from tenants that borrow a resource that is lacking', async () => {
  const gpus = { gpus: 4 };
  expect(await victimsOf('nominal=a=16c4gpu:b=4c4gpu:c=16c', c(1, gpus), b(8, gpus), a(1, gpus))).toEqual([
    0,
  ]);
});

it('does not preempt for a job that is larger than its nominal quota', async () => {
  const parameters = 'nominal=a=4c:b=4c,within=lower-priority';
  expect(await victimsOf(parameters, a(4), a(6, { priority: 1 }))).toEqual([]);
  expect(await victimsOf(parameters, a(6), a(4, { priority: 1 }))).toEqual([0]);
});

it.each([
  ['never', []],
  ['lower-priority', [0]],
  ['3', [0]],
  ['2', []],
])('with reclaim-to-borrow=%s, a borrower preempts %j', async (rule, victims) => {
  const jobs = [b(4, { priority: 3 }), a(3, { priority: 5 })];
  expect(await victimsOf(`nominal=a=2c:b=2c,reclaim-to-borrow=${rule}`, ...jobs)).toEqual(victims);
});

it('lets an older job preempt one of equal priority that has passed it', async () => {
  expect(await victimsOf('nominal=a=4c,within=lower-or-newer', a(2, { run: 9 }), a(4), a(2))).toEqual([2]);
});

it("reclaims a cohort's quota only from outside that cohort", async () => {
  const parameters = 'nominal=@x=4c:a=0:b=0:c=0,cohorts=a=x:b=x:@x=all:c=all';
  expect(await victimsOf(parameters, c(2), b(2), a(2))).toEqual([0]);
  expect(await victimsOf(parameters, b(2), b(2), a(2))).toEqual([]);
});

it.each([
  ['false', []],
  ['true', [1]],
  ['final-share', []],
  ['final-share,weights=a=3', [1]],
  ['true,weights=a=0', []],
])('with fair-sharing=%s, a borrower preempts %j', async (rule, victims) => {
  expect(await victimsOf(`nominal=a=0:b=0:c=6c,fair-sharing=${rule}`, b(2), b(4), a(3))).toEqual(victims);
});

it('reads Cohorts and fair sharing from manifests, and warns once about an idle queue', async () => {
  const resourceGroups = [{ flavors: [{ resources: [{ name: 'cpu', nominalQuota: 3 }] }] }];
  const object = (kind: string, name: string, spec: object) => ({ kind, metadata: { name }, spec });
  const borrower = { resourceGroups: [{ flavors: [{ resources: [{ name: 'cpu', nominalQuota: 0 }] }] }] };
  const items = [
    { kind: 'Configuration', fairSharing: {} },
    object('Cohort', 'all', { resourceGroups }),
    object('Cohort', 'a', { parentName: 'all', fairSharing: { weight: '500m' } }),
    object('ClusterQueue', 'a', { ...borrower, cohortName: 'a' }),
    ...['b', 'idle'].map((name) => object('ClusterQueue', name, { ...borrower, cohortName: 'all' })),
  ];
  const { path } = workspace({
    'queues.yaml': JSON.stringify({ items }),
    jobs: `submit,run,cpu,tenant\n${'0,1,1,a\n'.repeat(3)}${'0,1,1,b\n'.repeat(3)}`,
  });
  const { jobs, warnings } = await runReplay({
    policy: path('queues.yaml'),
    trace: path('jobs'),
    cluster: '1x8c8g',
    onWarning() {},
  });
  expect(jobs.filter(({ startMillis }) => startMillis === 0).map(({ tenant }) => tenant)).toEqual([
    'a',
    'b',
    'b',
  ]);
  expect(warnings).toEqual([
    expect.stringContaining('no queue covers memory'),
    expect.stringContaining('no job has the tenant "idle"'),
  ]);
});
