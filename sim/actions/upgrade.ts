import type { Release } from '../cluster/releases.ts';
import { hostsOf, onHosts, rolesOf, rolesSchema, type GroundAction } from './action.ts';

/** `upgrade: server-1` restarts the host with the newer release on the same data. Pods keep running. */
export const upgrade: GroundAction = installing('upgrade', 'newer');

/**
 * `roll-back: server-1` restarts the host with the older release, which works only while the cluster still
 * supports that release.
 */
export const rollBack: GroundAction = installing('roll-back', 'older');

function installing(name: string, release: Release): GroundAction {
  return {
    name,
    schema: rolesSchema,
    roles: rolesOf,
    real: onHosts,
    perform(value, stage) {
      const hosts = hostsOf(value, stage);
      for (const host of hosts) host.install(release);
      return hosts;
    },
  };
}
