/** What a step leaves in effect, and how that ends. The timeline keeps the faults of all steps in one list. */

import type { FaultTarget, TargetHost, TargetPath } from '../../engine/fault-target.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import { allPaths, countFaultyPaths, isFaulty } from './link-effects.ts';

/** The hosts on which faults are to end. A fault that belongs to no host ends only with `all`. */
export type FaultScope = readonly TargetHost[] | 'all';

/** `endedBy` is the action that ends the fault. `clear-faults: all` also ends those of `heal`. */
export type Fault =
  | {
      readonly endedBy: 'heal' | 'clear-faults';
      isActive(): boolean;
      /** Reports whether there was something to end. */
      end(scope: FaultScope): boolean;
    }
  | { readonly endedBy: 'restart' | 'uncordon' | 'time'; isActive(): boolean; readonly end?: undefined };

/** Ends the faults that have an `end`, and reports whether there was one. */
export function endFaults(faults: readonly Fault[], scope: FaultScope): boolean {
  return faults.map((fault) => fault.isActive() && fault.end?.(scope)).includes(true);
}

/** Heals whole hosts, so that the order of the released packets does not depend on the order of the faults. */
export function healLinks(world: FaultTarget, scope: FaultScope): boolean {
  const before = countFaultyPaths(world);
  if (scope === 'all') for (const path of allPaths(world)) path.clearFaults(world.now);
  else for (const host of scope) for (const other of world.hosts) world.heal(host, other);
  return countFaultyPaths(world) < before;
}

export function onLinks(world: FaultTarget, paths: readonly TargetPath[]): Fault {
  return { endedBy: 'heal', isActive: () => paths.some(isFaulty), end: (scope) => healLinks(world, scope) };
}

/** Returns a fault of several parts, such as hosts or volumes, each of which is on the host that `hostOf` names. */
export function inParts<T>(
  activeParts: () => readonly T[],
  hostOf: (part: T) => string,
  clear: (part: T) => void,
): Fault {
  return {
    endedBy: 'clear-faults',
    isActive: () => activeParts().length > 0,
    end(scope) {
      const parts = activeParts().filter(
        (part) => scope === 'all' || scope.some(({ name }) => name === hostOf(part)),
      );
      for (const part of parts) clear(part);
      return parts.length > 0;
    },
  };
}

/** Returns a fault that `World.clearFaults` ends. Like `healLinks`, its end clears the whole scope in order. */
export function insideHosts(world: World, hosts: readonly Host[]): Fault {
  const counts = hosts.map(({ clearCount }) => clearCount);
  const faulty = (): readonly Host[] => hosts.filter(({ clearCount }, i) => clearCount === counts[i]);
  return {
    endedBy: 'clear-faults',
    isActive: () => faulty().length > 0,
    end(scope) {
      const selected = scope === 'all' ? world.hosts : scope.map(({ name }) => world.host(name));
      if (!faulty().some((host) => selected.includes(host))) return false;
      for (const host of selected) world.clearFaults(host);
      return true;
    },
  };
}

/** `clear-faults` leaves these hosts down, so that a scenario can repair a disk before its host boots. */
export function hostsDown(hosts: readonly TargetHost[]): Fault {
  return { endedBy: 'restart', isActive: () => hosts.some(({ isUp }) => !isUp) };
}
