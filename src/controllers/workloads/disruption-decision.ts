import { formatTime, parseTime } from '../../api/formats/time.ts';
import { desiredHealthyOf } from '../../api/pods/disruption-budget.ts';
import { findSparePods } from '../../api/pods/extra-pods.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { DisruptionStatus, PodDisruptionBudget } from '../../api/types/policy.ts';
import { isPodReady, isPodTerminating } from '../../api/pods/state.ts';

/**
 * Computes the status of a PodDisruptionBudget as a pure function of the budget and its pods (disruption.go).
 */

/** If an evicted pod still exists after this long, the eviction is assumed to have failed. */
const evictionMillisMax = 120_000;

/** Returns the budget's status. `expectedCount` is the controllers' total scale, or the number of pods. */
export function disruptionStatus(
  budget: PodDisruptionBudget,
  pods: readonly Pod[],
  expectedCount: number,
  nowMillis: number,
): DisruptionStatus {
  const disrupted = stillDisrupted(budget, pods, nowMillis);
  const names = Object.keys(disrupted);
  const spare = findSparePods(pods);
  const currentHealthy = pods
    .filter((pod) => !spare.has(pod))
    .filter((pod) => isPodReady(pod) && !isPodTerminating(pod) && !names.includes(pod.metadata.name)).length;
  // As in Kubernetes, a budget without a limit expects no pods, and so allows no disruption.
  const hasLimit = (budget.spec.minAvailable ?? budget.spec.maxUnavailable) !== undefined;
  const expectedPods = hasLimit ? expectedCount : 0;
  const desiredHealthy = hasLimit ? desiredHealthyOf(budget, expectedCount) : 0;
  const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
  const isAllowed = disruptionsAllowed > 0;
  return {
    ...observedGenerationOf(budget),
    ...(names.length > 0 && { disruptedPods: disrupted }),
    disruptionsAllowed,
    currentHealthy,
    desiredHealthy,
    expectedPods,
    conditions: [
      allowedCondition(budget, isAllowed, isAllowed ? 'SufficientPods' : 'InsufficientPods', '', nowMillis),
    ],
  };
}

/** Returns a status that allows no disruptions, for when the expected pod count is unknown. */
export function failedStatus(
  budget: PodDisruptionBudget,
  message: string,
  nowMillis: number,
): DisruptionStatus {
  return {
    currentHealthy: 0,
    desiredHealthy: 0,
    expectedPods: 0,
    ...budget.status,
    ...observedGenerationOf(budget),
    disruptionsAllowed: 0,
    conditions: [allowedCondition(budget, false, 'SyncFailed', message, nowMillis)],
  };
}

/** Returns the time until the first pending eviction expires, or undefined if there is none. */
export function nextExpiryMillis(
  { disruptedPods = {} }: DisruptionStatus,
  nowMillis: number,
): number | undefined {
  const expiries = Object.values(disruptedPods).map(
    (time) => evictedMillis(time) + evictionMillisMax - nowMillis,
  );
  return expiries.length === 0 ? undefined : Math.max(0, Math.min(...expiries));
}

function stillDisrupted(
  { status }: PodDisruptionBudget,
  pods: readonly Pod[],
  nowMillis: number,
): Readonly<Record<string, string>> {
  const { disruptedPods = {} } = status ?? {};
  const existing = new Set(pods.filter((pod) => !isPodTerminating(pod)).map(({ metadata }) => metadata.name));
  return Object.fromEntries(
    Object.entries(disruptedPods).filter(
      ([name, time]) => existing.has(name) && evictedMillis(time) + evictionMillisMax > nowMillis,
    ),
  );
}

function evictedMillis(time: string): number {
  return parseTime(time) ?? 0;
}

function observedGenerationOf({
  metadata: { generation },
}: PodDisruptionBudget): Pick<DisruptionStatus, 'observedGeneration'> {
  return generation === undefined ? {} : { observedGeneration: generation };
}

function allowedCondition(
  { status: before, metadata: { generation } }: PodDisruptionBudget,
  isAllowed: boolean,
  reason: string,
  message: string,
  nowMillis: number,
): Condition {
  const type = 'DisruptionAllowed';
  const status = isAllowed ? 'True' : 'False';
  const previous = before?.conditions?.find((each) => each.type === type);
  const lastTransitionTime =
    previous?.status === status ? previous.lastTransitionTime : formatTime(nowMillis);
  return {
    type,
    status,
    reason,
    message,
    ...(generation !== undefined && { observedGeneration: generation }),
    ...(lastTransitionTime !== undefined && { lastTransitionTime }),
  };
}
