import {
  supportedEverywhere,
  hostsOf,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type Roles,
} from './action.ts';
import { hostFault } from './footprint.ts';
import { hostsDown } from './fault.ts';

/** `restart: server-1` boots the host, crashing it first if it is up. */
export const restart: PortableAction<Roles> = {
  name: 'restart',
  ...hostFault,
  schema: rolesSchema,
  roles: rolesOf,
  real: supportedEverywhere,
  perform(value, context) {
    const hosts = hostsOf(value, context);
    const isHarmless = hosts.every(({ isUp }) => !isUp);
    for (const host of hosts) host.restart();
    const boot = { endedBy: 'time', isActive: hostsDown(hosts).isActive } as const;
    return { hosts, effect: true, isHarmless, faults: [boot] };
  },
};
