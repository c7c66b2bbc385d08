/** `npm run bench:controllers` measures how fast the search finds ten bugs, and that it invents none. */

import { spawnSync } from 'node:child_process';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

import { Command } from 'commander';

import type { SearchReport } from '../../../sim/controller-test/search-report.ts';
import { integerOption } from '../../../src/host/options.ts';
import { scriptPath } from '../../../src/host/program.ts';
import { bugs, testArguments, writeVariants } from './variants.ts';

const cpuSecondsMax = 120;
const missesMax = 1;

const command = new Command('npm run bench:controllers --')
  .description('search for the bugs in the variants of examples/go-operator, and test the correct operator')
  .argument('[case...]', `any of ${Object.keys(bugs).join(', ')} and correct (default: all)`)
  .option('--seeds <n>', 'number of random plans for the correct operator', '1000')
  .option('--minutes <m>', 'time limit for the correct operator', '600')
  .parse();
const options = command.opts<{ readonly seeds: string; readonly minutes: string }>();
const known = [...Object.keys(bugs), 'correct'];
const cases = command.args.length > 0 ? command.args : known;
const unknown = cases.find((name) => !known.includes(name));
if (unknown !== undefined) command.error(`unknown case ${unknown}: expected ${known.join(', ')}`);
// The path is fixed, because the build is cached by it.
const directory = join(tmpdir(), `drydock-go-variants-${process.getuid?.()}`);
writeVariants(directory);

/** Returns the report, and the CPU time of the command and its children, including the Go build. */
function search(...flags: readonly string[]): { readonly report: SearchReport; readonly cpuSeconds: number } {
  const words = [process.execPath, scriptPath('drydock'), ...testArguments, '--json', ...flags];
  const { stdout, stderr } = spawnSync('sh', ['-c', '"$@"; times >&2', 'sh', ...words], {
    cwd: directory,
    encoding: 'utf8',
  });
  if (stdout === '') throw new Error(stderr);
  const times = [
    ...stderr
      .trim()
      .split('\n')
      .at(-1)!
      .matchAll(/(\d+)m([\d.]+)s/g),
  ];
  return {
    report: JSON.parse(stdout) as SearchReport,
    cpuSeconds: times.reduce((sum, [, minutes, seconds]) => sum + 60 * Number(minutes) + Number(seconds), 0),
  };
}

let misses = 0;
for (const name of cases) {
  const isCorrect = name === 'correct';
  const { report, cpuSeconds } = isCorrect
    ? search('--seeds', `1..${integerOption('--seeds', options.seeds, 1, 1e6)}`, '--minutes', options.minutes)
    : search('--controller-env', `BUG=${name}`, '--fail-fast', '--jobs', '1');
  const runs = Object.values(report.runs).reduce((sum, count) => sum + count);
  const findings = report.findings.map(
    ({ message, explanation }) => `\n  ${message}\n  ${explanation.join('; ')}`,
  );
  process.stdout.write(
    `${name}: ${report.error ?? report.verdict} in ${runs} runs and ${cpuSeconds.toFixed(0)} CPU s${findings.join('')}\n`,
  );
  if (!isCorrect && (report.verdict !== 'failed' || cpuSeconds > cpuSecondsMax)) misses++;
  if (misses > missesMax || (isCorrect && report.verdict !== 'passed')) process.exitCode = 1;
}
