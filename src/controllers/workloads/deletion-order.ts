import { parseTime } from '../../api/formats/time.ts';
import { isPodReady, readyCondition } from '../../api/pods/state.ts';
import type { Pod } from '../../api/types/pod.ts';
import { compareStrings } from '../../base/order.ts';

/** Pods with a lower rank are deleted first. */
type Rank = (pod: Pod) => number;

/**
 * Returns a comparator that puts first the pods whose deletion loses the least work. `ownRanks` decide between
 * pods that are equally scheduled, running and ready. `nowMillis` is wall time.
 */
export function byDeletionOrder(
  nowMillis: number,
  ownRanks: readonly Rank[] = [],
): (a: Pod, b: Pod) => number {
  const ranks: readonly Rank[] = [
    (pod) => (pod.spec.nodeName === undefined ? 0 : 1),
    (pod) => phaseRank(pod),
    (pod) => (isPodReady(pod) ? 1 : 0),
    ...ownRanks,
    (pod) => ageBucket(isPodReady(pod) ? readyCondition(pod)?.lastTransitionTime : undefined, nowMillis),
    (pod) => -Math.max(0, ...(pod.status?.containerStatuses ?? []).map(({ restartCount }) => restartCount)),
    (pod) => ageBucket(pod.metadata.creationTimestamp, nowMillis),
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

/** Buckets ages by powers of two, so that the youngest pod is not always the one deleted. */
function ageBucket(time: string | undefined, nowMillis: number): number {
  const sinceMillis = parseTime(time ?? '');
  if (sinceMillis === undefined || sinceMillis >= nowMillis) return 0;
  return Math.floor(Math.log2(nowMillis - sinceMillis));
}
