import { writeFileSync } from 'node:fs';
import { join } from 'node:path';

import type { Command } from 'commander';

import { metrics } from '../../../../bench/scheduling/replay/metrics.ts';
import { runWhatIf, type LoggedRun } from '../../../../bench/scheduling/experiments/what-if.ts';
import { tracesHelp } from '../../../../bench/scheduling/traces/help.ts';
import { UserError } from '../../../base/user-error.ts';
import { integerOption } from '../../../host/options.ts';
import { textTable } from '../../output/tables.ts';
import { printJson, printTable } from './print-results.ts';
import { addRunOptions, createPlans, type RunOptions } from './run-options.ts';
import { checkOutDirectory, withOutDirectory } from './out-directory.ts';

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
      'comma-separated nodes to remove, whose jobs restart; a trailing * matches a prefix, as in rack-7-*',
    )
    .option('--add <nodes>', 'nodes to add, such as 10x32c256g8gpu')
    .addHelpText(
      'after',
      `
The first policy and seed are replayed twice, with and without the change. The runs are identical up to --at.
--out receives only the two decision logs.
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
      checkOutDirectory(options.out);
      const warnings: string[] = [];
      const warn = (line: string): void => void warnings.push(line);
      const { before, after } = await runWhatIf(plan!, { ...options, atDecision }, warn);
      const { out, json } = options;
      if (out !== undefined)
        await withOutDirectory(out, async (draft) => writeLogs(draft, { before, after }));
      if (json === true) printJson({ ...toJson(before, after), warnings }, warnings);
      else printTable(`${render(before, after)}\n`, warnings);
    });
}

function writeLogs(directory: string, runs: Readonly<Record<string, LoggedRun>>): void {
  for (const [name, { decisions }] of Object.entries(runs))
    writeFileSync(join(directory, `decisions-${name}.jsonl`), decisions.map((line) => `${line}\n`).join(''));
}

/** Returns the index of the first decision that differs, or null. */
function firstDifference({ decisions: before }: LoggedRun, { decisions: after }: LoggedRun): number | null {
  const index = (before.length < after.length ? after : before).findIndex((_, i) => before[i] !== after[i]);
  return index < 0 ? null : index;
}

function toJson(before: LoggedRun, after: LoggedRun): object {
  const [beforeJson, afterJson] = [before, after].map(({ report }) => {
    const { jobs: _jobs, samples: _samples, placementLog: _log, series: _series, ...summary } = report;
    return summary;
  });
  return { firstDifference: firstDifference(before, after), before: beforeJson, after: afterJson };
}

function render(before: LoggedRun, after: LoggedRun): string {
  const first = firstDifference(before, after);
  const divergence =
    first === null
      ? 'All decisions are identical.'
      : `The first decision that differs is number ${first}:\n  before  ${before.decisions[first] ?? 'none'}\n  after   ${after.decisions[first] ?? 'none'}`;
  const rows = metrics.flatMap(({ name, unit }) => {
    const [oldValue, newValue] = [before.report.metrics[name], after.report.metrics[name]];
    if (!oldValue && !newValue) return [];
    const difference = oldValue === undefined || newValue === undefined ? undefined : newValue - oldValue;
    return [[`${name}, ${unit}`, rounded(oldValue, 4), rounded(newValue, 4), rounded(difference, 3)]];
  });
  return `${divergence}\n\n${textTable(['', 'BEFORE', 'AFTER', 'DIFFERENCE'], rows)}`;
}

function rounded(value: number | undefined, digits: number): string {
  if (value === undefined) return '-';
  return Math.abs(value) < 10 ** digits ? value.toPrecision(digits) : value.toFixed(0);
}
