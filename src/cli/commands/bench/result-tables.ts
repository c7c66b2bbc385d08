import { metrics, type Metric } from '../../../../bench/scheduling/replay/metrics.ts';
import type { ReplayReport } from '../../../../bench/scheduling/replay/replay.ts';
import { holm, pairedDifference } from '../../../../bench/scheduling/statistics/paired-difference.ts';
import { meanOf, standardDeviation } from '../../../../bench/scheduling/statistics/summary.ts';
import { must } from '../../../base/assert.ts';
import { textTable } from '../../output/tables.ts';

const significanceLevel = 0.05;

function groupByPolicy(
  reports: readonly ReplayReport[],
): readonly (readonly [string, readonly ReplayReport[]])[] {
  const names = [...new Set(reports.map(({ policy }) => policy))];
  return names.map((name) => [name, reports.filter(({ policy }) => policy === name)]);
}

/** Returns the metrics that are non-zero in at least one report. */
function relevantMetrics(reports: readonly ReplayReport[]): readonly Metric[] {
  return metrics.filter(({ name }) => reports.some((report) => (report.metrics[name] ?? 0) !== 0));
}

function valuesOf(reports: readonly ReplayReport[], { name }: Metric): readonly number[] {
  return reports.flatMap((report) => report.metrics[name] ?? []);
}

/** Renders each policy's mean and standard deviation over the seeds. */
export function meansTable(reports: readonly ReplayReport[]): string {
  const groups = groupByPolicy(reports);
  const rows = relevantMetrics(reports).map((metric) => [
    `${metric.name}, ${metric.unit}`,
    ...groups.map(([, group]) => withSpread(valuesOf(group, metric))),
  ]);
  const speed = [
    'decisions/s',
    ...groups.map(([, group]) => meanOf(group.map((each) => each.decisionsPerSecond)).toFixed(0)),
  ];
  const hashes = [
    'decision hash',
    ...groups.map(([, group]) =>
      group
        .map((each) => each.decisionHash.slice(0, 12))
        .slice(0, 2)
        .join(' '),
    ),
  ];
  return textTable(['', ...groups.map(([name]) => name.toUpperCase())], [...rows, speed, hashes]);
}

/** Renders the first policy's means, and every other policy's paired difference from it. */
export function differencesTable(reports: readonly ReplayReport[]): string {
  const [first, ...others] = groupByPolicy(reports);
  const [baseName, base] = must(first, 'there must be at least one report');
  const shown = relevantMetrics(reports);
  const differences = shown.map((metric) =>
    others.map(([, group]) => {
      const [a, b] = [valuesOf(group, metric), valuesOf(base, metric)];
      return a.length === b.length && a.length > 0 ? pairedDifference(a, b) : undefined;
    }),
  );
  const ps = holm(differences.flat().map((difference) => difference?.p ?? 1));
  const rows = shown.map((metric, row) => [
    `${metric.name}, ${metric.unit}`,
    withSpread(valuesOf(base, metric)),
    ...differences[row]!.map((difference, column) => {
      if (difference === undefined) return '-';
      const star = ps[row * others.length + column]! < significanceLevel ? ' *' : '';
      return `${signed(difference.mean)} [${signed(difference.from)}, ${signed(difference.to)}]${star}`;
    }),
  ]);
  return textTable(['', baseName.toUpperCase(), ...others.map(([name]) => name.toUpperCase())], rows);
}

/** Renders the paired difference that faults make to each policy on the same traces. */
export function faultCostTable(baseline: readonly ReplayReport[], faulty: readonly ReplayReport[]): string {
  const groups = groupByPolicy(faulty);
  const rows = relevantMetrics(faulty).map((metric) => [
    `${metric.name}, ${metric.unit}`,
    ...groups.map(([name, group]) => {
      const before = valuesOf(must(groupByPolicy(baseline).find(([each]) => each === name))[1], metric);
      const after = valuesOf(group, metric);
      if (before.length !== after.length || after.length === 0) return '-';
      const { mean, from, to } = pairedDifference(after, before);
      return `${signed(mean)} [${signed(from)}, ${signed(to)}]`;
    }),
  ]);
  return textTable(['', ...groups.map(([name]) => name.toUpperCase())], rows);
}

function formatNumber(value: number): string {
  if (Math.abs(value) < 1e-9) return '0';
  return Math.abs(value) >= 1000 ? value.toFixed(0) : value.toPrecision(3);
}

function signed(value: number): string {
  return value > 0 ? `+${formatNumber(value)}` : formatNumber(value);
}

function withSpread(values: readonly number[]): string {
  if (values.length === 0) return '-';
  return values.length === 1
    ? formatNumber(values[0]!)
    : `${formatNumber(meanOf(values))} ± ${formatNumber(standardDeviation(values))}`;
}
