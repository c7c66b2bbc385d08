import { isStoreLimit, limits } from '../cluster/limits.ts';
import type { RandomStreams } from '../engine/core/random-streams.ts';
import type { RawCluster } from '../scenario/cluster-settings.ts';

/**
 * The share of the limits that a seed changes is one of these. No seed changes all, because a small limit can
 * keep a run from reaching another one.
 */
const changedShares = [0, 0.1, 0.3, 0.6];

/** Store seeds search the store's limits at a lower cost. Each short interval adds work throughout a run. */
function weightInClusters(name: string): number {
  if (isStoreLimit(name)) return 0.1;
  return /-(millis|seconds)$/.test(name) ? 0.6 : 1;
}

/** Generates the limits and the disk model. Each limit has its own stream, so adding one changes no other. */
export function generateEnvironment(streams: RandomStreams, { isStoreOnly = false } = {}): RawCluster {
  const share = streams.stream('swarm/limits').pick(changedShares);
  const changed = limits
    .filter(({ name }) => !isStoreOnly || isStoreLimit(name))
    .flatMap(({ name, searched: [least, most] }) => {
      const random = streams.stream(`swarm/limit/${name}`);
      if (!random.chance(isStoreOnly ? share : share * weightInClusters(name))) return [];
      // Every order of magnitude is equally likely.
      return [[name, Math.floor(least * ((most + 1) / least) ** random.between(0, 1))] as const];
    });
  return {
    ...(streams.stream('swarm/directories').chance(0.5) && { 'reorder-directories': true }),
    ...(changed.length > 0 && { limits: Object.fromEntries(changed) }),
  };
}
