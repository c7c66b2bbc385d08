/** `npm run mutants`: verifies each mutant's witnesses, and searches for the mutant with the swarm. */

import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { Command, InvalidArgumentError, Option } from 'commander';

import { packageDirectory } from '../../src/host/program.ts';
import { runBlindSet } from './blind/run-set.ts';
import { bundleSimulator } from './bundle.ts';
import type { Mutant } from './mutant.ts';
import { clusterMutants, mutants, storeMutants } from './registry.ts';
import {
  isWitnessed,
  searchText,
  summarize,
  summaryText,
  witnessText,
  type MutantResult,
  type WitnessResult,
} from './results.ts';
import { runTrial } from './trial-process.ts';
import { witnessTrial } from './witness.ts';

interface Options {
  readonly blind?: true;
  readonly conditions?: string;
  readonly list?: true;
  readonly witnessesOnly?: true;
  readonly searchOnly?: true;
  readonly scope?: (typeof scopes)[number];
  readonly budget: number;
  readonly jobs: number;
  readonly firstSeed: number;
  readonly json?: true;
}

/** Not imported from the swarm, because loading the simulator from its sources takes seconds. */
const scopes = ['store', 'cluster', 'component'] as const;
const groups = new Map([
  ['store', storeMutants],
  ['cluster', clusterMutants],
]);

const program = new Command('npm run mutants --')
  .description('plant bugs in the simulated cluster, and measure how fast the swarm finds them')
  .argument('[name...]', 'mutants, or the groups `store` and `cluster`; defaults to all')
  .option('--list', 'print the mutants and exit')
  .option('--witnesses-only', 'only verify the witnesses')
  .addOption(new Option('--search-only', 'only search with the swarm').conflicts('witnessesOnly'))
  .addOption(
    new Option('--blind', 'score the blind set that is applied to src/, in one search').conflicts([
      'list',
      'witnessesOnly',
      'jobs',
      'json',
    ]),
  )
  .addOption(
    new Option(
      '--conditions <components>',
      'mutate the conditions of the source files given as names, and search with these components',
    ).conflicts(['blind', 'list', 'witnessesOnly', 'scope', 'jobs', 'json']),
  )
  .option('--budget <seconds>', 'CPU time of each search', positiveInteger, 300)
  .addOption(new Option('--scope <scope>', 'search only with scenarios of this scope').choices(scopes))
  .option('--jobs <count>', 'mutants to test at once', positiveInteger, 1)
  .option('--first-seed <seed>', 'seed at which each search starts', positiveInteger, 1)
  .option('--json', 'print the results as JSON, and the progress on standard error')
  .addHelpText(
    'after',
    '\nThe exit code is 1 if a witness is not confirmed. A missed target is only reported.',
  )
  .parse();
const options = program.opts<Options>();

function positiveInteger(text: string): number {
  if (!/^[1-9]\d{0,14}$/.test(text)) throw new InvalidArgumentError('expected a positive integer');
  return Number(text);
}

function select(name: string): readonly Mutant[] {
  const found = groups.get(name) ?? mutants.filter((mutant) => mutant.name === name);
  if (found.length === 0) program.error(`unknown mutant "${name}": --list prints the names`, { exitCode: 2 });
  return found;
}

function print(line: string): void {
  (options.json ? process.stderr : process.stdout).write(`${line}\n`);
}

async function testMutant(mutant: Mutant, directory: string, baseline: string): Promise<MutantResult> {
  const { name } = mutant;
  const script = await bundleSimulator(directory, mutant);
  const witnesses: WitnessResult[] = [];
  for (const scenario of options.searchOnly ? [] : mutant.witnesses) {
    const result = await runTrial(script, { ...witnessTrial(mutant, scenario), baseline });
    witnesses.push({ scenario, ...result });
    print(witnessText(name, { scenario, ...result }));
  }
  if (options.witnessesOnly) return { name, witnesses };
  const search = await runTrial(script, {
    source: { type: 'swarm', ...(options.scope && { scope: options.scope }) },
    firstSeed: options.firstSeed,
    cpuSecondsMax: options.budget,
    baseline,
  });
  print(searchText(name, search));
  return { name, witnesses, search };
}

function createBundleDirectory(): string {
  // The bundles are below dist/, so that they resolve the packages in node_modules.
  mkdirSync(join(packageDirectory, 'dist'), { recursive: true });
  const directory = mkdtempSync(join(packageDirectory, 'dist/mutants-'));
  process.on('exit', () => rmSync(directory, { recursive: true, force: true }));
  process.on('SIGINT', () => process.exit(130));
  return directory;
}

async function testMutants(selected: readonly Mutant[]): Promise<MutantResult[]> {
  const directory = createBundleDirectory();
  const baseline = await bundleSimulator(join(directory, 'baseline'));
  const results: MutantResult[] = [];
  const remaining = selected.entries();
  const work = async (): Promise<void> => {
    for (const [i, mutant] of remaining)
      results[i] = await testMutant(mutant, join(directory, `${i}`), baseline);
  };
  await Promise.all(Array.from({ length: Math.min(options.jobs, selected.length) }, work));
  return results;
}

async function main(): Promise<void> {
  if (options.blind) {
    const { firstSeed, budget: cpuSecondsMax, scope } = options;
    return runBlindSet(createBundleDirectory(), { names: program.args, firstSeed, cpuSecondsMax, scope });
  }
  if (options.conditions !== undefined) {
    const { conditions: component, firstSeed, budget: cpuSecondsMax } = options;
    const { runConditions } = await import('./conditions/run-conditions.ts');
    return runConditions(createBundleDirectory(), program.args, { component, firstSeed, cpuSecondsMax });
  }
  const selected = program.args.length === 0 ? mutants : [...new Set(program.args.flatMap(select))];
  if (options.list) {
    const lines = selected.map(
      ({ name, about, upstream }) => `${name}: ${about}${upstream ? ` (${upstream})` : ''}`,
    );
    process.stdout.write(`${options.json ? JSON.stringify(selected, null, 2) : lines.join('\n')}\n`);
    return;
  }
  const results = await testMutants(selected);
  const witnesses = results.flatMap((result) => result.witnesses);
  const confirmed = witnesses.filter(isWitnessed).length;
  if (witnesses.length > 0) print(`witnesses: ${confirmed} of ${witnesses.length} confirmed`);
  const summary = options.witnessesOnly
    ? undefined
    : summarize(results.flatMap(({ search }) => search ?? []));
  if (summary !== undefined) print(summaryText(summary));
  if (options.json) process.stdout.write(`${JSON.stringify({ mutants: results, summary }, null, 2)}\n`);
  if (confirmed < witnesses.length) process.exitCode = 1;
}

main().catch((error: unknown) => {
  process.stderr.write(`mutants: ${error instanceof Error ? error.message : String(error)}\n`);
  process.exit(1);
});
