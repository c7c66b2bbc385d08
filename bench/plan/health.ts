/** Derives the health of pods from their placement, for the disruption controller and the API server. */

import { mapOf } from '../../src/api/formats/json.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { DisruptionStatus, PodDisruptionBudget } from '../../src/api/types/policy.ts';
import { appended } from '../../src/base/lists.ts';
import type { Inventory, PlanPod } from './inventory.ts';
import { isNotReady } from './nodes.ts';
import type { Placement } from './placement.ts';

export function isHealthyIn(placement: Placement, pod: PlanPod): boolean {
  const node = placement.nodes.get(placement.nodeOf(pod) ?? '');
  return node !== undefined && !isNotReady(node) && !pod.isFailing;
}

/** By default, a StatefulSet replaces a pod only when all with a lower ordinal are ready. */
export function whyNotCreated(
  { replicas }: Inventory,
  placement: Placement,
  pod: PlanPod,
): string | undefined {
  if (mapOf(pod.application.spec)['podManagementPolicy'] !== 'OrderedReady') return undefined;
  const unready = replicas
    .get(pod.application)
    ?.find((other) => ordinalOf(other) < ordinalOf(pod) && !isHealthyIn(placement, other));
  return unready && `its StatefulSet creates it only when ${unready.view.key} is ready`;
}

function ordinalOf({ view }: PlanPod): number {
  return Number(view.name.split('-').at(-1));
}

export function groupByBudget(
  pods: readonly PlanPod[],
): ReadonlyMap<PodDisruptionBudget, readonly PlanPod[]> {
  const groups = new Map<PodDisruptionBudget, PlanPod[]>();
  for (const pod of pods)
    for (const budget of pod.budgets) groups.set(budget, appended(groups.get(budget), pod));
  return groups;
}

/** Returns a function that computes the status of a budget of `pods`, from their health at that time. */
export function createStatusReader(
  { disruptions }: Inventory,
  pods: readonly PlanPod[],
): (budget: PodDisruptionBudget, isHealthy: (pod: PlanPod) => boolean) => DisruptionStatus {
  const selected = groupByBudget(pods);
  return (budget, isHealthy) =>
    disruptions.statusOf(
      budget,
      (selected.get(budget) ?? []).map((pod) => withHealth(pod, isHealthy(pod))),
    );
}

/** Returns the pod with the status that its kubelet would report. */
export function withHealth({ object, isFailing }: PlanPod, isHealthy: boolean): Pod {
  const phase = isFailing && object.status?.phase === 'Pending' ? 'Pending' : 'Running';
  return {
    ...object,
    status: { phase, conditions: [{ type: 'Ready', status: isHealthy ? 'True' : 'False' }] },
  };
}
