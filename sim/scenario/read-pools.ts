/** Reads `cluster.pools`. */

import {
  durationMillis,
  durationSchema,
  objectSchema,
  type Report,
  type ValueOf,
  type ValuesOf,
} from '../cluster/input/schema.ts';
import type { NodeTemplate } from '../cluster/node-groups.ts';
import { poolLabel, poolNodeName, type PoolLimits, type PoolSpec } from '../cluster/pools/pool.ts';
import { agentsMax, nodeGroupKeys, problemsOf, templateOf } from './read-hosts.ts';

export type RawPoolLimits = ValuesOf<typeof poolLimitKeys>;
export type RawPool = ValueOf<typeof poolsSchema.items>;

const poolsMax = 50;
const count = { type: 'integer', minimum: 0, maximum: agentsMax } as const;

export const poolLimitKeys = {
  name: {
    type: 'string',
    pattern: '^(?!(agent|server)$)[a-z][a-z0-9-]{0,40}$',
    description: 'lower-case letters, digits and dashes, other than `agent` and `server`',
  },
  min: count,
  max: count,
  stock: count,
  boot: durationSchema,
  idle: durationSchema,
} as const;

export const poolsSchema = {
  type: 'array',
  minItems: 1,
  maxItems: poolsMax,
  items: objectSchema(
    {
      ...poolLimitKeys,
      ...nodeGroupKeys,
      count,
      zone: { type: 'string', minLength: 1 },
      addresses: {
        type: 'string',
        pattern: '^[0-9]{1,3}(\\.[0-9]{1,3}){3}/([89]|[12][0-9]|30)$',
        description: 'an IPv4 range such as 10.0.0.0/26',
      },
      'addresses-per-node': { type: 'integer', minimum: 1 },
    },
    ['name', 'max'],
  ),
} as const;

export function poolLimitsOf({ min, max, stock, boot, idle }: RawPoolLimits): Partial<PoolLimits> {
  const limits = {
    min,
    max,
    stock,
    bootMillis: boot && durationMillis(boot),
    idleMillis: idle && durationMillis(idle),
  };
  return Object.fromEntries(Object.entries(limits).filter(([, value]) => value !== undefined));
}

export function readPools(pools: readonly RawPool[], report: Report): readonly PoolSpec[] {
  return pools.map((raw, i) => {
    const {
      name,
      min = 0,
      max,
      count: size = min,
      addresses: range,
      'addresses-per-node': perNode = 1,
    } = raw;
    // The first and the last address of a range belong to no host.
    const addresses =
      range === undefined ? undefined : { range, size: 2 ** (32 - Number(range.split('/')[1])) - 2 };
    const problems = [
      ...problemsOf(raw),
      pools.findIndex((one) => one.name === name) < i && `repeats the name ${name}; use another`,
      (min > size || size > max) && 'needs min <= count <= max',
      range === undefined &&
        'addresses-per-node' in raw &&
        'has `addresses-per-node` without `addresses`; add the range',
      size * perNode > (addresses?.size ?? Infinity) && `has too few addresses for its first ${size} nodes`,
    ];
    for (const problem of problems) if (problem !== false) report(['cluster', 'pools', i], ` ${problem}`);
    const template = templateOf({ ...raw, labels: { ...raw.labels, [poolLabel]: name } });
    // The boot time is an assumption.
    const defaults = { min, max, stock: Infinity, bootMillis: 60_000 };
    return {
      ...defaults,
      ...poolLimitsOf(raw),
      name,
      template,
      count: size,
      addresses,
      addressesPerNode: perNode,
    };
  });
}

/** Returns the nodes with which a pool starts. */
export function firstNodesOf({ name, template, count: size }: PoolSpec): readonly NodeTemplate[] {
  return Array.from({ length: size }, (_, i) => ({ ...template, name: poolNodeName(name, i + 1) }));
}
