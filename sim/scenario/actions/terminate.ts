import {
  hostsOf,
  processEffect,
  rolesOf,
  rolesSchema,
  supportedEverywhere,
  type PortableAction,
  type Roles,
} from './action.ts';
import { hostFault } from './footprint.ts';

/** `terminate: leader` sends SIGTERM to the host's process. The step does not wait for its graceful shutdown. */
export const terminate: PortableAction<Roles> = {
  name: 'terminate',
  ...hostFault,
  schema: rolesSchema,
  roles: rolesOf,
  real: supportedEverywhere,
  perform(value, context) {
    const hosts = hostsOf(value, context);
    const effect = processEffect(hosts);
    for (const host of hosts) host.stop();
    return { hosts, effect };
  },
};
