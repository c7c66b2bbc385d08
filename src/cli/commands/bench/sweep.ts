import { Option, type Command } from 'commander';

import { threadsOption } from './run-options.ts';
import type { SweepOptions } from './run-sweep.ts';

/** Adds `drydock bench sweep`. */
export function addSweepCommand(bench: Command): void {
  bench
    .command('sweep')
    .description('run every combination of traces, loads, policies and parameters in an experiment file')
    .argument('<experiment>', 'experiment file (YAML)')
    .requiredOption('--out <dir>', 'directory for the results and the report; results that it has are reused')
    .option(...threadsOption)
    .option('--shard <i/n>', 'run only shard i of n: every nth run, starting at offset i (from 0)')
    .addOption(
      new Option(
        '--merge <dirs...>',
        'copy the results of shards from these directories and write the report, without running anything',
      ).conflicts(['shard', 'jobs']),
    )
    .addOption(new Option('--json', 'print the statistics as JSON').conflicts('shard'))
    .addHelpText(
      'after',
      `
An experiment file, whose paths are relative to it:
  traces: ['swf:kth.swf.gz,window=5000']
  loads: [0.7, 0.8, 0.9]
  policies: [fcfs, easy, ./mine.ts(k=$k)]
  parameters: {k: [1, 2, 4]}
  seeds: 1..10

Examples:
  drydock bench sweep experiment.yaml --out results
  drydock bench sweep experiment.yaml --out shard-0 --shard 0/2
  drydock bench sweep experiment.yaml --out results --merge shard-0 shard-1`,
    )
    .action(async (file: string, options: SweepOptions) => {
      // Loaded on demand, because the other bench commands need neither YAML nor figures.
      await (await import('./run-sweep.ts')).runSweep(file, options);
    });
}
