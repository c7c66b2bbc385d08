import { hostsOf, onHosts, rolesOf, rolesSchema, type GroundAction } from './action.ts';

/**
 * `renew: server-1` renews the certificates of a running host, like `drydock certs rotate`. It has no effect
 * in simulation, which does not use TLS.
 */
export const renew: GroundAction = {
  name: 'renew',
  schema: rolesSchema,
  roles: rolesOf,
  real: onHosts,
  perform(value, stage) {
    const hosts = hostsOf(value, stage);
    for (const host of hosts) host.renewCertificates();
    return hosts;
  },
};
