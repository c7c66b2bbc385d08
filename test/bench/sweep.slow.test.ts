import { readdirSync, rmSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { ResultStore } from '../../bench/scheduling/experiments/sweep/result-store.ts';
import { UnverifiedResults } from '../../bench/scheduling/experiments/sweep/unverified-results.ts';
import { bench, workspace } from './bench-command.ts';

const policy = (factor: string) => `
export const parameters = { k: 1 };
export const policy = ({ k }) => ({ order: (a, b) => ${factor} * (a.size.cpus - b.size.cpus) });
`;

const experiment = `
traces: csv:jobs.csv,submit=at,run=run,cpu=cpu
clusters: 1x4c16g
loads: [2, 4]
policies:
  - fcfs
  - ./mine.ts(k=$k)
parameters:
  k: [-1, 1]
seeds: 1..2
metrics: [wait]
`;

const jobs = 'at,run,cpu\n0,100,4\n10,50,4\n20,10,1\n30,20,2\n';

function setUp(text = experiment) {
  const directory = workspace({ 'in/experiment.yaml': text, 'in/mine.ts': policy('k'), 'in/jobs.csv': jobs });
  const sweep = (out: string, ...more: string[]) =>
    bench('sweep', directory.path('in/experiment.yaml'), '--out', directory.path(out), ...more);
  return { ...directory, sweep };
}

describe('bench sweep', () => {
  function setUpLearned() {
    const directory = setUp(experiment.replace('./mine.ts(k=$k)', './learned.ts(k=$k)'));
    const file = JSON.stringify(directory.path('weight'));
    // The weight affects only the later runs.
    const weight = `Number(process.getBuiltinModule('node:fs').readFileSync(${file}))`;
    directory.write('in/learned.ts', policy(`(k < 0 ? k : ${weight})`));
    directory.write('weight', '1');
    return directory;
  }

  it('computes the runs of a policy again if it may read other files', async () => {
    const { sweep, write, csv } = setUpLearned();
    await sweep('out');
    expect(await sweep('out', '--reuse')).toContain('0 computed, 12 reused');
    write('weight', '-1');
    expect(await sweep('out')).toContain('8 computed, 4 reused');
    await sweep('fresh');
    expect(csv('out/statistics.csv')).toEqual(csv('fresh/statistics.csv'));
  });

  it('keeps the stored results of such a policy if its runs fail', async () => {
    const { sweep, path } = setUpLearned();
    await sweep('out');
    rmSync(path('weight'));
    await expect(sweep('out')).rejects.toThrow('4 of 12 runs failed');
    expect(await sweep('out', '--reuse')).toContain('0 computed, 12 reused');
  });

  it('deletes the results that it has not computed again, once one has changed', () => {
    const store = new ResultStore(workspace().path('out'));
    const runs = ['a1', 'a2', 'a3', 'b1'].map((key) => ({ key, point: key[0] }));
    for (const { key } of runs) store.write(key, { hash: 1 });
    const programs = { nameOf: (point) => point, agree: (_, a, b) => a.hash === b.hash };
    const unverified = new UnverifiedResults({ programs }, runs, store);
    unverified.compare(runs[0], { hash: 1 });
    expect(runs.every(({ key }) => store.has(key))).toBe(true);
    unverified.compare(runs[1], { hash: 2 });
    expect(runs.map(({ key }) => store.has(key))).toEqual([true, true, false, true]);
  });

  it('runs each combination as bench replay would, and draws it against each variable', async () => {
    const { sweep, csv, path } = setUp();
    expect(await sweep('out')).toContain('12 runs: 12 computed, 0 reused');
    const trace = `csv:${path('in/jobs.csv')},submit=at,run=run,cpu=cpu`;
    const flags = ['--trace', trace, '--cluster', '1x4c16g', '--load', '4', '--json'];
    const [{ metrics }] = JSON.parse(
      await bench('replay', ...flags, '--policies', `${path('in/mine.ts')}(k=1)`),
    );
    const byLoad = csv('out/figures/wait-by-load.csv');
    expect(byLoad).toHaveLength(6);
    expect(new Set(byLoad.map(({ mean }) => mean)).size).toBeGreaterThan(2);
    expect(byLoad.at(-1)).toMatchObject({
      value: '4',
      policy: 'mine(k=1)',
      mean: String(metrics.wait),
      samples: '1',
    });
    expect(csv('out/statistics.csv').at(-1)).toMatchObject({
      load: '4',
      'parameter.k': '1',
      mean: String(metrics.wait),
    });
    const byK = readdirSync(path('out/figures')).filter((name) => /^wait-by-k-.*csv$/.test(name));
    expect(byK).toHaveLength(2);
    expect(csv(`out/figures/${byK[0]}`).map((row) => `${row['policy']} ${row['value']}`)).toEqual([
      'fcfs -1',
      'fcfs 1',
      'mine(k=-1) -1',
      'mine(k=1) 1',
    ]);
  });

  it('draws one metric against another, in the order of the parameter', async () => {
    const { sweep, csv, read } = setUp(
      experiment.replace('[2, 4]', '4').replace('[-1, 1]', '[1, -1]').replace('[wait]', '[wait, jct]'),
    );
    await sweep('out');
    const means = (policy: string) =>
      Object.fromEntries(
        csv('out/statistics.csv')
          .filter((row) => row.policy === policy)
          .map(({ metric, mean }) => [metric, mean]),
      );
    expect(csv('out/figures/jct-against-wait-by-k.csv')).toEqual([
      { policy: 'fcfs', value: '', ...means('fcfs') },
      { policy: 'mine(k=x)', value: '-1', ...means('mine(k=-1)') },
      { policy: 'mine(k=x)', value: '1', ...means('mine(k=1)') },
    ]);
    expect(read('out/figures/jct-against-wait-by-k.svg')).toContain('>-1<');
    expect(read('out/report.html')).toContain('the lower left is better');
  });

  it('draws policies with equal file names as separate lines', async () => {
    const { sweep, write, read } = setUp(
      experiment.replace('fcfs', () => './b/mine.ts(k=$k)').replace('[2, 4]', '2'),
    );
    write('in/b/mine.ts', policy('-k'));
    await sweep('out');
    expect(read('out/figures/wait-by-k.svg')).toMatch(/>b\/mine\(k=x\)<.*>mine\(k=x\)</s);
  });

  it('repeats only the runs whose result is damaged or whose inputs changed', async () => {
    const { sweep, read, write, path } = setUp();
    await sweep('out');
    const report = read('out/report.html');
    const file = `out/runs/${readdirSync(path('out/runs'))[0]}`;
    write(file, read(file).slice(0, 200));
    expect(await sweep('out')).toContain('1 computed, 11 reused');
    expect(read('out/report.html')).toBe(report);
    write('in/mine.ts', policy('-k'));
    expect(await sweep('out')).toContain('8 computed, 4 reused');
    write('in/experiment.yaml', experiment.replace('1..2', '1..3'));
    expect(await sweep('out')).toContain('6 computed, 12 reused');
    write('in/jobs.csv', `${jobs}40,1,1\n`);
    expect(await sweep('out')).toContain('18 computed, 0 reused');
  });

  it('merges shards from other directories into the report of an unsplit sweep', async () => {
    const [here, there] = [setUp(), setUp()];
    await here.sweep('whole');
    expect(await here.sweep('0', '--shard', '0/2')).toContain('has 6 of 12 runs');
    await there.sweep('1', '--shard', '1/2');
    await expect(here.sweep('merged', '--merge', here.path('0'))).rejects.toThrow(
      'no directory has the results of 6 runs',
    );
    expect(await here.sweep('merged', '--merge', here.path('0'), there.path('1'))).toContain(
      '0 computed, 12 reused',
    );
    for (const name of ['report.html', 'metrics.csv', 'statistics.json'])
      expect(here.read(`merged/${name}`)).toBe(here.read(`whole/${name}`));
  });

  it('finishes the other runs if some fail, and says so in the report', async () => {
    const { sweep, write, read } = setUp();
    write('in/mine.ts', policy('(k < 0 ? a.absent.field : k)'));
    await expect(sweep('out')).rejects.toThrow('4 of 12 runs failed');
    expect(read('out/report.html')).toMatch(/incomplete: 4 runs failed.*policy mine\(k=-1\)/s);
  });

  it.each([
    ['loads:', 'load:', /:4: unknown key load; .*did you mean loads\?$/],
    ['[2, 4]', '[2, high]', /:4: invalid --load "high"/],
    ['[2, 4]', '[2, 2]', /:4: 2 is listed twice/],
    ['[2, 4]', '[]', /:4: loads is empty/],
    ['[2, 4]', '[2, {a: b}]', /:4: invalid loads: expected a value or a list/],
    ['[2, 4]', '[2, 4', /:\d: not valid YAML/],
    ['jobs.csv', 'absent.csv', /:2: .*absent.csv/],
    [/traces: .*/, 'traces: [synthetic,jobs=5]', /:2: a comma has split a value of traces at jobs=5/],
    [/traces: .*/, '', /:1: the key traces is missing/],
    ['1x4c16g', 'large', /:3: .*large/],
    ['- fcfs', '- fcsf', /:6: unknown .*policy "fcsf"/],
    ['- fcfs', '- ./mine.ts(k=1)', /:7: .* would run twice/],
    ['$k', '$j', /:7: unknown parameter \$j/],
    ['$k', '1', /:9: parameter k is not used/],
    ['1..2', '10', /:10: seeds is one number/],
    ['1..2', 'ten', /:10: invalid --seeds "ten"/],
    ['1..2', '1..20000', /:10: the experiment has more than 100000 runs/],
    ['[wait]', '[wait]\non: [sim, lvie]', /:12: invalid --on "lvie"/],
    ['[wait]', '[wait]\ntimeScale: 10', /:12: --time-scale does not apply to a replay/],
    ['[wait]', '[wiat]', /:11: unknown metric "wiat"/],
  ])('rejects a file with %s changed to %s', async (from, to, message) => {
    const error = await setUp(experiment.replace(from, () => to))
      .sweep('out')
      .catch((thrown) => thrown);
    expect(error).toMatchObject({ exitCode: 2, message: expect.stringMatching(message) });
    expect(error.message).toMatch(/^\S*in\/experiment.yaml:\d+: .*$/);
  });
});
