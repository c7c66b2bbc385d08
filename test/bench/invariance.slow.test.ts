import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { listPolicies, runReplay } from '../../bench/scheduling/api.ts';
import { anyJobs, gpuCluster, type TestJob } from '../scheduler/jobs/policies/run-jobs.ts';
import { workspace } from './bench-command.ts';

const anyTrace = anyJobs(
  fc.record({
    pods: fc.integer({ min: 1, max: 3 }),
    cpus: fc.integer({ min: 1, max: 6 }),
    gpus: fc.nat(4),
    estimate: fc.integer({ min: -5, max: 30 }),
    tenant: fc.constantFrom('a', 'b', 'c'),
    priority: fc.nat(1),
  }),
);

/** Long enough for the thresholds and rounds of the policies to matter. */
const unitSeconds = 70;

describe.each([...listPolicies(), 'easy(order=f1)', 'committed(order=f1)'])('%s', (policy) => {
  it('gives the same results with another time origin, other names or a late job', async () => {
    const { path, write } = workspace();
    const run = async (
      jobs: TestJob[],
      timeOf: (seconds: number) => unknown = String,
      nameOf = (i: number) => `a${100 + i}`,
    ) => {
      const rows = jobs.map((job, i) => {
        const times = [timeOf(unitSeconds * job.at!), unitSeconds * job.run, unitSeconds * job.estimate!];
        return [nameOf(i), ...times, job.pods, job.cpus, job.gpus, job.tenant, job.priority].join();
      });
      write('jobs.csv', ['name,submit,run,estimate,pods,cpu,gpus,tenant,priority', ...rows, ''].join('\n'));
      const result = await runReplay({
        policy,
        trace: `csv:${path('jobs.csv')}`,
        cluster: gpuCluster,
        onWarning() {},
      });
      return result.jobs.map(({ submitMillis, waitMillis, endMillis, restarts, unfinished }) => ({
        wait: Math.round(waitMillis),
        jct: Math.round(endMillis! - submitMillis),
        restarts,
        unfinished,
      }));
    };
    const property = fc.property(anyTrace, fc.integer({ min: 1000, max: 1e8 }), async (jobs, shift) => {
      const expected = await run(jobs);
      expect(expected.filter(({ unfinished }) => unfinished)).toEqual([]);
      expect(await run(jobs, (seconds) => seconds + shift), 'shifted').toEqual(expected);
      expect(
        await run(jobs, (seconds) => new Date(1.7e12 + 1000 * (seconds + shift)).toISOString()),
        'dates',
      ).toEqual(expected);
      expect(await run(jobs, String, (i) => `other-${7 * i}`), 'renamed').toEqual(expected);
      // FGD is defined by the distribution of all the trace's pods, so only a repetition of them leaves it unchanged.
      const late = policy === 'fgd' ? jobs : [{ ...jobs[0]!, cpus: 7, tenant: 'late', priority: 2 }];
      const longer = await run([...jobs, ...late.map((job) => ({ ...job, at: 100_000 }))]);
      expect(longer.slice(0, jobs.length), 'late job').toEqual(expected);
    });
    await fc.assert(property, { numRuns: process.env['DRYDOCK_THOROUGH'] ? 40 : 4, endOnFailure: true });
  });
});
