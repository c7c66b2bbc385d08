/** Turns the arguments of .ci/run into the files to run. */
import { normalize } from 'node:path';
import { parseArgs } from 'node:util';

import { readCosts } from './costs.ts';
import { findHead, listRecentChanges, rotationAt, type History } from './history.ts';
import { listTestFiles } from './projects.ts';
import { rankRelated } from './related.ts';
import { selectRotation, selectShard } from './selection.ts';

export const usage = `Usage: .ci/run [--all | --shard I/N | --failed | FILE...] [--rotation N] [--measure] [--list]

Installs the test tools, and runs npm run check, npm test, npm start and one rotation of the other test files.

  --all          run every file
  --shard I/N    run one of N equal parts of the files; only the first also runs the three npm commands
  --failed       run only the files that failed when they last ran
  FILE...        run only these files
  --rotation N   use the files and samples of this rotation
  --measure      write the costs of the files that pass to .ci/*-costs.tsv; needs root
  --list         print the selected files, and run nothing`;

export interface Plan {
  readonly files: readonly string[];
  readonly rotation: number;
  /** With `files`, neither `npm test` nor `npm start` runs. */
  readonly scope: 'all' | 'rotation' | 'shard' | 'files';
  readonly measure: boolean;
  readonly list: boolean;
  /** States what the run leaves out. */
  readonly summary: string;
}

export function planRun(args: readonly string[], history: History): Plan {
  const flag = { type: 'boolean', default: false } as const;
  const text = { type: 'string' } as const;
  const options = { all: flag, failed: flag, measure: flag, list: flag, shard: text, rotation: text };
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const { all, shard, measure, list } = values;
  if ([all || shard !== undefined, values.failed, positionals.length > 0].filter(Boolean).length > 1)
    throw new Error('conflicting selections: pass only one of --all or --shard, --failed, and files');
  if (values.rotation !== undefined && !/^\d{1,15}$/.test(values.rotation))
    throw new Error(`invalid --rotation "${values.rotation}": expected a whole number`);

  const existing = listTestFiles('unit', 'slow', 'system');
  const named = positionals.map((file) => normalize(file));
  const unknown = named.find((file) => !existing.includes(file));
  if (unknown !== undefined)
    throw new Error(`unknown test file "${unknown}": expected a path from the repository's root`);
  const failed = history.failed.filter((file) => existing.includes(file));
  if (values.failed && failed.length === 0)
    throw new Error('no test file has failed: run .ci/run without --failed');

  const rotation = Number(values.rotation ?? rotationAt(findHead(), history));
  const candidates = listTestFiles('slow', 'system');
  const related = rankRelated(candidates, listRecentChanges());

  function plan(scope: Plan['scope'], files: readonly string[]): Plan {
    const countLeftOut = (among: readonly string[]): number =>
      among.filter((file) => !files.includes(file)).length;
    let summary = `Rotation ${rotation} leaves out ${countLeftOut(candidates)} of ${candidates.length} system and slow files.`;
    if (scope === 'rotation') summary += ` ${countLeftOut(related)} of those may concern recent commits.`;
    return { files, rotation, scope, measure, list, summary };
  }

  if (named.length > 0) return plan('files', named);
  if (values.failed) return plan('files', failed);
  if (shard !== undefined)
    return plan(Number.parseInt(shard) === 1 ? 'shard' : 'files', selectShard(readCosts(), shard));
  if (all) return plan('all', candidates);
  return plan('rotation', selectRotation(readCosts(), { rotation, failed, related }));
}
