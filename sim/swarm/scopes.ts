import { RandomStreams } from '../core/random-streams.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import { generateClusterScenario } from './cluster/generate-cluster-scenario.ts';
import { generateSwarmScenario } from './generate-scenario.ts';

/** What a generated scenario tests: the store alone, or a whole cluster. */
export const swarmScopes = ['store', 'cluster'] as const;
export type SwarmScope = (typeof swarmScopes)[number];

/** A cluster seed costs about eight times as much as a store seed, so this gives both a similar share of CPU time. */
const clusterShare = 1 / 9;

/** Returns the scope of a seed in a swarm that covers both. It is random, so that every shard gets both. */
export function scopeOf(seed: number): SwarmScope {
  return new RandomStreams(seed).stream('swarm/scope').chance(clusterShare) ? 'cluster' : 'store';
}

/** Generates the scenario of a seed. Selecting the seed's own scope gives the same scenario as selecting none. */
export function generateScenario(seed: number, scope = scopeOf(seed)): RawScenario {
  return scope === 'store' ? generateSwarmScenario(seed) : generateClusterScenario(seed);
}
