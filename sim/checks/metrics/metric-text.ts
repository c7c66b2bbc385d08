import type { Distribution } from './distribution.ts';
import { baseNameOf, describeMetric, type Measured } from './metric.ts';

/** Rounds to three digits, but keeps whole numbers, and never shows a lower availability as 100. */
function numberText(value: number, unit: string): string {
  if (unit === '%') return String(Math.floor(Math.round(value * 1e6) / 1e3) / 1e3);
  return String(value >= 100 ? Math.round(value) : Number(value.toPrecision(3)));
}

export function valueText(name: string, value: number): string {
  const { unit } = describeMetric(name);
  return numberText(value, unit) + (unit === 'ms' ? ' ms' : unit.replace('B', ''));
}

/** Returns a line for each group of a run's metrics. Services and `api-load` steps have lines of their own in a report. */
export function metricLines({ metrics, cutShort = [] }: Measured): readonly string[] {
  const shown = Object.entries(metrics).filter(
    ([name, value]) =>
      !['services', 'api-load'].includes(describeMetric(name).group) &&
      (value > 0 || name === baseNameOf(name)),
  );
  return [...Map.groupBy(shown, ([name]) => describeMetric(name).group).values()].map((group) => {
    const texts = group.map(
      ([name, value]) =>
        `${name.slice(name.indexOf(':') + 1)} ${valueText(name, value)}${cutShort.includes(name) ? ' (cut short)' : ''}`,
    );
    const hasSubjects = group.some(([name]) => name.includes(':'));
    return hasSubjects ? `${texts[0]}: ${texts.slice(1).join(', ')}` : texts.join(', ');
  });
}

/** Returns a table of the distributions. Only `details` includes the metrics that have a subject. */
export function distributionLines(
  distributions: Readonly<Record<string, Distribution>>,
  details: boolean,
): readonly string[] {
  const columns = ['mean', 'min', 'p50', 'p90', 'p99', 'max'] as const;
  const rows = Object.entries(distributions)
    .filter(([name, { max }]) => (name.includes(':') ? details && max !== 0 : true))
    .map(([name, distribution]) => {
      const { unit } = describeMetric(name);
      const { runs, cutShort } = distribution;
      const cells = columns.map((column) => (runs === 0 ? '-' : numberText(distribution[column], unit)));
      const counts = `${runs}${cutShort === undefined ? '' : ` (and ${cutShort} cut short)`}`;
      return [unit === '' ? name : `${name}, ${unit}`, counts, ...cells];
    });
  if (rows.length === 0) return [];
  const table = [['', 'runs', ...columns], ...rows];
  const widths = table[0]!.map((_, i) => Math.max(...table.map((row) => row[i]!.length)));
  return table.map((row) =>
    row.map((cell, i) => (i === 0 ? cell.padEnd(widths[i]!) : cell.padStart(widths[i]!))).join('  '),
  );
}
