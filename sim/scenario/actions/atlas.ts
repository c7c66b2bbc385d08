import type { Action } from './action.ts';

/**
 * `atlas: off` lifts the limits of the fault atlas, so that faults may destroy every replica. The cluster may
 * then reject all requests, but must still never return a wrong result.
 */
export const atlas: Action = {
  name: 'atlas',
  // YAML 1.2 parses `off` as a string, not a boolean.
  schema: { const: 'off', description: '`atlas: off`' },
  roles: () => [],
  perform(_value, { world }) {
    world.atlas.allowAll();
    return [];
  },
};
