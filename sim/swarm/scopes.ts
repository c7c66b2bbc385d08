import { RandomStreams } from '../engine/core/random-streams.ts';
import type { RawScenario } from '../scenario/raw-scenario.ts';
import { generateClusterScenario } from './cluster/generate-cluster-scenario.ts';
import { generateSwarmScenario } from './generate-scenario.ts';
import { generateHostLoss } from './host-loss.ts';
import { generateServerOperations } from './server-operations.ts';
import { generateCaRotation } from './ca-rotation.ts';

/** What a generated scenario tests: the store alone, or a whole cluster. */
export const swarmScopes = ['store', 'cluster'] as const;
export type SwarmScope = (typeof swarmScopes)[number];

/** One of this many seeds is a cluster. A search without a last seed skips seeds to reach its own shares. */
const seedsPerCluster = 6;

/** The share of cluster seeds that test the suspicion of silent hosts. */
const hostLossShare = 0.08;
/** The share of the others that operate on servers instead of applications. */
const serverOperationsShare = 0.08;
/** The share of those that rotate the CA. */
const caRotationShare = 0.3;

/**
 * Returns the scope of a seed in a swarm that covers both. Each block of seeds has one cluster, so that a short
 * sweep gets both scopes. Its position is random, so that every shard does too.
 */
export function scopeOf(seed: number): SwarmScope {
  const block = new RandomStreams(Math.floor(seed / seedsPerCluster)).stream('swarm/scope');
  return seed % seedsPerCluster === block.integer(seedsPerCluster) ? 'cluster' : 'store';
}

/** Generates the scenario of a seed. Selecting the seed's own scope gives the same scenario as selecting none. */
export function generateScenario(seed: number, scope = scopeOf(seed)): RawScenario {
  const scenario = generateInScope(seed, scope);
  // Random faults often have no effect, and waiting for reactions would cost seeds.
  return { ...scenario, expect: { ...scenario.expect, effects: false } };
}

function generateInScope(seed: number, scope: SwarmScope): RawScenario {
  if (scope === 'store') return generateSwarmScenario(seed);
  if (new RandomStreams(seed).stream('swarm/loses hosts').chance(hostLossShare))
    return generateHostLoss(seed);
  const testsServers = new RandomStreams(seed).stream('swarm/servers').chance(serverOperationsShare);
  if (!testsServers) return generateClusterScenario(seed);
  const rotatesCa = new RandomStreams(seed).stream('swarm/rotates CA').chance(caRotationShare);
  return rotatesCa ? generateCaRotation(seed) : generateServerOperations(seed);
}
