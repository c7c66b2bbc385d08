import type { ApiObject } from '../../../../../src/api/types/meta.ts';
import { cacheNameOf } from '../../../../cluster/api-request.ts';
import type { Track } from '../../../../cluster/object-history.ts';
import { controllerUidOf, isTerminating } from '../../workloads/objects.ts';
import type { Discrepancy, Snapshot } from './snapshot.ts';

/** How long a controller waits for a pod that it has created or deleted to change in its cache. */
export const expectationMillis = 300_000;

/**
 * Grants that wait only if the run can have withheld the event from the owner's controller. It misses a
 * creation if one relist skips both that and the pod's deletion or change of owner. It misses a deletion if
 * the pod has lost its owner reference by then.
 */
export function afterExpectations(
  { metadata: { uid } }: ApiObject,
  { state: { history, exemptions }, nowMillis }: Snapshot,
): Pick<Discrepancy, 'excusedUntilMillis'> {
  const tracks = [...history.ownedBy(uid)].filter((track) => track[0]!.object.kind === 'Pod');
  const guestCaches = tracks
    .flat()
    .flatMap(({ request }) =>
      request?.guest === undefined || request.subresource !== undefined ? [] : cacheNameOf(request, 'pods'),
    );
  const gaps = ['kube-controller-manager pods', ...new Set(guestCaches)].flatMap((cache) =>
    history.relistGapsOf(cache),
  );
  const missedAtMillis = (track: Track): number[] =>
    track.flatMap(({ object, isRemoval, revision, atMillis }, i) => {
      const wasOwned = i > 0 && controllerUidOf(track[i - 1]!.object) === uid;
      const isDisowned = wasOwned && controllerUidOf(object) !== uid;
      if (!isDisowned && !isRemoval && !isTerminating(object)) return [];
      const skipping = gaps.filter(({ after, until }) => after < track[0]!.revision && revision <= until);
      const isDeleted = isDisowned && track.some((one) => one.isRemoval || isTerminating(one.object));
      return [...skipping.map((gap) => gap.atMillis), ...(isDeleted ? [atMillis] : [])];
    });
  const untilMillis =
    tracks.flatMap(missedAtMillis).reduce((a, b) => Math.max(a, b), -Infinity) + expectationMillis;
  const isExcused = nowMillis >= untilMillis || exemptions.grant('exempt-missed-pod-event', uid, true);
  return isExcused ? { excusedUntilMillis: untilMillis } : {};
}
