/** Turns the arguments of .ci/run into the files to run. */
import { normalize } from 'node:path';
import { parseArgs } from 'node:util';

import { readCosts, type Cost } from './costs.ts';
import { listChanges, type History } from './history.ts';
import { listTestFiles } from './projects.ts';
import { TestIndex } from './related.ts';
import { queueFiles, selectShard, selectWithinBudget } from './selection.ts';

export const usage = `Usage: .ci/run [--all | --shard I/N | --failed | FILE...] [--measure] [--list]

Installs the test tools, and runs npm run check, npm test, npm start and the other test files that fit into
30 minutes: those that last failed, have changed, concern the changed source, or have waited longest.

  --all          run every file
  --shard I/N    run one of N equal parts of the files; only the first also runs the three npm commands
  --failed       run only the files that failed when they last ran
  FILE...        run only these files
  --measure      write the costs of the files that pass to .ci/*-costs.tsv; needs root
  --list         print the selected files, and run nothing`;

export interface Plan {
  readonly files: readonly string[];
  /** Whether `npm run check`, `npm test` and `npm start` run too. */
  readonly isWhole: boolean;
  readonly measure: boolean;
  readonly list: boolean;
  /** States what the run leaves out. */
  readonly summary: string;
}

export function planRun(args: readonly string[], history: History): Plan {
  const flag = { type: 'boolean', default: false } as const;
  const options = { all: flag, failed: flag, measure: flag, list: flag, shard: { type: 'string' } } as const;
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const { all, shard, measure, list } = values;
  if ([all || shard !== undefined, values.failed, positionals.length > 0].filter(Boolean).length > 1)
    throw new Error('conflicting selections: pass only one of --all or --shard, --failed, and files');

  const existing = listTestFiles('unit', 'slow', 'system');
  const named = positionals.map((file) => normalize(file));
  const unknown = named.find((file) => !existing.includes(file));
  if (unknown !== undefined)
    throw new Error(`unknown test file "${unknown}": expected a path from the repository's root`);
  const failed = history.failed.filter((file) => existing.includes(file));
  if (values.failed && failed.length === 0)
    throw new Error('no test file has failed: run .ci/run without --failed');

  const candidates = listTestFiles('slow', 'system');
  function plan(isWhole: boolean, files: readonly string[], details = ''): Plan {
    const leftOut = candidates.filter((file) => !files.includes(file));
    const summary = `This run leaves out ${leftOut.length} of ${candidates.length} system and slow files.${details}`;
    return { files, isWhole, measure, list, summary };
  }

  if (named.length > 0) return plan(false, named);
  if (values.failed) return plan(false, failed);
  if (shard !== undefined) return plan(Number.parseInt(shard) === 1, selectShard(readCosts(), shard));
  if (all) return plan(true, candidates);

  // `npm test` reports a row without a file.
  const costs = readCosts().filter(({ file }) => candidates.includes(file));
  const queue = queueFiles(costs, new TestIndex(candidates), listChanges(), history);
  const files = selectWithinBudget(queue);
  const count = (among: readonly Cost[]): number =>
    new Set(among.filter(({ file }) => !files.includes(file))).size;
  const details = ` Of those, ${count(queue.changed)} have changed, and ${count(queue.related)} may concern a change, since they last passed here.`;
  return plan(true, files, details);
}
