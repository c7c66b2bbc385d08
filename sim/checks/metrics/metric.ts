/**
 * sim/checks/metrics measures each quantity of a run once, and compares the results with the scenario's bounds. This
 * file names the metrics, for bounds, reports and sweeps.
 */

import { must } from '../../../src/base/assert.ts';

/**
 * A run's measurements by name. One that the run could not measure is absent. A name may end with a subject after a
 * colon, as in `messages:append` or `availability:default/shop`.
 */
export type Metrics = Readonly<Record<string, number>>;

/** The part of a report that statistics are computed from. */
export interface Measured {
  readonly metrics: Metrics;
  /** The metrics whose true value may be worse, because the run ended first or a request failed. No mean includes them. */
  readonly cutShort?: readonly string[];
}

/** One measurement, with what a bound needs to know about it. */
export interface Reading {
  readonly value: number;
  /** Why the value is not whole, with the remedy. The true one is at least as bad. */
  readonly cutShort?: string | undefined;
  /** Set if a request failed instead of taking `value`, which violates every limit. */
  readonly isUnbounded?: boolean;
  /** When the first and the last sample were taken, if that can leave out a step. */
  readonly span?: { readonly fromMillis: number; readonly untilMillis: number };
  /** Describes a violation of `limit`. It is only called once the verdict is known. */
  readonly explain?: (limit: number) => Breach;
}

export interface Breach {
  readonly message: string;
  readonly atMillis?: number;
  readonly objects?: readonly string[];
}

/** By the names of `Metrics`. A number is a whole value that needs no explanation. */
export type Readings = Readonly<Record<string, Reading | number>>;

export function readingOf(reading: Reading | number): Reading {
  return typeof reading === 'number' ? { value: reading } : reading;
}

export interface MetricDescription {
  readonly unit: string;
  readonly better: 'less' | 'more' | undefined;
  readonly description: string;
  /** The metrics of a group share a line of the report. */
  readonly group: string;
}

type Row = readonly [name: string, unit: string, better: MetricDescription['better'], description: string];

function latencyRows(name: string, subject: string): readonly Row[] {
  return [
    [name, 'ms', 'less', `The mean time ${subject}`],
    [`${name}-p50`, 'ms', 'less', `The median time ${subject}`],
    [`${name}-p99`, 'ms', 'less', `The 99th percentile of the time ${subject}`],
  ];
}

/** The percentiles of a Service's latency. */
export const percentiles = { p50: 0.5, p90: 0.9, p95: 0.95, p99: 0.99, 'p99.9': 0.999, max: 1 } as const;

const groups: Readonly<Record<string, readonly Row[]>> = {
  elections: [
    ['terms', '', 'less', 'The number of terms in which a member campaigned'],
    ['elections', '', 'less', 'The number of elections after the first'],
    ['leader-changes', '', 'less', 'The number of leaders that were replaced, or lost without a successor'],
    ['election-time', 'ms', 'less', 'The mean duration of the elections after the first'],
    ['election-time-max', 'ms', 'less', 'The longest election after the first'],
    ['failover-time', 'ms', 'less', 'The mean time from the stop of a leader until the next is elected'],
    ['leaderless-time', 'ms', 'less', 'The time without a leader, from the first leader on'],
  ],
  commits: [
    ['commits', '', undefined, 'The number of entries that the leader of their term committed'],
    ...latencyRows('commit-latency', 'in which a leader commits an entry that it has appended'),
  ],
  writes: [
    ['write-throughput', '/s', 'more', 'The acknowledged writes of store clients'],
    ...latencyRows('write-latency', 'of an acknowledged write'),
    ['write-failures', '', 'less', 'The number of writes that were rejected, or whose result is unknown'],
    ['write-gap', 'ms', 'less', 'The longest time without an acknowledged write while clients were sending'],
  ],
  reads: [
    ['read-throughput', '/s', 'more', 'The successful reads of store clients'],
    ...latencyRows('read-latency', 'of a successful read'),
    ['read-failures', '', 'less', 'The number of reads that failed'],
  ],
  messages: [['messages', '', 'less', 'The number of Raft messages that members sent']],
  bytes: [['bytes', 'B', 'less', 'The estimated size of the Raft messages, without the data of snapshots']],
  services: [
    ['availability', '%', 'more', 'The share of requests to a Service that succeeded'],
    ['failed-requests', '', 'less', 'The number of requests to a Service that failed'],
    ['lost-requests', '', 'less', 'The number of failed requests to a Service that no fault explains'],
    ['outages', '', 'less', 'The number of full and partial outages of a Service'],
    ['longest-outage', 'ms', 'less', 'The longest full outage of a Service'],
    ['latency', 'ms', 'less', 'The mean time of a request to a Service'],
    ...Object.keys(percentiles).map((name): Row => [
      `latency-${name}`,
      'ms',
      'less',
      `The ${name} of the time of a request to a Service`,
    ]),
  ],
  health: [['longest-downtime', 'ms', 'less', 'The longest time in which a workload had no working pod']],
  'api-load': [
    ['api-latency', 'ms', 'less', 'The longest time of a request of an api-load step'],
    [
      'api-availability',
      '%',
      'more',
      'The share of the completed requests of an api-load step that succeeded',
    ],
  ],
  lists: [['store-lists', '', 'less', 'The most lists that API servers sent to the store in ten seconds']],
};

const descriptions = new Map(
  Object.entries(groups).flatMap(([group, rows]) =>
    rows.map(([name, unit, better, description]) => [name, { unit, better, description, group }] as const),
  ),
);

/** The names without subjects, in the order of reports. */
export const metricNames: readonly string[] = [...descriptions.keys()];

/** Returns the name without its subject. */
export function baseNameOf(name: string): string {
  return name.split(':', 1)[0]!;
}

export function subjectOf(name: string): string | undefined {
  return name.includes(':') ? name.slice(name.indexOf(':') + 1) : undefined;
}

/** @throws AssertionError if the name, without its subject, is not in `metricNames` */
export function describeMetric(name: string): MetricDescription {
  return must(descriptions.get(baseNameOf(name)), () => `unknown metric ${name}`);
}

/** Returns the readings by subject, as `NAME:SUBJECT`, and for each name that of the worst subject. */
export function bySubject(subjects: readonly (readonly [subject: string, readings: Readings])[]): Readings {
  const all = subjects.flatMap(([subject, readings]) =>
    Object.entries(readings).map(([name, reading]) => ({ name, subject, reading: readingOf(reading) })),
  );
  const worst = [...Map.groupBy(all, ({ name }) => name)].map(([name, group]) => {
    const sign = describeMetric(name).better === 'more' ? -1 : 1;
    const readings = group.map(({ reading }) => reading);
    const badness = ({ value, isUnbounded }: Reading): number => (isUnbounded ? Infinity : sign * value);
    const { cutShort } = readings.find((one) => one.cutShort !== undefined) ?? {};
    return [name, { ...readings.reduce((a, b) => (badness(b) > badness(a) ? b : a)), cutShort }] as const;
  });
  return Object.fromEntries([...worst, ...all.map((one) => [`${one.name}:${one.subject}`, one.reading])]);
}
