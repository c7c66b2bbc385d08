import { Option, type Command } from 'commander';

import { parameterOption } from '../../flags/parameter-option.ts';
import type { ExperimentOptions } from './run-experiment.ts';
import { threadsOption } from './run-options.ts';
import { addSeedsOptions } from '../../flags/seed-options.ts';

/** Adds `drydock bench sweep`. */
export function addSweepCommand(bench: Command): void {
  const sweep = bench
    .command('sweep')
    .description(
      'run every combination of values in an experiment on policies or scenarios, and plot the results',
    )
    .argument(
      '<experiment>',
      'experiment file (YAML), or a scenario with parameters: its file or its shipped name',
    )
    .requiredOption(
      '--out <dir>',
      'directory for the results and the report (required); results that it has are reused',
    );
  addSeedsOptions(sweep, "seeds, in place of the experiment's")
    .option('--metrics <names>', "comma-separated metrics to show, in place of the experiment's")
    .addOption(parameterOption("value of a parameter, in place of the file's values; repeat it for several"));
  addSweepOptions(sweep)
    .addHelpText(
      'after',
      `
An experiment file, whose paths are relative to it:
  traces: ['swf:kth.swf.gz,window=5000']
  loads: [0.7, 0.8, 0.9]
  policies: [fcfs, easy, ./mine.ts(k=$k)]
  parameters: {k: [1, 2, 4]}
  seeds: 1..10

An experiment on a scenario that has $replicas and $rate:
  scenarios: [shop.yaml]
  parameters: {replicas: [2, 3, 4], rate: [50, 100, 200]}
  seeds: 1..10
  metrics: [availability]

Examples:
  drydock bench sweep shop.yaml --seeds 1..10 --parameter replicas=2 --parameter replicas=3 --out results
  drydock bench sweep experiment.yaml --out results
  drydock bench sweep experiment.yaml --out shard-0 --shard 0/2
  drydock bench sweep experiment.yaml --out results --merge shard-0 shard-1`,
    )
    .action(async (file: string, options: ExperimentOptions) => {
      // Loaded on demand, because the other bench commands need neither YAML nor figures.
      await (await import('./run-experiment.ts')).runExperiment(file, options);
    });
}

/** Adds the flags of `SweepOptions`, apart from `--out`. */
export function addSweepOptions(command: Command): Command {
  return command
    .option(...threadsOption)
    .option('--shard <i/n>', 'run only shard i of n: every nth run, starting at offset i (from 0)')
    .addOption(
      new Option(
        '--merge <dirs...>',
        'copy the results of shards from these directories and write the report, without running anything',
      ).conflicts(['shard', 'jobs']),
    )
    .option(
      '--reuse',
      'also reuse the results of policies that may read other files or variables, because none has changed',
    )
    .addOption(new Option('--json', 'print the statistics as JSON').conflicts('shard'));
}
