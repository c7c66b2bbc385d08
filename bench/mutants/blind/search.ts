/** The process that runs the swarm against a blind set. Its argument is a BlindSearch as JSON. */

import { scopeOf } from '../../../sim/swarm/scopes.ts';
import { componentOf, type SwarmSelection } from '../../../sim/swarm/component-seeds.ts';
import { must } from '../../../src/base/assert.ts';
import { cpuSeconds } from '../trial-process.ts';
import { Score, type Outcome } from './score.ts';
import { SwitchedThread } from './switched-thread.ts';
import { orderSeeds } from '../../../sim/swarm/runner/seed-order.ts';
import type { SeedRun } from '../../../sim/runner/sweep.ts';

export interface BlindSearch {
  readonly names: readonly string[];
  readonly firstSeed: number;
  readonly cpuSecondsMax: number;
  readonly scope: SwarmSelection['scope'];
}

const runCpuSecondsMax = { store: 20, cluster: 60, component: 15 };
/** Thousands of cheap seeds can repeat one failure, so each component prints only this many that find no bug. */
const repeatsShownMax = 3;

const { names, firstSeed, cpuSecondsMax, scope } = JSON.parse(must(process.argv[2])) as BlindSearch;
const source = { type: 'swarm', ...(scope && { scope }) } as const;
const order = orderSeeds(source, { from: firstSeed, to: Infinity, index: 0, of: 1 });
const scopeOfSeed = (seed: number) => (componentOf(source, seed) ? 'component' : (scope ?? scopeOf(seed)));
const thread = new SwitchedThread(source, names);

async function run(
  { seed, record }: SeedRun,
  bugs: readonly string[],
  continuation: number,
): Promise<Outcome> {
  const secondsMax = runCpuSecondsMax[scopeOfSeed(seed)];
  const { report, failure, reached } = await thread.run(seed, continuation, bugs, secondsMax);
  record(report);
  const isStopped = report === undefined && failure === undefined;
  return { failure, isStopped, reached: reached.filter((name) => bugs.includes(name)) };
}

const score = new Score(names, cpuSeconds);
const seeds = { store: 0, cluster: 0, component: 0 };
const repeats = new Map<string, number>();
for await (const next of order) {
  if (score.remaining.size === 0 || cpuSeconds() >= cpuSecondsMax) break;
  const { seed } = next;
  const component = componentOf(source, seed)?.name;
  seeds[scopeOfSeed(seed)]++;
  const result = await score.test((bugs, continuation = 0) => run(next, bugs, continuation));
  if (result === undefined) continue;
  if (component !== undefined && !result.startsWith('found')) {
    repeats.set(component, (repeats.get(component) ?? 0) + 1);
    if (repeats.get(component)! > repeatsShownMax) continue;
  }
  console.log(`${cpuSeconds().toFixed(0)} s, ${component ?? scopeOfSeed(seed)} seed ${seed}: ${result}`);
}
for (const [component, count] of repeats) console.log(`${count} failed seeds of ${component} found no bug`);
await thread.terminate();
for (const [name, runs] of score.remaining)
  console.log(`missed ${name}: took effect in ${runs} passing runs`);
console.log(
  `found ${names.length - score.remaining.size} of ${names.length} in ${seeds.store} store, ${seeds.cluster} cluster and ${seeds.component} component seeds`,
);
