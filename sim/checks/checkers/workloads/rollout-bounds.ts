import { equalJson, mapOf } from '../../../../src/api/formats/json.ts';
import { isPodActive, isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { Deployment, DeploymentCondition, ReplicaSet } from '../../../../src/api/types/apps.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import {
  daemonSets,
  deployments,
  pods,
  replicaSets,
  replicationControllers,
  statefulSets,
} from '../../../../src/client/resources.ts';
import { isKind, objectLabel } from '../../../cluster/cluster-state.ts';
import { selects } from '../cluster/scheduling-rules.ts';
import { isFromControlPlane } from '../control-plane-users.ts';
import {
  controllerUidOf,
  currentReplicaSet,
  isSameObject,
  isSameTemplate,
  isTerminating,
  replicasOf,
  resolveCount,
  sumOf,
} from './objects.ts';
import { isFrom, unlessAny, WorkloadChecker, type Problem, type Write } from './workload-checker.ts';

/** The controller resizes ReplicaSets by their `availableReplicas`, so this also checks that count. */
export class RolloutBounds extends WorkloadChecker {
  readonly name = 'rollout-bounds';

  protected check(change: Write): Problem {
    if (isFromControlPlane(change.request) && !isFrom(change.request, 'deployment-controller')) {
      // In a cluster, only a rollout counts. A component's run, whose history is complete, may have only reports.
      this.exercised ||= change.state.history.isComplete && change.request.subresource === 'status';
      return checkReport(change);
    }
    if (!isKind(change.object, replicaSets) || change.isRemoval) return undefined;
    const write = change as Write<ReplicaSet>;
    const { object: set, previous, request, view } = write;
    if (!isFrom(request, 'deployment-controller')) return undefined;
    if (previous !== undefined && replicasOf(previous) === replicasOf(set)) return undefined;
    this.exercised = true;
    const action =
      previous === undefined
        ? `created ${objectLabel(set)} with ${replicasOf(set)} replicas`
        : `scaled ${objectLabel(set)} from ${replicasOf(previous)} to ${replicasOf(set)}`;
    const problem = unlessAny(
      view.versions(deployments, controllerUidOf(set)),
      (deployment) => {
        const reason = checkResize(write, deployment);
        return reason && `${objectLabel(deployment)} ${reason}`;
      },
      'it belongs to no Deployment',
    );
    return problem && `${action}, but ${problem}`;
  }
}

function checkResize(write: Write<ReplicaSet>, deployment: Deployment): Problem {
  const { object: set, previous, request, view, state } = write;
  if (isTerminating(deployment)) return 'is being deleted';
  const creation = previous === undefined ? checkCreation(write, deployment) : undefined;
  if (creation !== undefined) return creation;
  // An update names the version that it replaces, so the cache has reached it, unless a response supplied it.
  const replaced = state.history.track(set.metadata.uid)?.at(-2);
  const seenRevision =
    replaced === undefined || replaced.request?.user === request.user ? 0 : replaced.revision;
  return unlessAny(
    view.dependents(replicaSets, deployment.metadata.uid, 'batch', seenRevision),
    ({ objects }) => {
      const others = objects.filter((other) => !isSameObject(other, set));
      const before = previous === undefined ? 0 : replicasOf(previous);
      const active = [...others, ...(previous === undefined ? [] : [previous])].filter(
        (one) => replicasOf(one) > 0,
      );
      const isScaling =
        deployment.spec.paused === true ||
        active.some((one) => wasResized(deployment, view.beforeBatch(one)));
      // Proportional scaling resizes several ReplicaSets at once, whatever their availability.
      if (isScaling && (active.length > 1 || (before === 0 && active.length > 0)))
        return (
          checkSurge(deployment, replicasOf(set) > before ? replicasOf(set) : 0) ??
          checkProportion(write, deployment, active)
        );
      if (replicasOf(set) < before) return checkAvailability(deployment, set, before, others, isScaling);
      if (deployment.spec.strategy?.type !== 'Recreate')
        return replicasOf(set) === 0
          ? undefined
          : (checkSurge(deployment, sumOf([set, ...others], replicasOf)) ??
              checkStoredSurge(write, deployment));
      const isStarting = before === 0 && replicasOf(set) > 0 && !isScaling;
      return (
        checkSurge(deployment, replicasOf(set)) ?? (isStarting ? checkRecreate(write, others) : undefined)
      );
    },
  );
}

function checkCreation({ object: set, view, state }: Write<ReplicaSet>, deployment: Deployment): Problem {
  const { paused, template, minReadySeconds = 0 } = deployment.spec;
  if (paused === true) return 'is paused';
  if (!isSameTemplate(set.spec.template, template)) return 'has another template';
  if ((set.spec.minReadySeconds ?? 0) !== minReadySeconds)
    return `has minReadySeconds ${minReadySeconds}, not ${set.spec.minReadySeconds ?? 0}`;
  // The name is derived from the template, so that a stale cache cannot cause a second ReplicaSet.
  for (const track of state.history.ownedBy(deployment.metadata.uid)) {
    const { object: other, isRemoval } = track.at(-1)!;
    if (isRemoval || !isKind(other, replicaSets) || isSameObject(other, set) || isTerminating(other))
      continue;
    if (controllerUidOf(other) !== deployment.metadata.uid || !view.wasAcknowledged(track[0]!)) continue;
    // A ReplicaSet that the selector no longer matches is about to be released.
    if (
      selects(deployment.spec.selector, other.metadata.labels) &&
      isSameTemplate(other.spec.template, template)
    )
      return `already has ${objectLabel(other)} for this template`;
  }
  return undefined;
}

function checkSurge(deployment: Deployment, total: number): Problem {
  const { maxSurge } = boundsOf(deployment);
  const replicas = replicasOf(deployment);
  if (total <= replicas + maxSurge) return undefined;
  return `then has ${total} replicas, and may have only ${replicas + maxSurge} (replicas ${replicas}, maxSurge ${maxSurge})`;
}

/** The caller has found that the author's view respects `maxSurge`, so any excess is due to its cache. */
function checkStoredSurge({ state }: Write, deployment: Deployment): Problem {
  const { uid } = deployment.metadata;
  const stored = state.list(replicaSets).filter((one) => controllerUidOf(one) === uid);
  const problem = checkSurge(deployment, sumOf(stored, replicasOf));
  return state.exemptions.grant('exempt-stale-surge', uid, problem !== undefined) ? undefined : problem;
}

/** The shares refer to the recorded total. One ReplicaSet absorbs the rounding of each other one. */
function checkProportion(
  { object, previous }: Write<ReplicaSet>,
  deployment: Deployment,
  active: readonly ReplicaSet[],
): Problem {
  const total = sumOf(active, replicasOf);
  const isRecorded = active.every(
    ({ metadata }) => metadata.annotations?.['deployment.kubernetes.io/max-replicas'] === `${total}`,
  );
  const replicas = replicasOf(deployment);
  const isReplaced =
    replicasOf(object) === 0 &&
    (deployment.spec.strategy?.type === 'Recreate' ||
      active.some(({ status }) => status?.availableReplicas === replicas));
  if (previous === undefined || !isRecorded || isReplaced) return undefined;
  const share = (replicasOf(previous) * (replicas && replicas + boundsOf(deployment).maxSurge)) / total;
  return Math.abs(replicasOf(object) - share) <= (active.length - 1) / 2
    ? undefined
    : `must scale it in proportion, to about ${share}`;
}

function checkAvailability(
  deployment: Deployment,
  set: ReplicaSet,
  before: number,
  others: readonly ReplicaSet[],
  isScaling: boolean,
): Problem {
  const replicas = replicasOf(deployment);
  const isCurrent = currentReplicaSet(deployment, [set, ...others]) === set;
  if (replicasOf(set) >= replicas) return undefined;
  if (deployment.spec.strategy?.type === 'Recreate' && !isCurrent) return undefined;
  if (isScaling) return `wants ${replicas} replicas`;
  const keptOf = (one: ReplicaSet): number => Math.min(one.status?.availableReplicas ?? 0, replicasOf(one));
  if (keptOf(set) === Math.min(set.status?.availableReplicas ?? 0, before)) return undefined;
  const { maxUnavailable } = boundsOf(deployment);
  const available = sumOf([set, ...others], keptOf);
  if (available >= replicas - maxUnavailable) return undefined;
  return `then has ${available} available pods, and needs ${replicas - maxUnavailable} (replicas ${replicas}, maxUnavailable ${maxUnavailable})`;
}

function checkRecreate({ view }: Write, old: readonly ReplicaSet[]): Problem {
  for (const set of old) {
    const still = `uses the Recreate strategy, and ${objectLabel(set)} still has`;
    const replicas = replicasOf(set) || set.status?.replicas;
    if (replicas) return `${still} ${replicas} replicas`;
    const problem = unlessAny(view.dependents(pods, set.metadata.uid, 'batch'), ({ objects }) => {
      const running = objects.filter((pod) => !isPodTerminal(pod)).length;
      return running === 0 ? undefined : `${still} ${running} pods that have not stopped`;
    });
    if (problem !== undefined) return problem;
  }
  return undefined;
}

/** Rollouts, and the clients that wait for them, trust the number of available pods of a workload. */
function checkReport({ object: set, previous, view }: Write): Problem {
  const ref = [replicaSets, replicationControllers, statefulSets, daemonSets].find((one) =>
    isKind<ApiObject>(set, one),
  );
  const field = ref === daemonSets ? 'numberAvailable' : 'availableReplicas';
  const [before, reported] = [previous, set].map((one) =>
    Number(mapOf(mapOf(one)['status'])[field] ?? 0),
  ) as [number, number];
  if (ref === undefined || reported <= before) return undefined;
  const { uid } = set.metadata;
  const versions = [set, ...view.versions<ApiObject>(ref, uid)] as ReplicaSet[];
  const minReadySeconds = Math.min(...versions.map(({ spec }) => spec.minReadySeconds ?? 0));
  const countsTerminating = ref === statefulSets || ref === daemonSets;
  // A reconcile reports the pods that it saw before it deleted any.
  return unlessAny(view.dependents(pods, uid, 'batch'), ({ objects }) => {
    const available = objects.filter(
      (pod) => (isPodActive(pod) || countsTerminating) && view.mayBeAvailable(pod, minReadySeconds),
    );
    if (available.length >= reported) return undefined;
    return `reported ${reported} available pods of ${objectLabel(set)}, but only ${available.length} have been ready for minReadySeconds (${minReadySeconds})`;
  });
}

/** Reports whether the Deployment was scaled after the controller last resized the ReplicaSet. */
export function wasResized(deployment: Deployment, { metadata }: ReplicaSet): boolean {
  const desired = metadata.annotations?.['deployment.kubernetes.io/desired-replicas'];
  return desired !== undefined && Number(desired) !== replicasOf(deployment);
}

export function boundsOf(deployment: Deployment) {
  const { type, rollingUpdate } = deployment.spec.strategy ?? {};
  if (type === 'Recreate') return { maxSurge: 0, maxUnavailable: 0 };
  const maxSurge = resolveCount(rollingUpdate?.maxSurge ?? '25%', replicasOf(deployment), 'up');
  const maxUnavailable = resolveCount(rollingUpdate?.maxUnavailable ?? '25%', replicasOf(deployment), 'down');
  return { maxSurge, maxUnavailable: maxSurge === 0 ? Math.max(1, maxUnavailable) : maxUnavailable };
}

export function progressOf({ status }: Deployment): DeploymentCondition | undefined {
  return status?.conditions?.find(({ type }) => type === 'Progressing');
}

export function isRolledOut({ spec, status = {} }: Deployment): boolean {
  return [status.replicas, status.updatedReplicas, status.availableReplicas].every(
    (count = 0) => count === spec.replicas,
  );
}

export function checkProgress({ object, previous, view }: Write<Deployment>): Problem {
  const [before, after] = [previous!, object].map(progressOf);
  const stepsOf = ({
    status: { replicas = 0, updatedReplicas = 0, readyReplicas = 0, availableReplicas = 0 } = {},
  }: Deployment) => [updatedReplicas, updatedReplicas - replicas, readyReplicas, availableReplicas];
  const isJustified = (seen: Deployment): boolean => {
    const hasAdvanced = stepsOf(object).some((count, i) => count > stepsOf(seen)[i]!);
    const sinceMillis = Date.parse(before?.lastUpdateTime ?? '');
    if (after?.reason === 'ProgressDeadlineExceeded')
      return (
        !hasAdvanced &&
        !seen.spec.paused &&
        before?.reason !== 'NewReplicaSetAvailable' &&
        view.mayBeAfter(sinceMillis + 1000 * seen.spec.progressDeadlineSeconds!)
      );
    if (after?.reason === 'NewReplicaSetAvailable') return isRolledOut({ ...object, spec: seen.spec });
    return after?.reason !== 'ReplicaSetUpdated' || hasAdvanced;
  };
  if (equalJson(before, after) || view.versions(deployments, object.metadata.uid).some(isJustified))
    return undefined;
  return `reported ${after?.reason} for ${objectLabel(object)}`;
}
