import {
  supportedEverywhere,
  hostsOf,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type Roles,
} from './action.ts';
import { countFaultyPaths } from './link-effects.ts';
import { hostFault } from './footprint.ts';

/**
 * `heal: all` clears all network faults and perturbations. With roles, it clears the faults on every path of
 * those hosts.
 */
export const heal: PortableAction<Roles> = {
  name: 'heal',
  ...hostFault,
  schema: rolesSchema,
  keywords: ['all'],
  roles: (value) => (value === 'all' ? [] : rolesOf(value)),
  real: supportedEverywhere,
  perform(value, context) {
    const { world } = context;
    const before = countFaultyPaths(world);
    const hosts = value === 'all' ? [] : hostsOf(value, context);
    if (value === 'all') world.healAll();
    for (const host of hosts) for (const other of world.hosts) world.heal(host, other);
    const hasHealed =
      countFaultyPaths(world) < before || (value === 'all' && world.interceptor !== undefined);
    return { hosts, effect: hasHealed || 'no selected link had a fault', isHarmless: true };
  },
};
