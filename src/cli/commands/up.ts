import type { Command } from 'commander';

import { addPlanOptions } from '../flags/plan-options.ts';
import { runInForeground } from './local-run.ts';
import { addRunOptions, type RunOptions } from '../flags/run-options.ts';

/** Adds `drydock up`. It differs from `drydock local run` only in the mode of a new cluster and in its defaults. */
export function addUpCommand(program: Command): void {
  const command = program
    .command('up')
    .description(
      "run a cluster of real processes on this machine's loopback, where all pods share its ports",
    );
  addRunOptions(addPlanOptions(command))
    .addHelpText(
      'after',
      `
For ordinary applications, use \`drydock local\`, whose pods have their own ports.

Examples:
  drydock up                  run a cluster until Ctrl-C
  drydock up --once           check that a cluster works on this machine
  drydock up --agents 5       run five nodes`,
    )
    .action((options: RunOptions) => runInForeground({ ...options, prefersNamespaces: false }));
}
