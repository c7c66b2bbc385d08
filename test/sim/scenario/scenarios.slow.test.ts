import { readFileSync, readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import type { Scenario } from '../../../sim/scenario/scenario.ts';
import { simulate, simulateTwice } from '../../../sim/scenario/simulation.ts';
import type { SimulationOptions } from '../../../sim/scenario/simulation-options.ts';
import type { SimulationReport } from '../../../sim/scenario/report.ts';
import type { StoreConnection } from '../../../sim/scenario/workloads/kv-workload.ts';
import { AssertionError } from '../../../src/base/assert.ts';
import { oneOf, shareOf } from '../../thorough.ts';
import { engine, slowEngine } from '../engine/engine.ts';
import { changed, losePuts, repeatReads, skipEvents } from '../checks/faulty-clients.ts';
import { readScenario } from '../../../sim/runner/source.ts';

/**
 * The seeds with which each shipped scenario runs, and the faults and probes that each of these runs must reach. If a change
 * of the trace makes a run miss its situation, choose another seed or retune the scenario.
 */
const cases: Readonly<Record<string, { seeds: readonly number[]; reaches: readonly string[] }>> = {
  'address-changes.yaml': { seeds: [1], reaches: ['crash', 'kill'] },
  'agent-loss.yaml': { seeds: [1], reaches: ['packet-cut', 'connection-timed-out', 'crash', 'kill'] },
  'agent-repairs.yaml': { seeds: [1], reaches: ['kill'] },
  'api-races.yaml': { seeds: [1], reaches: ['crash', 'kill', 'pause', 'leader-stepped-down'] },
  'asymmetric-flap.yaml': { seeds: [1], reaches: ['packet-cut'] },
  'bad-disk.yaml': { seeds: [1], reaches: ['sync-slow', 'disk-full'] },
  'brief-outages.yaml': { seeds: [1], reaches: ['kill', 'pause', 'snapshot-installed', 'log-tail-replaced'] },
  'byzantine-switch.yaml': { seeds: [1], reaches: ['packet-cut'] },
  'compaction-crash.yaml': { seeds: [1], reaches: ['crash-at-point', 'watch-resumed-behind-compaction'] },
  'controller-crash.yaml': { seeds: [2], reaches: ['crash-at-point', 'pause', 'leader-stepped-down'] },
  'deaf-follower.yaml': { seeds: [1], reaches: ['packet-cut'] },
  'defrag-crash.yaml': { seeds: [1], reaches: ['crash-at-event', 'crash-at-point', 'write-lost'] },
  'disk-full-at-leader.yaml': { seeds: [1], reaches: ['disk-full'] },
  'host-failover.yaml': { seeds: [1], reaches: ['crash-silent', 'node-suspected', 'lease-taken-over'] },
  'host-reboot.yaml': { seeds: [1], reaches: ['crash-silent', 'connection-forgotten', 'restarted-from-log'] },
  'hung-disk.yaml': { seeds: [1], reaches: ['disk-stalled'] },
  'inconsistent-revision.yaml': { seeds: [1], reaches: ['crash-at-point', 'snapshot-installed'] },
  'job-disruptions.yaml': { seeds: [1], reaches: ['kill', 'crash'] },
  'join-under-faults.yaml': { seeds: [1], reaches: ['crash'] },
  'leader-crash.yaml': { seeds: [7], reaches: ['crash', 'packet-cut', 'leader-stepped-down'] },
  'leader-partition.yaml': { seeds: [1], reaches: ['leader-stepped-down', 'log-tail-replaced'] },
  'lossy-link.yaml': { seeds: [1], reaches: ['packet-lost', 'leader-stepped-down'] },
  'lost-disk.yaml': { seeds: [1], reaches: ['disk-wiped'] },
  'maintenance.yaml': { seeds: [1], reaches: ['disk-full'] },
  'membership-across-terms.yaml': {
    seeds: [1],
    reaches: ['crash-at-point', 'snapshot-installed', 'leader-stepped-down'],
  },
  'power-loss.yaml': { seeds: [1], reaches: ['name-lost', 'write-lost', 'snapshot-installed'] },
  'relist-herd.yaml': { seeds: [1], reaches: ['kill', 'restarted-from-log'] },
  'rolling-restart.yaml': { seeds: [1, 5], reaches: ['kill', 'crash', 'snapshot-installed'] },
  'rolling-upgrade.yaml': { seeds: [1], reaches: ['release-changed', 'version-raised'] },
  'rollout-failover.yaml': { seeds: [1], reaches: ['crash', 'packet-cut'] },
  'single-node-lost-write.yaml': { seeds: [1], reaches: ['crash-at-point', 'crash-at-event', 'sync-error'] },
  'slow-fsync-leader.yaml': { seeds: [1], reaches: ['disk-stalled', 'sync-slow'] },
  'split-brain-node.yaml': { seeds: [1], reaches: ['packet-cut', 'connection-timed-out'] },
  'stale-statefulset.yaml': { seeds: [1], reaches: ['packet-cut', 'crash', 'leader-stepped-down'] },
  'statefulset-disruptions.yaml': { seeds: [1], reaches: ['kill'] },
  'unreachable-nodes.yaml': { seeds: [1], reaches: ['packet-cut', 'crash-silent'] },
  'volumes-crash.yaml': { seeds: [1], reaches: ['crash-at-point', 'pause', 'packet-cut'] },
  'watch-time-travel.yaml': { seeds: [1], reaches: ['snapshot-installed', 'watch-resumed'] },
  'wrong-clock.yaml': { seeds: [1], reaches: ['clock-jump'] },
  'zombie-leader.yaml': {
    seeds: [7],
    reaches: ['pause', 'clock-jump', 'leader-stepped-down', 'log-tail-replaced'],
  },
  'zone-outage.yaml': { seeds: [1], reaches: ['crash'] },
};

/** A sample has one of these. Other scenarios and test/sim/swarm/swarm.slow.test.ts have the same faults. */
const longest = ['api-races.yaml', 'agent-loss.yaml', 'relist-herd.yaml', 'rolling-restart.yaml'];

const directory = 'scenarios';
const readFile = (path: string): string => readFileSync(`${directory}/${path}`, 'utf8');

function parse(text: string, file: string): Scenario {
  const parsed = parseScenario(text, file, readFile);
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

/** A short run of a store with clients and no faults. */
const store = parse(
  `
name: store
cluster: {servers: 3, agents: 0, timing: fast-failover}
workload: {kv: {clients: 3, keys: 2, watchers: 1}}
expect: {always: [no-lost-ack, linearizable, watch-gap-free]}
duration: 4s
`,
  'store.yaml',
);

function run(scenario: Scenario, options: Partial<SimulationOptions> = {}): Promise<SimulationReport> {
  return simulate(scenario, { seed: 1, engine, ...options });
}

describe('every scenario', () => {
  const files = readdirSync(directory).filter((name) => name.endsWith('.yaml'));

  it('has seeds in this file', () => expect(files.toSorted()).toEqual(Object.keys(cases)));

  const scenarios = files.map((file) => ({ file, scenario: parse(readFile(file), file) }));
  const met = new Set<string>();
  const firsts = scenarios.filter(({ scenario }) => {
    const known = met.size;
    for (const part of featuresOf(scenario)) met.add(part);
    return met.size > known;
  });
  const runTwice = new Set(shareOf(firsts, 5).map(({ file }) => file));
  for (const { file, scenario } of scenarios) {
    if (longest.includes(file) && !oneOf(longest).includes(file)) continue;
    const twice = runTwice.has(file);
    for (const seed of cases[file]?.seeds ?? []) {
      it(`${file} passes with seed ${seed}${twice ? ', deterministically' : ''}`, async () => {
        const report = await (twice ? simulateTwice : simulate)(scenario, { seed, engine });
        expect(report).toMatchObject({ verdict: 'passed', violations: [] });
        expect(report.untested).toBeUndefined();
        expect(Object.keys({ ...report.faults, ...report.probes })).toEqual(
          expect.arrayContaining(cases[file].reaches),
        );
      });
    }
  }
});

/**
 * Returns the features of a scenario that could cause nondeterminism. The first scenario with each feature
 * runs twice.
 */
function featuresOf({ cluster, workload, timeline }: Scenario): readonly string[] {
  const hosts = cluster.agents === undefined ? 'members' : 'servers';
  const actions = timeline.flatMap(({ action, value }) => [
    action.name,
    ...Object.keys(typeof value === 'object' ? (value ?? {}) : {}).map((key) => `${action.name}.${key}`),
  ]);
  return [hosts, ...Object.keys(workload), ...actions];
}

it.each([
  ['docs/reference/scenarios.md', directory],
  ['docs/reference/managed-clusters.md', '.'],
])('the example in %s passes and is complete', async (page, base) => {
  const [, text] = /```yaml\n(name: .*?)```/s.exec(readFileSync(page, 'utf8'))!;
  const { violations, untested } = await simulate(readScenario(text, page, base), { seed: 1, engine });
  expect([violations, untested]).toEqual([[], undefined]);
});

it('lost-disk.yaml wipes a disk within the limits of the atlas', async () => {
  const { faults } = await run(parse(readFile('lost-disk.yaml'), 'lost-disk.yaml'), { seed: 2 });
  expect(faults).toMatchObject({ 'disk-wiped': 1 });
});

describe('a run', () => {
  it('depends only on its seed, however microtasks are drained', async () => {
    const report = await run(store);
    // The run lasts 4 s, and then until the cluster has been quiet for 3 s since its bootstrap.
    expect(report).toMatchObject({ verdict: 'passed', simulatedMillis: 4500 });
    expect(await run(store, { engine: slowEngine })).toEqual(report);
    expect((await run(store, { seed: 2 })).traceHash).not.toBe(report.traceHash);
  });

  it('reports where two runs of a seed diverge', async () => {
    // The counter is shared by both runs, so only the first run reaches 100.
    let reads = 0;
    const storeClient = (etcd: StoreConnection): StoreConnection =>
      changed(etcd, {
        range: async (request) => {
          if (++reads === 100) await etcd.range(request);
          return await etcd.range(request);
        },
      });
    const { verdict, violations } = await simulateTwice(store, { seed: 1, engine, storeClient });
    expect(verdict).toBe('failed');
    expect(violations).toEqual([
      {
        checker: 'determinism',
        atMillis: expect.any(Number) as number,
        message: expect.stringMatching(
          /^two runs of the seed diverge at event \d+: .*" of (client|server)-\d/,
        ) as string,
      },
    ]);
  });

  it('detects a write that was acknowledged but never sent', async () => {
    const { verdict, violations } = await run(store, { storeClient: losePuts });
    expect(verdict).toBe('failed');
    expect(violations[0]).toMatchObject({
      checker: 'no-lost-ack',
      where: expect.stringMatching(/^client-\d/) as string,
      message: expect.stringContaining('but that revision has no') as string,
    });
    expect(violations[0]!.atMillis).toBeGreaterThan(0);
  });

  it('detects stale reads', async () => {
    const { violations } = await run(store, { storeClient: repeatReads });
    expect(violations.map(({ checker }) => checker)).toEqual(['linearizable']);
    expect(violations[0]!.message).toContain('before it began');
  });

  it('detects a watch with a gap', async () => {
    const { violations } = await run(store, { storeClient: skipEvents });
    expect(violations[0]).toMatchObject({
      checker: 'watch-gap-free',
      where: expect.stringMatching(/^watcher-1\./) as string,
    });
  });

  it('reports the host and time of a failed assertion, and skips the final expectations', async () => {
    const withPods: Scenario = {
      ...store,
      expect: { ...store.expect, finally: [{ type: 'pods-running', options: { count: 1 }, staysMillis: 0 }] },
    };
    const { verdict, violations } = await run(withPods, { storeClient: failTenthRead });
    expect(verdict).toBe('failed');
    expect(violations).toEqual([
      {
        checker: 'assertion',
        where: expect.stringMatching(/^client-\d$/) as string,
        atMillis: expect.any(Number) as number,
        message: expect.stringContaining('planted') as string,
      },
    ]);
  });

  it('checks the final expectations of a completed run', async () => {
    const withPods: Scenario = {
      ...store,
      expect: {
        ...store.expect,
        finally: [{ type: 'pods-running', options: { count: 1 }, staysMillis: 0 }],
        withinMillis: 500,
      },
    };
    const { violations, simulatedMillis } = await run(withPods);
    expect(violations).toEqual([
      { checker: 'pods-running', atMillis: simulatedMillis, message: '0 of 1 pods are running' },
    ]);
  });
});

/** Makes the tenth read throw an AssertionError. */
function failTenthRead(etcd: StoreConnection): StoreConnection {
  let reads = 0;
  return changed(etcd, {
    range: (request) => {
      if (++reads === 10) throw new AssertionError('planted');
      return etcd.range(request);
    },
  });
}
