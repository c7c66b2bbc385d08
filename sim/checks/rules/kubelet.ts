import { allContainerStatuses } from '../../../src/api/pods/all-containers.ts';
import { isMirror } from '../../../src/api/pods/annotations.ts';
import { isPodTerminal } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { pods } from '../../../src/client/resources.ts';
import { objectLabel, type ClusterState } from '../../cluster/cluster-state.ts';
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
      if (problem === undefined || hadDelayedStatus(pod, state) || missedEnd(write)) return undefined;
      return `${problem}: ${objectLabel(pod)}`;
    },
  }),
];

/** Reports whether a write took effect late, and without the knowledge of its sender. */
export function hadDelayedStatus({ metadata: { uid } }: Pod, { history, exemptions }: ClusterState): boolean {
  const wasDelayed = (history.track(uid) ?? []).some(
    ({ request, atMillis }) =>
      request && request.outcome?.status !== 200 && atMillis > request.sentAtMillis + 10,
  );
  return exemptions.grant('exempt-delayed-pod-status', uid, wasDelayed);
}

/** Reports whether the write replaces a terminal phase that its sender has not received, or restores one. */
function missedEnd({ object: pod, request, state }: Write<Pod>): boolean {
  const track = state.history.track<Pod>(pod.metadata.uid) ?? [];
  const ends = track.filter(
    ({ object }, i) => isPodTerminal(object) && object.status?.phase !== track[i - 1]?.object.status?.phase,
  );
  if (ends.every((end) => end.request?.user === request.user)) return false;
  const isKnown = request.knowledge
    ?.received('pods', pod)
    .some(
      ({ object, atMillis }) =>
        atMillis < request.sentAtMillis && isSameObject(object, pod) && isPodTerminal(object as Pod),
    );
  return state.exemptions.grant(
    'exempt-delayed-pod-status',
    pod.metadata.uid,
    !isKnown || isPodTerminal(pod),
  );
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
