import { formatTime, parseTime } from '../../api/formats/time.ts';
import type { Condition } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { DisruptionStatus, PodDisruptionBudget } from '../../api/types/policy.ts';
import { isPodReady, isPodTerminating } from '../../api/pods/state.ts';
import { resolveShare } from './rollout.ts';

/** How many pods of a sort may be taken down on purpose now: pure functions of a budget and its pods (disruption.go). */

/** An evicted pod that is still there after this was not evicted, whoever said so. */
const evictionMillisMax = 120_000;

/** Whether the budget speaks of a share of what there should be, not of a number of pods. */
export function needsScale({ spec }: PodDisruptionBudget): boolean {
  return spec.maxUnavailable !== undefined || typeof spec.minAvailable === 'string';
}

/** `wanted`: what the controllers of the pods want there to be, or how many there are if no scale is needed. */
export function disruptionStatus(
  budget: PodDisruptionBudget,
  pods: readonly Pod[],
  wanted: number,
  nowMillis: number,
): DisruptionStatus {
  const disrupted = stillDisrupted(budget, pods, nowMillis);
  const names = Object.keys(disrupted);
  const currentHealthy = pods.filter(
    (pod) => isPodReady(pod) && !isPodTerminating(pod) && !names.includes(pod.metadata.name),
  ).length;
  const { maxUnavailable, minAvailable = 1 } = budget.spec;
  const desiredHealthy =
    maxUnavailable === undefined
      ? resolveShare(minAvailable, wanted, Math.ceil)
      : Math.max(0, wanted - resolveShare(maxUnavailable, wanted, Math.ceil));
  const disruptionsAllowed = wanted === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
  const isAllowed = disruptionsAllowed > 0;
  return {
    ...observed(budget),
    ...(names.length > 0 && { disruptedPods: disrupted }),
    disruptionsAllowed,
    currentHealthy,
    desiredHealthy,
    expectedPods: wanted,
    conditions: [
      allowedCondition(budget, isAllowed, isAllowed ? 'SufficientPods' : 'InsufficientPods', '', nowMillis),
    ],
  };
}

/** Nothing may be taken down while it is unknown how many pods there should be. */
export function failedStatus(budget: PodDisruptionBudget, why: string, nowMillis: number): DisruptionStatus {
  return {
    currentHealthy: 0,
    desiredHealthy: 0,
    expectedPods: 0,
    ...budget.status,
    ...observed(budget),
    disruptionsAllowed: 0,
    conditions: [allowedCondition(budget, false, 'SyncFailed', why, nowMillis)],
  };
}

/** When an eviction runs out that has taken no pod away; undefined: there is none. */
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
  const there = new Set(pods.filter((pod) => !isPodTerminating(pod)).map(({ metadata }) => metadata.name));
  return Object.fromEntries(
    Object.entries(disruptedPods).filter(
      ([name, time]) => there.has(name) && evictedMillis(time) + evictionMillisMax > nowMillis,
    ),
  );
}

function evictedMillis(time: string): number {
  return parseTime(time) ?? 0;
}

function observed({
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
  const was = before?.conditions?.find((each) => each.type === type);
  const lastTransitionTime = was?.status === status ? was.lastTransitionTime : formatTime(nowMillis);
  return {
    type,
    status,
    reason,
    message,
    ...(generation !== undefined && { observedGeneration: generation }),
    ...(lastTransitionTime !== undefined && { lastTransitionTime }),
  };
}
