import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';

import { defaultFaults } from '../../bench/scheduling/replay/faults.ts';
import { replay, type ReplayOptions, type ReplayReport } from '../../bench/scheduling/replay/replay.ts';
import { writeResults } from '../../bench/scheduling/report/results-directory.ts';
import { holm, pairedDifference } from '../../bench/scheduling/statistics/paired-difference.ts';
import { readTraceSource } from '../../bench/scheduling/traces/registry.ts';
import { syntheticDefaults, syntheticTrace } from '../../bench/scheduling/traces/synthetic.ts';
import { checkPolicy } from '../../bench/scheduling/policy-check.ts';
import { loadPolicy } from '../../bench/scheduling/load-policy.ts';
import { leastAllocated } from '../../src/scheduler/policies/least-allocated.ts';
import { mostAllocated } from '../../src/scheduler/policies/most-allocated.ts';
import { policies } from '../../src/scheduler/policies/registry.ts';

const directory = mkdtempSync(join(tmpdir(), 'drydock-bench-'));
afterAll(() => rmSync(directory, { recursive: true }));

const small = { ...syntheticDefaults, nodes: 20, jobs: 400 };

function runReplay(options: Partial<ReplayOptions> = {}, seed = 1): ReplayReport {
  return replay(syntheticTrace(small, seed), { profile: leastAllocated, seed: 1, ...options });
}

function withoutClock({ decisionsPerSecond, ...report }: ReplayReport): unknown {
  expect(decisionsPerSecond).toBeGreaterThan(0);
  return report;
}

describe('replay', () => {
  it('is deterministic for a seed, and differs between seeds', () => {
    expect(withoutClock(runReplay())).toEqual(withoutClock(runReplay()));
    expect(runReplay().decisionHash).not.toBe(runReplay({}, 2).decisionHash);
  });

  it.each(policies)('runs the jobs without overcommitting the cluster, with policy $name', (profile) => {
    const { jobs, samples, metrics } = runReplay({ profile });
    expect(jobs).toHaveLength(small.jobs);
    // One or two jobs fit on no node.
    expect(metrics['not-started']).toBeLessThan(3);
    for (const { submitMillis, startMillis, endMillis } of jobs) {
      if (startMillis === null) continue;
      expect(startMillis).toBeGreaterThanOrEqual(submitMillis);
      expect(endMillis).toBeGreaterThan(startMillis);
    }
    expect(
      Math.max(...samples.map(({ cpuPercent, memoryPercent }) => Math.max(cpuPercent, memoryPercent))),
    ).toBeLessThanOrEqual(100);
    expect(metrics['cpu']).toBeGreaterThan(50);
  });

  it('restarts jobs on failed nodes, which increases completion time', () => {
    const faults = { ...defaultFaults, nodeFailuresPerDay: 20, leaderLossesPerDay: 100 };
    const [baseline, faulty] = [runReplay(), runReplay({ faults })];
    expect(faulty.jobs.reduce((sum, { restarts }) => sum + restarts, 0)).toBeGreaterThan(0);
    expect(faulty.metrics['wasted']).toBeGreaterThan(0);
    expect(faulty.metrics['jct']).toBeGreaterThan(baseline.metrics['jct']!);
    expect(withoutClock(faulty)).toEqual(withoutClock(runReplay({ faults })));
  });

  it('makes the same decisions up to a what-if change', () => {
    const linesOf = (options: Partial<ReplayOptions>): string[] => {
      const lines: string[] = [];
      runReplay({ ...options, write: (line) => lines.push(line) });
      return lines;
    };
    const before = linesOf({});
    const after = linesOf({ change: { atDecision: 200, profile: mostAllocated } });
    const firstDifference = before.findIndex((line, i) => line !== after[i]);
    expect(firstDifference).toBeGreaterThanOrEqual(200);
  });
});

describe('trace readers', () => {
  const read = (format: string, files: Readonly<Record<string, string>>, more = '') => {
    for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
    const [first] = Object.keys(files);
    const path = format === 'azure' ? directory : join(directory, first!);
    const warnings: string[] = [];
    const source = { text: `${format}:${path}${more}`, cluster: '2x8c32g2gpu' };
    const trace = readTraceSource(source, 1, (line) => warnings.push(line));
    const jobs = trace.jobs.map(({ submitMillis, runMillis, podCount, pod, leavesAtMillis }) => ({
      at: submitMillis / 1000,
      run: runMillis / 1000,
      podCount,
      cpu: pod.spec.containers[0]?.resources?.requests?.['cpu'],
      ...(leavesAtMillis !== undefined && { leaves: leavesAtMillis / 1000 }),
    }));
    return { trace, jobs, warnings };
  };

  it('parse each format', () => {
    const at = Date.parse('2017-10-09T07:01:55Z') / 1000;
    expect(
      read('philly', {
        'philly.csv':
          'timestamp,duration,num_gpus,gpu_time,cluster\n2017-10-09 07:01:55,66.0,16,66.0,11cb48\n',
      }).jobs,
    ).toEqual([{ at, run: 66, podCount: 2, cpu: '32000m' }]);
    expect(
      read('swf', { 'log.swf': '; MaxProcs: 128\n 1 10 -1 60 4 -1 -1 -1 -1 -1 -1 1 1 -1 -1 -1 -1 -1\n' })
        .jobs,
    ).toEqual([{ at: 10, run: 60, podCount: 4, cpu: '1000m' }]);
    expect(
      read('csv', { 'mine.csv': 'came,took,cores\n5,7,2.5\n' }, ',submit=came,run=took,cpu=cores').jobs,
    ).toEqual([{ at: 5, run: 7, podCount: 1, cpu: '2500m' }]);
    expect(
      read('alibaba-2020', {
        'pai.csv': 'j,worker,2,Terminated,100.0,160.0,600.0,29.3,50.0,T4\nj,ps,1,Waiting,,,100,1,,\n',
      }).jobs,
    ).toEqual([{ at: 100, run: 60, podCount: 2, cpu: '6000m' }]);
    const head = 'time,type,collection_id,instance_index,resource_request.cpus,resource_request.memory\n';
    expect(
      read('google-v3', {
        'events.csv': `${head}1000000,0,7,0,0.5,0.1\n3000000,3,7,0,0.5,0.1\n9000000,6,7,0,,\n`,
      }).jobs,
    ).toEqual([{ at: 1, run: 6, podCount: 1, cpu: '48000m' }]);
    expect(
      read('azure', {
        'vmType.csv': 'id,vmTypeId,machineId,core,memory\n1,9,0,0.5,0.25\n2,9,1,0.25,0.25\n',
        'vm.csv': 'vmId,tenantId,vmTypeId,priority,starttime,endtime\n3,4,9,0,0.5,1\n',
      }).jobs,
    ).toEqual([{ at: 43_200, run: Infinity, podCount: 1, cpu: '16000m', leaves: 86_400 }]);
  });

  it('report invalid rows, and reject a file that has too many', () => {
    const good = 'a,1,2\n'.repeat(200);
    const mapping = ',submit=at,run=took';
    const { warnings, trace } = read('csv', { 'few.csv': `x,at,took\n${good}b,soon,2\n` }, mapping);
    expect(warnings).toEqual([
      `${join(directory, 'few.csv')}: skipped 1 invalid rows: line 202: at is "soon", not a number`,
    ]);
    expect(trace.sha256).toMatch(/^[0-9a-f]{64}$/);
    expect(() => read('csv', { 'many.csv': 'x,at,took\nb,soon,2\na,1,2\n' }, mapping)).toThrow(
      '1 of 2 rows are invalid',
    );
    expect(() => read('csv', { 'few.csv': 'x\n1\n' }, ',when=x')).toThrow('unknown field when');
    expect(() => readTraceSource({ text: 'nothing' }, 1, () => {})).toThrow(
      'expected synthetic or one of openb:PATH',
    );
  });
});

it('computes paired differences and the Holm correction', () => {
  const [a, b] = [
    [5, 6, 7, 8, 9, 10, 11, 12],
    [4, 5, 6, 7, 8, 9, 10, 11],
  ];
  expect(pairedDifference(a, b)).toEqual({ mean: 1, from: 1, to: 1, p: 2 / 256 });
  expect(pairedDifference([1, 2, 3, 4], [2, 1, 4, 3]).p).toBe(1);
  expect(holm([0.01, 0.04, 0.03])).toEqual([0.03, 0.06, 0.06]);
});

it('writes identical results for identical runs', () => {
  const reports = [runReplay(), runReplay({ profile: mostAllocated })];
  const manifest = {
    command: 'drydock bench replay',
    drydock: '0',
    node: '0',
    trace: 'synthetic',
    nodes: small.nodes,
    jobs: small.jobs,
    policies: ['least-allocated', 'most-allocated'],
    seeds: [1],
    withFaults: false,
  };
  const texts: string[] = [];
  for (const name of ['one', 'two']) {
    writeResults(join(directory, name), manifest, reports);
    texts.push(readFileSync(join(directory, name, 'report.html'), 'utf8'));
  }
  expect(texts[0]).toBe(texts[1]);
  expect(texts[0]).toContain('<svg');
  expect(readFileSync(join(directory, 'one/jobs.parquet')).subarray(0, 4).toString()).toBe('PAR1');
  expect(readFileSync(join(directory, 'one/jobs.csv'), 'utf8').trim().split('\n')).toHaveLength(
    1 + 2 * small.jobs,
  );
});

describe('a policy file', () => {
  const write = async (body: string) => {
    const path = join(directory, `mine-${body.length}.ts`);
    writeFileSync(
      path,
      `export const policy = { name: 'mine', score(pod: any, node: any): number { ${body} } };\n`,
    );
    return loadPolicy(path);
  };

  it('is loaded and replayed', async () => {
    const profile = await write('return node.pods.size > 50 ? 0 : 50;');
    expect(runReplay({ profile }).metrics['not-started']).toBeLessThan(3);
    await expect(loadPolicy('./nowhere.ts')).rejects.toThrow('cannot load policy ./nowhere.ts');
  });

  it('is checked for range, determinism and mutation', async () => {
    const problemsOf = async (body: string): Promise<readonly string[]> => {
      const { plugins } = await write(body);
      return checkPolicy(plugins.find(({ plugin }) => plugin.name === 'mine')!.plugin);
    };
    expect(await problemsOf('return Math.min(100, node.pods.size);')).toEqual([]);
    expect((await problemsOf('return 0.5;'))[0]).toContain(
      'plugin mine returned invalid score 0.5: expected an integer',
    );
    expect(
      (await problemsOf('globalThis.n = (globalThis.n ?? 0) + 1; return globalThis.n % 100;'))[0],
    ).toContain('not deterministic');
    expect((await problemsOf('pod.priority = 7; return 1;'))[0]).toContain('read only');
  });
});
