import type { Action } from './action.ts';

/**
 * `fault-limits: off` lifts the limits of the fault atlas, so that faults may destroy every replica. The cluster may
 * then reject all requests, but must still never return a wrong result.
 */
export const faultLimits: Action = {
  name: 'fault-limits',
  // YAML 1.2 parses `off` as a string, not a boolean.
  schema: { const: 'off', description: '`fault-limits: off`' },
  roles: () => [],
  perform(_value, { world }) {
    world.atlas.allowAll();
    return [];
  },
};
