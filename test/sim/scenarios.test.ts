import { readFileSync, readdirSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { parseScenario } from '../../sim/scenario/parse-scenario.ts';
import type { Scenario } from '../../sim/scenario/scenario.ts';
import {
  simulate,
  simulateTwice,
  type SimulationOptions,
  type SimulationReport,
} from '../../sim/scenario/simulation.ts';
import type { StoreConnection } from '../../sim/workloads/kv-workload.ts';
import { AssertionError } from '../../src/base/assert.ts';
import { shareOf } from '../thorough.ts';
import { engine, slowEngine } from './engine.ts';
import { changed, losePuts, repeatReads, skipEvents } from './lying-clients.ts';

/**
 * Every scenario that is shipped, with seeds that once found something. What they found is in the history of
 * src/wal/durable-directory.ts and sim/checkers/leader-completeness.ts, for example.
 */
const seedsOf: Readonly<Record<string, readonly number[]>> = {
  'agent-loss.yaml': [1],
  'api-races.yaml': [1],
  'asymmetric-flap.yaml': [1],
  'bad-disk.yaml': [1],
  'brief-outages.yaml': [1],
  'byzantine-switch.yaml': [1],
  'compaction-crash.yaml': [1],
  'controller-crash.yaml': [1],
  'deaf-follower.yaml': [1],
  'defrag-crash.yaml': [1],
  'disk-full-at-leader.yaml': [1],
  'host-reboot.yaml': [1],
  'inconsistent-revision.yaml': [1],
  'leader-crash.yaml': [7],
  'leader-partition.yaml': [1],
  'lossy-link.yaml': [1],
  'lost-disk.yaml': [1],
  'maintenance.yaml': [1],
  'membership-across-terms.yaml': [1],
  'power-loss.yaml': [6],
  'relist-herd.yaml': [1],
  'rolling-restart.yaml': [1, 5],
  'rolling-upgrade.yaml': [1],
  'single-node-lost-write.yaml': [1],
  'slow-fsync-leader.yaml': [1],
  'split-brain-node.yaml': [1],
  'stale-statefulset.yaml': [1],
  'volumes-crash.yaml': [1, 34],
  'watch-time-travel.yaml': [1],
  'zombie-leader.yaml': [7],
};

const folder = 'scenarios';
const readFile = (path: string): string => readFileSync(`${folder}/${path}`, 'utf8');

function parse(text: string, file: string): Scenario {
  const parsed = parseScenario(text, file, readFile);
  if (!parsed.ok) throw new Error(parsed.error.join('\n'));
  return parsed.value;
}

/** Some seconds of a store with clients, nothing more. */
const store = parse(
  `
name: store
cluster: {servers: 3, agents: 0}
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
  const files = readdirSync(folder).filter((name) => name.endsWith('.yaml'));

  it('has seeds here', () => expect(files.toSorted()).toEqual(Object.keys(seedsOf)));

  const stories = files.map((file) => ({ file, scenario: parse(readFile(file), file) }));
  const met = new Set<string>();
  const firsts = stories.filter(({ scenario }) => {
    const known = met.size;
    for (const part of partsOf(scenario)) met.add(part);
    return met.size > known;
  });
  const playedTwice = new Set(shareOf(firsts, 5).map(({ file }) => file));
  for (const { file, scenario } of stories) {
    const twice = playedTwice.has(file);
    for (const seed of seedsOf[file] ?? []) {
      it(
        `${file} holds with seed ${seed}${twice ? ', twice the same' : ''}`,
        { timeout: 60_000 },
        async () => {
          const report = await (twice ? simulateTwice : simulate)(scenario, { seed, engine });
          expect(report).toMatchObject({ verdict: 'passed', violations: [] });
        },
      );
    }
  }
});

/** What a story is made of, each of which could make two runs of a seed differ: the first story of each is played twice. */
function partsOf({ cluster, workload, timeline }: Scenario): readonly string[] {
  const hosts = cluster.agents === undefined ? 'members' : 'servers';
  const actions = timeline.flatMap(({ action, value }) => [
    action.name,
    ...Object.keys(typeof value === 'object' ? (value ?? {}) : {}).map((key) => `${action.name}.${key}`),
  ]);
  return [hosts, ...Object.keys(workload), ...actions];
}

it('lost-disk.yaml wipes a disk within the limits of the atlas', async () => {
  const { faults } = await run(parse(readFile('lost-disk.yaml'), 'lost-disk.yaml'), { seed: 2 });
  expect(faults).toMatchObject({ 'disk-wiped': 1 });
});

describe('a run', () => {
  it('follows from its seed alone, whatever drains the microtasks', async () => {
    const report = await run(store);
    expect(report).toMatchObject({ verdict: 'passed', simulatedMillis: expect.closeTo(4000, -1) as number });
    expect(await run(store, { engine: slowEngine })).toEqual(report);
    expect((await run(store, { seed: 2 })).traceHash).not.toBe(report.traceHash);
  });

  it('tells where two runs of a seed part', async () => {
    // It lives longer than a run: the first one alone comes to a hundred.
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
          /^two runs of the seed part at event \d+: .*" of (client|server)-\d/,
        ) as string,
      },
    ]);
  });

  it('finds a write that was acknowledged and never sent', async () => {
    const { verdict, violations } = await run(store, { storeClient: losePuts });
    expect(verdict).toBe('failed');
    expect(violations[0]).toMatchObject({
      checker: 'no-lost-ack',
      where: expect.stringMatching(/^client-\d/) as string,
      message: expect.stringContaining('which does not hold it') as string,
    });
    expect(violations[0]!.atMillis).toBeGreaterThan(0);
  });

  it('finds reads from the past', async () => {
    const { violations } = await run(store, { storeClient: repeatReads });
    expect(violations.map(({ checker }) => checker)).toEqual(['linearizable']);
    expect(violations[0]!.message).toContain('before it began');
  });

  it('finds a watch with a gap', async () => {
    const { violations } = await run(store, { storeClient: skipEvents });
    expect(violations[0]).toMatchObject({
      checker: 'watch-gap-free',
      where: expect.stringMatching(/^watcher-1\./) as string,
    });
  });

  it('names the host and the time of a failed assertion, and says nothing of what it did not reach', async () => {
    const withPods: Scenario = {
      ...store,
      expect: { ...store.expect, finally: [{ type: 'pods-running', options: { count: 1 } }] },
    };
    const { verdict, violations } = await run(withPods, { storeClient: breakDown });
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

  it('judges the final expectations of a run that came to its end', async () => {
    const withPods: Scenario = {
      ...store,
      expect: {
        ...store.expect,
        finally: [{ type: 'pods-running', options: { count: 1 } }],
        withinMillis: 500,
      },
    };
    const { violations, simulatedMillis } = await run(withPods);
    expect(violations).toEqual([
      { checker: 'pods-running', atMillis: simulatedMillis, message: '0 pods run of 1 wanted' },
    ]);
  });
});

/** The tenth read finds a bug. */
function breakDown(etcd: StoreConnection): StoreConnection {
  let reads = 0;
  return changed(etcd, {
    range: (request) => {
      if (++reads === 10) throw new AssertionError('planted');
      return etcd.range(request);
    },
  });
}
