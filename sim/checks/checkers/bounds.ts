import {
  availabilityBound,
  latencyBound,
  longestDowntimeBound,
  longestOutageBound,
  lostRequestsBound,
} from '../availability/service-bounds.ts';
import { percentiles } from '../availability/timed-sender.ts';
import {
  durationMillis,
  durationSchema,
  either,
  objectSchema,
  type Schema,
} from '../../cluster/input/schema.ts';
import type { Checker } from '../../cluster/observations.ts';
import { LeaderChanges } from './leader-changes.ts';
import { StoreLists } from './store-lists.ts';
import { WriteGap } from './write-gap.ts';
import { ApiAvailability, ApiLatency, type LoadLimits } from './api-load-bounds.ts';

interface Bound {
  readonly schema: Schema;
  createChecker(value: unknown): Checker;
}

const percentSchema = {
  type: 'string',
  pattern: '^(100|[0-9]{1,2}(\\.[0-9]+)?)%$',
  description: 'a percentage such as 99.5%',
};

function loadLimitsSchema(limit: Schema, example: string): Schema {
  const description = `limits by the name of an api-load step, such as {kubectl: ${example}}`;
  return { type: 'object', additionalProperties: limit, minProperties: 1, description };
}

/** Numeric limits that a scenario can set: `expect: {bounds: {leader-changes: 2, write-gap: 5s}}`. */
export const bounds = {
  availability: {
    schema: percentSchema,
    createChecker: (value) => availabilityBound(Number.parseFloat(value as string) / 100),
  },
  'longest-outage': {
    schema: durationSchema,
    createChecker: (value) => longestOutageBound(durationMillis(value as string)),
  },
  latency: {
    schema: either(
      { type: 'object' },
      {
        ...objectSchema(Object.fromEntries(Object.keys(percentiles).map((name) => [name, durationSchema]))),
        minProperties: 1,
      },
      durationSchema,
    ),
    createChecker(value) {
      const limits = Object.entries(
        typeof value === 'string' ? { p99: value } : (value as Record<string, string>),
      );
      return latencyBound(Object.fromEntries(limits.map(([name, limit]) => [name, durationMillis(limit)])));
    },
  },
  'lost-requests': {
    schema: { type: 'integer', minimum: 0 },
    createChecker: (value) => lostRequestsBound(value as number),
  },
  'longest-downtime': {
    schema: durationSchema,
    createChecker: (value) => longestDowntimeBound(durationMillis(value as string)),
  },
  'leader-changes': {
    schema: { type: 'integer', minimum: 0 },
    createChecker: (value) => new LeaderChanges(value as number),
  },
  'store-lists': {
    schema: { type: 'integer', minimum: 0 },
    createChecker: (value) => new StoreLists(value as number),
  },
  'write-gap': {
    schema: durationSchema,
    createChecker: (value) => new WriteGap(durationMillis(value as string)),
  },
  'api-latency': {
    schema: loadLimitsSchema(durationSchema, '1s'),
    createChecker: (value) => new ApiLatency(value as LoadLimits),
  },
  'api-availability': {
    schema: loadLimitsSchema(percentSchema, '99%'),
    createChecker: (value) => new ApiAvailability(value as LoadLimits),
  },
} satisfies Readonly<Record<string, Bound>>;

export type Bounds = Readonly<Partial<Record<keyof typeof bounds, unknown>>>;

export function boundCheckers(chosen: Bounds): readonly Checker[] {
  return Object.entries(chosen).map(([name, value]) =>
    bounds[name as keyof typeof bounds].createChecker(value),
  );
}
