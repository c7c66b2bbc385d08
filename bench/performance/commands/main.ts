/**
 * Measures each command and library function of the manual as users run it: whole processes, including their start.
 * Each script in cases/ runs with a small input, and with one that is ten times larger.
 */

import { execFileSync } from 'node:child_process';
import { realpathSync, rmSync } from 'node:fs';
import { join } from 'node:path';

import { Argument, Command, Option } from 'commander';

import { scriptPath } from '../../../src/host/program.ts';
import { formatFigure, progress, renderTable, results, runAndExit, saveResults } from '../report.ts';
import { compareCase, pairCount, type Comparison } from './compare.ts';
import { caseNames, runCase, scriptOf, type CaseRun } from './run-case.ts';

interface Row extends Comparison {
  readonly scale: number;
}

const command = new Command('npm run bench -- commands')
  .description('measure the CPU time and peak memory of each command and library function')
  .addArgument(new Argument('[cases...]', 'cases to run (default: all)').choices(caseNames))
  .addOption(new Option('--scale <factor>', 'run only the small or the large input').choices(['1', '10']))
  .option(
    '--baseline <file>',
    `compare with this dist/program/cli/drydock.js in ${pairCount} pairs of runs, and fail on a loss of more than a fifth`,
  )
  .option('--json', 'print JSON instead of the table')
  .addHelpText(
    'after',
    '\nThe cases need GNU time, kubectl, etcdctl, Python, BusyBox and $DRYDOCK_REFERENCE_DATA.' +
      '\nThe results are also saved in bench/results/commands.json.',
  )
  .parse();
const options = command.opts<{ scale?: string; baseline?: string; json?: boolean }>();

/** Together, these commands load most of the program. */
const warmUps = ['completion bash', 'sim leader-crash', 'bench replay --trace synthetic,jobs=20'].map(
  (line) => line.split(' '),
);

/** Returns a function that runs a case with the build. Its cache starts with only the program's compiled code. */
function prepareBuild(label: string, path: string): (name: string, scale: number) => Promise<CaseRun> {
  const [program, cache] = [realpathSync(path), join(results, 'commands-cache', label)];
  rmSync(cache, { recursive: true, force: true });
  for (const words of warmUps)
    execFileSync(program, words, { env: { ...process.env, XDG_CACHE_HOME: cache } });
  return (name, scale) => {
    progress(`${name}, scale ${scale}, ${label}`);
    return runCase(scriptOf(name), scale, program, cache, realpathSync(options.baseline ?? path));
  };
}

function cellsOf({ name, scale, usage, ratios, losses }: Row, rows: readonly Row[]): Record<string, string> {
  const small = scale === 1 ? undefined : rows.find((row) => row.name === name && row.scale === 1)?.usage;
  return {
    command: name,
    scale: String(scale),
    'CPU s': formatFigure(usage.cpuSeconds),
    growth: formatFigure(small && usage.cpuSeconds / small.cpuSeconds),
    'wall s': formatFigure(usage.wallSeconds),
    'peak MB': formatFigure(usage.megabytes),
    ...(options.baseline !== undefined && {
      'CPU / baseline': formatFigure(ratios?.cpuSeconds),
      'MB / baseline': formatFigure(ratios?.megabytes),
      note: ratios === undefined ? 'not compared' : losses.length > 0 ? 'LOSS' : '',
    }),
  };
}

async function main(): Promise<void> {
  process.on('SIGINT', () => process.exit(130));
  const runOwn = prepareBuild('own', scriptPath('drydock'));
  const runBaseline = options.baseline === undefined ? undefined : prepareBuild('baseline', options.baseline);
  const rows: Row[] = [];
  const failures: string[] = [];
  for (const name of command.args.length > 0 ? command.args : caseNames) {
    for (const scale of options.scale === undefined ? [1, 10] : [Number(options.scale)]) {
      const comparisons = await compareCase(
        () => runOwn(name, scale),
        runBaseline && (() => runBaseline(name, scale)),
      ).catch((error: Error) => {
        failures.push(`${name} failed at scale ${scale}: ${error.message}`);
        return [];
      });
      rows.push(...comparisons.map((comparison) => ({ ...comparison, scale })));
    }
  }
  progress('');
  const notCompared =
    runBaseline && rows.filter(({ ratios }) => ratios === undefined).map(({ name }) => name);
  const sorted = [...Map.groupBy(rows, ({ name }) => name).values()].flat();
  saveResults(
    'commands',
    { rows: sorted, notCompared },
    renderTable(sorted.map((row) => cellsOf(row, rows))),
    options.json,
  );
  const lost = new Set(rows.filter(({ losses }) => losses.length > 0).map(({ name }) => name));
  if (lost.size > 0) failures.push(`more than a fifth above the baseline: ${[...lost].join(', ')}`);
  if (notCompared?.length === rows.length) failures.push('no command was compared with the baseline');
  if (failures.length > 0) throw new Error(failures.join('\n'));
}

runAndExit('commands', main);
