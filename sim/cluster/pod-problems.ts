import { claimsOf } from '../../src/api/storage/binding.ts';
import { isPodReady, isPodTerminating } from '../../src/api/pods/state.ts';
import type { ApiObject, Condition } from '../../src/api/types/meta.ts';
import type { ContainerStatus, Pod } from '../../src/api/types/pod.ts';
import { persistentVolumeClaims, pods } from '../../src/client/resources.ts';
import { objectLabel, type ClusterState, type ObjectWarning } from './cluster-state.ts';

/** A pod that is not running and ready, or a controller that cannot create its pods. */
export interface PodProblem {
  /** As `objectLabel` names it. */
  readonly object: string;
  readonly reason: string;
}

/** A report lists at most this many problems. */
const problemsMax = 50;

/** Returns why pods are not running, except for those that have succeeded or are being deleted. */
export function podProblems(state: ClusterState): readonly PodProblem[] {
  const problems: PodProblem[] = [];
  for (const pod of state.list(pods)) {
    if (isPodTerminating(pod) || pod.status?.phase === 'Succeeded') continue;
    const reason = whyNotRunning(pod, state);
    if (reason !== undefined) problems.push({ object: objectLabel(pod), reason });
  }
  return [...creationProblems(state), ...problems].slice(0, problemsMax);
}

/** Returns the controllers whose latest attempt to create a pod was rejected. */
export function creationProblems(state: ClusterState): readonly PodProblem[] {
  return [...state.all()].flatMap((object) => {
    const warning = creationFailure(object, state);
    return warning === undefined
      ? []
      : [{ object: objectLabel(object), reason: withDetail(warning.reason, warning.message) }];
  });
}

/** Returns the event of a controller's latest attempt to create a pod, if that was rejected. */
export function creationFailure(controller: ApiObject, state: ClusterState): ObjectWarning | undefined {
  const warning = state.warningOf(controller.metadata.uid);
  return warning?.reason === 'FailedCreate' && !hasPodSince(controller, warning.revision, state)
    ? warning
    : undefined;
}

/** Reports whether the pod's status is Running and Ready. */
export function reportsRunning(pod: Pod): boolean {
  return pod.status?.phase === 'Running' && isPodReady(pod);
}

/** Reports whether each of the pod's containers has a process on a host, whatever its status reports. */
export function isReallyRunning({ metadata, spec }: Pod, state: ClusterState): boolean {
  const processes = state.containers(metadata.uid);
  return spec.containers.every(({ name }) => processes.some(({ container }) => container === name));
}

/** Reports whether the pod really runs and all its processes would pass a readiness probe. */
export function isReallyReady(pod: Pod, state: ClusterState): boolean {
  return isReallyRunning(pod, state) && state.containers(pod.metadata.uid).every(({ ready }) => ready);
}

/** Returns the pod's own reason, as `kubectl describe` would show it, or undefined if it is running and ready. */
export function whyNotRunning(pod: Pod, state: ClusterState): string | undefined {
  const { spec, status = {} } = pod;
  if (reportsRunning(pod)) {
    return isReallyRunning(pod, state)
      ? undefined
      : `its status is Running, but its containers are not running on ${spec.nodeName}`;
  }
  const warning = state.warningOf(pod.metadata.uid);
  const reasons = [
    status.reason === undefined ? undefined : withDetail(status.reason, status.message),
    conditionReason(status.conditions?.find(({ type }) => type === 'PodScheduled')),
    ...(status.initContainerStatuses ?? []).map((one) => containerReason(one, 'init container')),
    ...(status.containerStatuses ?? []).map((one) => containerReason(one, 'container')),
    conditionReason(status.conditions?.find(({ type }) => type === 'Ready')),
  ];
  const reason = reasons.find((one) => one !== undefined) ?? defaultReason(pod, state);
  // The scheduler's events repeat the PodScheduled condition, and are outdated once the pod has a node.
  const event =
    warning === undefined || warning.reason === 'FailedScheduling' || reason.includes(warning.message)
      ? ''
      : ` (last warning: ${withDetail(warning.reason, warning.message)})`;
  return `${status.phase ?? 'Pending'}: ${reason}${event}`;
}

function defaultReason(pod: Pod, state: ClusterState): string {
  const { metadata, spec } = pod;
  for (const name of claimsOf(pod)) {
    const claim = state.get(persistentVolumeClaims, metadata.namespace, name);
    if (claim?.status?.phase === 'Pending')
      return withDetail(`its claim ${name} is not bound`, state.warningOf(claim.metadata.uid)?.message);
  }
  return spec.nodeName === undefined
    ? `the scheduler ${spec.schedulerName ?? 'default-scheduler'} has not considered it`
    : `the kubelet of ${spec.nodeName} has not reported on it`;
}

function conditionReason(condition: Condition | undefined): string | undefined {
  if (condition === undefined || condition.status === 'True') return undefined;
  return withDetail(condition.reason ?? `not ${condition.type}`, condition.message);
}

function containerReason(
  { name, state = {}, lastState, ready, restartCount }: ContainerStatus,
  kind: 'container' | 'init container',
): string | undefined {
  const { waiting, terminated } = state;
  if (ready || terminated?.exitCode === 0) return undefined;
  const exit = terminated ?? lastState?.terminated;
  const exited =
    exit === undefined
      ? []
      : [`exited with code ${exit.exitCode} (${withDetail(exit.reason ?? 'Error', exit.message)})`];
  const parts = [
    ...(waiting === undefined ? [] : [withDetail(waiting.reason ?? 'Waiting', waiting.message)]),
    ...(state.running === undefined ? [] : [kind === 'container' ? 'not ready' : 'still running']),
    ...exited,
    ...(restartCount === 0 ? [] : [`restarts: ${restartCount}`]),
  ];
  return `${kind} ${name}: ${parts.join('; ')}`;
}

function withDetail(reason: string, message: string | undefined): string {
  return message === undefined || message === '' ? reason : `${reason}: ${message}`;
}

/** Reports whether a pod of `owner` was created after `revision`. */
function hasPodSince(owner: ApiObject, revision: number, state: ClusterState): boolean {
  return state
    .list(pods)
    .some(
      ({ metadata }) =>
        metadata.ownerReferences?.some(({ uid }) => uid === owner.metadata.uid) === true &&
        (state.createRevisionOf(metadata.uid) ?? 0) > revision,
    );
}
