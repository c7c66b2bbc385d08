/** Runs the disruption controller's status computation and the API server's eviction rules on a dump. */

import { indexBudgets, needsScale } from '../../../src/api/pods/disruption-budget.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { DisruptionStatus, PodDisruptionBudget } from '../../../src/api/types/policy.ts';
import { decideEviction } from '../../../src/apiserver/subresources/eviction.ts';
import { appended, sum } from '../../../src/base/lists.ts';
import { disruptionStatus, failedStatus } from '../../../src/controllers/workloads/disruption-decision.ts';
import { findApplication } from './applications.ts';
import type { ClusterDump } from './cluster-dump.ts';

const kindsWithoutScale = new Set(['Job', 'DaemonSet', 'Node']);

export class Disruptions {
  readonly budgetsOf: (pod: Pod) => readonly PodDisruptionBudget[];
  readonly #dump: ClusterDump;
  /** Includes finished pods, because the controller looks for their owners too. */
  readonly #selected = new Map<PodDisruptionBudget, Pod[]>();
  readonly #scales = new Map<PodDisruptionBudget, number | string>();

  constructor(dump: ClusterDump) {
    this.#dump = dump;
    this.budgetsOf = indexBudgets(dump.list<PodDisruptionBudget>('PodDisruptionBudget'));
    for (const pod of dump.pods)
      for (const budget of this.budgetsOf(pod))
        this.#selected.set(budget, appended(this.#selected.get(budget), pod));
  }

  /** Returns the status that the controller writes when the budget selects these pods. */
  statusOf(budget: PodDisruptionBudget, pods: readonly Pod[]): DisruptionStatus {
    const { status: _outdated, ...fresh } = budget;
    if (!needsScale(budget)) return disruptionStatus(fresh, pods, pods.length, 0);
    const scale = this.#scales.getOrInsertComputed(budget, () => this.#findScale(budget));
    return typeof scale === 'string'
      ? failedStatus(budget, scale, 0)
      : disruptionStatus(fresh, pods, scale, 0);
  }

  /**
   * Returns a function for evictions that arrive before the controller runs again, so that each uses up a part
   * of its budget. That function returns the API server's message if it rejects the eviction.
   */
  createEvictor(
    statusOf: (budget: PodDisruptionBudget) => DisruptionStatus,
  ): (pod: Pod) => string | undefined {
    const stored = new Map<PodDisruptionBudget, PodDisruptionBudget>();
    return (pod) => {
      const budgets = this.budgetsOf(pod);
      for (const budget of budgets)
        if (!stored.has(budget)) stored.set(budget, { ...budget, status: statusOf(budget) });
      const result = decideEviction(
        pod,
        budgets.map((budget) => stored.get(budget)!),
        0,
      );
      if (!result.ok) return result.error;
      if (result.value !== undefined) stored.set(budgets[0]!, result.value as PodDisruptionBudget);
      return undefined;
    };
  }

  /** Returns the total replicas of the controllers of a budget's pods, or why the controller finds none. */
  #findScale(budget: PodDisruptionBudget): number | string {
    const { conditions, expectedPods = 0 } = budget.status ?? {};
    const failure = conditions?.find(({ reason }) => reason === 'SyncFailed');
    if (failure !== undefined) return failure.message || 'see its status';
    const owners = (this.#selected.get(budget) ?? [])
      .map((pod) => findApplication(pod, this.#dump))
      .filter(({ kind }) => kind !== 'Pod');
    const unscaled = owners.find(({ kind }) => kindsWithoutScale.has(kind));
    if (unscaled !== undefined) return `${unscaled.name} has no scale subresource`;
    // Only the status knows the scale of a controller that the dump lacks, such as a custom resource.
    if (expectedPods > 0 && owners.some(({ spec }) => spec === undefined)) return expectedPods;
    const groups = [...Map.groupBy(owners, ({ name }) => name).values()];
    return sum(groups.map((group) => group[0]!.spec?.replicas ?? group.length));
  }
}
