import type { CheckerName } from '../checks/checkers/registry.ts';
import type { DataReport } from '../checks/data/data-report.ts';
import type { FaultCounts } from '../checks/evidence/fault-counts.ts';
import { MissingDenial, ScenarioError } from '../cluster/input/scenario-error.ts';
import type { Violation } from '../cluster/observations.ts';
import { CommandFailure } from '../scenario/actions/exec.ts';
import type { SimulationReport } from '../scenario/report.ts';
import { AssertionError } from '../../src/base/assert.ts';
import type { RunImage } from './images/run-image.ts';
import { ActorError } from './real-actors.ts';

/**
 * The report of a live run. `traceHash`, `points`, `branches` and `probes` are empty. `simulatedMillis` is
 * wall time, and `events` counts observed events.
 */
export interface RealReport extends Omit<SimulationReport, 'podProblems'> {
  readonly mode: 'real';
  readonly realMillis: number;
  /** The time from applying the objects until the timeline started. */
  readonly settleMillis?: number;
  /** The checkers that were skipped because they need the members' internal state. */
  readonly skippedCheckers: readonly CheckerName[];
  /** The scenario settings that have no effect on real processes. */
  readonly notes: readonly string[];
  /** The result of each entry of the workloads `set` and `register`. */
  readonly data?: readonly DataReport[];
  /** What each fault has hit, and which clients ran during it. Present if the run has clients of an application. */
  readonly evidence?: readonly FaultCounts[];
  /** What ran for each image. */
  readonly images?: readonly RunImage[];
  /** The directory with the run's logs and history. A temporary one remains only after a failure. */
  readonly folder?: string;
  /** Set if the cluster still runs. */
  readonly kept?: { readonly dataDir: string; readonly kubeconfig: string };
}

/** Converts the error that ended a run early to a violation. */
export function violationOf(error: unknown, atMillis: number): Violation {
  if (error instanceof ActorError) return { where: error.actor, ...violationOf(error.cause, atMillis) };
  if (error instanceof ScenarioError && error.cause instanceof CommandFailure)
    return { checker: 'exec', atMillis, message: error.message };
  if (error instanceof ScenarioError)
    return {
      checker: error.cause instanceof MissingDenial ? 'step-denied' : 'scenario',
      atMillis,
      message: error.message,
    };
  if (error instanceof AssertionError) return { checker: 'assertion', atMillis, message: error.message };
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { checker: 'crash', atMillis, message };
}
