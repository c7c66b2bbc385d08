import { hostsOf, rolesOf, rolesSchema, type Action } from './action.ts';

/**
 * `clear-faults: all` (or a list of roles) clears disk faults, restores clock rates, disarms crash points, ends
 * perturbations and disables rare branches. Lost or corrupted data is not restored. Use `heal` for network faults.
 */
export const clearFaults: Action = {
  name: 'clear-faults',
  schema: rolesSchema,
  keywords: ['all'],
  roles: (value) => (value === 'all' ? [] : rolesOf(value)),
  perform(value, context) {
    const hosts = value === 'all' ? context.world.hosts : hostsOf(value, context);
    for (const host of hosts) context.world.clearFaults(host);
    return value === 'all' ? [] : hosts;
  },
};
