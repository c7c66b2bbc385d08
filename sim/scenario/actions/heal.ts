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
 * `heal: all` clears all network faults, including those of Chaos Mesh, and perturbations. With roles, it clears the faults on every path of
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
    const { world, state } = context;
    const hadPodFaults = value === 'all' && state.podNetwork.active.size > 0;
    const before = countFaultyPaths(world);
    const hosts = value === 'all' ? [] : hostsOf(value, context);
    if (value === 'all') world.healAll();
    if (hadPodFaults) state.podNetwork.active.clear();
    for (const host of hosts) for (const other of world.hosts) world.heal(host, other);
    const hasHealed =
      hadPodFaults ||
      countFaultyPaths(world) < before ||
      (value === 'all' && world.interceptor !== undefined);
    return { hosts, effect: hasHealed || 'no selected link had a fault', isHarmless: true };
  },
};
