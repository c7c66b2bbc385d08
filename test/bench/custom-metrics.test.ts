import { expect, it } from 'vitest';

import { bench, workspace } from './bench-command.ts';

const trace = 'synthetic,nodes=2,jobs=30,load=2';
const fileWith = (of: string, name = 'mine') =>
  `export const metrics = { '${name}': { unit: '<s>', better: 'more', of: ${of} } };`;

it('tests and draws a custom metric like a built-in one', async () => {
  const { path, read } = workspace({
    'mine.ts': fileWith(
      '({ jobs }) => -jobs.reduce((sum, job) => sum + job.waitMillis, 0) / jobs.length / 1000',
    ),
  });
  const flags = ['--trace', trace, '--policies', 'fcfs,srtf', '--seeds', '1..7', '--out', path('out')];
  const { means, differences, tests } = JSON.parse(
    await bench('compare', ...flags, '--metrics', `wait,${path('mine.ts')}`, '--statistics-json'),
  );
  expect(tests).toBe(2);
  expect(differences[1]).toMatchObject({
    metric: 'mine',
    p: differences[0].p,
    mean: expect.closeTo(-differences[0].mean),
  });
  expect(means[2].from).toBeCloseTo(-means[0].to);
  expect(read('out/figures/mean-mine.svg')).toContain('Mine (');
  expect(read('out/report.html')).not.toContain('<s>');
});

it('computes a sweep again when a file that a metric imports has changed', async () => {
  const { path, write, csv } = workspace({
    'sweep.yaml': `traces: synthetic,nodes=2,jobs=30\npolicies: fcfs\nloads: [1, 2]\nmetrics: ./mine.ts`,
    'mine.ts': `import { k } from './k.ts'; ${fileWith('({ jobs }) => k * jobs.length')}`,
  });
  for (const k of [1, 2]) {
    write('k.ts', `export const k = ${k};`);
    await bench('sweep', path('sweep.yaml'), '--out', path('out'));
    expect(csv('out/figures/mine-by-load.csv').map(({ mean }) => Number(mean))).toEqual([30 * k, 30 * k]);
  }
});

it.each([
  ['export const metric = {};', 'expected `export const metrics'],
  [fileWith('() => 1', 'wait'), 'the name wait is taken'],
  [fileWith('() => 1', '../up'), 'expected a name'],
  [fileWith('1'), 'expected the fields'],
  [fileWith('() => NaN'), 'it returned NaN'],
  [fileWith('(run) => run.no.such'), 'mine.ts:1'],
])('rejects %s', async (text, message) => {
  const file = workspace({ 'mine.ts': text }).path('mine.ts');
  await expect(bench('replay', '--trace', trace, '--metrics', file)).rejects.toThrow(message);
});
