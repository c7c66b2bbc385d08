import {
  hostsOf,
  supportedOnHosts,
  rolesOf,
  rolesSchema,
  type PortableAction,
  type Roles,
} from './action.ts';
import type { Release } from '../../engine/fault-target.ts';
import { onlyOnRealHosts } from '../effects.ts';
import { internalFault } from './footprint.ts';

/** `upgrade: server-1` restarts the host with the newer release on the same data. Pods keep running. */
export const upgrade: PortableAction<Roles> = installAction('upgrade', 'newer');

/**
 * `roll-back: server-1` restarts the host with the older release, which works only while the cluster still
 * supports that release.
 */
export const rollBack: PortableAction<Roles> = installAction('roll-back', 'older');

function installAction(name: string, release: Release): PortableAction<Roles> {
  return {
    name,
    ...internalFault,
    schema: rolesSchema,
    roles: rolesOf,
    real: supportedOnHosts,
    perform(value, context) {
      const hosts = hostsOf(value, context);
      const effect =
        hosts.some((host) => host.release !== release) ||
        `the hosts already had the ${release} release, so ${onlyOnRealHosts}`;
      for (const host of hosts) host.install(release);
      return { hosts, effect, faults: [] };
    },
  };
}
