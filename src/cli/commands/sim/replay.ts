import type { Command } from 'commander';

import { ScenarioError } from '../../../../sim/cluster/input/scenario-error.ts';
import { durationMillis } from '../../../../sim/cluster/input/schema.ts';
import { UserError } from '../../../base/user-error.ts';
import { integerOption } from '../../../host/options.ts';
import { failureRates, type FailureRate } from '../../../../sim/runner/continuations.ts';
import { renderRun } from '../../../../sim/runner/report-text.ts';
import { addScenarioArguments } from './scenario-arguments.ts';
import { acceptLines, forPartialRun, withOutcome } from '../../../../sim/runner/run-outcome.ts';
import {
  loadAnyScenario,
  selectSingleRun,
  sourceThresholds,
  type SwarmFlags,
} from '../../../../sim/dispatch/source.ts';
import { runAnyScenario, type AnyScenario } from '../../../../sim/dispatch/scenario-run.ts';
import { parseSeed } from '../../../../sim/runner/seeds.ts';
import { seedOption } from '../../flags/seed-options.ts';

interface ReplayOptions extends SwarmFlags {
  readonly seed?: string;
  readonly from?: string;
  readonly until?: string;
  readonly continuations?: string;
  readonly points: string;
  readonly json?: boolean;
}

const barLength = 40;

/** Adds `drydock sim replay`. */
export function addReplayCommand(sim: Command): void {
  addScenarioArguments(sim.command('replay'))
    .description('rerun a seed and print its log, or find the time at which its failure became inevitable')
    .addOption(seedOption('seed of the run'))
    .option('--from <time>', 'print the log from this simulated time on, such as 8s')
    .option('--until <time>', 'stop at this simulated time, without checking the final expectations')
    .option(
      '--continuations <n>',
      'reseed the run n times at each of several points in time, and report how many of these continuations fail',
    )
    .option(
      '--points <n>',
      'number of evenly spaced points after time 0, up to the failure, for --continuations',
      '10',
    )
    .option('--json', 'print the result as JSON')
    .addHelpText(
      'after',
      `
--continuations plots the failure rate against the time of reseeding. The rate rises at the time at which
the failure became inevitable, so look for its cause there.

Examples:
  drydock sim replay --swarm --seed 4711 --from 8s --until 9500ms
  drydock sim replay --swarm --seed 4711 --continuations 20`,
    )
    .action(async (file: string | undefined, options: ReplayOptions) => {
      const source = selectSingleRun(file, options);
      const seed = parseSeed(options.seed);
      const scenario = loadAnyScenario(source, seed);
      if (options.continuations !== undefined) {
        await printFailureRates(scenario, seed, options);
        return;
      }
      const fromMillis = options.from === undefined ? 0 : parseTime('--from', options.from);
      const untilMillis = options.until === undefined ? Infinity : parseTime('--until', options.until);
      const onLog = (line: string): void => {
        if (Number.parseFloat(line) * 1000 >= fromMillis) process.stderr.write(`${line}\n`);
      };
      const report = await runAnyScenario(scenario, { seed, onLog, untilMillis });
      const hasStoppedEarly = report.simulatedMillis >= untilMillis;
      const stopped = `the run stopped at ${options.until}, before the final expectations and availability bounds`;
      const thresholds = sourceThresholds(source, {}, scenario);
      // --until asks for a part of the run, so it accepts the gaps.
      const shown = withOutcome(
        hasStoppedEarly ? { ...report, untested: [...(report.untested ?? []), stopped] } : report,
        hasStoppedEarly ? forPartialRun(thresholds) : thresholds,
      );
      const lines = [renderRun(scenario, shown), ...acceptLines(shown)];
      process.stdout.write(`${options.json === true ? JSON.stringify(shown, null, 2) : lines.join('\n')}\n`);
      if (shown.verdict === 'failed') process.exitCode = 1;
    });
}

/** @throws UserError (exit code 2) */
function parseTime(flag: string, text: string): number {
  try {
    return durationMillis(text);
  } catch (error) {
    if (!(error instanceof ScenarioError)) throw error;
    throw new UserError(`invalid ${flag} ${JSON.stringify(text)}: expected a duration such as 8s or 9500ms`, {
      exitCode: 2,
    });
  }
}

async function printFailureRates(scenario: AnyScenario, seed: number, options: ReplayOptions): Promise<void> {
  const continuations = integerOption('--continuations', options.continuations!, 1, 10_000);
  const intervals = integerOption('--points', options.points, 1, 1000);
  const original = await runAnyScenario(scenario, { seed });
  if (original.verdict === 'passed')
    process.stderr.write(`seed ${seed} passes; searching for continuations that fail\n`);
  const points: FailureRate[] = [];
  for await (const point of failureRates((each) => runAnyScenario(scenario, each), original, {
    continuations,
    intervals,
  })) {
    points.push(point);
    if (options.json !== true) process.stdout.write(`${barLine(point)}\n`);
  }
  const checker = original.violations[0]?.checker;
  if (options.json === true) process.stdout.write(`${JSON.stringify({ seed, checker, points }, null, 2)}\n`);
}

function barLine({ atMillis, failed, of }: FailureRate): string {
  const share = failed / of;
  const bar = '█'.repeat(Math.round(share * barLength)).padEnd(barLength, '·');
  return `${(atMillis / 1000).toFixed(3).padStart(9)} s ${bar} ${(100 * share).toFixed(0).padStart(3)} %`;
}
