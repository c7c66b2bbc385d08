/** The process that runs the swarm against a blind set. Its argument is a BlindSearch as JSON. */

import { setEnvironmentData } from 'node:worker_threads';

import { orderSeeds, type SeedRun } from '../../../sim/runner/seed-order.ts';
import { SimulationThread } from '../../../sim/runner/simulation-thread.ts';
import { scopeOf } from '../../../sim/search/swarm/scopes.ts';
import { componentOf, type SwarmSelection } from '../../../sim/search/swarm/component-seeds.ts';
import { must } from '../../../src/base/assert.ts';
import { cpuSeconds } from '../trial-process.ts';
import { Score, type Outcome } from './score.ts';
import { switchesKey, type Switches } from './switches.ts';

export interface BlindSearch {
  readonly names: readonly string[];
  readonly firstSeed: number;
  readonly cpuSecondsMax: number;
  readonly scope: SwarmSelection['scope'];
}

/** A bug may make a run loop forever. Such a run is stopped, and does not count as a failure. */
const runCpuSecondsMax = { store: 60, cluster: 60, component: 15 };
/** Thousands of cheap seeds can repeat one failure, so each component prints only this many that find no bug. */
const repeatsShownMax = 3;

const { names, firstSeed, cpuSecondsMax, scope } = JSON.parse(must(process.argv[2])) as BlindSearch;
const enabled = new Int32Array(new SharedArrayBuffer(4 * names.length));
const lastEffects = new Float64Array(new SharedArrayBuffer(8 * names.length));
setEnvironmentData(switchesKey, { names, enabled, lastEffects } satisfies Switches);

const job = { source: { type: 'swarm', ...(scope && { scope }) }, twice: false } as const;
const order = orderSeeds(job.source, { from: firstSeed, to: Infinity, index: 0, of: 1 });
const scopeOfSeed = (seed: number) =>
  componentOf(job.source, seed) ? 'component' : (scope ?? scopeOf(seed));
let thread = new SimulationThread(job);

async function failureOf({ seed, record }: SeedRun): Promise<string | undefined> {
  const secondsMax = runCpuSecondsMax[scopeOfSeed(seed)];
  const deadline = cpuSeconds() + secondsMax;
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<undefined>((resolve) => {
    timer = setInterval(() => cpuSeconds() > deadline && resolve(undefined), 1000);
  });
  try {
    const report = await Promise.race([thread.run(seed), timeout]);
    record(report);
    if (report === undefined) {
      console.log(`seed ${seed} was stopped after ${secondsMax} CPU seconds`);
      await thread.terminate();
      thread = new SimulationThread(job);
      return undefined;
    }
    const [violation] = report.violations;
    return violation && `${violation.checker}: ${violation.message.split('\n')[0]}`;
  } catch (error) {
    record();
    return String(error);
  } finally {
    clearInterval(timer);
  }
}

async function run(next: SeedRun, bugs: readonly string[]): Promise<Outcome> {
  enabled.set(names.map((name) => Number(bugs.includes(name))));
  lastEffects.fill(0);
  const failure = await failureOf(next);
  const last = (name: string): number => lastEffects[names.indexOf(name)]!;
  return { failure, reached: bugs.filter((name) => last(name) > 0).toSorted((a, b) => last(b) - last(a)) };
}

const score = new Score(names);
const seeds = { store: 0, cluster: 0, component: 0 };
const repeats = new Map<string, number>();
for await (const next of order) {
  if (score.remaining.size === 0 || cpuSeconds() >= cpuSecondsMax) break;
  const { seed } = next;
  const component = componentOf(job.source, seed)?.name;
  seeds[scopeOfSeed(seed)]++;
  const result = await score.test((bugs) => run(next, bugs), component === undefined ? undefined : Infinity);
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
