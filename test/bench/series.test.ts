import { describe, expect, it } from 'vitest';

import { runReplay, type RunReplayOptions } from '../../bench/scheduling/api.ts';
import { prepareTrace, runFgd } from '../../bench/scheduling/experiments/fgd/experiment.ts';
import { readTraceToRun } from '../../bench/scheduling/traces/registry.ts';
import { loadPolicy } from '../../src/host/policies/load-policy.ts';
import { bench, workspace } from './bench-command.ts';

const hour = 3_600_000;
/** By the default model, this job and its node draw 400 W. */
const fullJob = 'name,submit,run,cpu\na,0,4h,4\n';
const twoJobs = `${fullJob}b,0,4h,4\n`;

/** In `traceOptions`, `@` stands for the directory of `files`. */
function replayWith(files: Record<string, string>, traceOptions: string, options: RunReplayOptions = {}) {
  const { path } = workspace({ 'jobs.csv': fullJob, ...files });
  return runReplay({
    trace: `@jobs.csv,${traceOptions}`.replaceAll('@', path('/')),
    cluster: '2x4c8g,zones=2',
    policy: 'fcfs',
    onWarning: () => {},
    ...options,
  });
}

describe('energy and carbon', () => {
  it.each([
    ['time,carbon\n0,100\n1h,500', 1.6, 0.64],
    ['time,zone,carbon\n0,,900\n0,zone-0,100', 1.6, 0.16],
    ['node,zone,carbon\n,zone-0,900\nnode-0-00000,,100', 1.6, 0.16],
    ['time,carbon,power\n0,100,1000\n1h,200,\n3h,,2000', 5, 0.9],
    ['time,carbon,idle-power,cpu-power\n0,100,10,40', 0.2, 0.02],
    ['time,pod,carbon,power\n0,,100,\n0,a,,50\n2h,a,,150', 1.2, 0.12],
    ['carbon\n100', 1.6, 0.16],
    ['carbon,power\n100,1000\n', 4, 0.4],
    ['# constants\n"Carbon Intensity";power\n100;1000', 4, 0.4],
    ['Time,Carbon Intensity\n2020-01-01 01:00,500\n2020-01-01 00:00,100', 1.6, 0.64],
    ['from,to,carbon\n2020-01-01T00:00Z,2020-01-01T01:00Z,100', 1.6, 0.16],
  ])('follow %j', async (table, energy, carbon) => {
    const { metrics, warnings } = await replayWith({ 's.csv': table }, 'series=@s.csv');
    expect(metrics).toMatchObject({ energy: expect.closeTo(energy, 9), carbon: expect.closeTo(carbon, 9) });
    expect(warnings).toEqual([]);
  });

  it('leave the energy and the decisions of a busy trace as they are', async () => {
    const { path } = workspace({ 's.csv': 'time,carbon\n2020-01-01,250' });
    const [plain, { metrics, decisionHash, warnings }] = await Promise.all(
      ['', `,series=${path('s.csv')}`].map((more) =>
        runReplay({ trace: `synthetic,nodes=4,jobs=60${more}`, policy: 'srtf', onWarning: () => {} }),
      ),
    );
    expect(decisionHash).toBe(plain.decisionHash);
    expect(warnings).toEqual(plain.warnings);
    expect(metrics.energy).toBeCloseTo(plain.metrics.energy, 9);
    expect(metrics.carbon).toBeCloseTo(plain.metrics.energy / 4, 9);
  });

  it.each([
    ['submit,run,cpu\n2020-01-01 01:00,1h,4', 'series=carbon=@s.csv', 0.2],
    ['submit,run,cpu\n0,1h,4', 'series=carbon=@s.csv', 0.04],
    ['submit,run,cpu\n0,1h,4', 'series=carbon=@s.csv,series-start=2020-01-01T00:30', 0.12],
    ['submit,run,cpu\n0,1h,4', 'series=carbon=@s.csv#zone-1', 0.4],
  ])('align %j with %s', async (jobs, options, carbon) => {
    const table = 'date,zone-1,zone-0\n2020-01-01 00:00,1000,100\n2020-01-01 01:00,1000,500';
    const { metrics } = await replayWith({ 'jobs.csv': jobs, 's.csv': table }, options);
    expect(metrics.carbon).toBeCloseTo(carbon, 9);
  });
});

describe('spot instances', () => {
  const spot = 'time,zone,availability,price\n0,,,1\n0,zone-1,,2\n1h,zone-1,0,\n2h,zone-1,1,3';

  it.each(['fcfs', 'kube-default'])(
    'restart their jobs under %s, and cost nothing while absent',
    async (policy) => {
      const { jobs, metrics } = await replayWith({ 'jobs.csv': twoJobs, 's.csv': spot }, 'series=@s.csv', {
        policy,
      });
      expect(jobs.map(({ endMillis }) => endMillis! / hour)).toEqual([4, 6]);
      expect(metrics).toMatchObject({ failures: 1, 'node-hours': 11, cost: 6 + 2 + 4 * 3 });
    },
  );

  it('are replaced by a pool, which bills neither absent nor stopped nodes', async () => {
    const { jobs, metrics } = await replayWith(
      { 's.csv': 'time,zone,availability\n1h,spot,0' },
      'series=@s.csv',
      {
        cluster: '1x4c8g,zone=spot,min=0,start-delay=0,price=1+1x4c8g,min=0,start-delay=0,price=10',
      },
    );
    expect(jobs[0].endMillis).toBe(5 * hour);
    expect(metrics.cost).toBe(41);
  });

  it('follow a number of nodes, and an outage does not return an absent one', async () => {
    const files = { 'jobs.csv': twoJobs, 's.csv': 'time,available-nodes\n-60,0\n1h,1\n2h,16' };
    const { jobs } = await replayWith(files, 'series=@s.csv', { outages: 'all@10m+10m' });
    expect(jobs.map(({ startMillis }) => startMillis! / hour)).toEqual([1, 2]);
  });

  it('do not prolong the run for a job that fits no node', async () => {
    const files = { 'jobs.csv': `${fullJob}b,0,1h,64`, 's.csv': 'time,availability,price\n0,0.5,1\n99h,1,1' };
    expect((await replayWith(files, 'series=@s.csv')).metrics.cost).toBe(4);
  });
});

describe('a policy', () => {
  const files = { 's.csv': 'time,x\n0,5\n1h,4\n2h,1', 'f.csv': 'time,x\n0,50\n1h,40' };

  it.each<RunReplayOptions['policy']>([
    { admit: (_job, { series }) => series.at('x')! < 2 },
    {
      filter: () => undefined,
      preFilter: ({ name }, { series }) =>
        series.at('x', { pod: name })! < 2
          ? undefined
          : { everywhere: { reasons: ['x'], unresolvable: true } },
    },
  ])('runs again when a series that it has read changes', async (policy) => {
    expect((await replayWith(files, 'series=@s.csv', { policy })).jobs[0].startMillis).toBe(2 * hour);
  });

  it.each([
    ['series=@s.csv,forecast=x', [5, 4, 4.5, [5, 4]]],
    ['series=@s.csv,forecast=@f.csv', [5, 40, 45, [50, 40]]],
    ['estimates=exact', [undefined, undefined, undefined, []]],
  ])('reads the present and the future with %s', async (options, expected) => {
    let seen: unknown;
    await replayWith(files, options, {
      policy: {
        admit(_job, { series }) {
          const values = series.steps('x', {}, 0, 2 * hour).map(({ value }) => value);
          seen = [series.at('x'), series.at('x', {}, hour), series.mean('x', {}, 0, 2 * hour), values];
          return true;
        },
      },
    });
    expect(seen).toEqual(expected);
  });

  it.each([
    [(series) => series.at('x', {}, 1), 'add the trace option forecast=x'],
    [(series) => series.mean('x', {}, 0, 1), 'cannot read the future'],
    [(series) => series.steps('x', {}, 0, 1), 'cannot read the future'],
    [(series) => series.at('x', { name: 'a' }), 'invalid subject'],
    [(series) => series.mean('x', {}, 0, NaN), 'invalid time'],
  ])('fails for %s', async (read, message) => {
    const policy = { schedule: ({ series }) => void read(series) };
    await expect(replayWith(files, 'series=@s.csv', { policy })).rejects.toThrow(message);
  });

  it('does not see the first value before its time', async () => {
    const policy = { admit: (_job, { series }) => series.at('x') === 7 };
    const { jobs } = await replayWith({ 's.csv': 'time,x\n1h,7' }, 'series=@s.csv', { policy });
    expect(jobs[0].startMillis).toBe(hour);
  });

  it('finds the values of an application for each pod of a gang', async () => {
    const seen: unknown[] = [];
    await replayWith(
      { 'jobs.csv': 'name,app,submit,run,pods\na,web,0,1,2\na-b,db,0,1,1', 's.csv': 'app,x\nweb,3' },
      'labels=app,series=@s.csv',
      {
        policy: {
          preScore: ({ name }, _nodes, { series }) => void seen.push([name, series.at('x', { pod: name })]),
        },
      },
    );
    expect(Object.fromEntries(seen)).toEqual({ 'a-0': 3, 'a-1': 3, 'a-b': undefined });
  });

  it.each([
    ['', [[3, 5]]],
    [
      '(interrupt=true)',
      [
        [1, 2],
        [4, 5],
      ],
    ],
  ])('like the example carbon-shifting%s, runs at the cleanest times', async (parameters, expected) => {
    const carbon = [9, 1, 9, 3, 2, 9].map((value, i) => `${i}h,${value}`).join('\n');
    const { placements } = await replayWith(
      { 'jobs.csv': 'submit,run\n0,2h', 's.csv': `time,carbon\n${carbon}` },
      'estimates=exact,forecast=@s.csv',
      { policy: `./examples/policies/carbon-shifting.ts${parameters}` },
    );
    expect(placements[0].map(({ startMillis, endMillis }) => [startMillis / hour, endMillis / hour])).toEqual(
      expected,
    );
  });
});

it('gives a custom metric the traffic and the distance of zones, under the name carbon too', async () => {
  const { path } = workspace({
    'jobs.csv': twoJobs,
    'traffic.csv': 'from,to,rate\na,b,30',
    'latency.csv': 'from,to,latency\nzone-1,zone-0,7',
    'metric.js': `export const metrics = { carbon: { unit: '', better: 'less', of: ({ jobs, placements: [[a], [b]], series }) =>
      jobs[0].traffic.peers[0].rate * series.at('latency', { from: a.node, to: b.node }) } };`,
  });
  const trace = `${path('jobs.csv')},traffic=${path('traffic.csv')},series=${path('latency.csv')}`;
  const flags = [
    '--cluster',
    '2x4c8g,zones=2',
    '--policies',
    'fcfs',
    '--metrics',
    path('metric.js'),
    '--json',
  ];
  const [{ metrics, warnings }] = JSON.parse(await bench('replay', '--trace', trace, ...flags));
  expect([metrics.carbon, warnings]).toEqual([210, []]);
});

it('reports the GPUs of each placement, which a file chooses in place of a built-in policy', async () => {
  const { placements } = await replayWith(
    { 'jobs.csv': 'submit,run,gpus\n0,9,0.5\n0,9,2' },
    'estimates=exact',
    {
      cluster: '1x4c8g4gpu',
      policy: { devices: ({ gpu }) => (gpu!.count === 1 ? [2] : [3, 0]) },
      placement: 'fgd',
    },
  );
  expect(placements.map(([{ devices }]) => devices)).toEqual([[2], [3, 0]]);
});

it('measures the power of the example pwr in the experiment of FGD', async () => {
  const { path } = workspace({ 'jobs.csv': 'submit,run,gpus\n0,9,0.5' });
  const cluster = '2x32c64g1gpu,gpu-model=G3+2x32c64g1gpu,gpu-model=T4';
  const { nodes, jobs } = readTraceToRun({ text: path('jobs.csv'), cluster }, 1, () => {});
  const file = './examples/policies/pwr.ts';
  const policy = (await loadPolicy(`fgd+${file}`)).create();
  const { metrics } = runFgd(prepareTrace(nodes, [jobs[0].pod]), policy, 1, [file, 'cost']);
  // At first, both T4 nodes are busy and the others idle. Then all four are busy.
  expect(metrics).toMatchObject({ 'kw-at-50': (2 * 190 + 2 * 65) / 1000, 'kw-at-100': 1.42, cost: null });
});

it.each([
  ['zone,carbon\nzone-1,1\nmars,2', ['the trace has no zone mars', 'carbon is left out']],
  ['from,to,latency\nzone-0,mars,1', ['no from zone-0 to mars', 'used the series latency']],
  [
    'pod,power,note\nb,1,text',
    ['a column without numbers: line 2: note is "text"', 'no pod b', 'used the series power'],
  ],
  ['time,carbon\n60,1\n120,2\n180,3', ['begins after the first submission', 'ends before the run']],
])('warns about %j', async (table, expected) => {
  const { warnings } = await replayWith({ 's.csv': table }, 'series=@s.csv');
  expect(warnings).toEqual(expect.arrayContaining(expected.map((text) => expect.stringContaining(text))));
});

it.each([
  ['time,carbon\n0,1\n60,high', '', 'line 3: carbon is "high", not a number'],
  ['time,carbon\n0,1\nsoon,2', '', 'line 3: time is "soon"'],
  ['time,carbon\n0,1\n0,2', '', 'is 2 at 0 s, and also 1'],
  ['time,carbon\n0,-1', '', 'expected zero or more'],
  ['time,availability\n0,16', '', 'available-nodes'],
  ['node,pod,x\nn,a,1', '', 'not a node, a zone, a pod, or both from and to'],
  ['time,carbon\n43904.5,1', '', 'the days of a spreadsheet'],
  ['time\n0', '', 'no column with values'],
  ['time,carbon\n0,1', ',forecast=price', 'one of the series (carbon)'],
])('rejects %j%s', async (table, more, message) => {
  await expect(replayWith({ 's.csv': table }, `series=@s.csv${more}`)).rejects.toThrow(message);
});

describe('a trace with series on a cluster', () => {
  const run = (policy: string) => {
    const { path } = workspace({ 'jobs.csv': fullJob, 's.csv': 'carbon\n100', 'p.js': policy });
    const trace = `--trace=${path('jobs.csv')},series=${path('s.csv')}`;
    return bench('replay', trace, '--cluster=1x4c8g', '--on=sim', `--policies=${path('p.js')}`);
  };

  it.each([
    "admit: (job, { series }) => series.at('carbon') !== 0",
    "admit: (job, pass) => pass['ser' + 'ies'].names.length >= 0",
    "preFilter(pod, snapshot) { try { snapshot.series.mean('carbon', {}, 0, 1); } catch {} }",
  ])('is rejected if the policy reads them: %s', async (hook) => {
    await expect(run(`export const policy = { ${hook} };`)).rejects.toThrow("reads the trace's series");
  });

  it('runs with any other policy', async () => {
    expect(await run('export const policy = { admit: () => true }; // No series.')).toMatch(/^carbon/m);
  });
});
