import type { ApiObject } from '../../../../../src/api/types/meta.ts';
import { cacheNameOf } from '../../../../cluster/api-request.ts';
import type { Version } from '../../../../cluster/object-history.ts';
import { controllerUidOf, isTerminating } from '../../workloads/objects.ts';
import type { Discrepancy, Snapshot } from './snapshot.ts';

/** How long a controller waits for a pod that it has created or deleted to change in its cache. */
export const expectationMillis = 300_000;

/**
 * Grants that wait only if the run can have withheld the event from the owner's controller: a relist skipped the
 * deletion of one of its pods, or a pod lost its owner reference.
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
  const gaps = ['kube-controller-manager pods', ...new Set(guestCaches)]
    .flatMap((cache) => history.relistGapsOf(cache))
    .toSorted((a, b) => a.atMillis - b.atMillis);
  const missedAtMillis = ({ object, isRemoval, revision, atMillis }: Version, before?: Version): number => {
    const wasOwned = before !== undefined && controllerUidOf(before.object) === uid;
    if (wasOwned && controllerUidOf(object) !== uid) return atMillis;
    if (!isRemoval && !isTerminating(object)) return -Infinity;
    return gaps.findLast(({ after, until }) => after < revision && revision <= until)?.atMillis ?? -Infinity;
  };
  const lastMillis = tracks
    .flatMap((track) => track.map((version, i) => missedAtMillis(version, track[i - 1])))
    .reduce((a, b) => Math.max(a, b), -Infinity);
  exemptions.grant('exempt-missed-pod-event', uid, nowMillis < lastMillis + expectationMillis);
  return { excusedUntilMillis: lastMillis + expectationMillis };
}
