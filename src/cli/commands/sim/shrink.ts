import type { Command } from 'commander';

import { violationLines } from '../../../../sim/runner/report-text.ts';
import { shrinkToFile } from '../../../../sim/runner/shrink-to-file.ts';
import { integerOption } from '../../../host/options.ts';
import { stdoutColors } from '../../../host/terminal/colors.ts';
import { addScenarioArguments } from './scenario-arguments.ts';
import { includeSecretsOption, type SecretsFlag } from '../../../../sim/runner/exported-scenario.ts';
import { scenarioSourceOf, selectSingleRun, type SwarmFlags } from '../../../../sim/dispatch/source.ts';
import { anyShrinkTargetOf } from '../../../../sim/dispatch/shrink-target.ts';
import { parseSeed } from '../../../../sim/runner/seeds.ts';
import { seedOption } from '../../flags/seed-options.ts';

interface ShrinkOptions extends SwarmFlags, SecretsFlag {
  readonly seed?: string;
  readonly runs: string;
  readonly out?: string;
}

/** Adds `drydock sim shrink`. */
export function addShrinkCommand(sim: Command): void {
  addScenarioArguments(sim.command('shrink'))
    .description('reduce a failing run to a minimal scenario file that fails in the same way')
    .addOption(seedOption('the failing seed'))
    .option('--runs <n>', 'maximum number of runs to try', '500')
    .option(
      '--out <file>',
      'output file (default: next to the scenario file; the current directory for a shipped or generated scenario)',
    )
    .option(...includeSecretsOption)
    .addHelpText(
      'after',
      `
Steps, objects, clients, hosts and time are removed as long as the same checker still reports a violation.
The output file is rewritten after each improvement, so an interrupted run leaves its best result. Its first
line is the command that reproduces the failure.

Examples:
  drydock sim shrink --swarm --seed 4711
  drydock sim shrink leader-crash --seed 12 --runs 100 --out smaller.yaml`,
    )
    .action(async (file: string | undefined, options: ShrinkOptions) => {
      const source = selectSingleRun(file, options);
      const seed = parseSeed(options.seed);
      const target = anyShrinkTargetOf(source, seed);
      const { path, stepsBefore, stepsAfter, runs, minimal, report } = await shrinkToFile(
        scenarioSourceOf(source),
        target,
        {
          seed,
          runsMax: integerOption('--runs', options.runs, 1, 1_000_000),
          out: options.out,
          includeSecrets: options.includeSecrets,
          onProgress: (line) => process.stderr.write(`${line}\n`),
        },
      );
      const note = minimal ? '' : ' (more --runs may shrink it further)';
      const summary = `${path}: ${stepsAfter} of ${stepsBefore} steps are left after ${runs} runs${note}`;
      process.stdout.write(`${stdoutColors.green('✔')} ${summary}\n${violationLines(report).join('\n')}\n`);
    });
}
