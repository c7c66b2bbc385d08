import { parseTime } from '../../api/formats/time.ts';
import { isSidecar } from '../../api/pods/all-containers.ts';
import { isPodReady, readyCondition } from '../../api/pods/state.ts';
import type { ContainerStatus, Pod } from '../../api/types/pod.ts';
import { compareStrings } from '../../base/order.ts';

/** Pods with a lower rank are deleted first. */
type Rank = (pod: Pod) => number;

/**
 * Returns a comparator that puts first the pods whose deletion loses the least work. `ownRanks` decide between
 * pods that are equally scheduled, running and ready. `rankOfAge` can treat similar ages as equal. `nowMillis` is wall time.
 */
export function byDeletionOrder(
  nowMillis: number,
  ownRanks: readonly Rank[] = [],
  rankOfAge = (millis: number): number => millis,
): (a: Pod, b: Pod) => number {
  const ageRank = (time: string | undefined): number => {
    const ageMillis = nowMillis - (parseTime(time ?? '') ?? nowMillis);
    return ageMillis > 0 ? rankOfAge(ageMillis) : 0;
  };
  const ranks: readonly Rank[] = [
    (pod) => (pod.spec.nodeName === undefined ? 0 : 1),
    (pod) => phaseRank(pod),
    (pod) => (isPodReady(pod) ? 1 : 0),
    ...ownRanks,
    (pod) => ageRank(isPodReady(pod) ? readyCondition(pod)?.lastTransitionTime : undefined),
    (pod) => -restartsOf(pod.status?.containerStatuses),
    (pod) => -restartsOf(sidecarStatusesOf(pod)),
    (pod) => ageRank(pod.metadata.creationTimestamp),
  ];
  return (a, b) => {
    for (const rank of ranks) {
      const difference = rank(a) - rank(b);
      if (difference !== 0) return difference;
    }
    return compareStrings(a.metadata.uid, b.metadata.uid);
  };
}

function phaseRank(pod: Pod): number {
  const phase = pod.status?.phase ?? 'Pending';
  return phase === 'Pending' ? 0 : phase === 'Unknown' ? 1 : 2;
}

function restartsOf(statuses: readonly ContainerStatus[] = []): number {
  return Math.max(0, ...statuses.map(({ restartCount }) => restartCount));
}

function sidecarStatusesOf({ spec, status }: Pod): readonly ContainerStatus[] | undefined {
  return status?.initContainerStatuses?.filter(({ name }) =>
    spec.initContainers?.some((container) => container.name === name && isSidecar(container)),
  );
}
