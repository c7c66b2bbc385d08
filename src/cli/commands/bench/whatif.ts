import type { Command } from 'commander';

import { metrics } from '../../../../bench/scheduling/replay/metrics.ts';
import { runPlan, type RunHooks } from '../../../../bench/scheduling/replay/run.ts';
import { parseCluster } from '../../../../bench/scheduling/traces/cluster.ts';
import type { News } from '../../../scheduler/core.ts';
import { UserError } from '../../../base/user-error.ts';
import { integerOption } from '../../../host/options.ts';
import { loadPolicy } from '../../../../bench/scheduling/load-policy.ts';
import { textTable } from '../../output/tables.ts';
import { addRunOptions, plansOf, tracesHelp, type RunOptions } from './run-options.ts';

interface WhatIfOptions extends RunOptions {
  readonly at: string;
  readonly swap?: string;
  readonly remove?: string;
  readonly add?: string;
}

/** `drydock bench whatif`: the same history up to a decision, and then another. */
export function addWhatIfCommand(bench: Command): void {
  addRunOptions(bench.command('whatif'))
    .description('change something before one decision, and see what comes of it')
    .option('--at <n>', 'before which decision, counted from 0', '0')
    .option('--swap <policy>', 'go on with another policy')
    .option('--remove <nodes>', 'without these nodes, by name, or all whose names begin with it: rack-7-*')
    .option('--add <nodes>', 'with more nodes: 10x32c256g8gpu')
    .addHelpText(
      'after',
      `
The first policy and the first seed are played twice; both are the same up to that decision.
${tracesHelp}

Examples:
  drydock bench whatif --at 2000 --swap most-allocated
  drydock bench whatif --trace openb:gpu-v2023/csv --policies fgd --at 5000 --add 50x96c768g8gpu`,
    )
    .action(async (options: WhatIfOptions) => {
      const [plan] = plansOf(options);
      const atDecision = integerOption('--at', options.at, 0, Number.MAX_SAFE_INTEGER);
      const warn = (line: string): void => void process.stderr.write(`${line}\n`);
      const play = async (more: Partial<RunHooks>): Promise<Played> => {
        const decisions: string[] = [];
        const write = (line: string): void => void decisions.push(line.trimEnd());
        const { report, trace } = await runPlan(plan!, loadPolicy, { warn, write, ...more });
        return { report, trace, decisions };
      };
      const before = await play({});
      const nodes = before.trace.nodes.map(({ metadata }) => metadata.name);
      const profile = options.swap === undefined ? {} : { profile: await loadPolicy(options.swap) };
      const change = { atDecision, news: newsOf(options, nodes), ...profile };
      if (change.news.length === 0 && options.swap === undefined)
        throw new UserError('nothing is to be changed: add --swap, --remove or --add', { exitCode: 2 });
      process.stdout.write(`${render(before, await play({ change }))}\n`);
    });
}

type Played = Awaited<ReturnType<typeof runPlan>> & { readonly decisions: readonly string[] };

function newsOf({ remove, add }: WhatIfOptions, nodes: readonly string[]): readonly News[] {
  const gone = (remove?.split(',') ?? []).flatMap((pattern) => {
    const found = nodes.filter((name) =>
      pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern,
    );
    if (found.length === 0)
      throw new UserError(`--remove ${pattern}: there is no such node; one is ${nodes[0]}`, { exitCode: 2 });
    return found;
  });
  const more = add === undefined ? [] : parseCluster(add);
  return [
    ...gone.map((name): News => ({ type: 'node-gone', name })),
    ...more.map(({ metadata, ...node }): News => {
      const name = `added-${metadata.name}`;
      return { type: 'node', node: { ...node, metadata: { ...metadata, name, uid: name } } };
    }),
  ];
}

function render(before: Played, after: Played): string {
  const first = before.decisions.findIndex((line, i) => line !== after.decisions[i]);
  const parting =
    first < 0
      ? 'All decisions stay the same.'
      : `The first decision that is another, number ${first}:\n  it was  ${before.decisions[first]!}\n  it is   ${after.decisions[first] ?? 'none'}`;
  const rows = metrics.flatMap(({ name, unit }) => {
    const [was, is] = [before.report.metrics[name], after.report.metrics[name]];
    if (was === undefined || is === undefined || (was === 0 && is === 0)) return [];
    return [[`${name}, ${unit}`, was.toPrecision(4), is.toPrecision(4), (is - was).toPrecision(3)]];
  });
  return `${parting}\n\n${textTable(['', 'WAS', 'IS', 'DIFFERENCE'], rows)}`;
}
