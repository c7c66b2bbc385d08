import type { Command } from 'commander';

import { metrics } from '../../../../bench/scheduling/replay/metrics.ts';
import { runWhatIf, type LoggedRun } from '../../../../bench/scheduling/experiments/what-if.ts';
import { UserError } from '../../../base/user-error.ts';
import { integerOption } from '../../../host/options.ts';
import { textTable } from '../../output/tables.ts';
import { addRunOptions, createPlans, tracesHelp, type RunOptions } from './run-options.ts';

interface WhatIfOptions extends RunOptions {
  readonly at: string;
  readonly swap?: string;
  readonly remove?: string;
  readonly add?: string;
}

/** Adds `drydock bench whatif`. */
export function addWhatIfCommand(bench: Command): void {
  addRunOptions(bench.command('whatif'))
    .description('change the policy or the nodes partway through a replay, and show the effect')
    .option('--at <n>', 'index of the decision before which the change is applied, from 0', '0')
    .option('--swap <policy>', 'policy to switch to')
    .option(
      '--remove <nodes>',
      'comma-separated nodes to remove; a trailing * matches a prefix, as in rack-7-*',
    )
    .option('--add <nodes>', 'nodes to add, such as 10x32c256g8gpu')
    .addHelpText(
      'after',
      `
The first policy and seed are replayed twice, with and without the change. The runs are identical up to --at.
${tracesHelp}

Examples:
  drydock bench whatif --at 2000 --swap most-allocated
  drydock bench whatif --trace openb:gpu-v2023/csv --policies fgd --at 5000 --add 50x96c768g8gpu`,
    )
    .action(async (options: WhatIfOptions) => {
      const [plan] = createPlans(options);
      const atDecision = integerOption('--at', options.at, 0, Number.MAX_SAFE_INTEGER);
      if ((options.swap ?? options.remove ?? options.add) === undefined) {
        throw new UserError('no change specified: add --swap, --remove or --add', { exitCode: 2 });
      }
      const warn = (line: string): void => void process.stderr.write(`${line}\n`);
      const { before, after } = await runWhatIf(plan!, { ...options, atDecision }, warn);
      process.stdout.write(`${render(before, after)}\n`);
    });
}

function render(before: LoggedRun, after: LoggedRun): string {
  const first = before.decisions.findIndex((line, i) => line !== after.decisions[i]);
  const divergence =
    first < 0
      ? 'All decisions are identical.'
      : `The first decision that differs is number ${first}:\n  before  ${before.decisions[first]!}\n  after   ${after.decisions[first] ?? 'none'}`;
  const rows = metrics.flatMap(({ name, unit }) => {
    const [oldValue, newValue] = [before.report.metrics[name], after.report.metrics[name]];
    if (oldValue === undefined || newValue === undefined || (oldValue === 0 && newValue === 0)) return [];
    return [
      [
        `${name}, ${unit}`,
        oldValue.toPrecision(4),
        newValue.toPrecision(4),
        (newValue - oldValue).toPrecision(3),
      ],
    ];
  });
  return `${divergence}\n\n${textTable(['', 'BEFORE', 'AFTER', 'DIFFERENCE'], rows)}`;
}
