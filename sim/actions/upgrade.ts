import type { Release } from '../cluster/releases.ts';
import { hostsOf, onHosts, rolesOf, rolesSchema, type GroundAction } from './action.ts';

/** `upgrade: server-1`: its processes end, and those of the newer release start on what the older ones left; pods go on. */
export const upgrade: GroundAction = installing('upgrade', 'newer');

/** `roll-back: server-1`: the same with the older release, as long as the cluster has not gone on without it. */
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
