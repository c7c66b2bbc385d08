import { equalJson } from '../../../../../src/api/formats/json.ts';
import { formatQuantity, mustParseQuantity } from '../../../../../src/api/formats/quantity.ts';
import { isPodReady } from '../../../../../src/api/pods/state.ts';
import type { ReplicaSet } from '../../../../../src/api/types/apps.ts';
import type { ResourceQuota } from '../../../../../src/api/types/core.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import type { PodDisruptionBudget } from '../../../../../src/api/types/policy.ts';
import { podDisruptionBudgets, resourceQuotas } from '../../../../../src/client/resources.ts';
import { quotaUsage } from '../quota-usage.ts';
import { selects } from '../scheduling-rules.ts';
import { controllerUidOf, isTerminating, resolveCount } from '../../workloads/objects.ts';
import { discrepancy, statusDiscrepancies, type Discrepancy, type Snapshot } from './snapshot.ts';

const scalableKinds: ReadonlySet<string> = new Set([
  'Deployment',
  'ReplicaSet',
  'ReplicationController',
  'StatefulSet',
]);

/** Disruption budgets and resource quotas report the objects that exist. */
export function* budgetDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const budget of snapshot.state.list(podDisruptionBudgets))
    if (!isTerminating(budget)) yield* disruptionDiscrepancies(budget, snapshot);
  for (const quota of snapshot.state.list(resourceQuotas))
    if (!isTerminating(quota)) yield* quotaDiscrepancies(quota, snapshot);
}

function* disruptionDiscrepancies(budget: PodDisruptionBudget, snapshot: Snapshot): Iterable<Discrepancy> {
  const { metadata, spec, status } = budget;
  const { selector, minAvailable, maxUnavailable } = spec;
  const pods = snapshot.podsIn(metadata.namespace).filter((pod) => selects(selector, pod.metadata.labels));
  const remaining = pods.filter((pod) => !isTerminating(pod));
  yield* statusDiscrepancies(budget, { observedGeneration: metadata.generation });
  const expectedPods = typeof minAvailable === 'number' ? pods.length : scaleOf(pods, snapshot);
  // Without the expected count, the controller allows no disruption and leaves the rest of the status as it is.
  if (expectedPods === undefined) return;
  // A pod whose eviction failed after it was charged stays listed for two minutes.
  const disrupted = Object.keys(status?.disruptedPods ?? {});
  const gone = disrupted.find((name) => !remaining.some((pod) => pod.metadata.name === name));
  if (gone !== undefined) yield discrepancy(budget, `still lists ${gone} in status.disruptedPods`);
  if ((minAvailable ?? maxUnavailable) === undefined) return;
  const currentHealthy = remaining.filter(
    (pod) => isPodReady(pod) && !disrupted.includes(pod.metadata.name),
  ).length;
  const desiredHealthy =
    minAvailable === undefined
      ? Math.max(0, expectedPods - resolveCount(maxUnavailable!, expectedPods, 'up'))
      : resolveCount(minAvailable, expectedPods, 'up');
  const disruptionsAllowed = expectedPods === 0 ? 0 : Math.max(0, currentHealthy - desiredHealthy);
  yield* statusDiscrepancies(budget, { expectedPods, currentHealthy, desiredHealthy, disruptionsAllowed });
}

/** Returns the total replicas of the pods' controllers, or undefined unless all are built-in and scalable. */
function scaleOf(pods: readonly Pod[], { state }: Snapshot): number | undefined {
  const scales = new Map<string, number>();
  for (const pod of pods) {
    const parent = state.byUid(controllerUidOf(pod) ?? '');
    const grandparentUid = parent && controllerUidOf(parent);
    const owner = (grandparentUid === undefined ? parent : state.byUid(grandparentUid)) as
      | ReplicaSet
      | undefined;
    if (owner === undefined || !scalableKinds.has(owner.kind)) return undefined;
    scales.set(owner.metadata.uid, owner.spec.replicas ?? 1);
  }
  return [...scales.values()].reduce((sum, replicas) => sum + replicas, 0);
}

function* quotaDiscrepancies(quota: ResourceQuota, { state }: Snapshot): Iterable<Discrepancy> {
  const { hard = {}, used = {} } = quota.status ?? {};
  if (!equalJson(hard, quota.spec.hard ?? {}))
    yield discrepancy(quota, 'has other limits in its status than in its spec');
  const usage = quotaUsage(quota, state.all());
  for (const [name, text] of Object.entries(used)) {
    const actual = usage.get(name) ?? mustParseQuantity('0');
    // Custom resources and events are not counted here.
    const isUnknown = !usage.has(name) && /^count\/(events|.*\.(?!apps$|batch$))/.test(name);
    if (!isUnknown && mustParseQuantity(text).nanos !== actual.nanos)
      yield discrepancy(quota, `reports ${text} of ${name} as used instead of ${formatQuantity(actual)}`);
  }
}
