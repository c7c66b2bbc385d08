/** The format of `bounds`, in which each key names a metric: `{leader-changes: 2, write-gap: 5s}`. */

import {
  durationMillis,
  durationSchema,
  either,
  objectSchema,
  type Schema,
} from '../../cluster/input/schema.ts';
import { baseNameOf, describeMetric, metricNames, percentiles } from './metric.ts';

type Amount = string | number;

export type Bounds = Readonly<Record<string, Amount | Readonly<Record<string, Amount>>>>;

export interface Limit {
  /** The key in `bounds`, which names the violation. */
  readonly name: string;
  readonly metric: string;
  /** In the metric's unit. */
  readonly limit: number;
}

export const percentSchema = {
  type: 'string',
  pattern: '^(100|[0-9]{1,2}(\\.[0-9]+)?)%$',
  description: 'a percentage such as 99.5%',
};

const schemasByUnit: Readonly<Record<string, Schema>> = {
  ms: durationSchema,
  '%': percentSchema,
  '/s': { type: 'number', minimum: 0 },
};

/** The metrics of these groups can have a subject, as in `messages:vote`. */
const groupsWithSubjects = new Set(['messages', 'bytes', 'services', 'api-load']);

export function groupOf(name: string): string {
  return describeMetric(name).group;
}

function amountSchemaOf(name: string): Schema {
  return schemasByUnit[describeMetric(name).unit] ?? { type: 'integer', minimum: 0 };
}

function schemaOf(name: string): Schema {
  const amount = amountSchemaOf(name);
  const orMap = (map: Schema): Schema => either({ type: 'object' }, { ...map, minProperties: 1 }, amount);
  if (name === 'latency')
    return orMap(objectSchema(Object.fromEntries(Object.keys(percentiles).map((key) => [key, amount]))));
  return groupOf(name) === 'api-load' ? orMap({ type: 'object', additionalProperties: amount }) : amount;
}

const schemaFor = (names: readonly string[]): Schema =>
  objectSchema(Object.fromEntries(names.map((name) => [name, schemaOf(name)])));

export const boundsSchema: Schema = {
  ...schemaFor(metricNames),
  patternProperties: Object.fromEntries(
    metricNames
      .filter((name) => groupsWithSubjects.has(groupOf(name)))
      .map((name) => [`^${name.replace('.', '\\.')}:.`, amountSchemaOf(name)]),
  ),
};

/** The bounds of one client of the `service` workload. */
export const clientBoundsSchema = schemaFor(metricNames.filter((name) => groupOf(name) === 'services'));

/** `latency: {p90: 1s}` limits `latency-p90`, and `api-latency: {kubectl: 1s}` limits `api-latency:kubectl`. */
export function limitsOf(bounds: Bounds): readonly Limit[] {
  return Object.entries(bounds).flatMap(([name, value]) => {
    const limitOn = (metric: string, amount: Amount): Limit => ({ name, metric, limit: numberOf(amount) });
    if (typeof value === 'object')
      return Object.entries(value).map(([key, amount]) =>
        limitOn(`${name}${name === 'latency' ? '-' : ':'}${key}`, amount),
      );
    // A limit on the latency also applies to its 99th percentile, because a mean hides the failures.
    const tail = baseNameOf(name) === 'latency' ? [name.replace('latency', 'latency-p99')] : [];
    return [...tail, name].map((metric) => limitOn(metric, value));
  });
}

function numberOf(amount: Amount): number {
  if (typeof amount === 'number') return amount;
  return amount.endsWith('%') ? Number.parseFloat(amount) : durationMillis(amount);
}
