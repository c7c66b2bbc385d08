import { hostsOf, supportedOnHosts, rolesOf, rolesSchema, type PortableAction } from './action.ts';

/**
 * `renew: server-1` renews the certificates of a running host, like `drydock certs rotate`. It has no effect
 * in simulation, which does not use TLS.
 */
export const renew: PortableAction = {
  name: 'renew',
  schema: rolesSchema,
  roles: rolesOf,
  real: supportedOnHosts,
  perform(value, context) {
    const hosts = hostsOf(value, context);
    for (const host of hosts) host.renewCertificates();
    return hosts;
  },
};
