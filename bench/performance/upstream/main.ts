/** `npm run bench -- upstream` runs the same scenarios with drydock's components and with Kubernetes' own. */

import { join } from 'node:path';

import { Command } from 'commander';

import { tuneEngineForGuests } from '../../../sim/runner/engine-tuning.ts';
import type { ReplaceFlags } from '../../../sim/runner/replace-flags.ts';
import { runTimedSimulation } from '../../../sim/runner/scenario-run.ts';
import { parseSeeds, seedsIn } from '../../../sim/runner/seeds.ts';
import { packageDirectory } from '../../../src/host/program.ts';
import { runAndExit } from '../report.ts';
import { compareFinalStates } from './final-state.ts';
import { explain, upstreamBugs } from './known-differences.ts';
import { StoredRuns, type StoredRun } from './stored-runs.ts';
import { loadRawScenario, loadScenario } from '../../../sim/runner/source.ts';
import { scenarioSourceOf, selectSource } from '../../../sim/dispatch/source.ts';

interface Options extends ReplaceFlags {
  readonly seeds: string;
  readonly results: string;
  readonly resume?: boolean;
  readonly findings?: boolean;
}

const program = new Command('npm run bench -- upstream')
  .description("compare the verdicts and final states of swarm seeds with those of Kubernetes' own code")
  .option('--seeds <from..to>', 'cluster seeds of the swarm', '1..200')
  .option('--replace <components>', 'components to replace', 'workloads,scheduler')
  .option('--with <program>', 'program that replaces them (default: examples/upstream-controllers)')
  .option(
    '--results <directory>',
    'where to store the log, changes and final state of each run',
    'bench/results/upstream',
  )
  .option('--resume', 'use the stored result of each run whose scenario is unchanged')
  .option(
    '--findings',
    'first check that each scenario in examples/upstream-controllers/findings shows its bug',
  )
  .addHelpText(
    'after',
    '\nIt fails if a violation is not a known difference. Other differences of state are only printed.',
  );

async function checkFindings(flags: ReplaceFlags): Promise<void> {
  for (const [name, symptom] of Object.entries(upstreamBugs)) {
    const file = join(packageDirectory, 'examples/upstream-controllers/findings', `${name}.yaml`);
    const { violations } = await runTimedSimulation(
      loadScenario(scenarioSourceOf(selectSource(file, flags)), 1),
      { seed: 1 },
    );
    const message = violations[0]?.message ?? 'no violation';
    if (!symptom.test(message)) throw new Error(`${file} no longer shows its bug: ${message}`);
    console.log(`${name}: ${message}`);
  }
}

class Totals {
  readonly counts = {
    seeds: 0,
    'with equal verdicts': 0,
    'applications compared': 0,
    'applications skipped': 0,
    'CPU s for drydock': 0,
    'CPU s for upstream': 0,
  };
  readonly seedsByCause = new Map<string, Set<number>>();

  /** Prints and counts the differences of one seed. */
  add(seed: number, ours: StoredRun, upstream: StoredRun): void {
    const { counts } = this;
    const record = (cause: string, symptom: string): void => {
      this.seedsByCause.getOrInsertComputed(cause, () => new Set<number>()).add(seed);
      console.log(`  ${cause}: ${symptom}`);
    };
    console.log(`seed ${seed}: drydock ${ours.report.verdict}, upstream ${upstream.report.verdict}`);
    counts.seeds++;
    counts['with equal verdicts'] += Number(ours.report.verdict === upstream.report.verdict);
    counts['CPU s for drydock'] += ours.cpuSeconds;
    counts['CPU s for upstream'] += upstream.cpuSeconds;
    for (const { checker, message } of ours.report.violations)
      record(unknownViolation, `drydock: ${checker}: ${message}`);
    for (const { checker, message } of upstream.report.violations)
      record(explain(message) ?? unknownViolation, `${checker}: ${message}`);
    if ([ours, upstream].some(({ report }) => report.checkers['cluster-converges'] !== 'held')) return;
    const { compared, skipped, differences } = compareFinalStates(ours, upstream);
    counts['applications compared'] += compared;
    counts['applications skipped'] += skipped;
    for (const one of differences) {
      const symptom = `${one.path} of ${one.group}: ${one.ours} -> ${one.upstream}`;
      record(explain(symptom) ?? 'other state', symptom);
    }
  }
}

const unknownViolation = 'unknown violation';

async function main(): Promise<void> {
  const options = program.parse().opts<Options>();
  const seeds = parseSeeds(options.seeds, undefined);
  const source = scenarioSourceOf(selectSource(undefined, { ...options, swarm: true }));
  tuneEngineForGuests();
  if (options.findings === true) await checkFindings(options);
  const runs = new StoredRuns(options.results, options.resume === true);
  const totals = new Totals();
  for (const seed of seedsIn(seeds)) {
    const raw = loadRawScenario(source, seed);
    const ours = await runs.get(`${seed}-drydock`, { ...raw, controllers: [] }, seed);
    totals.add(seed, ours, await runs.get(`${seed}-upstream`, raw, seed));
  }
  console.log(
    `\n${Object.entries(totals.counts)
      .map(([name, count]) => `${Math.round(count)} ${name}`)
      .join(', ')}`,
  );
  for (const [cause, some] of totals.seedsByCause)
    console.log(`${cause}: ${some.size} seeds (${[...some].join(' ')})`);
  if (totals.seedsByCause.has(unknownViolation))
    throw new Error(
      'some violations are unknown; fix drydock or the checker, or add them to known-differences.ts',
    );
}

runAndExit('upstream', main);
