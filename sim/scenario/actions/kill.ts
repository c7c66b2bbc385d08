import {
  supportedEverywhere,
  hostsOf,
  processEffect,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type Roles,
} from './action.ts';
import { hostFault } from './footprint.ts';

/** `kill: leader` sends SIGKILL to the host's main process. The page cache and child processes survive. */
export const kill: PortableAction<Roles> = {
  name: 'kill',
  ...hostFault,
  schema: rolesSchema,
  roles: rolesOf,
  real: supportedEverywhere,
  perform(value, context) {
    const hosts = hostsOf(value, context);
    const effect = processEffect(hosts);
    for (const host of hosts) host.kill();
    return { hosts, effect };
  },
};
