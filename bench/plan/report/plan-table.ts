/** The table of a plan, which the terminal and the HTML report share. */

import type { PlanMetric, PlanResult, PlanRow } from '../plan-types.ts';
import { highestCount } from '../risk.ts';

interface Column {
  /** The heading that neighbouring columns share. */
  readonly group: string;
  readonly title: string;
  readonly cells: readonly string[];
}

/** A longer name is shown without its directories, to keep the table narrow. */
const wholeNameLengthMax = 30;

const metricColumns: readonly (readonly [PlanMetric, group: string, title: string])[] = [
  ['nodes', '', 'Nodes'],
  ['cost', '', 'Cost/h'],
  ['cpu', 'Requested, %', 'CPU'],
  ['memory', 'Requested, %', 'Memory'],
  ['gpu', 'Requested, %', 'GPU'],
  ['moved', 'Pods', 'Moved'],
  ['blocked', 'Pods', 'Blocked'],
  ['unfit', 'Pods', 'No room'],
];

const harmColumns = [
  ['Replicated', 'Down'],
  ['Single', 'Single'],
  ['Budgets', 'PDBs'],
  ['Unfit', 'No room'],
] as const;

/** Returns the rows in the order of their numbers. */
export function numberedRows({ rows, drainOnly }: PlanResult): readonly PlanRow[] {
  return drainOnly === undefined ? rows : [...rows, drainOnly];
}

export function planColumns({ rows }: PlanResult): readonly Column[] {
  const figures = metricColumns
    .filter(([metric]) => metric !== 'gpu' || rows.some(({ metrics }) => metrics.gpu !== undefined))
    .map(([metric, group, title]) => ({ group, title, cells: rows.map((row) => formatMetric(row, metric)) }));
  const risks = ['node', 'zone', ...Object.keys(rows[0]!.labelLosses)].flatMap((level) =>
    harmColumns.map(([harm, title]) => ({
      group: `Worst ${level} loss`,
      title,
      cells: rows.map((row) => {
        if (level === 'node' || level === 'zone') return formatMetric(row, `${level}Loss${harm}`);
        return row.metrics[`nodeLoss${harm}`] ? `${highestCount(row.labelLosses[level]!, harm)}` : '?';
      }),
    })),
  );
  return [...figures, ...risks];
}

export function rowTitle({ name, kind }: PlanRow, index: number): string {
  if (kind === 'combined' && name.length > wholeNameLengthMax) return `${index + 1}. combined`;
  const hasLongPath = (kind === 'policy' || kind === 'add') && name.length > wholeNameLengthMax;
  return `${index + 1}. ${hasLongPath ? name.replace(/ [^(+]*\/(?=.)/, ' ') : name}`;
}

export function formatMetric({ metrics }: PlanRow, metric: PlanMetric): string {
  const range = metrics[metric];
  if (range === undefined) return '?';
  // A range of percentages needs no decimals.
  const isExactPercent = ['cpu', 'memory', 'gpu'].includes(metric) && range.min === range.max;
  const decimals = metric === 'cost' ? 2 : Number(isExactPercent);
  return [...new Set([range.min.toFixed(decimals), range.max.toFixed(decimals)])].join('-');
}

export function planLegend({ seeds }: PlanResult): readonly string[] {
  return [
    'Blocked: pods that must move, but cannot be evicted. No room: pods that fit no node. ?: unknown, see the warnings.',
    'Down: replicated applications that lose all replicas. Single: lost applications with one replica.',
    'PDBs: PodDisruptionBudgets left with too few healthy pods.',
    ...(seeds.length > 1
      ? [`A range covers ${seeds.length} orders of the pods (seeds). The details describe the worst of them.`]
      : []),
  ];
}
