import {
  supportedEverywhere,
  hostsOf,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type Roles,
} from './action.ts';
import { endFaults, healLinks } from './fault.ts';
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
    const { world } = context;
    const scope = value === 'all' ? value : hostsOf(value, context);
    const endsPerturbations = scope === 'all' && world.interceptor !== undefined;
    if (endsPerturbations) world.healAll();
    // Extensions and procedures also cut links, which the timeline does not list.
    const hadLinkFault = healLinks(world, scope) || endsPerturbations;
    const ofNetwork = context.faults().filter(({ endedBy }) => endedBy === 'heal');
    const effect = endFaults(ofNetwork, scope) || hadLinkFault || 'no selected link had a fault';
    return { hosts: scope === 'all' ? [] : scope, effect, isHarmless: true };
  },
};
