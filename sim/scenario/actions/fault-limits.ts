import type { SimulatedAction } from './action.ts';
import { internalFault } from './footprint.ts';

export const skippedByLimits =
  'it was skipped, because the store could lose acknowledged data; allow that with an earlier step `fault-limits: off`';

/**
 * `fault-limits: off` lifts the limits of the fault atlas, so that faults may destroy every replica. The cluster may
 * then reject all requests, but must still never return a wrong result.
 */
export const faultLimits: SimulatedAction<'off'> = {
  name: 'fault-limits',
  ...internalFault,
  // YAML 1.2 parses `off` as a string, not a boolean.
  schema: { const: 'off', description: '`fault-limits: off`' },
  roles: () => [],
  perform(_value, { world }) {
    const effect = !world.atlas.isUnlimited || 'the limits were already off';
    world.atlas.allowAll();
    return { hosts: [], effect, isHarmless: true };
  },
};
