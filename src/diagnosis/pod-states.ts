import { humanDuration } from '../api/formats/duration.ts';
import { isPodReady, isPodTerminating } from '../api/pods/state.ts';
import type { CoreEvent } from '../api/types/core.ts';
import type { Pod } from '../api/types/pod.ts';
import { claimsOf } from '../api/storage/binding.ts';
import { transientMillisMax } from '../platform/lasting-errors.ts';

/** The pod states that `drydock status` counts, and that the console distinguishes by colour. */
export const podStates = ['ready', 'starting', 'waiting', 'failing', 'leaving', 'ended'] as const;
export type PodState = (typeof podStates)[number];

/** Waiting reasons that are a normal part of container startup. */
const startupReasons: ReadonlySet<string> = new Set(['ContainerCreating', 'PodInitializing', '']);

/** A deletion can wait this long for pods with the default grace period, and a pod for its probes. */
export const slowMillisMax = 60_000;

/** A pod, with what its status does not show. */
export interface ShownPod extends Pod {
  /** The result of `startProblemOf`, or that the pod's node is silent. */
  readonly startProblem?: string;
}

/** Caches each pod's state, because every redraw checks thousands of pods. Pod objects are immutable. */
const stateCache = new WeakMap<Pod, PodState>();

/**
 * Returns a pod's display state. `waiting` means unscheduled. `failing` means that the pod failed or a
 * container cannot run.
 */
export function podStateOf(pod: Pod): PodState {
  return stateCache.getOrInsertComputed(pod, () => classify(pod));
}

function classify(pod: ShownPod): PodState {
  const { status, spec } = pod;
  if (pod.startProblem !== undefined) return 'failing';
  if (status?.phase === 'Failed') return isShutdownLeftover(pod) ? 'ended' : 'failing';
  if (status?.phase === 'Succeeded') return 'ended';
  if (isPodTerminating(pod)) return 'leaving';
  if ((spec.nodeName ?? '') === '') return 'waiting';
  if (isPodReady(pod)) return 'ready';
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  const isStuck = containers.some(
    ({ state }) =>
      !startupReasons.has(state?.waiting?.reason ?? '') || (state?.terminated?.exitCode ?? 0) !== 0,
  );
  return isStuck ? 'failing' : 'starting';
}

/**
 * Returns why a starting pod is overdue, if it is. Only events show why a pod stays in ContainerCreating or fails its
 * probes, so `last` is the pod's latest Warning event.
 */
export function startProblemOf(pod: Pod, last: CoreEvent | undefined, nowMillis: number): string | undefined {
  if (podStateOf(pod) !== 'starting') return undefined;
  const ready = pod.status?.conditions?.find(({ type }) => type === 'Ready');
  const unreadyMillis = nowMillis - Date.parse(ready?.lastTransitionTime ?? pod.metadata.creationTimestamp);
  const warning = last?.reason === 'FailedScheduling' ? undefined : last?.message;
  const isBlocked = warning !== undefined && pod.status?.phase === 'Pending';
  if (unreadyMillis < (isBlocked ? transientMillisMax : slowMillisMax)) return undefined;
  const cause = warning ?? ready?.message ?? `its node ${pod.spec.nodeName} reports no cause`;
  return `it has not been ready for ${humanDuration(unreadyMillis)}: ${cause}`;
}

/** A ReplicaSet replaces the pods that a host's shutdown has stopped or rejected, but does not delete them. */
function isShutdownLeftover({ metadata, status }: Pod): boolean {
  return (
    ['Terminated', 'NodeShutdown'].includes(status?.reason ?? '') &&
    (metadata.ownerReferences ?? []).some(
      ({ kind }) => kind === 'ReplicaSet' || kind === 'ReplicationController',
    )
  );
}

/** The label of each state in the legend, as in `3 unscheduled`. */
export const podStateLabels: Readonly<Record<PodState, string>> = {
  ready: 'ready',
  starting: 'starting',
  waiting: 'unscheduled',
  failing: 'failing',
  leaving: 'terminating',
  ended: 'completed',
};

export function countPodStates(pods: readonly Pod[]): Readonly<Record<PodState, number>> {
  const counts = { ready: 0, starting: 0, waiting: 0, failing: 0, leaving: 0, ended: 0 };
  for (const pod of pods) counts[podStateOf(pod)]++;
  return counts;
}

/** Reports whether the pod is unscheduled or failing. */
export function needsAttention(pod: Pod): boolean {
  const state = podStateOf(pod);
  return state === 'waiting' || state === 'failing';
}

/** Returns why a pod is not running, as reported by the scheduler or the kubelet. */
export function notRunningReason({ metadata, spec, status = {}, startProblem }: ShownPod): string {
  if (startProblem !== undefined) return startProblem;
  const scheduled = status.conditions?.find(({ type }) => type === 'PodScheduled');
  if (scheduled?.status === 'False') return scheduled.message ?? scheduled.reason ?? '';
  const containers = [...(status.initContainerStatuses ?? []), ...(status.containerStatuses ?? [])];
  const stuck = containers.find(({ state }) => state?.waiting !== undefined)?.state?.waiting;
  const reported = [stuck?.message, stuck?.reason, status.message, status.reason].find(
    (text = '') => text !== '',
  );
  const hasFailed =
    status.phase === 'Failed' || containers.some(({ state }) => (state?.terminated?.exitCode ?? 0) !== 0);
  if (reported !== undefined || hasFailed) return reported ?? 'a container failed';
  const unprocessed = `the scheduler ${spec.schedulerName ?? 'default-scheduler'} has not placed it yet`;
  const claims = claimsOf({ metadata, spec });
  return claims.length === 0
    ? unprocessed
    : `${unprocessed}, and may be waiting for the volumes of ${claims.join(', ')}`;
}
