import { AssertionError } from '../../src/base/assert.ts';
import { PolicyError } from '../../src/scheduler/policies/policy-error.ts';
import type { ApplicationReport } from '../cluster/service-report.ts';
import { ConditionTimeout, MissingDenial, ScenarioError } from '../cluster/input/scenario-error.ts';
import type { Checker, Violation } from '../cluster/observations.ts';
import type { PodProblem } from '../cluster/pod-problems.ts';
import type { RunFailure } from '../engine/core/event-loop.ts';
import { ExtensionError } from './extensions/adapters.ts';
import { GuestError } from '../cluster/guests/guest-error.ts';
import type { GuestReport } from '../cluster/guests/guest-report.ts';
import type { ItemEffect } from './effects.ts';
import type { Gap } from '../manifests/gap.ts';
import type { Election } from '../checks/metrics/election-meter.ts';
import type { BoundResult } from '../checks/metrics/check-bounds.ts';
import type { Measured } from '../checks/metrics/metric.ts';
import type { ChainLink } from './chain/link.ts';
import type { ApiLoadReport } from '../cluster/load/load-tally.ts';

/** Occurrence counts by name. */
export type Counts = Readonly<Record<string, number>>;

/** A checker is `not-exercised` if the run contained nothing that could have violated its property. */
export type CheckerOutcome = 'held' | 'violated' | 'not-exercised';

/** A difference from a real cluster that mattered in a run (run-differences.ts). */
export interface RunDifference {
  readonly name: string;
  readonly text: string;
  /** Set for an entry of `expect.accept` that matches no gap. */
  readonly isUnused?: true;
}

/** A key that the scenario omits, and on whose default the verdict depends (run-defaults.ts). */
export interface RunDefault {
  readonly key: string;
  readonly value: string;
  readonly text: string;
}

/** The result of a run. The scenario and the seed determine all of it. */
export interface SimulationReport extends ApplicationReport, Measured {
  readonly scenario: string;
  /** Set if the run had one component instead of a cluster. */
  readonly component?: string;
  readonly seed: number;
  readonly verdict: 'passed' | 'failed';
  /** Why a run without violations has not tested what it should. It is then shown as incomplete. */
  readonly untested?: readonly string[];
  /** The entries of `untested` with their IDs. */
  readonly gaps?: readonly Gap[];
  readonly differences?: readonly RunDifference[];
  readonly defaults?: readonly RunDefault[];
  /** Each step, behaviour, workload and expectation of the scenario file. Absent with `effects: false`. */
  readonly effects?: readonly ItemEffect[];
  /** The violations, in order of virtual time. */
  readonly violations: readonly Violation[];
  /** For a failed run of a cluster or a store: the faults, their effects and the first violation, in order. */
  readonly chain?: readonly ChainLink[];
  /** The outcome of each checker that the run had, by name. */
  readonly checkers: Readonly<Record<string, CheckerOutcome>>;
  /** Each limit of the scenario's bounds, with the value of its metric. */
  readonly bounds?: readonly BoundResult[];
  /** Absent if the run has no simulated Raft. */
  readonly elections?: readonly Election[];
  readonly simulatedMillis: number;
  readonly events: number;
  readonly traceHash: string;
  /** Completed timeline steps, by action. */
  readonly steps: Counts;
  /** Faults that took effect, by kind (sim/engine/core/fault-hits.ts). */
  readonly faults: Counts;
  /** Crash points reached, and rare branches taken (src/platform/fault-points.ts). */
  readonly points: Counts;
  readonly branches: Counts;
  /** Hit counts of the coverage probes (sim/checks/probes). */
  readonly probes: Counts;
  /** What was skipped, or did not take effect as it would on a real cluster. */
  readonly notices: readonly string[];
  /** The notices about timeline steps, if there are any. `text` follows the action's name. */
  readonly stepNotices?: readonly { readonly action: string; readonly text: string }[];
  /** The pods that were not running and ready at the end of the run, each with its own reason. */
  readonly podProblems: readonly PodProblem[];
  /** Present if an `api-load` step has started. */
  readonly apiLoads?: readonly ApiLoadReport[];
  /** What the scenario's controllers did, if it has any. */
  readonly controllers?: readonly GuestReport[];
}

/** Returns the outcome of each checker of a finished run. */
export function outcomesOf(
  checkers: readonly Pick<Checker, 'name' | 'exercised'>[],
  violations: readonly Violation[],
  emptySelections?: ReadonlyMap<string, string>,
): SimulationReport['checkers'] {
  const outcomeOf = ({ name, exercised }: (typeof checkers)[number]): CheckerOutcome => {
    if (violations.some(({ checker }) => checker === name)) return 'violated';
    return exercised === false || emptySelections?.has(name) === true ? 'not-exercised' : 'held';
  };
  return Object.fromEntries(checkers.map((checker) => [checker.name, outcomeOf(checker)]));
}

/** Converts the error that ended a run. */
export function violationOfFailure({ host, atMillis, error }: RunFailure): Violation {
  const at = { where: host, atMillis };
  if (error instanceof AssertionError) return { checker: 'assertion', ...at, message: error.message };
  if (error instanceof ExtensionError) return { checker: 'extension', ...at, message: error.message };
  if (error instanceof GuestError) return { checker: error.checker, ...at, message: error.message };
  if (error instanceof PolicyError) return { checker: 'policy', ...at, message: error.message };
  if (error instanceof ScenarioError)
    return {
      checker: error.cause instanceof MissingDenial ? 'step-denied' : 'scenario',
      ...at,
      message: error.message,
      ...(error.cause instanceof ConditionTimeout && { isTimeout: true }),
    };
  const message = error instanceof Error ? (error.stack ?? error.message) : String(error);
  return { checker: 'crash', ...at, message };
}
