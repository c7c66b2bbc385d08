import { supportedEverywhere, hostsOf, rolesOf, rolesSchema, type PortableAction } from './action.ts';

/**
 * `heal: all` clears all network faults and perturbations. With roles, it clears the faults on every path of
 * those hosts.
 */
export const heal: PortableAction = {
  name: 'heal',
  schema: rolesSchema,
  keywords: ['all'],
  roles: (value) => (value === 'all' ? [] : rolesOf(value)),
  real: supportedEverywhere,
  perform(value, context) {
    if (value === 'all') {
      context.world.healAll();
      return [];
    }
    const hosts = hostsOf(value, context);
    for (const host of hosts) {
      for (const other of context.world.hosts) context.world.heal(host, other);
    }
    return hosts;
  },
};
