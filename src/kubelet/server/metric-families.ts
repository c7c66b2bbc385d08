import { sampleOf, type Labels, type MetricFamily } from '../../base/metrics-text.ts';

/** One sample: its labels, its value and an optional wall-clock timestamp. */
export type Sample = readonly [labels: Labels, value: number, atMillis?: number];

export type Family = readonly [
  name: string,
  type: 'counter' | 'gauge',
  help: string,
  samples: readonly Sample[],
];

/** Converts a table of metrics that were measured for one scrape. Families without samples are omitted. */
export function familiesOf(table: readonly Family[]): readonly MetricFamily[] {
  return table
    .filter(([, , , samples]) => samples.length > 0)
    .map(([name, type, help, samples]) => ({
      name,
      type,
      help,
      samples: samples.map((sample) => sampleOf(...sample)),
    }));
}
