/** Collected metrics, and their rendering in the Prometheus text format 0.0.4. */

import { compareStrings } from './order.ts';

export const metricsContentType = 'text/plain; version=0.0.4; charset=utf-8';

export type Labels = Readonly<Record<string, string>>;

export interface Sample {
  /** What follows the family's name: a histogram's suffix, if any, and the formatted labels. */
  readonly series: string;
  readonly value: number;
  /** The wall-clock time of the measurement. If absent, the scraper uses the time of the scrape. */
  readonly atMillis?: number;
}

/** The samples of one metric. It is plain data, so that one thread can send it to another. */
export interface MetricFamily {
  readonly name: string;
  readonly help: string;
  readonly type: 'counter' | 'gauge' | 'histogram';
  readonly samples: readonly Sample[];
}

export function sampleOf(labels: Labels, value: number, atMillis?: number): Sample {
  const series = formatLabels(labels);
  return atMillis === undefined ? { series, value } : { series, value, atMillis };
}

/**
 * Renders the families, sorted by name. Families of one name, which come from several components of a process,
 * are merged, and the values of identical series are added.
 */
export function renderMetrics(families: readonly MetricFamily[]): string {
  const byName = new Map<string, MetricFamily>();
  for (const family of families) {
    const known = byName.get(family.name);
    byName.set(family.name, known === undefined ? family : merge(known, family));
  }
  const lines: string[] = [];
  for (const name of [...byName.keys()].toSorted(compareStrings)) {
    const { help, type, samples } = byName.get(name)!;
    lines.push(`# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`);
    for (const { series, value, atMillis } of samples) {
      const timestamp = atMillis === undefined ? '' : ` ${Math.round(atMillis)}`;
      lines.push(`${name}${series} ${formatNumber(value)}${timestamp}\n`);
    }
  }
  return lines.join('');
}

function merge(first: MetricFamily, second: MetricFamily): MetricFamily {
  const bySeries = new Map(first.samples.map((sample) => [sample.series, sample]));
  for (const sample of second.samples) {
    const value = sample.value + (bySeries.get(sample.series)?.value ?? 0);
    bySeries.set(sample.series, { ...sample, value });
  }
  return { ...first, samples: [...bySeries.values()] };
}

export function formatLabels(labels: Labels): string {
  const parts = Object.entries(labels).map(([name, value]) => `${name}="${escapeLabel(value)}"`);
  return parts.length === 0 ? '' : `{${parts.join(',')}}`;
}

function escapeLabel(value: string): string {
  return value.replaceAll('\\', '\\\\').replaceAll('"', '\\"').replaceAll('\n', '\\n');
}

/** Formats a number like Go's shortest %g, so that bucket labels match upstream's. */
export function formatNumber(value: number): string {
  if (value >= 0 && value < 1e6 && Number.isInteger(value)) return String(value);
  if (value === Infinity) return '+Inf';
  if (value === -Infinity) return '-Inf';
  const scientific = value.toExponential();
  const exponent = Number(scientific.slice(scientific.indexOf('e') + 1));
  if (exponent >= -4 && exponent < 6) return String(value);
  return scientific.replace(/e([+-])(\d)$/, 'e$10$2');
}
