/** Decides whether a network fault has affected any traffic. */

import type { FaultTarget, TargetHost, TargetPath } from '../../engine/fault-target.ts';
import type { Effect } from '../effects.ts';

/** A fault that is healed sooner, as by a step with `at: +0s`, is within the normal variation of latency. */
const lastsMillisMin = 5;

/** Takes effect if a packet on one of the paths is blocked, lost or delayed before the path is healed. */
export function trafficEffect(paths: readonly TargetPath[], nowMillis: number): Effect {
  const watched = paths.map(({ disturbed }) => ({ disturbed, before: disturbed?.packets ?? 0 }));
  return () =>
    watched.some(
      ({ disturbed, before }) =>
        disturbed === undefined ||
        (disturbed.packets > before && disturbed.endMillis >= nowMillis + lastsMillisMin),
    ) || 'it affected no packet, or was healed at once';
}

/** Calls `cut`, and returns the paths that were not cut before, with the effect on them. */
export function watchCut<H extends TargetHost>(
  world: FaultTarget<H>,
  cut: () => void,
): { readonly paths: readonly TargetPath[]; readonly effect: Effect } {
  const before = new Set(allPaths(world).filter(({ isCut }) => isCut));
  cut();
  const paths = allPaths(world).filter((path) => path.isCut && !before.has(path));
  const effect =
    paths.length > 0 ? trafficEffect(paths, world.now) : 'it selects no link that was still connected';
  return { paths, effect };
}

export function countFaultyPaths<H extends TargetHost>(world: FaultTarget<H>): number {
  return allPaths(world).filter(isFaulty).length;
}

/** Reports whether the path has a fault, or had one since it was last healed. */
export function isFaulty(path: TargetPath): boolean {
  return (path.isBlocked ?? path.isCut) || isDegraded(path) || (path.disturbed?.packets ?? 0) > 0;
}

export function isDegraded({ faults }: TargetPath): boolean {
  const { lossProbability = 0, latencyMillis, slowness, bytesPerSecond, filters } = faults;
  return (
    lossProbability > 0 ||
    slowness > 1 ||
    (latencyMillis?.[1] ?? 0) > 0 ||
    bytesPerSecond !== undefined ||
    filters.length > 0
  );
}

export const noConnectionText = 'the links had no connection';

/** Must be called before the connections are broken. */
export function connectionEffect(paths: readonly TargetPath[]): Effect {
  return paths.some(({ hasConnections }) => hasConnections !== false) || noConnectionText;
}

export function allPaths<H extends TargetHost>(world: FaultTarget<H>): readonly TargetPath[] {
  // A simulation creates each path on its first use, and that order affects the trace.
  if (world.fabric !== undefined) return [...world.fabric.paths()];
  const { hosts } = world;
  return hosts.flatMap((from) => hosts.filter((to) => to !== from).map((to) => world.path(from, to)));
}
