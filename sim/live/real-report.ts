import { ScenarioError } from '../actions/action.ts';
import type { CheckerName } from '../checkers/registry.ts';
import type { Violation } from '../cluster/observations.ts';
import type { SimulationReport } from '../scenario/simulation.ts';
import { AssertionError } from '../../src/base/assert.ts';
import { ActorError } from './real-actors.ts';

/**
 * As of a simulated run, with what a real one cannot tell left empty: `traceHash`, `points`, `branches`, `probes`. `simulatedMillis` is
 * wall time, `events` what was observed.
 */
export interface RealReport extends SimulationReport {
  readonly mode: 'real';
  readonly realMillis: number;
  /** Judges that would have to look inside members. */
  readonly notJudged: readonly CheckerName[];
  /** What of the scenario means nothing to real processes. */
  readonly notes: readonly string[];
  /** Data and logs of a run that failed. */
  readonly folder?: string;
}

/** What ended a run before its time. */
export function violationOf(error: unknown, atMillis: number): Violation {
  if (error instanceof ActorError) return { where: error.actor, ...violationOf(error.cause, atMillis) };
  if (error instanceof ScenarioError) return { checker: 'scenario', atMillis, message: error.message };
  if (error instanceof AssertionError) return { checker: 'assertion', atMillis, message: error.message };
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { checker: 'crash', atMillis, message };
}
