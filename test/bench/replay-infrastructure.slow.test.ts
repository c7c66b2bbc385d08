import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { describe, expect, it, onTestFinished } from 'vitest';

import { runReplay, type RunReplayOptions } from '../../bench/scheduling/api.ts';

const [hour, day] = [3600, 86_400];

/** Each row has a name, the submission, the run time, the pods, the dependencies and the tenant. A pod fills a node. */
async function run(rows: readonly (readonly (string | number)[])[], options: RunReplayOptions) {
  const directory = mkdtempSync(join(tmpdir(), 'drydock-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const lines = rows.map(([name, submit, seconds, pods = 1, after = '', tenant = 'a']) =>
    [name, submit, seconds, pods, after, tenant, 1].join(),
  );
  const path = join(directory, 'jobs.csv');
  writeFileSync(path, ['name,submit,run,pods,after,tenant,gpus', ...lines].join('\n'));
  const warnings: string[] = [];
  const result = await runReplay({
    trace: `csv:${path}`,
    cluster: '2x1c4g1gpu',
    policy: 'fcfs',
    onWarning: (line) => warnings.push(line),
    ...options,
  });
  return {
    ...result,
    warnings: warnings.join('\n'),
    ends: result.jobs.map((job) => job.unfinished ?? job.endMillis! / 1000),
  };
}

describe.each(['fcfs', 'kube-default'])('with %s', (policy) => {
  it('restarts a job from its last complete checkpoint, after overlapping outages', async () => {
    // The second checkpoint is written from 210 s to 220 s.
    const options = {
      policy,
      outages: 'all@215+50,node-0-00001@250+50,all@1d',
      checkpointInterval: '100',
      checkpointCost: '10',
    };
    const { ends, metrics, warnings } = await run([['a', 0, 300, 2]], options);
    expect(ends).toEqual([300 + 200 + 10]);
    expect(metrics).toMatchObject({
      failures: 1,
      'lost-work': expect.closeTo(200 / hour, 6),
      goodput: expect.closeTo((100 * 300) / 425),
    });
    expect(warnings).toContain('2 node outages of --outages had no effect');
  });

  it('fails nodes after the last submission, and ends although a job never fits', async () => {
    const rows = [
      ['a', 0, 70 * day, 16],
      ['huge', 0, 1, 21],
    ];
    const options = { policy, cluster: '20x1c4g1gpu', faults: true, checkpointInterval: '1h' };
    const { ends, metrics } = await run(rows, options);
    expect(metrics['failures']).toBeGreaterThan(85);
    expect(metrics['failures']).toBeLessThan(145);
    expect(Number(ends[0]) / (70 * day)).toBeCloseTo(1.035, 1.5);
    expect((await run([...rows, ['late', 100 * day, 1]], options)).ends.slice(0, 2)).toEqual([
      ends[0],
      'fits-no-node',
    ]);
  });

  it('gives up a job that failures never let finish', async () => {
    const { ends, metrics, warnings } = await run([['a', 0, 7 * day]], { policy, failureRate: 24 });
    expect([ends, metrics['failures'], metrics['goodput']]).toEqual([['failed'], 1000, expect.closeTo(0)]);
    expect(warnings).toContain('--checkpoint-interval');
  });

  it('queues a job when its dependencies have completed', async () => {
    const { ends, metrics, warnings } = await run(
      [
        ['c', 0, 5, 1, 'a B'],
        ['a', 0, 10],
        ['B', 1, 20],
        ['d', 99, 1, 1, 'c gone'],
        ['e', 99, 1, 3],
        ['f', 99, 1, 1, 'e'],
      ],
      { policy },
    );
    expect(ends).toEqual([26, 10, 21, 100, 'fits-no-node', 'dependency']);
    expect(metrics['wait']).toBe(0);
    expect(warnings).toContain('such as gone');
  });

  it('starts the cheapest nodes that a gang needs, and pays for them until they stop', async () => {
    const cluster = '4x1c4g1gpu,min=0,price=9999+4x1c4g1gpu,min=1,start-delay=60,idle=100,price=3600';
    const { ends, metrics } = await run(
      [
        ['a', 0, 200, 3],
        ['huge', 0, 1, 9],
        ['b', 1000, 10],
      ],
      { policy, cluster },
    );
    expect(ends).toEqual([260, 'fits-no-node', 1010]);
    expect(metrics['cost']).toBeCloseTo(1010 + 2 * 360);
  });
});

it('has its best checkpoint interval where the Young–Daly formula puts it', async () => {
  const [cost, betweenFailures] = [60, day / 2];
  const best = Math.sqrt(2 * cost * betweenFailures);
  const goodputs: number[] = [];
  for (const factor of [0.5, 0.75, 1, 1.33, 2]) {
    const interval = Math.round(factor * best);
    const { metrics } = await run([['a', 0, 2000 * day, 2]], {
      failureRate: 1,
      checkpointInterval: `${interval}`,
      checkpointCost: `${cost}`,
    });
    goodputs.push(metrics['goodput']!);
    expect(metrics['goodput']).toBeCloseTo(
      (100 * interval) / (betweenFailures * Math.expm1((interval + cost) / betweenFailures)),
      0,
    );
  }
  expect(goodputs.indexOf(Math.max(...goodputs))).toBe(2);
});

it('lets a policy prefer the longest chain of dependents', async () => {
  const length = (job) => Number(job.labels['drydock.dev/chain-length'] ?? 0);
  const rows = [
    ['x', 0, 10],
    ['y', 0, 10],
    ['a', 0, 10],
    ['b', 0, 10, 1, 'a'],
    ['c', 0, 10, 1, 'b'],
  ];
  expect((await run(rows, { policy: { order: (a, b) => length(b) - length(a) } })).ends).toEqual([
    10, 20, 10, 20, 30,
  ]);
});

it('counts the energy of the whole run, with GPUs', async () => {
  expect(
    (
      await run(
        [
          ['a', 0, 10 * hour],
          ['b', 1, 10 * hour],
        ],
        {},
      )
    ).metrics['energy'],
  ).toBeCloseTo(20 * 0.7);
});

it.each([
  ['multifactor', 'light'],
  ['multifactor(algorithm=classic)', 'light'],
  ['multifactor(fairshare=0)', 'heavy'],
  ['multifactor(shares=heavy=11)', 'heavy'],
  ['multifactor(half-life=50)', 'heavy'],
  ['multifactor(fairshare=0,favor-small=true)', 'light'],
])('%s serves the %s user first', async (policy, first) => {
  const rows = [
    ['a', 0, 1000, 2, '', 'heavy'],
    ['b', 1000, 100, 2, '', 'light'],
    ['heavy', 1001, 1, 2, '', 'heavy'],
    ['light', 1002, 1, 1, '', 'light'],
  ];
  expect((await run(rows, { policy })).jobs.find((job) => job.startMillis === 1_100_000)?.name).toBe(first);
});

it.each([
  [{ outages: 'rack-9@1h' }, 'unknown nodes "rack-9"'],
  [{ outages: 'all' }, 'expected NODES@TIME'],
  [{ failureRate: -1 }, 'invalid --failure-rate'],
  [{ repairTime: '1h' }, 'requires --faults'],
  [{ checkpointCost: '1' }, 'requires --checkpoint-interval'],
  [{ checkpointInterval: 'hourly' }, 'expected seconds'],
  [{ cluster: '2x1c4g1gpu,consolidate=0.5' }, 'requires min=N'],
  [{ cluster: '2x1c4g1gpu,min=1,consolidate=true' }, 'such as 0.5'],
  [{ cluster: '2x1c4g1gpu,idle=1m' }, 'requires min=N'],
])('rejects %j', async (options, message) => {
  await expect(run([['a', 0, 1]], options)).rejects.toThrow(message);
});

it('rejects a cycle of dependencies', async () => {
  await expect(
    run(
      [
        ['a', 0, 1, 1, 'b'],
        ['b', 0, 1, 1, 'a'],
      ],
      {},
    ),
  ).rejects.toThrow('cycle');
});
