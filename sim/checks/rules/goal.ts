import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Timing } from '../../../src/cluster/timing.ts';
import { secondsText } from '../../engine/core/seconds-text.ts';
import type { Discrepancy, Snapshot } from '../checkers/cluster/convergence/snapshot.ts';
import type { Deadlines, Due } from './deadlines.ts';
import { declareRule, type Rule, type SharedRule } from './rule.ts';

/** How long a component may take to act. It covers the rechecks and fixed retry delays of up to 10 s. */
const reactionMillis = 13_000;

/**
 * A state that components must reach, and restore within a deadline. A goal compares objects with their direct
 * inputs, so that a workload is not blamed for pods that cannot be scheduled or do not become ready.
 */
export interface Goal extends Rule {
  readonly find: (snapshot: Snapshot) => Iterable<Discrepancy>;
  /** Selects its objects. A component's run exercises the goal only with one of them, or with a discrepancy. */
  appliesTo?(object: ApiObject): boolean;
  /** Returns the longest timer for which the component waits by design, and again after each restart. */
  readonly waitMillis?: (timing: Timing) => number;
  /** Set if `cluster-converges` waits for it, so that it also applies to users' scenarios and to guests. */
  readonly isPublic?: true;
}

export function defineGoal(goal: Goal & SharedRule): Goal & SharedRule {
  return declareRule('Goals', goal);
}

export type DueGoal = Required<Due> & {
  readonly goal: Goal;
  readonly discrepancy: Discrepancy;
  /** No fault other than the cause of the discrepancy's exemption explains a wait after this time. */
  readonly calmAtMillis: number;
};

/** Returns a goal's discrepancies with their deadlines. No fault explains a wait after `calmAtMillis`. */
export function duesOf(goal: Goal, snapshot: Snapshot, calmAtMillis: number): DueGoal[] {
  return Array.from(goal.find(snapshot), (discrepancy) => {
    const { withinMillis = 0, extraMillis = 0, excusedUntilMillis = 0, isProgress } = discrepancy;
    return {
      goal,
      discrepancy,
      calmAtMillis,
      key: identityOf(discrepancy),
      withinMillis: reactionMillis + withinMillis,
      workingSinceMillis: isProgress === true ? Infinity : Math.max(calmAtMillis, excusedUntilMillis),
      waitMillis: extraMillis + (goal.waitMillis?.(snapshot.model.timing) ?? 0),
    };
  });
}

/** Samples what is due, and returns the first that is overdue. An exemption is requested only once it is needed. */
export function findOverdue(
  deadlines: Deadlines<DueGoal>,
  dues: readonly DueGoal[],
  { state, nowMillis }: Snapshot,
): DueGoal | undefined {
  const late = deadlines.sample(nowMillis, dues);
  if (late !== undefined) return late;
  for (const { due, sinceMillis } of deadlines.open.values()) {
    const { exemption, uid = due.key, isProgress } = due.discrepancy;
    const isNeeded = !isProgress && nowMillis > Math.max(sinceMillis, due.calmAtMillis) + due.withinMillis;
    if (exemption && isNeeded && !state.exemptions.grant(exemption, uid, true)) return due;
  }
  return undefined;
}

export function overdueText({ discrepancy: { label, problem }, withinMillis, waitMillis }: DueGoal): string {
  return `${label} ${problem}; no fault or failed request explains ${secondsText(withinMillis + waitMillis, 0)} of this wait`;
}

/** Identifies a discrepancy across samples. Its counts may change while it stays, but its object is never replaced. */
export function identityOf({ uid, label, problem }: Discrepancy): string {
  return `${uid} ${label} ${problem.replaceAll(/\b\d+\b/g, '')}`;
}
