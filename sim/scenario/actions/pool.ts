/** The action that changes a node pool. */

import { suggestion } from '../../../src/base/nearest.ts';
import { objectSchema } from '../../cluster/input/schema.ts';
import { poolLimitKeys, poolLimitsOf, type RawPoolLimits } from '../read-pools.ts';
import type { SimulatedAction } from './action.ts';
import { hostFault } from './footprint.ts';

/** `pool: {name: user, stock: 0}` changes the limits of a node pool. */
export const pool: SimulatedAction<RawPoolLimits & { readonly name: string }> = {
  name: 'pool',
  ...hostFault,
  schema: { ...objectSchema(poolLimitKeys, ['name']), minProperties: 2 },
  roles: () => [],
  check: ({ name }, { pools }) =>
    pools.includes(name)
      ? undefined
      : `names ${name}, which is not in cluster.pools${suggestion(name, pools)}`,
  perform(value, { pools }) {
    const target = pools.find(({ spec }) => spec.name === value.name)!;
    const changes = poolLimitsOf(value);
    const isNew = Object.entries(changes).some(
      ([key, one]) => target.limits[key as keyof typeof changes] !== one,
    );
    target.limits = { ...target.limits, ...changes };
    return { hosts: [], effect: isNew || 'the pool already had these limits', faults: [] };
  },
};
