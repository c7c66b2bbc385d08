import { isPodActive } from '../../../../../src/api/pods/state.ts';
import { discrepancy, type Discrepancy, type Snapshot } from './snapshot.ts';

/** What components derive from other objects equals a new computation from the store. */
export function* derivedDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  yield* podDiscrepancies(snapshot);
}

function* podDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const pod of snapshot.pods.filter(isPodActive)) {
    const { nodeName, activeDeadlineSeconds = Infinity, terminationGracePeriodSeconds = 30 } = pod.spec;
    if (!snapshot.isLive(nodeName)) continue;
    if ((snapshot.millisSince(pod.status?.startTime) ?? 0) > 1000 * activeDeadlineSeconds)
      yield discrepancy(pod, 'has outlived activeDeadlineSeconds', {
        extraMillis: 1000 * terminationGracePeriodSeconds,
      });
  }
}
