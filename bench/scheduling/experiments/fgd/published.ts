import { join } from 'node:path';

import { readCsv, RowError, type CsvRow } from '../../traces/rows.ts';
import type { Column } from './curves.ts';

/** The authors' own runs: a row for each trace, policy and seed, a column for each per cent of the GPUs that pods had asked for. */

/** The registry's names for the policies that the authors call otherwise. */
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
  /** `default`, `cpu050` … */
  readonly list: string;
  readonly policy: string;
  readonly seed: number;
  /** By the arrived per cent; some tables begin with 1. */
  readonly curves: Readonly<Record<Figure, ReadonlyMap<number, number>>>;
}

type Curves = Record<Figure, ReadonlyMap<number, number>>;

/** @throws UserError when a table is missing or is another */
export function readPublishedRuns(folder: string): readonly PublishedRun[] {
  const runs = new Map<string, PublishedRun & { readonly curves: Curves }>();
  for (const { file, field } of figures) {
    const { rows } = readCsv(join(folder, file), ['workload', 'sc_policy', 'seed'], readRun);
    for (const { curve, ...run } of rows) {
      const key = `${run.list} ${run.policy} ${run.seed}`;
      const known = runs.get(key) ?? { ...run, curves: noCurves() };
      known.curves[field] = curve;
      runs.set(key, known);
    }
  }
  return [...runs.values()];
}

function readRun(
  row: CsvRow,
): Omit<PublishedRun, 'curves'> & { readonly curve: ReadonlyMap<number, number> } {
  const name = row.text('sc_policy');
  const policy = namesOfPolicies[name];
  if (policy === undefined) throw new RowError(`nobody knows the policy ${name}`);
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

/** The largest distance of a run's curve to the published one, in percentage points. */
export function distance(columns: readonly Column[], { curves }: PublishedRun, figure: Figure): number {
  const own = new Map(columns.map((column) => [column.arrivedPercent, column[figure]]));
  return Math.max(
    ...[...curves[figure]].map(([percent, value]) => Math.abs(value - (own.get(percent) ?? Infinity))),
  );
}
