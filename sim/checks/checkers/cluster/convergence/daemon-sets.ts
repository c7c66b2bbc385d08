import { isPodActive, isPodReady, isPodTerminal } from '../../../../../src/api/pods/state.ts';
import type { DaemonSet } from '../../../../../src/api/types/apps.ts';
import type { Node } from '../../../../../src/api/types/node.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { daemonSets } from '../../../../../src/client/resources.ts';
import { allows, daemonBounds, nodeOf } from '../../workloads/daemonset-rules.ts';
import { isTerminating } from '../../workloads/objects.ts';
import { mayBeRejected, mayRejectPod } from './admission.ts';
import { afterExpectations } from './expectations.ts';
import { discrepancy, statusDiscrepancies, type Discrepancy, type Snapshot } from './snapshot.ts';
import { availabilityProgress, currentPodTest, ownershipDiscrepancies } from './workloads.ts';

/** How long the built-in controller, with a skewed clock, and Kubernetes' own keep a failed pod. */
const backoffMillisMax = { builtIn: 20_000, guest: 900_000 };

export function* daemonSetDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const set of snapshot.state.list(daemonSets)) {
    if (isTerminating(set)) continue;
    const isCurrent = currentPodTest(set, snapshot);
    if (isCurrent !== undefined) yield* setDiscrepancies(set, isCurrent, snapshot);
    else if (!mayBeRejected(set.metadata.namespace, 'ControllerRevision', snapshot))
      yield discrepancy(set, 'has no revision for its template');
  }
}

function* setDiscrepancies(
  set: DaemonSet,
  isCurrent: (pod: Pod) => boolean,
  snapshot: Snapshot,
): Iterable<Discrepancy> {
  const { template, minReadySeconds } = set.spec;
  const pods = snapshot.controlledBy(set);
  const active = pods.filter(isPodActive);
  const mayBeBlocked = mayRejectPod(set, template, snapshot);
  const eligible = [...snapshot.nodes.keys()].filter((name) =>
    allows(set, snapshot.nodes.get(name), ['NoSchedule', 'NoExecute']),
  );
  const problems = eligible
    .filter((name) => !mayBeBlocked && !pods.some((pod) => nodeOf(pod) === name))
    .map((name) => `has no pod for ${name}`);
  const kept = pods.filter((pod) => !isTerminating(pod));
  for (const pod of kept) {
    const node = snapshot.nodes.get(nodeOf(pod));
    const isDuplicate = active.some(
      (other) => other !== pod && nodeOf(other) === nodeOf(pod) && isCurrent(other) === isCurrent(pod),
    );
    if (pod.status?.phase === 'Failed' && node !== undefined && isBackingOff(pod, node, snapshot)) continue;
    if (!allows(set, node, ['NoExecute']) || isPodTerminal(pod) || isDuplicate)
      problems.push(`has not deleted the pod ${pod.metadata.name}`);
  }
  const present = pods.filter((pod) => !isTerminating(pod) || !isPodTerminal(pod));
  const counted = present.filter((pod) => eligible.includes(nodeOf(pod)));
  const outdated = mayBeBlocked ? undefined : nextToUpdate(set, eligible, isCurrent, snapshot);
  if (outdated !== undefined) problems.push(`has not updated the pod ${outdated.metadata.name}`);
  for (const problem of problems) yield discrepancy(set, problem, afterExpectations(set, snapshot));
  yield* ownershipDiscrepancies(set, snapshot);
  yield* availabilityProgress(set, active, minReadySeconds, snapshot);
  // During a surge, a node has two pods and counts once.
  if (new Set(counted.map(nodeOf)).size < counted.length) return;
  yield* statusDiscrepancies(set, {
    observedGeneration: set.metadata.generation,
    desiredNumberScheduled: eligible.length,
    currentNumberScheduled: counted.length,
    numberReady: counted.filter(isPodReady).length,
    numberAvailable: snapshot.availableCount(counted, minReadySeconds),
    numberUnavailable: eligible.length - (set.status?.numberAvailable ?? 0),
    numberMisscheduled:
      new Set([...eligible, ...present.map(nodeOf).filter((name) => snapshot.nodes.has(name))]).size -
      eligible.length,
    updatedNumberScheduled: counted.filter(isCurrent).length,
  });
}

/** Returns an outdated pod that the update's bounds allow the controller to replace. */
function nextToUpdate(
  set: DaemonSet,
  eligible: readonly string[],
  isCurrent: (pod: Pod) => boolean,
  snapshot: Snapshot,
) {
  if (set.spec.updateStrategy?.type === 'OnDelete') return undefined;
  const pods = snapshot.controlledBy(set);
  const { maxSurge, maxUnavailable } = daemonBounds(set, eligible.length);
  const isAvailable = (pod: Pod): boolean =>
    isPodActive(pod) && snapshot.availableCount([pod], set.spec.minReadySeconds) === 1;
  const byNode = [...new Set([...eligible, ...pods.map(nodeOf)])].map((name) =>
    pods.filter((pod) => nodeOf(pod) === name),
  );
  const busy = byNode.filter((own) => own.length !== 1 || !isAvailable(own[0]!)).length;
  return pods.filter(isPodActive).find((pod) => {
    if (isCurrent(pod)) return false;
    const others = pods.filter((one) => one !== pod && nodeOf(one) === nodeOf(pod));
    if (others.length > 0) return others.some(isAvailable);
    return !isPodReady(pod) || busy < (eligible.includes(nodeOf(pod)) ? maxSurge || maxUnavailable : 1);
  });
}

/** Under pressure, a kubelet rejects each replacement too, so the controller backs off. */
function isBackingOff({ metadata: { uid } }: Pod, { status }: Node, { state, nowMillis }: Snapshot): boolean {
  if (!status?.conditions?.some((one) => one.type.endsWith('Pressure') && one.status === 'True'))
    return false;
  const { atMillis, request } = state.history.track(uid)![0]!;
  const dueMillis = atMillis + backoffMillisMax[request?.guest === undefined ? 'builtIn' : 'guest'];
  return state.exemptions.grant('exempt-failed-daemon-pod', uid, nowMillis < dueMillis);
}
