import {
  hostsOf,
  rolesOf,
  rolesSchema,
  supportedOnHosts,
  type PartlyPortableAction,
  type Roles,
} from './action.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import type { TargetHost } from '../../engine/fault-target.ts';
import type { Host } from '../../engine/host.ts';
import { hostFault } from './footprint.ts';

const noFaultText = 'no selected host had a fault that it clears';

/**
 * `clear-faults: all` (or a list of roles) clears disk faults and full volumes, restores clock rates, disarms crash points, ends
 * perturbations and disables rare branches. Lost or corrupted data is not restored. Use `heal` for network faults.
 */
export const clearFaults: PartlyPortableAction<Roles> = {
  name: 'clear-faults',
  ...hostFault,
  schema: rolesSchema,
  keywords: ['all'],
  roles: (value) => (value === 'all' ? [] : rolesOf(value)),
  real: {
    ...supportedOnHosts,
    perform(value, context) {
      const hosts = value === 'all' ? context.world.hosts : hostsOf(value, context);
      const full = hosts.filter(({ isDiskFull }) => isDiskFull === true);
      for (const host of full) host.setDiskFull(false);
      const hadFault = freeVolumes(hosts, context.state) || full.length > 0;
      return { hosts: value === 'all' ? [] : hosts, effect: hadFault || noFaultText, isHarmless: true };
    },
  },
  perform(value, context) {
    const hosts = value === 'all' ? context.world.hosts : hostsOf(value, context);
    const hadFault =
      freeVolumes(hosts, context.state) || context.world.interceptor !== undefined || hosts.some(hasHadFault);
    for (const host of hosts) context.world.clearFaults(host);
    return {
      hosts: value === 'all' ? [] : hosts,
      effect: hadFault || noFaultText,
      isHarmless: true,
    };
  },
};

/** Frees the full volumes of the hosts, and reports whether there was one. */
function freeVolumes(hosts: readonly TargetHost[], { fullClaims }: ClusterState): boolean {
  const freed = [...fullClaims].filter(([, { node }]) => hosts.some(({ name }) => name === node));
  for (const [uid] of freed) fullClaims.delete(uid);
  return freed.length > 0;
}

function hasHadFault({ disk, clock, points, crashCountdown, powerCuts }: Host): boolean {
  const hasDiskFault = Object.values(disk.faults).some(Boolean) || disk.hits.counts.size > 0;
  return hasDiskFault || points.hasFaults || clock.errorMillis > 0 || crashCountdown + powerCuts > 0;
}
