import {
  hostsOf,
  rolesOf,
  rolesSchema,
  supportedOnHosts,
  type PortableAction,
  type Roles,
} from './action.ts';
import { endFaults, healLinks } from './fault.ts';
import { hostFault } from './footprint.ts';

/**
 * `clear-faults: all` ends every fault, but restores no lost data, boots no host and cuts no pause short. With roles, it
 * ends the faults inside those hosts, and leaves those of the network to `heal`.
 */
export const clearFaults: PortableAction<Roles> = {
  name: 'clear-faults',
  ...hostFault,
  schema: rolesSchema,
  keywords: ['all'],
  roles: (value) => (value === 'all' ? [] : rolesOf(value)),
  real: supportedOnHosts,
  perform(value, context) {
    const scope = value === 'all' ? value : hostsOf(value, context);
    const faults = context.faults().filter(({ endedBy }) => scope === 'all' || endedBy === 'clear-faults');
    const hadFault = endFaults(faults, scope);
    // As in `heal`, this covers the links that the timeline does not list.
    const hadLinkFault = scope === 'all' && healLinks(context.world, scope);
    // A timeline can end with `clear-faults: all`, whether or not its faults have already ended.
    const followsFault = scope === 'all' && faults.length > 0;
    const effect = hadFault || hadLinkFault || followsFault || 'no selected host had a fault that it clears';
    return { hosts: scope === 'all' ? [] : scope, effect, isHarmless: true };
  },
};
