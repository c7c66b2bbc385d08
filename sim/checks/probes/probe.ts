import type { FactType, Observation } from '../../cluster/observations.ts';

/**
 * A situation that a sweep must reach at least sometimes to be meaningful, like FoundationDB's CODE_PROBE and
 * Antithesis's Sometimes assertions. Probes are listed in registry.ts.
 */
export interface Probe {
  readonly name: string;
  /** Describes the situation, for the report of a sweep that never reached it. */
  readonly about: string;
  /** The fact types that the probe observes. */
  readonly factTypes: readonly FactType[];
  /** Creates the detector for one run. It returns true for each observation that matches. */
  begin(): (observation: Observation) => boolean;
}
