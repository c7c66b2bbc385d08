import { formatQuantity, mustParseQuantity } from '../../../../../src/api/formats/quantity.ts';
import { isPodReady } from '../../../../../src/api/pods/state.ts';
import type { ReplicaSet } from '../../../../../src/api/types/apps.ts';
import type { ResourceQuota } from '../../../../../src/api/types/core.ts';
import type { ApiObject } from '../../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import type { PodDisruptionBudget } from '../../../../../src/api/types/policy.ts';
import { podDisruptionBudgets, resourceQuotas } from '../../../../../src/client/resources.ts';
import { isKind, type ClusterState } from '../../../../cluster/cluster-state.ts';
import { defineGoal } from '../../../rules/goal.ts';
import { disruptedMillis, neededOf, podOwners } from '../../workloads/disruption-budgets.ts';
import { withoutSpares } from '../../workloads/extra-pods.ts';
import { controllerRefOf, isTerminating, ownerOf, replicasOf, sumOf } from '../../workloads/objects.ts';
import { quotaUsage } from '../quota-usage.ts';
import { selects } from '../scheduling-rules.ts';
import { definedBy, definitions, discoveryMillis } from './deletions.ts';
import { discrepancy, mismatch, statusDiscrepancies, type Discrepancy, type Snapshot } from './snapshot.ts';

export const budgetRules = [
  defineGoal({
    name: 'budgets-converge',
    requires:
      'A disruption budget counts its healthy and expected pods, and forgets an eviction after 2 minutes.',
    of: ['disruption-controller'],
    appliesTo: ({ kind }) => kind === 'PodDisruptionBudget',
    isPublic: true,
    find: (snapshot) =>
      snapshot.state.list(podDisruptionBudgets).flatMap((one) => [...disruptionDiscrepancies(one, snapshot)]),
  }),
  defineGoal({
    name: 'quotas-converge',
    requires: 'A resource quota reports its limits and the usage of the objects that exist.',
    of: ['resourcequota-controller'],
    appliesTo: ({ kind }) => kind === 'ResourceQuota',
    isPublic: true,
    waitMillis: () => discoveryMillis,
    find: ({ state }) => state.list(resourceQuotas).flatMap((one) => [...quotaDiscrepancies(one, state)]),
  }),
];

function* disruptionDiscrepancies(budget: PodDisruptionBudget, snapshot: Snapshot): Iterable<Discrepancy> {
  const { metadata, spec, status } = budget;
  const { selector, minAvailable, maxUnavailable } = spec;
  const pods = snapshot.podsIn(metadata.namespace).filter((pod) => selects(selector, pod.metadata.labels));
  const remaining = pods.filter((pod) => !isTerminating(pod));
  yield* statusDiscrepancies(budget, { observedGeneration: metadata.generation });
  const isAllowed = status?.conditions?.find(({ type }) => type === 'DisruptionAllowed')?.status === 'True';
  yield* mismatch(budget, 'DisruptionAllowed', isAllowed, (status?.disruptionsAllowed ?? 0) > 0);
  const counted = (minAvailable ?? maxUnavailable) === undefined ? [] : pods;
  const { expectedPods, unknown }: TotalScale =
    typeof minAvailable === 'number' ? { expectedPods: pods.length } : scaleOf(counted, snapshot);
  if (unknown === 'missing') yield* statusDiscrepancies(budget, { disruptionsAllowed: 0 });
  if (snapshot.state.exemptions.grant('exempt-unknown-scale', metadata.uid, unknown !== undefined)) return;
  const { disruptedPods = {} } = status ?? {};
  for (const [name, time] of Object.entries(disruptedPods))
    if (snapshot.millisSince(time)! > disruptedMillis || !remaining.some((pod) => pod.metadata.name === name))
      yield discrepancy(budget, `still lists ${name} in status.disruptedPods`);
  const currentHealthy = withoutSpares(remaining).filter(
    (pod) => isPodReady(pod) && !disruptedPods[pod.metadata.name],
  ).length;
  const desiredHealthy = neededOf(budget, expectedPods);
  const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
  yield* statusDiscrepancies(budget, {
    expectedPods,
    currentHealthy,
    desiredHealthy,
    disruptionsAllowed,
  });
}

interface TotalScale {
  /** The total replicas of the built-in controllers. */
  readonly expectedPods: number;
  /** Why the first of the other controllers has no known scale. */
  readonly unknown?: 'missing' | 'custom' | undefined;
}

function scaleOf(pods: readonly Pod[], { state }: Snapshot): TotalScale {
  const controllerOf = (one: ApiObject) => controllerRefOf(one) && ownerOf(one, controllerRefOf(one)!, state);
  const scaled = new Set<ApiObject>();
  let unknown: TotalScale['unknown'];
  for (const owner of pods.filter(controllerRefOf).map(controllerOf)) {
    if (owner === undefined || !podOwners.some((ref) => isKind<ApiObject>(owner, ref))) {
      unknown ??= owner === undefined ? 'missing' : 'custom';
      continue;
    }
    const parent = controllerOf(owner);
    scaled.add(owner.kind === 'ReplicaSet' && parent?.kind === 'Deployment' ? parent : owner);
  }
  return { expectedPods: sumOf([...scaled] as ReplicaSet[], replicasOf), unknown };
}

function* quotaDiscrepancies(quota: ResourceQuota, state: ClusterState): Iterable<Discrepancy> {
  const { hard = {}, used = {} } = quota.status ?? {};
  yield* mismatch(quota, 'status.hard', hard, quota.spec.hard ?? {});
  let builtinUsage: ReturnType<typeof quotaUsage> | undefined;
  for (const name of Object.keys({ ...hard, ...used })) {
    const definition = state.get(definitions, undefined, name.replace('count/', ''));
    const usage = definition
      ? quotaUsage(quota, state.all(), definedBy(definition))
      : (builtinUsage ??= quotaUsage(quota, state.all()));
    const [text, actual] = [used[name], usage.get(name) ?? mustParseQuantity('0')];
    // Events are not recorded, and a resource that is not served has no usage.
    if (
      name.startsWith('count/events') ||
      (text === undefined && name.includes('/') && (definition || !usage.has(name)))
    )
      continue;
    if (!(name in hard) || text === undefined || mustParseQuantity(text).nanos !== actual.nanos)
      yield discrepancy(quota, `reports ${text} of ${name} as used instead of ${formatQuantity(actual)}`);
  }
}
