import { readdirSync } from 'node:fs';
import { join, relative } from 'node:path';

import type { Command } from 'commander';

import { runLive } from '../../sim/live/run-live.ts';
import type { RealReport } from '../../sim/live/real-report.ts';
import { renderFailures } from '../../sim/runner/report-text.ts';
import { renderReal } from '../../sim/live/report-text.ts';
import { parseSeeds } from '../../sim/runner/seeds.ts';
import { loadScenario } from '../../sim/runner/source.ts';
import { sweep, type SweepReport } from '../../sim/runner/sweep.ts';
import { drydockCommand } from '../../src/host/program.ts';
import { positive } from '../performance/positive.ts';

interface Options {
  readonly seeds?: string;
  readonly jobs: number;
  readonly checkDeterminism?: boolean;
  readonly real?: boolean;
  readonly json?: boolean;
}

const directory = join(import.meta.dirname, '../../../scenarios');

/** `npm run soak -- scenarios`: runs every shipped scenario with many seeds. */
export function addScenariosCommand(program: Command): void {
  program
    .command('scenarios')
    .description('simulate all scenarios in scenarios/, or the named ones, with many seeds')
    .argument('[names...]', 'scenario names, such as leader-crash (default: all)')
    .option('--seeds <from..to>', 'seeds for each scenario (default: 1..50, or 1..1 with --real)')
    .option('--jobs <n>', 'threads', positive, 1)
    .option('--check-determinism', 'check determinism by running every seed twice')
    .option('--real', 'run the scenarios that support it on real processes, as `drydock sim --real` does')
    .option('--json', 'print the reports as JSON')
    .addHelpText(
      'after',
      `
Exit codes: 0 every seed passed; 1 a seed failed, and the output shows how to reproduce it; 2 usage error.

Examples:
  npm run soak -- scenarios
  npm run soak -- scenarios --real
  npm run soak -- scenarios leader-crash power-loss --seeds 1..1000 --jobs 4`,
    )
    .action(async (names: readonly string[], options: Options) => {
      const known = readdirSync(directory).flatMap((file) =>
        file.endsWith('.yaml') ? [file.slice(0, -'.yaml'.length)] : [],
      );
      const unknown = names.filter((name) => !known.includes(name));
      if (unknown.length > 0) {
        process.stderr.write(
          `soak: unknown scenario ${unknown.join(', ')}; expected one of ${known.join(', ')}\n`,
        );
        process.exit(2);
      }
      const chosen = names.length === 0 ? known : names;
      process.exit(await (options.real === true ? runAllLive : soakScenarios)(chosen, options));
    });
}

async function soakScenarios(names: readonly string[], options: Options): Promise<number> {
  const seeds = parseSeeds(options.seeds ?? '1..50', undefined);
  const reports: Record<string, SweepReport> = {};
  let failed = 0;
  for (const [i, name] of names.entries()) {
    process.stderr.write(`${i + 1} of ${names.length}: ${name}\n`);
    const source = { type: 'file', file: relative(process.cwd(), join(directory, `${name}.yaml`)) } as const;
    const report = await sweep({
      source,
      seeds,
      jobs: options.jobs,
      twice: options.checkDeterminism === true,
      millisMax: undefined,
    });
    reports[name] = report;
    failed += report.seeds - report.passed;
    if (options.json === true) continue;
    const seconds = (report.realMillis / 1000).toFixed(0);
    process.stdout.write(
      `${name.padEnd(24)} ${report.passed} of ${report.seeds} seeds passed in ${seconds} s\n`,
    );
    for (const line of renderFailures(source, report)) process.stdout.write(`${line}\n`);
  }
  if (options.json === true) process.stdout.write(`${JSON.stringify(reports, null, 2)}\n`);
  return failed === 0 ? 0 : 1;
}

/** Runs the scenarios one at a time, so that each has the machine to itself. */
async function runAllLive(names: readonly string[], options: Options): Promise<number> {
  const seeds = parseSeeds(options.seeds ?? '1..1', undefined);
  const reports: RealReport[] = [];
  for (const name of names) {
    const scenario = loadScenario({ type: 'file', file: join(directory, `${name}.yaml`) }, seeds.from);
    if (!scenario.modes.includes('real')) continue;
    for (let seed = seeds.from; seed <= seeds.to; seed++) {
      const report = await runLive(scenario, {
        seed,
        drydock: drydockCommand,
        onProgress: (line) => process.stderr.write(`${name} ${line}\n`),
      });
      reports.push(report);
      if (options.json !== true) process.stdout.write(`${renderReal(scenario, report)}\n`);
    }
  }
  if (options.json === true) process.stdout.write(`${JSON.stringify(reports, null, 2)}\n`);
  return reports.every(({ verdict }) => verdict === 'passed') ? 0 : 1;
}
