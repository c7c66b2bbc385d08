import { mapOf } from '../../../../src/api/formats/json.ts';
import { parseTime } from '../../../../src/api/formats/time.ts';
import { matchesLabelSelector } from '../../../../src/api/meta/selector.ts';
import { isPodReady, isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import type { PodDisruptionBudget } from '../../../../src/api/types/policy.ts';
import {
  deployments,
  podDisruptionBudgets,
  pods,
  replicaSets,
  replicationControllers,
  statefulSets,
} from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import type { Track } from '../../../cluster/object-history.ts';
import type { AuthorView } from './author-view.ts';
import { withoutSpares } from './extra-pods.ts';
import {
  controllerRefOf,
  controllerUidOf,
  isTerminating,
  replicasOf,
  resolveCount,
  sumOf,
  versionsSince,
} from './objects.ts';
import { isFrom, unlessAny, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

type Scalable = ApiObject & { readonly spec: { readonly replicas?: number } };

export const podOwners = [deployments, replicaSets, replicationControllers, statefulSets];
/** How long an evicted pod counts as disrupted if it is not deleted. */
export const disruptedMillis = 120_000;

/**
 * Checks that evictions respect PodDisruptionBudgets. The API server must take each eviction from the budget's
 * `disruptionsAllowed`, and the controller must not allow more disruptions than the healthy pods justify.
 */
export class DisruptionBudgets extends WorkloadChecker {
  readonly name = 'disruption-budgets';

  protected check(write: Write): Problem {
    const { object, previous, isDeletion, isRemoval, request } = write;
    const isEviction = request.subresource === 'eviction';
    if (isKind(object, pods))
      return isEviction && isDeletion ? this.#checkEviction(write as Write<Pod>) : undefined;
    if (!isKind(object, podDisruptionBudgets) || previous === undefined || isRemoval) return undefined;
    const budget = write as Write<PodDisruptionBudget>;
    if (isEviction) return checkDecrement(budget);
    if (!isFrom(request, 'disruption-controller')) return undefined;
    this.exercised ||= budget.previous!.status?.disruptedPods !== undefined;
    return checkAllowance(budget);
  }

  #checkEviction({ object: pod, request, view, state }: Write<Pod>): Problem {
    const podTrack = state.history.track<Pod>(pod.metadata.uid)!;
    // The API server reads the pod and its budgets at some time while it serves the request.
    const podVersions = versionsSince(podTrack.slice(0, -1), request.sentAtMillis).filter(
      (one) => one !== undefined,
    );
    for (const track of view.tracks(podDisruptionBudgets)) {
      const budgets = versionsSince(track, request.sentAtMillis);
      const applies = budgets.every(
        (one) => one !== undefined && podVersions.every((seen) => selects(one, seen)),
      );
      if (!applies || podVersions.length === 0) continue;
      this.exercised = true;
      if (wasCharged(track, pod, podTrack[0]!.atMillis)) continue;
      if (podVersions.some((seen) => budgets.some((budget) => isFree(seen, budget!)))) continue;
      const { status } = budgets.at(-1)!;
      return `evicted ${objectLabel(pod)} without using a disruption of ${objectLabel(budgets.at(-1)!)}, which allows ${status?.disruptionsAllowed ?? 0} (${status?.currentHealthy ?? 0} healthy pods, ${status?.desiredHealthy ?? 0} needed)`;
    }
    return undefined;
  }
}

/** Reports whether an eviction has recorded the pod in the budget. */
function wasCharged(track: Track<PodDisruptionBudget>, { metadata }: Pod, sinceMillis: number): boolean {
  return track.some(
    ({ object, request, atMillis }) =>
      atMillis >= sinceMillis &&
      request?.subresource === 'eviction' &&
      object.status?.disruptedPods?.[metadata.name] !== undefined,
  );
}

/** Reports whether a pod may be evicted without using a disruption. */
function isFree(pod: Pod, { spec, status }: PodDisruptionBudget): boolean {
  if (isPodTerminal(pod) || pod.status?.phase === 'Pending') return true;
  if (isPodReady(pod)) return false;
  const { currentHealthy = 0, desiredHealthy = 0 } = status ?? {};
  return mapOf(spec)['unhealthyPodEvictionPolicy'] === 'AlwaysAllow' || currentHealthy >= desiredHealthy;
}

function checkDecrement({ object: budget, previous, request }: Write<PodDisruptionBudget>): Problem {
  const { disruptionsAllowed: before = 0, observedGeneration = 0 } = previous?.status ?? {};
  const after = budget.status?.disruptionsAllowed ?? 0;
  const action = `was allowed to evict ${request.name}, but ${objectLabel(budget)}`;
  if (before <= 0) return `${action} allows no disruptions`;
  if (observedGeneration < (budget.metadata.generation ?? 0))
    return `${action} has changed since its status was computed`;
  return after < before ? undefined : `${action} still allows ${after} disruptions`;
}

function checkAllowance({ object: budget, previous, view }: Write<PodDisruptionBudget>): Problem {
  const allowed = budget.status?.disruptionsAllowed ?? 0;
  const isDisrupted = ({ metadata }: Pod): boolean => {
    const evictedMillis = parseTime(previous?.status?.disruptedPods?.[metadata.name] ?? '');
    if (evictedMillis === undefined) return false;
    const isKept = budget.status?.disruptedPods?.[metadata.name] !== undefined;
    return isKept || !view.mayBeAfter(evictedMillis + disruptedMillis);
  };
  const isSelected = (pod: Pod): boolean => selects(budget, pod);
  return unlessAny(view.snapshots(pods, isSelected), ({ objects }) => {
    const selected = objects.filter(isSelected);
    const remaining = selected.filter((pod) => !isTerminating(pod));
    const dropped = remaining.find(
      (pod) => isDisrupted(pod) && !budget.status?.disruptedPods?.[pod.metadata.name],
    );
    if (dropped !== undefined && allowed <= 0)
      return `forgot the pending eviction of ${objectLabel(dropped)}`;
    const healthy = withoutSpares(remaining).filter((pod) => isPodReady(pod) && !isDisrupted(pod)).length;
    const needed = neededOf(budget, smallestScale(view, selected));
    if (allowed <= Math.max(0, healthy - needed)) return undefined;
    return `allowed ${allowed} disruptions for ${objectLabel(budget)}, which has ${healthy} healthy pods and needs ${needed}`;
  });
}

export function neededOf(
  { spec: { maxUnavailable, minAvailable = 0 } }: PodDisruptionBudget,
  scale: number,
): number {
  if (maxUnavailable === undefined) return resolveCount(minAvailable, scale, 'up');
  return Math.max(0, scale - resolveCount(maxUnavailable, scale, 'up'));
}

/** Returns the smallest total of replicas that the pods' controllers can have appeared to have. */
function smallestScale(view: AuthorView, selected: readonly Pod[]): number {
  const scales = new Map<string, number>();
  const smallest = (versions: readonly Scalable[]): number =>
    versions.length === 0 ? 0 : Math.min(...versions.map(replicasOf));
  for (const [uid, kind] of new Map(
    selected.map((pod) => [controllerUidOf(pod), controllerRefOf(pod)?.kind]),
  )) {
    const ref = podOwners.find((one) => one.kind === kind);
    if (ref === undefined || uid === undefined) continue;
    const owners = view.versions<Scalable>(ref, uid);
    const parents = new Set(owners.map(controllerUidOf));
    const [parent] = parents;
    if (parents.size > 1) continue;
    if (parent === undefined || ref !== replicaSets) scales.set(uid, smallest(owners));
    // If the Deployment may have been absent, its ReplicaSets may have been counted instead.
    else if (!view.mayBeAbsent(deployments, parent))
      scales.set(parent, smallest(view.versions(deployments, parent)));
  }
  return sumOf([...scales.values()], (scale) => scale);
}

function selects({ metadata, spec: { selector } }: PodDisruptionBudget, pod: Pod): boolean {
  if (selector === undefined || metadata.namespace !== pod.metadata.namespace) return false;
  return matchesLabelSelector(selector, pod.metadata.labels);
}
