/** The process that runs the swarm against a blind set. Its argument is a BlindSearch as JSON. */

import { setEnvironmentData } from 'node:worker_threads';

import { seedsIn } from '../../../sim/runner/seeds.ts';
import { SimulationThread } from '../../../sim/runner/simulation-thread.ts';
import { generateScenario, scopeOf, type SwarmScope } from '../../../sim/search/swarm/scopes.ts';
import { Steering } from '../../../sim/search/swarm/steering.ts';
import { must } from '../../../src/base/assert.ts';
import { cpuSeconds } from '../trial-process.ts';
import { Score, type Outcome } from './score.ts';
import { switchesKey, type Switches } from './switches.ts';

export interface BlindSearch {
  readonly names: readonly string[];
  readonly firstSeed: number;
  readonly cpuSecondsMax: number;
  readonly scope: SwarmScope | undefined;
}

/** A bug may make a run loop forever. Such a run is stopped, and does not count as a failure. */
const runCpuSecondsMax = 60;

const { names, firstSeed, cpuSecondsMax, scope } = JSON.parse(must(process.argv[2])) as BlindSearch;
const enabled = new Int32Array(new SharedArrayBuffer(4 * names.length));
const lastEffects = new Float64Array(new SharedArrayBuffer(8 * names.length));
setEnvironmentData(switchesKey, { names, enabled, lastEffects } satisfies Switches);

const job = { source: { type: 'swarm', ...(scope && { scope }) }, twice: false } as const;
const steering = new Steering(
  seedsIn({ from: firstSeed, to: Infinity, index: 0, of: 1 }),
  (seed) => generateScenario(seed, scope),
  (seed) => scope ?? scopeOf(seed),
);
let thread = new SimulationThread(job);

async function failureOf(seed: number): Promise<string | undefined> {
  const deadline = cpuSeconds() + runCpuSecondsMax;
  let timer: NodeJS.Timeout | undefined;
  const timeout = new Promise<undefined>((resolve) => {
    timer = setInterval(() => cpuSeconds() > deadline && resolve(undefined), 1000);
  });
  try {
    const report = await Promise.race([thread.run(seed), timeout]);
    if (report === undefined) {
      console.log(`seed ${seed} was stopped after ${runCpuSecondsMax} CPU seconds`);
      await thread.terminate();
      thread = new SimulationThread(job);
      return undefined;
    }
    steering.record(seed, report);
    const [violation] = report.violations;
    return violation && `${violation.checker}: ${violation.message.split('\n')[0]}`;
  } catch (error) {
    return String(error);
  } finally {
    clearInterval(timer);
  }
}

async function run(seed: number, bugs: readonly string[]): Promise<Outcome> {
  enabled.set(names.map((name) => Number(bugs.includes(name))));
  lastEffects.fill(0);
  const failure = await failureOf(seed);
  const last = (name: string): number => lastEffects[names.indexOf(name)]!;
  return { failure, reached: bugs.filter((name) => last(name) > 0).toSorted((a, b) => last(b) - last(a)) };
}

const score = new Score(names);
const seeds = { store: 0, cluster: 0 };
while (score.remaining.size > 0 && cpuSeconds() < cpuSecondsMax) {
  const seed = steering.next();
  seeds[scope ?? scopeOf(seed)]++;
  const result = await score.test((bugs) => run(seed, bugs));
  if (result !== undefined) console.log(`${cpuSeconds().toFixed(0)} s, seed ${seed}: ${result}`);
}
await thread.terminate();
for (const [name, runs] of score.remaining)
  console.log(`missed ${name}: took effect in ${runs} passing runs`);
console.log(
  `found ${names.length - score.remaining.size} of ${names.length} in ${seeds.store} store seeds and ${seeds.cluster} cluster seeds`,
);
