/** The health check with which a provider finds the machines of a pool that it must replace. */

import type { World } from '../../engine/world.ts';
import type { Machine } from './pool.ts';

/** How long a provider's health check lets a machine be down. This is an assumption, because providers differ. */
export const repairMillis = 300_000;

/** Reports whether the provider replaces a machine now. It must be called regularly, to notice when one goes down. */
export function needsRepair(machine: Machine, world: World): boolean {
  const isDown = machine.hasRegistered && !world.host(machine.name).hasPower;
  machine.downSinceMillis = isDown ? (machine.downSinceMillis ?? world.now) : undefined;
  return world.now - (machine.downSinceMillis ?? Infinity) >= repairMillis;
}
