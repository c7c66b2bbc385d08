import type { Violation } from '../cluster/observations.ts';

/** Occurrence counts by name. */
export type Counts = Readonly<Record<string, number>>;

/** The result of a run. The scenario and the seed determine all of it. */
export interface SimulationReport {
  readonly scenario: string;
  readonly seed: number;
  readonly verdict: 'passed' | 'failed';
  /** The violations, in order of virtual time. */
  readonly violations: readonly Violation[];
  readonly simulatedMillis: number;
  readonly events: number;
  readonly traceHash: string;
  /** Completed timeline steps, by action. */
  readonly steps: Counts;
  /** Faults that took effect, by kind (sim/core/fault-hits.ts). */
  readonly faults: Counts;
  /** Crash points reached, and rare branches taken (src/platform/fault-points.ts). */
  readonly points: Counts;
  readonly branches: Counts;
  /** Hit counts of the coverage probes (sim/probes). */
  readonly probes: Counts;
}
