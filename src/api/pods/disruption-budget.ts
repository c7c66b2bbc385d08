import { scaleIntOrPercent } from '../formats/int-or-percent.ts';
import { matchesLabelSelector } from '../meta/selector.ts';
import type { Pod } from '../types/pod.ts';
import type { PodDisruptionBudget } from '../types/policy.ts';

/**
 * Reports whether the budget is relative to the controllers' replica counts instead of an absolute number.
 */
export function needsScale({ spec }: PodDisruptionBudget): boolean {
  return spec.maxUnavailable !== undefined || typeof spec.minAvailable === 'string';
}

export function selectsPod({ spec }: PodDisruptionBudget, pod: Pod): boolean {
  return spec.selector !== undefined && matchesLabelSelector(spec.selector, pod.metadata.labels);
}

/** Returns the number of pods that must stay healthy, out of `expectedCount`. */
export function desiredHealthyOf({ spec }: PodDisruptionBudget, expectedCount: number): number {
  const { maxUnavailable, minAvailable = 1 } = spec;
  return maxUnavailable === undefined
    ? scaleIntOrPercent(minAvailable, expectedCount, Math.ceil)
    : Math.max(0, expectedCount - scaleIntOrPercent(maxUnavailable, expectedCount, Math.ceil));
}

/** Returns a function that lists the budgets of a pod, in their given order. It tests few of them against each pod. */
export function indexBudgets(
  budgets: readonly PodDisruptionBudget[],
): (pod: Pod) => readonly PodDisruptionBudget[] {
  const byRequiredLabel = Map.groupBy(budgets.keys(), (i) => {
    const { metadata, spec } = budgets[i]!;
    const [label = []] = Object.entries(spec.selector?.matchLabels ?? {});
    return `${metadata.namespace} ${label.join('=')}`;
  });
  return (pod) =>
    [[], ...Object.entries(pod.metadata.labels ?? {})]
      .flatMap((label) => byRequiredLabel.get(`${pod.metadata.namespace} ${label.join('=')}`) ?? [])
      .sort((a, b) => a - b)
      .map((i) => budgets[i]!)
      .filter((budget) => selectsPod(budget, pod));
}
