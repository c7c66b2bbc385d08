/**
 * `npm run swarm:coverage`. It runs the sources in this thread with their types replaced by spaces, so that
 * V8's offsets are those of the TypeScript files.
 */

import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import type { Profiler } from 'node:inspector';
import { Session } from 'node:inspector/promises';
import { dirname } from 'node:path';
import { pathToFileURL } from 'node:url';
import { inspect } from 'node:util';

import { Command } from 'commander';

import { announceSearch, chooseFirstSeed, parseMinutes, parseSeeds } from '../../sim/runner/seeds.ts';
import { assert } from '../../src/base/assert.ts';
import { UserError } from '../../src/base/user-error.ts';
import { isOutsideCluster } from './real-host-code.ts';
import {
  findUnreachedDirectories,
  renderMissedCatches,
  renderMisses,
  renderShares,
  type FileCoverage,
} from './report.ts';
import { findSites } from './sites.ts';

type Coverage = ReadonlyMap<string, readonly Profiler.FunctionCoverage[]>;

/** The rows of the printed table. The list and the check for unreached directories also cover the libraries. */
const components = 'raft mvcc etcd apiserver client controllers scheduler kubelet proxy cluster'
  .split(' ')
  .map((name) => `src/${name}`);
const listPath = 'bench/results/swarm-coverage.txt';

const command: Command = new Command('npm run swarm:coverage --')
  .description(`run swarm seeds, and list the functions and branches that never ran in ${listPath}`)
  .option('--seeds <from..to>', 'seeds to run (default: seeds of all scopes until the time is over)')
  .option('--minutes <m>', 'start no seed after this many CPU minutes', '5')
  .option('--first-seed <n>', 'repeat the search that started at this seed (default: random)')
  .option('--scope <scope>', 'generate only the scenarios of this scope, as `drydock sim --swarm` does')
  .option('--catches', 'also print the catch blocks that never ran')
  .parse();

const options = command.opts<{ seeds?: string; minutes: string; scope?: string; catches?: true }>();

const session = new Session();
session.connect();
await session.post('Profiler.enable');
await session.post('Profiler.startPreciseCoverage', { callCount: true, detailed: true });
// V8 counts blocks only in code that it compiles after coverage has started.
const { loadAnyScenario, selectSource } = await import('../../sim/dispatch/source.ts');
const { runAnyScenario } = await import('../../sim/dispatch/scenario-run.ts');
const { orderSeeds } = await import('../../sim/swarm/runner/seed-order.ts');
const { violationLines } = await import('../../sim/runner/report-text.ts');
const { FieldCoverage } = await import('./fields.ts');

const fields = new FieldCoverage();

/** Returns the seeds that failed. */
async function runSeeds(): Promise<readonly number[]> {
  const firstSeed = chooseFirstSeed(options);
  const seeds = parseSeeds(options.seeds, undefined, firstSeed);
  const minutes = parseMinutes(options.minutes);
  const source = selectSource(undefined, { ...options, swarm: true });
  assert(source.type === 'swarm');
  const scope = options.scope === undefined ? '' : ` --scope ${options.scope}`;
  if (firstSeed !== undefined) announceSearch(firstSeed, `${command.name()} --minutes ${minutes}${scope}`);
  const failed: number[] = [];
  const fail = (seed: number, lines: readonly string[]): void => {
    failed.push(seed);
    console.log([`failed: drydock sim --swarm${scope} --seed ${seed}`, ...lines].join('\n'));
  };
  let count = 0;
  for await (const { seed, record } of orderSeeds(source, seeds, 'coverage')) {
    let report;
    try {
      const scenario = loadAnyScenario(source, seed);
      fields.add('component' in scenario ? scenario : scenario.raw);
      report = await runAnyScenario(scenario, { seed });
      if (report.verdict === 'failed') fail(seed, violationLines(report));
    } catch (error) {
      // A bug in a generator or a checker must not discard the coverage of the other seeds.
      fail(seed, [inspect(error)]);
    }
    record(report);
    count++;
    if (cpuMinutes() >= minutes) break;
  }
  console.log(`${count} seeds from ${seeds.from}, in ${cpuMinutes().toFixed(1)} CPU minutes`);
  return failed;
}

function cpuMinutes(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 60e6;
}

/** Returns what ran since the previous call, by the URL of its file. */
async function takeCoverage(): Promise<Coverage> {
  const { result } = await session.post('Profiler.takePreciseCoverage');
  return new Map(result.map(({ url, functions }) => [url, functions]));
}

function readFiles(atLoad: Coverage, inSeeds: Coverage): readonly FileCoverage[] {
  return readdirSync('src', { recursive: true, encoding: 'utf8' })
    .map((name) => `src/${name}`)
    .filter((path) => path.endsWith('.ts') && !isOutsideCluster(path))
    .toSorted()
    .map((path) => {
      const source = readFileSync(path, 'utf8');
      const { href } = pathToFileURL(path);
      const sites = findSites(source, inSeeds.get(href) ?? [], atLoad.get(href));
      return { path, source, isLoaded: atLoad.has(href) || inSeeds.has(href), sites };
    })
    .filter(({ sites }) => sites.length > 0);
}

const loadCoverage = await takeCoverage();
const failedSeeds = await runSeeds().catch((error: unknown) => {
  if (error instanceof UserError) command.error(error.message, { exitCode: 2 });
  throw error;
});
const files = readFiles(loadCoverage, await takeCoverage());
mkdirSync(dirname(listPath), { recursive: true });
writeFileSync(listPath, renderMisses(files));
if (options.catches) console.log(renderMissedCatches(files));
console.log(`${renderShares(files, components)}\n${listPath} lists what never ran.`);
console.log(fields.render());
const unreached = options.scope === undefined ? findUnreachedDirectories(files) : [];
if (options.scope !== undefined) console.log('Not checked with --scope: that every directory runs.');
for (const directory of unreached) console.log(`No seed ran a function in ${directory}.`);
console.log(`Failed seeds: ${failedSeeds.join(', ') || 'none'}.`);
if (failedSeeds.length > 0) process.exitCode = 1;
