/** How a search without a last seed divides its time. docs/design/simulator.md gives the reasons for the shares. */

import type { SwarmScope } from '../scopes.ts';

export interface SeedKind {
  /** Its share of the time, relative to the other kinds that the search includes. */
  readonly share: number;
  /** Its share in `npm run swarm:coverage`, which must reach all code instead. Defaults to `share`. */
  readonly coverageShare?: number;
  /** The CPU time of a simulated event. Measured time would make the order of seeds depend on the machine. */
  readonly eventMicros: number;
  /** The events that a run is assumed to have until the first results have arrived. */
  readonly usualEvents: number;
}

/** The seeds that generate a store or a cluster. */
export const scenarioKinds: Readonly<Record<SwarmScope, SeedKind>> = {
  store: { share: 52, coverageShare: 16, eventMicros: 50, usualEvents: 16_000 },
  cluster: { share: 12, coverageShare: 34, eventMicros: 250, usualEvents: 30_000 },
};

/** The components that have a share of their own, by name. */
export const componentKinds: Readonly<Record<string, SeedKind>> = {
  keyspace: { share: 5, coverageShare: 1, eventMicros: 300, usualEvents: 45 },
  raft: { share: 6, coverageShare: 1, eventMicros: 150, usualEvents: 80 },
  'store-history': { share: 7, coverageShare: 2, eventMicros: 40, usualEvents: 6000 },
  // These three need dozens of seeds for their mutants, which a part of `otherComponents` would not give them.
  fencing: { share: 0.7, eventMicros: 25, usualEvents: 1100 },
  'kubelet-disk': { share: 0.7, eventMicros: 60, usualEvents: 1800 },
  'restore-hold': { share: 0.6, eventMicros: 30, usualEvents: 800 },
};

/** The other components divide this share by their weights. */
export const otherComponents: SeedKind = { share: 16, coverageShare: 49, eventMicros: 110, usualEvents: 700 };
