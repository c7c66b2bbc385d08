import { describe, expect, it } from 'vitest';

import { replay } from '../../bench/scheduling/replay/replay.ts';
import { readTraceSource } from '../../bench/scheduling/traces/registry.ts';
import { kubeDefault } from '../../src/scheduler/policies/kube-default.ts';
import { writeFile } from './traces/files.ts';

function run(text, cluster) {
  const warnings = [];
  const trace = readTraceSource({ text, cluster }, 1, (line) => warnings.push(line));
  return { trace, warnings, ...replay(trace, { profile: kubeDefault, seed: 1 }) };
}

const tableOf = (row, options = '') =>
  writeFile(`service,${Object.keys(row)}\nweb,${Object.values(row)}\n`) + options;
const runRow = (row, cluster = '4x4c16g', options = '') => run(tableOf(row, options), cluster);

/** Returns the number of replicas that run at each of the times. */
const replicasAt = ({ jobs }, ...seconds) =>
  seconds.map(
    (at) =>
      jobs
        .flatMap(({ runs = [] }) => runs)
        .filter((one) => one.startMillis <= 1000 * at && 1000 * at < one.endMillis).length,
  );

describe('a service in a replay', () => {
  it("scales up at the autoscaler's rate, and down after its window", () => {
    const report = runRow({ replicas: 2, cpu: 1, 'cpu-limit': 4, max: 20, target: 50, demand: '1|6|1|1' });
    expect(replicasAt(report, 299, 316, 331, 600, 880, 920)).toEqual([2, 4, 8, 12, 12, 2]);
  });

  it.each([
    ['Deployment', 'in any order', false],
    ['StatefulSet', 'by their ordinals', true],
  ])('deletes the equally old replicas of a %s %s', (kind, _, isOrdered) => {
    const row = { replicas: 12, cpu: 3, max: 12, target: 100, demand: '36|18|18|18' };
    const items = runRow(row, '12x4c16g').trace.manifests;
    const file = writeFile(
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items }).replaceAll('Deployment', kind),
    );
    const stays = run(file, '12x4c16g').jobs.map(({ runs }) => runs[0].endMillis === 1_200_000);
    expect(stays.filter(Boolean)).toHaveLength(6);
    expect(stays.slice(0, 6).every(Boolean)).toBe(isOrdered);
  });

  it('has unserved demand while its node is full', () => {
    const { metrics } = runRow({ replicas: 1, demand: '2|6' }, '1x4c16g', ',burst=8');
    expect(metrics).toMatchObject({ unserved: 25, overload: 50, 'node-hours': 1 / 6 });
  });

  it('rolls out within its surge, and serves only when ready', () => {
    const report = runRow({ replicas: 4, demand: 1, rollouts: '1m', 'ready-after': '30s' });
    expect(replicasAt(report, 59, 61, 91, 200)).toEqual([4, 5, 5, 4]);
    expect(report.jobs.map(({ submitMillis }) => submitMillis / 1000)).toEqual([0, 0, 0, 0, 60, 60, 90, 90]);
    expect(report.metrics.unserved).toBe(0);
  });

  it('stalls a rollout that has no room for its surge', () => {
    const { jobs } = runRow({ replicas: 2, cpu: 3, rollouts: '1m' }, '2x4c16g');
    expect(jobs.map(({ startMillis }) => startMillis)).toEqual([0, 0, null]);
  });

  it('starts and stops the nodes of a pool', () => {
    const row = { replicas: 1, cpu: 3, max: 3, target: 100, demand: '3|9|9|1|1|1|1|1|1|1|1|1' };
    const { metrics } = runRow(row, '3x4c16g,min=1,start-delay=1m,idle=1m');
    expect(metrics['node-hours']).toBeGreaterThan(1.3);
    expect(metrics['node-hours']).toBeLessThan(1.7);
    expect(metrics.unserved).toBeGreaterThan(0);
  });

  it('gives the same run from the manifests of the generator', () => {
    const generated = run('synthetic,services=6,duration=30m', '4x8c32g,zones=2');
    const file = writeFile(
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items: generated.trace.manifests }),
    );
    expect(run(`${file},duration=30m`, '4x8c32g,zones=2').decisionHash).toBe(generated.decisionHash);
    expect(generated.jobs.length).toBeGreaterThan(generated.trace.jobs.length);
    expect(generated.warnings).toEqual([]);
    expect(Object.keys(generated.metrics)).toEqual(
      expect.arrayContaining(['preferences', 'skew', 'node-loss', 'traffic-in-node']),
    );
  });

  it.each([
    ['its demand has "many"', { replicas: 1, demand: 'many' }],
    ['not a duration', { replicas: 1, rollouts: 'noon' }],
    ['1 <= min <= max', { replicas: 1, min: 3, max: 2 }],
    ['node or zone', { replicas: 1, spread: 'rack' }],
    ['names db', { replicas: 1, affinity: 'db' }],
  ])('is rejected: %s', (error, row) => {
    expect(() => runRow(row)).toThrow(error);
  });
});

it("spreads the pods of a table's application, and measures them under a built-in policy", () => {
  // The first job leaves one node emptier than the others for every replica.
  const rows = ['big,0,900,3,3', ...Array.from({ length: 4 }, () => 'web,1,900,100m,1')];
  const { metrics } = run(
    `${writeFile(`app,submit,run,cpu,pods\n${rows.join('\n')}\n`)},labels=app`,
    '4x4c16g',
  );
  expect(metrics['node-loss']).toBeLessThan(50);
});

describe("the scores of a dump's Kubernetes version", () => {
  it.each([
    ['v1.34.3', 'even'],
    ['v1.36.0', 'uneven'],
  ])('balance resources as %s does', (kubeletVersion, expected) => {
    const allocatable = { cpu: '8', memory: '8Gi', pods: '110' };
    const node = (name) => ({
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name },
      status: { allocatable, nodeInfo: { kubeletVersion } },
    });
    const pod = (name, cpu, memory, nodeName) => ({
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { name, creationTimestamp: `2026-01-01T00:00:0${nodeName ? 0 : 1}Z` },
      spec: { nodeName, containers: [{ name: 'c', image: 'i', resources: { requests: { cpu, memory } } }] },
    });
    const items = [
      node('even'),
      node('uneven'),
      pod('a', '2', '2Gi', 'even'),
      pod('b', '4', '1Mi', 'uneven'),
      pod('c', '1m', '1Gi'),
    ];
    const text = `${writeFile(JSON.stringify({ kind: 'List', items }))},placement=keep`;
    const lines = [];
    replay(
      readTraceSource({ text }, 1, () => {}),
      { profile: kubeDefault, seed: 1, write: (line) => lines.push(line) },
    );
    expect(JSON.parse(lines.at(-1))).toMatchObject({ pod: 'default/c', node: expected });
  });
});
