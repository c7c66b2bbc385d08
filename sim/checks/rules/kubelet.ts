import { allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import { isMirror } from '../../../src/api/pods/annotations.ts';
import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { pods } from '../../../src/client/resources.ts';
import { objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
import type { Track, Version } from '../../cluster/object-history.ts';
import { containerDiscrepancies } from '../checkers/cluster/convergence/containers.ts';
import { isCritical, outcomeOf, statusOf } from '../checkers/cluster/pod-policies.ts';
import { isSameObject, isTerminating } from '../checkers/workloads/objects.ts';
import type { Problem, Write } from '../checkers/workloads/workload-checker.ts';
import { defineGoal } from './goal.ts';
import { defineWriteRule } from './write-rule.ts';

export const kubeletRules = [
  defineGoal({
    name: 'containers-converge',
    requires: 'A node runs the containers that its pods specify, and reports their state.',
    of: ['kubelet'],
    appliesTo: ({ kind }) => kind === 'Pod',
    isPublic: true,
    find: containerDiscrepancies,
  }),
  defineWriteRule({
    name: 'pod-status-advances',
    requires: 'A pod keeps its start time, terminal phase and restart counts, and ends only for a cause.',
    of: ['kubelet'],
    ref: pods,
    check(write) {
      const { object: pod, previous, state } = write;
      if (isMirror(pod) || previous === undefined) return undefined;
      if (write.isDeletion) return `deleted ${objectLabel(pod)}, which was not terminating`;
      const problem = checkProgress(previous, pod) ?? checkEnd(previous, write);
      if (problem === undefined || wasOvertaken(write) || hadDelayedStatus(pod, state) || missedEnd(write))
        return undefined;
      return `${problem}: ${objectLabel(pod)}`;
    },
  }),
];

/** The response to the first write shows the phase that a delayed patch has left, and the second one corrects it. */
const correctingWritesMax = 2;

/** Reports whether a write took effect late, and without the knowledge of its sender. */
function isDelayed({ request, atMillis }: Version): boolean {
  return request !== undefined && request.outcome?.status !== 200 && atMillis > request.sentAtMillis + 10;
}

/** Counts the acknowledged writes of the pod's kubelet that were stored after a version. */
function acknowledgedAfter(track: Track, { revision }: Version): number {
  return track.filter(
    ({ request, revision: later }) =>
      later > revision && request?.outcome?.status === 200 && request.user.startsWith('system:node:'),
  ).length;
}

/** Reports whether another write to the pod was stored while this one was delayed. */
function wasOvertaken({ object: { metadata }, request, state }: Write<Pod>): boolean {
  const [other, own] = state.history.track(metadata.uid)!.slice(-2);
  const isOvertaken = own !== undefined && isDelayed(own) && other!.atMillis >= request.sentAtMillis;
  return state.exemptions.grant('exempt-delayed-pod-status', metadata.uid, isOvertaken);
}

/** Reports whether the pod's latest write can be the correction of an earlier one that was delayed. */
export function hadDelayedStatus({ metadata: { uid } }: Pod, { history, exemptions }: ClusterState): boolean {
  const track = history.track(uid) ?? [];
  const delayed = track.slice(0, -1).findLast(isDelayed);
  const isCorrecting = delayed !== undefined && acknowledgedAfter(track, delayed) < correctingWritesMax;
  return exemptions.grant('exempt-delayed-pod-status', uid, isCorrecting);
}

/** Reports whether the write replaces a terminal phase that its sender has not received, or restores one. */
function missedEnd({ object: pod, previous, request, state }: Write<Pod>): boolean {
  const track = state.history.track<Pod>(pod.metadata.uid)!.slice(0, -1);
  const ends = track.filter(
    ({ object }, i) => isPodTerminal(object) && object.status?.phase !== track[i - 1]?.object.status?.phase,
  );
  const foreign = ends.findLast((end) => end.request?.user !== request.user);
  if (foreign === undefined || previous?.status?.phase === pod.status?.phase) return false;
  const isKnown =
    request.knowledge
      ?.received('pods', pod)
      .some(
        ({ object, atMillis }) =>
          atMillis < request.sentAtMillis && isSameObject(object, pod) && isPodTerminal(object as Pod),
      ) ?? acknowledgedAfter(track, foreign) > 0;
  const restores = ends.some(({ object }) => object.status?.phase === pod.status?.phase);
  return state.exemptions.grant('exempt-delayed-pod-status', pod.metadata.uid, !isKnown || restores);
}

function checkProgress(previous: Pod, pod: Pod): Problem {
  const { phase, startTime } = pod.status ?? {};
  for (const { name, restartCount } of allContainerStatuses(previous.status))
    if ((statusOf(pod, name)?.restartCount ?? 0) < restartCount)
      return `lowered the restart count of ${name}`;
  if ((previous.status?.startTime ?? startTime) !== startTime) return 'changed a start time';
  return isPodTerminal(previous) && phase !== previous.status?.phase ? 'changed a terminal phase' : undefined;
}

function checkEnd(previous: Pod, { object: pod, request }: Write<Pod>): Problem {
  if (isPodTerminal(previous) || !isPodTerminal(pod)) return undefined;
  const { phase, reason = '', startTime = '' } = pod.status!;
  const activeMillis = request.sentAtWallMillis + request.clockErrorMillis - Date.parse(startTime);
  const isWrong =
    (reason === '' && !isTerminating(pod) && phase !== outcomeOf(pod)) ||
    (reason === 'DeadlineExceeded' && activeMillis < 1000 * (pod.spec.activeDeadlineSeconds ?? Infinity)) ||
    (reason === 'Evicted' && isCritical(pod)) ||
    // Admission is decided only once.
    (/^(OutOf|Node|Taint)/.test(reason) && previous.status?.startTime !== undefined);
  return isWrong ? `reported ${reason || phase} without a cause` : undefined;
}
