import { hostsOf, rolesOf, rolesSchema, type Action } from './action.ts';

/**
 * `mend: all` (or a list of roles) clears disk faults, restores clock rates, disarms crash points and
 * disables rare branches. Lost or corrupted data is not restored. Use `heal` for network faults.
 */
export const mend: Action = {
  name: 'mend',
  schema: rolesSchema,
  words: ['all'],
  roles: (value) => (value === 'all' ? [] : rolesOf(value)),
  perform(value, stage) {
    const hosts = value === 'all' ? stage.world.hosts : hostsOf(value, stage);
    for (const host of hosts) stage.world.clearFaults(host);
    return value === 'all' ? [] : hosts;
  },
};
