import {
  supportedEverywhere,
  hostsOf,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type Roles,
} from './action.ts';
import { hostFault } from './footprint.ts';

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
    return { hosts, effect: true, isHarmless };
  },
};
