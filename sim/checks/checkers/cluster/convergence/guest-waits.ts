import type { ObjectHistory, Track } from '../../../../cluster/object-history.ts';
import { isFromControlPlane } from '../../control-plane-users.ts';
import { afterExpectations } from './expectations.ts';
import type { Discrepancy, Snapshot } from './snapshot.ts';

/** The longest delay of client-go's default work queue. */
const backoffMillisMax = 1_000_000;

type Find = (snapshot: Snapshot) => Iterable<Discrepancy>;

/**
 * Grants a guest the waits of Kubernetes' workload controllers. A pending expectation also holds up the status. A
 * reconcile fails without any request while the cache lacks the controller's own writes, and each event then doubles
 * the backoff, so the requests do not reveal when the retry is due.
 */
export function withGuestWaits(find: Find): Find {
  return function* (snapshot) {
    const { state, health, nowMillis } = snapshot;
    for (const discrepancy of find(snapshot)) {
      const track = state.history.track(discrepancy.uid ?? '');
      if (track === undefined || !isReconciledByGuest(track, state.history)) {
        yield discrepancy;
        continue;
      }
      const { object } = track[0]!;
      const { excusedUntilMillis = 0 } = afterExpectations(object, snapshot);
      if (excusedUntilMillis > 0) {
        yield { ...discrepancy, excusedUntilMillis };
        continue;
      }
      const retryAtMillis =
        Math.max(health.informersLagUntilMillis, track.at(-1)!.atMillis) + backoffMillisMax;
      const isExcused =
        nowMillis >= retryAtMillis ||
        state.exemptions.grant('exempt-guest-backoff', object.metadata.uid, true);
      yield isExcused ? { ...discrepancy, excusedUntilMillis: retryAtMillis } : discrepancy;
    }
  };
}

/** Reports whether a guest with a built-in controller's account has written the object or created a dependent. */
function isReconciledByGuest(track: Track, history: ObjectHistory): boolean {
  const creations = [...history.ownedBy(track[0]!.object.metadata.uid)].map(([first]) => first!);
  return [...track, ...creations].some(
    ({ request }) => request?.guest !== undefined && isFromControlPlane(request),
  );
}
