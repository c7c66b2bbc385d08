/** `npm run bench -- controllers` measures how fast the search finds ten bugs, and that it invents none. */

import { spawnSync } from 'node:child_process';
import { realpathSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Command } from 'commander';

import type { SearchReport } from '../../../sim/controller-test/search-report.ts';
import { buildGoPackage } from '../../../sim/runner/go-build.ts';
import { integerOption } from '../../../src/host/options.ts';
import { scriptPath } from '../../../src/host/program.ts';
import { bugs, exampleDirectory, testArguments, writeVariants } from './variants.ts';

/** The correct operator is tested in parts, so that an interrupted benchmark still has a result. */
const seedsPerPart = 200;

const command = new Command('npm run bench -- controllers')
  .description('search for the bugs in the variants of examples/go-operator, and test the correct operator')
  .argument('[case...]', `any of ${Object.keys(bugs).join(', ')}, bugs and correct (default: all)`)
  .option('--seeds <n>', 'number of random plans for the correct operator', '1000')
  .option('--jobs <n>', 'number of worker threads for the correct operator', '1')
  .parse();
const options = command.opts<{ readonly seeds: string; readonly jobs: string }>();
const seeds = integerOption('--seeds', options.seeds, 1, 1e6);
const cases = command.args.length > 0 ? command.args : ['bugs', 'correct'];
const known = [...Object.keys(bugs), 'bugs', 'correct'];
const unknown = cases.find((name) => !known.includes(name));
if (unknown !== undefined) command.error(`unknown case ${unknown}: expected ${known.join(', ')}`);

/** Returns the report, and prints it with the CPU time of the command, with all its threads and children. */
function search(title: string, directory: string, flags: readonly string[]): SearchReport {
  // The first build takes minutes, and is not part of the search.
  buildGoPackage(realpathSync(join(directory, 'cmd/manager')));
  const words = [process.execPath, scriptPath('drydock'), ...testArguments, '--json', ...flags];
  const { stdout, output } = spawnSync('sh', ['-c', '"$@"; times >&3', 'sh', ...words], {
    cwd: directory,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
  });
  if (stdout === '') command.error(`${title}: the search gave no report`);
  const report = JSON.parse(stdout) as SearchReport;
  const cpuSeconds = [...output[3]!.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds),
    0,
  );
  const findings = report.findings.map(
    ({ message, explanation, replay }) => `\n  ${message}\n  ${explanation.join('; ')}\n  ${replay}`,
  );
  process.stdout.write(
    `${title}: ${report.error ?? report.outcome} after ${faultyRunsOf(report)} runs with ${report.injectedFaults} faults, in ${cpuSeconds.toFixed(0)} CPU s${findings.join('')}\n`,
  );
  return report;
}

function faultyRunsOf({ runs }: SearchReport): number {
  return Object.values(runs).reduce((sum, count) => sum + count) - runs['fault-free'];
}

function searchForBugs(names: readonly string[]): void {
  // The path is fixed, because the build is cached by it.
  const directory = join(tmpdir(), `drydock-go-variants-${process.getuid?.()}`);
  writeVariants(directory);
  const found = names.filter((name) => {
    const flags = ['--controller-env', `BUG=${name}`, '--fail-fast', '--jobs', '1'];
    return search(name, directory, flags).outcome === 'failed';
  });
  process.stdout.write(`found ${found.length} of ${names.length} bugs\n`);
}

function testCorrectOperator(): void {
  let cleanRuns = 0;
  for (let first = 1; first <= seeds; first += seedsPerPart) {
    const range = `${first}..${Math.min(seeds, first + seedsPerPart - 1)}`;
    // The systematic faults do not depend on the seeds, so only the first part has them.
    const faults = first === 1 ? [] : ['--faults', 'random'];
    const flags = ['--seeds', range, '--minutes', '600', '--jobs', options.jobs, ...faults];
    const report = search(`correct, seeds ${range}`, exampleDirectory, flags);
    if (['passed', 'incomplete'].includes(report.outcome)) cleanRuns += faultyRunsOf(report);
    else process.exitCode = 1;
  }
  process.stdout.write(`correct: ${cleanRuns} runs in parts without a finding\n`);
}

const chosenBugs = Object.keys(bugs).filter((name) => cases.includes(name) || cases.includes('bugs'));
if (chosenBugs.length > 0) searchForBugs(chosenBugs);
if (cases.includes('correct')) testCorrectOperator();
