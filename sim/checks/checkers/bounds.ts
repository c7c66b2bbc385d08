import {
  longestDowntimeBound,
  percentSchema,
  ServiceBound,
  serviceBounds,
  type ServiceBounds,
} from '../availability/service-bounds.ts';
import type { ServiceTarget } from '../availability/service-workload.ts';
import { durationMillis, durationSchema, type Schema } from '../../cluster/input/schema.ts';
import type { Checker } from '../../cluster/observations.ts';
import { LeaderChanges } from './leader-changes.ts';
import { StoreLists } from './store-lists.ts';
import { WriteGap } from './write-gap.ts';
import { ApiAvailability, ApiLatency, type LoadLimits } from './api-load-bounds.ts';

interface Bound {
  readonly schema: Schema;
  createChecker(value: unknown): Checker;
}

function loadLimitsSchema(limit: Schema, example: string): Schema {
  const description = `limits by the name of an api-load step, such as {kubectl: ${example}}`;
  return { type: 'object', additionalProperties: limit, minProperties: 1, description };
}

const clusterBounds = {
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

/** Numeric limits that a scenario can set: `expect: {bounds: {leader-changes: 2, write-gap: 5s}}`. */
export const bounds = { ...serviceBounds, ...clusterBounds };

export type Bounds = Readonly<Partial<Record<keyof typeof bounds, unknown>>>;

export function boundCheckers(chosen: Bounds, clients: readonly ServiceTarget[] = []): readonly Checker[] {
  const own = clients.map((client) => client.bounds ?? {});
  return boundNames(chosen, clients).map((name) =>
    name in serviceBounds
      ? new ServiceBound(name as keyof ServiceBounds, chosen, own)
      : clusterBounds[name as keyof typeof clusterBounds].createChecker(chosen[name]),
  );
}

/** Returns the bounds that the scenario or any of its clients sets. */
export function boundNames(
  chosen: Bounds,
  clients: readonly ServiceTarget[] = [],
): readonly (keyof Bounds)[] {
  const all = [chosen, ...clients.map((client) => client.bounds ?? {})];
  return [...new Set(all.flatMap((one) => Object.keys(one) as (keyof Bounds)[]))];
}
