/** The process that searches for mutated conditions. Its standard input is a ConditionSearch as JSON. */

import { json } from 'node:stream/consumers';

import { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { selectComponents } from '../../../sim/swarm/component-seeds.ts';
import { SwitchedThread } from '../blind/switched-thread.ts';
import { cpuSeconds } from '../trial-process.ts';

export interface ConditionSearch {
  readonly names: readonly string[];
  readonly component: string;
  readonly firstSeed: number;
  readonly cpuSecondsMax: number;
}

/** The share of the time that goes to finding the seeds in which each mutant would change a decision. */
const surveyShare = 0.3;
const mutantCpuSecondsMax = 2;
const mutantSeedsMax = 30;
const runCpuSecondsMax = 5;

const { names, component, firstSeed, cpuSecondsMax } = (await json(process.stdin)) as ConditionSearch;
const source = { type: 'swarm', scope: 'component', component } as const;
selectComponents(source);
const thread = new SwitchedThread(source, names);

const seedsOf = new Map(names.map((name) => [name, [] as number[]]));
const hashes = new Map<number, string>();
for (let seed = firstSeed; cpuSeconds() < surveyShare * cpuSecondsMax; seed++) {
  const { report, failure, reached } = await thread.run(seed, 0, [], runCpuSecondsMax);
  if (report === undefined || failure !== undefined) {
    console.log(`seed ${seed} does not pass without a mutant: ${failure ?? 'it was stopped'}`);
    continue;
  }
  hashes.set(seed, report.traceHash);
  for (const name of reached) seedsOf.get(name)!.push(seed);
}

async function search(name: string): Promise<string> {
  const seeds = seedsOf.get(name)!.slice(0, mutantSeedsMax);
  if (seeds.length === 0) return 'never ran';
  if (cpuSeconds() > cpuSecondsMax) return 'not searched';
  const deadline = cpuSeconds() + mutantCpuSecondsMax;
  let result = 'survived with the same trace';
  for (const seed of seeds) {
    const { report, failure } = await thread.run(seed, 0, [name], runCpuSecondsMax);
    if (failure !== undefined) return 'detected';
    if (report === undefined) return 'timed out';
    if (report.traceHash !== hashes.get(seed)) result = 'survived';
    if (cpuSeconds() > deadline) break;
  }
  return result;
}

const counts = new Map<string, number>();
// The order is random, so that a short budget gives a fair sample.
const random = new RandomStream(`${firstSeed}`);
for (const remaining = [...names]; remaining.length > 0;) {
  const name = remaining.splice(random.integer(remaining.length), 1)[0]!;
  const result = await search(name);
  counts.set(result, (counts.get(result) ?? 0) + 1);
  if (result !== 'detected' && result !== 'not searched')
    console.log(`${result}: ${name} (${seedsOf.get(name)!.length} seeds)`);
}
await thread.terminate();
const summary = [...counts].map(([result, count]) => `${count} ${result}`).join(', ');
console.log(`${names.length} mutants and ${hashes.size} passing seeds: ${summary}`);
