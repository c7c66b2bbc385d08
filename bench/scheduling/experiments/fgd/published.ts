import { join } from 'node:path';

import { readCsv, RowError, type CsvRow } from '../../traces/rows.ts';
import type { Column } from './curves.ts';

/**
 * Reads the authors' published results: one row per trace, policy and seed, and one column per percent of GPU
 * capacity requested.
 */

/** Maps the authors' policy names to those of the registry. */
const namesOfPolicies: Readonly<Record<string, string>> = {
  '01-Random': 'random',
  '02-DotProd': 'dot-product',
  '03-GpuClustering': 'gpu-clustering',
  '04-GpuPacking': 'gpu-packing',
  '05-BestFit': 'best-fit',
  '06-FGD': 'fgd',
};

const figures = [
  { file: 'analysis_allo_discrete.csv', field: 'allocatedPercent' },
  { file: 'analysis_frag_discrete.csv', field: 'fragmentedPercent' },
  { file: 'analysis_frag_ratio_discrete.csv', field: 'fragmentedOfFreePercent' },
] as const;

export type Figure = (typeof figures)[number]['field'];

export interface PublishedRun {
  /** The pod list, such as `default` or `cpu050`. */
  readonly list: string;
  readonly policy: string;
  readonly seed: number;
  /** Keyed by the arrived percentage. Some tables start at 1 instead of 0. */
  readonly curves: Readonly<Record<Figure, ReadonlyMap<number, number>>>;
}

type Curves = Record<Figure, ReadonlyMap<number, number>>;

/** @throws UserError if a table is missing or has the wrong format */
export function readPublishedRuns(directory: string): readonly PublishedRun[] {
  const runs = new Map<string, PublishedRun & { readonly curves: Curves }>();
  for (const { file, field } of figures) {
    const { rows } = readCsv(join(directory, file), ['workload', 'sc_policy', 'seed'], readRun);
    for (const { curve, ...run } of rows) {
      const key = `${run.list} ${run.policy} ${run.seed}`;
      runs.getOrInsertComputed(key, () => ({ ...run, curves: noCurves() })).curves[field] = curve;
    }
  }
  return [...runs.values()];
}

function readRun(
  row: CsvRow,
): Omit<PublishedRun, 'curves'> & { readonly curve: ReadonlyMap<number, number> } {
  const name = row.text('sc_policy');
  const policy = namesOfPolicies[name];
  if (policy === undefined) throw new RowError(`unknown policy ${name}`);
  const percents = row.columns.filter((column) => /^\d+$/.test(column));
  return {
    list: row.text('workload').replace('openb_pod_list_', ''),
    policy,
    seed: row.wholeNumber('seed'),
    curve: new Map(percents.map((percent) => [Number(percent), row.number(percent)])),
  };
}

function noCurves(): Curves {
  return { allocatedPercent: new Map(), fragmentedPercent: new Map(), fragmentedOfFreePercent: new Map() };
}

/** Returns the largest distance between a run's curve and the published one, in percentage points. */
export function distance(columns: readonly Column[], { curves }: PublishedRun, figure: Figure): number {
  const own = new Map(columns.map((column) => [column.arrivedPercent, column[figure]]));
  return Math.max(
    ...[...curves[figure]].map(([percent, value]) => Math.abs(value - (own.get(percent) ?? Infinity))),
  );
}
