import {
  hostsOf,
  processEffect,
  supportedOnHosts,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type Roles,
} from './action.ts';
import { onlyOnRealHosts } from '../effects.ts';
import { internalFault } from './footprint.ts';

/**
 * `renew: agent-1` renews the certificates of a host, like `drydock certs rotate`. A simulated agent requests
 * them from the cluster. A server issues its own without any request, so in simulation nothing happens.
 */
export const renew: PortableAction<Roles> = {
  name: 'renew',
  ...internalFault,
  schema: rolesSchema,
  roles: rolesOf,
  real: supportedOnHosts,
  perform(value, context) {
    const hosts = hostsOf(value, context);

    const servers = context.hosts('servers');
    const isModelled =
      context.world.fabric === undefined ||
      hosts.some((host) => !servers.includes(host) || host.commands?.hasInvalidCertificate?.(0) === true);
    for (const host of hosts) host.renewCertificates();
    return { hosts, effect: isModelled ? processEffect(hosts) : onlyOnRealHosts, faults: [] };
  },
};
