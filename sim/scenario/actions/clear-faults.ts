import { hostsOf, rolesOf, rolesSchema, type SimulatedAction, type Roles } from './action.ts';
import type { Host } from '../../engine/host.ts';
import { hostFault } from './footprint.ts';

/**
 * `clear-faults: all` (or a list of roles) clears disk faults, restores clock rates, disarms crash points, ends
 * perturbations and disables rare branches. Lost or corrupted data is not restored. Use `heal` for network faults.
 */
export const clearFaults: SimulatedAction<Roles> = {
  name: 'clear-faults',
  ...hostFault,
  schema: rolesSchema,
  keywords: ['all'],
  roles: (value) => (value === 'all' ? [] : rolesOf(value)),
  perform(value, context) {
    const hosts = value === 'all' ? context.world.hosts : hostsOf(value, context);
    const hadFault = context.world.interceptor !== undefined || hosts.some(hasHadFault);
    for (const host of hosts) context.world.clearFaults(host);
    return {
      hosts: value === 'all' ? [] : hosts,
      effect: hadFault || 'no selected host had a fault that it clears',
      isHarmless: true,
    };
  },
};

function hasHadFault({ disk, clock, points, crashCountdown, powerCuts }: Host): boolean {
  const hasDiskFault = Object.values(disk.faults).some(Boolean) || disk.hits.counts.size > 0;
  return hasDiskFault || points.hasFaults || clock.errorMillis > 0 || crashCountdown + powerCuts > 0;
}
