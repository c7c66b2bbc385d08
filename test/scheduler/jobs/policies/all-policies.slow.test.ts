import * as fc from 'fast-check';
import { expect, it } from 'vitest';

import { loadPolicy } from '../../../../src/host/policies/load-policy.ts';
import { queuePolicies } from '../../../../src/scheduler/jobs/policies/registry.ts';
import { anyJobs, runJobs } from './run-jobs.ts';

/** The contract of every built-in queue policy. New ones are tested automatically. */

const variants = [
  'easy(events=serial,prediction=tsafrir,order=wfp3)',
  'conservative(events=serial,depth=3)+topology(required=rack)',
  'committed(backfill=true)',
  'srsf(repack=true,checkpoints=muri)',
  'tiresias(thresholds=10:40)+gpu-packing',
  'quota(within=lower-priority,blocking=true)+topology(required=rack)',
  'quota(fair-sharing=true,within=lower-or-newer,weights=a=0:b=2,cohorts=a=x:b=x:@x=all:all)',
  'quota(reclaim-to-borrow=lower-priority,cohorts=a=x:b=x:@x=all:all)',
  'multifactor(max-jobs=2)',
];

const anyJob = fc
  .record({
    pods: fc.integer({ min: 1, max: 2 }),
    cpus: fc.constantFrom(0.1, 1, 5),
    gpus: fc.constantFrom(0, 0.3, 0.6, 1, 4),
    estimate: fc.option(fc.integer({ min: -20, max: 20 })),
    leaves: fc.option(fc.integer({ min: 1, max: 40 }), { nil: undefined, freq: 2 }),
    tenant: fc.constantFrom('a', 'b', 'c'),
    priority: fc.nat(1),
  })
  .chain((job) =>
    fc.constantFrom(job, job, { ...job, sizes: [1, 6], startup: 1 }, { ...job, others: [{ cpus: 2 }] }),
  );

const faults = {
  nodeFailuresPerDay: 2000,
  nodeDownMillis: 20_000,
  leaderLossesPerDay: 1000,
  leaderLossMillis: 5000,
  watchLagMillis: 0,
};

it.each([...queuePolicies.map(({ name }) => name), ...variants])(
  '%s finishes every job despite node failures, cancellations and wrong estimates',
  (policy) =>
    fc.assert(
      fc.property(anyJobs(anyJob), fc.nat(), async (jobs, seed) => {
        const { ends } = await runJobs(policy, '4x8c32g4gpu,racks=2', jobs, { faults, seed });
        expect(jobs.filter(({ leaves }, i) => leaves === undefined && ends[i] === null)).toEqual([]);
      }),
      { numRuns: 8 },
    ),
);

it.each(['easy', 'easy-sjbf', 'conservative(depth=10)', 'srtf', 'tiresias', 'drf', 'quota'])(
  '%s does not try every waiting job in each pass',
  async (policy) => {
    // The GPU that stays free on each node is of no use to any waiting job.
    const jobs = Array.from({ length: 300 }, (_, i) => ({ gpus: 3, run: 100 + i }));
    let calls = 0;
    await runJobs(policy, '3x8c32g4gpu', jobs, {
      around(pass, schedule) {
        const start = pass.start.bind(pass);
        pass.start = (...args) => ++calls > 0 && start(...args);
        schedule();
      },
    });
    expect(calls).toBeGreaterThanOrEqual(jobs.length);
    expect(calls).toBeLessThan(5 * jobs.length);
  },
);

it.each([
  ['easy(order=lifo)', 'invalid order "lifo": expected one of fcfs, sjf'],
  ['conservative(depth=1.5)', 'invalid depth 1.5: expected a positive integer'],
  ['srtf(overhead=-1)', 'invalid overhead -1'],
  ['tiresias(thresholds=9:3)', 'invalid thresholds "9:3"'],
  ['optimus(interval=0)', 'invalid interval 0'],
  ['gavel(delay=5)', 'together with fixed=true'],
  ['drf(weights=a=0)', 'invalid weights "a=0"'],
  ['drf(weights=a=1:a=2)', 'at most one entry for each tenant'],
  ['quota(nominal=a=8)', 'such as research=64c256g8gpu'],
  ['quota(nominal=8gpu)', 'a tenant in every entry'],
  ['quota(nominal=a=8gpu,borrow=a=4c)', 'only resources that have a nominal quota'],
  ['quota(cohorts=@x=y:@y=x)', 'no cycle'],
  ['multifactor(billing=gpu=1)', 'gres/gpu=2'],
  ['topology(required=row)', 'expected one of none, zone, rack, node'],
])('%s is rejected', async (policy, message) => {
  await expect(loadPolicy(policy).then((source) => source.create())).rejects.toThrow(message);
});
