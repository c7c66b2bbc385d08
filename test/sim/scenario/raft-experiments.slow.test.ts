import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';
import { parse, stringify } from 'yaml';

import { MetricDistributions } from '../../../sim/checks/metrics/distribution.ts';
import { RunMeters } from '../../../sim/checks/metrics/run-meters.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { recordSimulation } from '../../../sim/scenario/simulation.ts';
import { stepNeedsOf, withDependents } from '../../../sim/scenario/recording/step-needs.ts';
import { simulate, simulateTwice } from '../../../sim/scenario/simulation.ts';
import { engine } from '../engine/engine.ts';

const textOf = (cluster: string, steps: string[] = [], rest = 'duration: 0s') =>
  `name: t\ncluster: {${cluster}}\ntimeline: [${steps.join(', ')}]\nexpect: {}\n${rest}`;

function scenarioOf(text: string) {
  const parsed = parseScenario(text, 't.yaml', () => '');
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

async function run(text: string, seed = 1) {
  const report = await simulate(scenarioOf(text), { seed, engine });
  expect(report.violations).toEqual([]);
  return report;
}

function example(name: string, parameters = {}, changes = {}) {
  const raw = parse(readFileSync(`examples/raft/${name}.yaml`, 'utf8'));
  const given = raw.parameters && { parameters: { ...raw.parameters, ...parameters } };
  return stringify({ ...raw, ...given, ...changes });
}

const basic = 'pre-vote: false, check-quorum: false';

describe('cluster.raft', () => {
  it('does not round an election timeout to the heartbeat interval', async () => {
    const cluster = `store: 3, latency: 1ms, raft: {election-timeout: 151ms..153ms, heartbeat: 75ms, ${basic}}`;
    const waits = [];
    for (let seed = 1; seed <= 8; seed++) {
      const [sent, campaigned] = [[], []];
      const recorder = {
        name: 'recorder',
        factTypes: ['message-sent', 'role-changed'],
        observe: ({ message, role, atMillis }) => {
          if (message?.type === 'MsgHeartbeat') sent.push(atMillis);
          if (role === 'candidate' && atMillis > 500) campaigned.push(atMillis);
        },
      };
      const steps = ['{at: 50ms, campaign: server-1}', '{at: 500ms, cut: server-1}'];
      await simulate(scenarioOf(textOf(cluster, steps)), { seed, engine, recorders: [recorder] });
      const beats = [...new Set(sent.filter((at) => at > 200 && at < 499))];
      expect(beats.at(-1) - beats.at(-2)).toBeCloseTo(75, 1);
      waits.push(campaigned[0] - beats.at(-1) - 1);
    }
    expect(Math.min(...waits)).toBeGreaterThan(150.9);
    expect(Math.max(...waits)).toBeLessThan(153.1);
    expect(new Set(waits.map((millis) => millis.toFixed(1))).size).toBeGreaterThan(4);
  });

  it('serves lease reads without a round trip', async () => {
    const workload = 'workload: {kv: {clients: 3, keys: 1, mix: {put: 0, cas: 0, delete: 0}}}\nduration: 3s';
    const latency = async (isLeased: boolean) => {
      const cluster = `store: 3, latency: 10ms, raft: {lease-reads: ${isLeased}}`;
      const { metrics } = await run(textOf(cluster, ['{at: 200ms, campaign: server-1}'], workload));
      return metrics['read-latency-p50'];
    };
    expect(await latency(true)).toBeLessThan(41);
    expect(await latency(false)).toBeGreaterThan(59);
  });

  it.each([
    ['raft: {election-timeout: 100ms..200ms, heartbeat: 100ms}', 'make `heartbeat` shorter'],
    ['raft: {election-timeout: 200ms..100ms}', 'reversed range'],
    ['raft: {heartbeat: 0s}', 'at least 1ms'],
    ['raft: {election-timeout: 1h}', 'use at most 600s'],
    ['raft: {lease-reads: true, check-quorum: false}', 'needs `check-quorum`'],
    ['raft: {election-timeout: 150ms..155ms, whole-ticks: true}', 'to twice that'],
    ['latency: 8ms..6ms', 'reversed range'],
    ['latency: 3s', 'no connection can be opened'],
    ['latency: {zones: {a: {b: 1ms}}}', 'names the zone a, which has no host'],
  ])('rejects %s', (setting, message) => {
    expect(() => scenarioOf(textOf(`store: 3, ${setting}`))).toThrow(message);
  });

  it.each(['{pre-vote: false}', '{election-timeout: 150ms..155ms}'])(
    'rejects %s for real members',
    (raft) => {
      expect(() => scenarioOf(textOf(`store: 3, raft: ${raft}`, [], 'duration: 0s\nmodes: [real]'))).toThrow(
        'remove `real` from `modes`',
      );
    },
  );
});

describe('the steps of an experiment', () => {
  const cluster = `store: 5, latency: 6ms..8ms, raft: {election-timeout: 2s..3s, heartbeat: 75ms, ${basic}}`;

  it('elect the named members, lose only the named messages, and repeat exactly', async () => {
    const steps = [
      '{at: 1s, campaign: server-2}',
      '{at: 2s, move-leader: server-3}',
      '{at: 3s, drop: {from: server-3, to: server-1, messages: [append], for: 1s}}',
      '{at: +0s, put: server-1}',
    ];
    const report = await simulateTwice(scenarioOf(textOf(cluster, steps)), { seed: 1, engine });
    expect(report).toMatchObject({ verdict: 'passed', metrics: { terms: 2, elections: 1 } });
    expect(report.untested).toBeUndefined();
    expect(report.elections.map(({ leader, cause }) => [leader, cause])).toEqual([
      ['server-2', 'start'],
      ['server-3', 'leader-stepped-down'],
    ]);
    // server-1 responds to its client only when it has the entry.
    expect(report.metrics['write-latency']).toBeGreaterThan(1000);
    expect(report.metrics['write-latency']).toBeLessThan(1150);
  });

  it.each([
    ['campaign: server-2', 'server-2 was the leader already'],
    ['drop: {host: leader, messages: [snapshot]}', 'no such Raft message was sent'],
  ])('report that {%s} had no effect', async (step, reason) => {
    const { untested } = await run(textOf(cluster, ['{at: 1s, campaign: server-2}', `{at: 2s, ${step}}`]));
    expect(untested).toEqual([expect.stringContaining(reason)]);
  });

  it('are removed with the faults on which they depend', async () => {
    const steps = [
      'crash: leader, as: lost',
      'cut: server-2',
      'kill: server-3',
      'restart: lost',
      'heal: all',
    ];
    const timed = [...steps, 'restart: server-3'].map((step) => `{at: +1s, ${step}}`);
    const text = textOf('store: 5', timed);
    const scenario = scenarioOf(text);
    const recording = await recordSimulation(scenario, text, { seed: 1, engine });
    const needs = stepNeedsOf(scenario.timeline, recording.steps);
    const without = (...removed: number[]) => [...withDependents(needs, new Set(removed))];
    expect([without(0), without(1), without(2), without(3)]).toEqual([[0, 3], [1, 4], [2, 5], [3]]);
  });
});

describe('metrics', () => {
  it('count an election that the run ends in', async () => {
    const steps = ['{at: 200ms, campaign: server-1}', '{at: 1s, kill: [server-1, server-2]}'];
    const { metrics, elections, simulatedMillis } = await run(textOf('store: 3', steps));
    expect(elections.at(-1)).toEqual({
      cause: 'leader-stopped',
      startMillis: expect.closeTo(1000, 1),
      durationMillis: expect.closeTo(simulatedMillis - 1000, 1),
    });
    expect(metrics['leaderless-time']).toBe(elections.at(-1).durationMillis);
    expect(metrics['messages:vote']).toBe(2);
  });

  it('count the terms of a member that is cut off, but not as an election', async () => {
    const cluster =
      'store: 3, raft: {election-timeout: 150ms..300ms, heartbeat: 30ms, pre-vote: false, check-quorum: false}';
    const steps = ['{at: 1s, cut: "follower[0]"}', '{at: +2s, heal: all}', '{at: +2s, put: leader}'];
    const causes = new Set();
    for (let seed = 1; seed <= 8; seed++) {
      const { metrics, elections } = await run(textOf(cluster, steps), seed);
      expect(metrics.terms).toBe(elections.at(-1).term);
      expect(metrics.terms).toBeGreaterThan(7);
      expect(metrics['election-time-max']).toBeLessThan(1000);
      expect(Object.keys(metrics).filter((name) => /throughput|gap/.test(name))).toEqual([]);
      for (const { cause } of elections) causes.add(cause);
    }
    expect(causes).toContain('challenge');
  });

  const serviceMetrics = (services) => new RunMeters().measure({ services, raft: 'none' }).fields.metrics;

  it('give a percentile that falls on a failed request the timeout', () => {
    const latency = { meanMillis: 5, percentileMillis: { p50: 4, p99: null }, timeoutMillis: 900 };
    const report = { status: 'measured', service: 'a/x', outages: [], latency };
    expect(serviceMetrics([report])).toMatchObject({ 'latency-p50': 4, 'latency-p99': 900 });
  });

  it('give the worst Service, and no availability to one that never responded', () => {
    const measured = { status: 'measured', availability: 0.5, failures: 3, outagesOmitted: 1 };
    const lasting = (endMillis) => [{ extent: 'full', startMillis: 0, endMillis }];
    const metrics = serviceMetrics([
      { ...measured, service: 'a/x', outages: lasting(7) },
      { ...measured, service: 'a/y', outages: lasting(9) },
      { status: 'never-answered', service: 'a/z' },
    ]);
    expect(metrics).toMatchObject({
      availability: 0,
      'availability:a/x': 50,
      outages: 4,
      'longest-outage': 9,
    });
  });

  it('have distributions over the runs that measured them', () => {
    const distributions = new MetricDistributions();
    for (let terms = 100; terms >= 1; terms--)
      distributions.add({ metrics: { terms, ...(terms === 1 && { commits: 7 }) } });
    expect(distributions.report()).toMatchObject({
      terms: { runs: 100, mean: 50.5, min: 1, p50: 50, p90: 90, p99: 99, max: 100 },
      commits: { runs: 1, mean: 7 },
    });
  });
});

describe('the published experiments', () => {
  it('need over 10 s for an election without randomness', async () => {
    const timing = { timeout: '150ms', heartbeat: '75ms' };
    expect((await run(example('figure-16', { timing }))).metrics['failover-time']).toBeGreaterThan(10_000);
  });

  it('elect the leaders of figure 8, and lose no entry', async () => {
    const { elections, untested } = await run(example('figure-8'));
    expect(elections.map(({ leader, term }) => `${leader} ${term}`).slice(1)).toEqual([
      'server-1 2',
      'server-5 3',
      'server-1 4',
      'server-5 5',
    ]);
    expect(untested).toBeUndefined();
  });

  it.each([
    ['liveness-partial-links', false, false, 'unstable'],
    ['liveness-partial-links', true, false, 'live'],
    ['liveness-partial-links', true, true, 'live'],
    ['liveness-isolated-leader', true, false, 'stuck'],
    ['liveness-isolated-leader', true, true, 'live'],
  ])('%s with PreVote %s and CheckQuorum %s is %s', async (name, preVote, checkQuorum, outcome) => {
    const raft = { 'pre-vote': preVote, 'check-quorum': checkQuorum };
    const { metrics, untested } = await run(example(name, { raft }, { duration: '30s' }));
    expect(untested).toBeUndefined();
    const found = metrics['write-gap'] > 25_000 ? 'stuck' : metrics.elections > 3 ? 'unstable' : 'live';
    expect(found).toBe(outcome);
  });

  it.each([
    [3, 20],
    [5, 40],
    [7, 70],
  ])('commit with %i members after a round trip of %i ms and a sync', async (members, millis) => {
    const { metrics } = await run(example(`commit-latency/${members}-members`, {}, { duration: '5s' }));
    expect(metrics['commit-latency'] / (millis + 0.8)).toBeCloseTo(1, 1);
  });
});
