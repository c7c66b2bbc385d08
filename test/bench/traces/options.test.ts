import { describe, expect, it } from 'vitest';

import { parseCluster } from '../../../bench/scheduling/traces/cluster.ts';
import { describeTrace } from '../../../bench/scheduling/traces/description.ts';
import { offeredLoad } from '../../../bench/scheduling/traces/load.ts';
import { Options } from '../../../bench/scheduling/traces/options.ts';
import { readTraceSource, traceFiles } from '../../../bench/scheduling/traces/registry.ts';
import { Selection } from '../../../bench/scheduling/traces/selection.ts';
import { read, writeFile } from './files.ts';

const table =
  'submit,run,cpu,gpus,estimate,tenant\n30,10,1,0,5,a\n0,20,2,1,,b\n10,30,4,2,60,b\n10,40,1,0,,a\n';

function generate(options: string, source = {}) {
  const warnings: string[] = [];
  const trace = readTraceSource({ text: `synthetic,${options}`, ...source }, 1, (line) =>
    warnings.push(line),
  );
  return { ...trace, warnings };
}

describe('the options of a trace', () => {
  it('select jobs in order of submission, with ties in file order', () => {
    const { jobs, trace } = read('FILE,skip=1,first=2', table);
    expect(jobs).toMatchObject([
      { name: 'job-1', at: 10, run: 30 },
      { name: 'job-2', at: 10, run: 40 },
    ]);
    expect(trace.accounting).toMatchObject({ rows: 4, accepted: 4, selected: 2 });
    expect(read('FILE,window=3', table).jobs).toHaveLength(3);
    expect(read('FILE,resample=9', table).jobs).toHaveLength(9);
  });

  it('keep few jobs in memory with first=N, even if the earliest come last', () => {
    const selection = new Selection(new Options('--trace', ['first=3']));
    for (let submitMillis = 1000; submitMillis > 0; submitMillis--) {
      selection.add({ name: '', submitMillis });
      expect(selection.held).toBeLessThanOrEqual(6);
    }
    expect(selection.finish(1).map(({ submitMillis }) => submitMillis)).toEqual([1, 2, 3]);
  });

  it.each([
    ['', [undefined, 60, undefined, 5]],
    [',missing-estimates=exact', [20, 60, 40, 5]],
    [',missing-estimates=drop', [60, 5]],
    [',estimates=2', [40, 60, 80, 20]],
  ])('derive estimates with "%s"', (option, estimates) => {
    expect(read(`FILE${option}`, table).jobs.map(({ estimate }) => estimate)).toEqual(estimates);
  });

  it.each([
    ['swf:FILE,frist=1', /unknown --trace option "frist" for swf: .*did you mean first\?/],
    ['FILE,when=x', 'unknown --trace option "when" for csv'],
    ['FILE,first=0', 'invalid --trace option "first=0"'],
    ['FILE,first=1,first=2', 'first is given twice'],
    ['FILE,skip=4', 'the trace has only 4 jobs'],
    ['FILE,estimates=good', 'expected recorded, exact, or a multiple'],
    ['FILE,window=2,resample=2', 'contradict each other'],
    ['FILE,cpu=cpu,total-cpu=cpu', 'contradict each other'],
    ['FILE,timezone=Mars', 'expected an IANA time zone'],
    ['FILE,priority=tenant', 'add priority-order='],
    ['synthetic,arrivals=poison', 'expected one of poisson, diurnal'],
    ['synthetic,jobs=-1', 'expected a whole number'],
    ['synthetic,nodes=5', '--cluster contradicts'],
    ['nothing', 'expected synthetic or one of openb:PATH'],
    ['swf:FILE.missing', 'no such file'],
  ])('are rejected in %s', (text, message) => {
    expect(() => read(text, table)).toThrow(message);
  });

  it('require a format if the content shows none, or several', () => {
    expect(() => read('FILE', 'a,b\n1,2\n')).toThrow('cannot detect the format');
    const both = 'job_id,user,gpu_num,cpu_num,node_num,submit_time,duration,vc,type\n';
    expect(() => read('FILE', both)).toThrow(/it matches several; write helios:.* or acme:/);
  });

  it('name the files that are read', () => {
    const [path, dump] = [writeFile(table), writeFile('')];
    expect(traceFiles({ text: `${path},first=1`, cluster: dump })).toEqual([path, dump]);
    expect(traceFiles({ text: 'synthetic', cluster: '1x1c1g' })).toEqual([]);
  });
});

describe('a cluster specification', () => {
  it('has racks within zones, and GPU models', () => {
    const nodes = parseCluster('8x8c32g2gpu,racks=4,zones=2,gpu-model=A100+1x4c4g,rack=old,zone=b');
    const label = (key: string) => nodes.map(({ metadata }) => metadata.labels[key]);
    expect(label('drydock.dev/rack')).toEqual([...[0, 0, 1, 1, 2, 2, 3, 3].map((i) => `rack-0-${i}`), 'old']);
    expect(label('topology.kubernetes.io/zone')).toEqual([
      ...[0, 0, 0, 0, 1, 1, 1, 1].map((i) => `zone-${i}`),
      'b',
    ]);
    expect(label('nvidia.com/gpu.product')).toEqual([...Array(8).fill('A100'), undefined]);
  });

  it.each([
    ['4 nodes', 'invalid cluster "4 nodes"'],
    ['2x1c1g,racks=3', 'expected a whole number from 1 to 2'],
    ['2x1c1g,rak=a', 'did you mean rack?'],
    ['2x1c1g,gpu-model=T4', 'gpu-model requires GPUs'],
    ['9999999x1c1g', 'expected at most'],
  ])('%s is rejected', (text, message) => expect(() => parseCluster(text)).toThrow(message));
});

describe('the load', () => {
  it('is scaled on the bottleneck resource, without changing run times', () => {
    // 80 GPU seconds on 4 GPUs in 30 seconds are a load of 2/3.
    const { jobs, trace } = read('FILE', table, { load: 1 / 3 });
    expect(jobs.map(({ at, run }) => [at, run])).toEqual([
      [0, 20],
      [20, 30],
      [20, 40],
      [60, 10],
    ]);
    expect(trace.accounting.arrivalScale).toBe(2);
  });

  it('moves departures, and ignores jobs that are too large', () => {
    const { jobs } = read('FILE', 'submit,end,cpu\n0,10,8\n5,9,99\n10,20,8\n', { load: 0.5 });
    expect(jobs.at(-1)).toMatchObject({ at: 20, leaves: 30 });
  });

  it('is not scaled if that is impossible', () => {
    expect(() => read('FILE', 'submit,run\n1,1\n1,2\n', { load: 0.9 })).toThrow('submitted at the same time');
    expect(() => read('FILE', table, { load: 0 })).toThrow('invalid --load "0"');
  });
});

describe('a synthetic trace', () => {
  it.each(['runs=exponential', 'gangs=0.2'])('offers the load that is asked for, with %s', (option) => {
    const trace = generate(`nodes=30,jobs=20000,load=0.8,${option}`);
    expect(offeredLoad(trace).cpu).toBeCloseTo(0.8, 1);
    expect(trace.warnings).toEqual([]);
    expect(new Set(trace.jobs.map(({ pod }) => pod)).size).toBeLessThan(400);
  });

  it('warns if it is too short for load=, and meets --load exactly', () => {
    expect(generate('jobs=100,load=0.9').warnings).toEqual([
      expect.stringContaining('request less than load=0.9'),
    ]);
    expect(generate('nodes=5,load=0.9,arrivals=diurnal').warnings).toEqual([
      expect.stringContaining('mean of a day'),
    ]);
    expect(Math.max(...Object.values(offeredLoad(generate('jobs=100', { load: 0.9 }))))).toBeCloseTo(0.9, 9);
  });

  it('uses --cluster, without selectors that its nodes cannot match', () => {
    const { nodes, jobs } = generate('jobs=200,estimates=exact', { cluster: '3x16c128g' });
    expect(nodes).toHaveLength(3);
    expect(jobs.flatMap(({ pod }) => Object.keys(pod.spec.nodeSelector))).toEqual([]);
    expect(jobs[0].estimateMillis).toBe(jobs[0].runMillis);
  });
});

it('describes a trace', () => {
  expect(describeTrace(read('FILE', `${table}20,1,9,0,,c\n`).trace)).toMatchObject({
    jobs: 5,
    spanSeconds: 30,
    capacity: { cpu: 16, gpu: 4 },
    offeredLoad: { cpu: 210 / 480, gpu: 80 / 120 },
    bottleneck: 'gpu',
    peakDemand: { cpu: 7 / 16, gpu: 3 / 4 },
    tooLarge: 1,
    withoutEstimate: 3,
    longerThanEstimate: 1,
    distributions: {
      runSeconds: { count: 5, min: 1, p50: 20, mean: 20.2, max: 40 },
      estimatePerRun: { count: 2, min: 0.5, max: 2 },
    },
    tenants: [{ name: 'b', jobs: 2, share: 1 }, { name: 'a' }, { name: 'c' }],
  });
});
