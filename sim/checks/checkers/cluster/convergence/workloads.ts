/** Rules that several kinds of workload share. */

import { equalJson, mapOf } from '../../../../../src/api/formats/json.ts';
import { isPodActive } from '../../../../../src/api/pods/state.ts';
import type { ControllerRevision, RevisionedOwner } from '../../../../../src/api/types/apps.ts';
import type { ApiObject, LabelSelector } from '../../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { selects } from '../scheduling-rules.ts';
import { controllerUidOf } from '../../workloads/objects.ts';
import { discrepancy, waitMillisMax, type Discrepancy, type Snapshot } from './snapshot.ts';

/** An owner adopts the active orphans that its selector matches, and releases the pods that it does not. */
export function* ownershipDiscrepancies(
  owner: ApiObject,
  selector: LabelSelector,
  snapshot: Snapshot,
): Iterable<Discrepancy> {
  for (const pod of snapshot.podsIn(owner.metadata.namespace).filter(isPodActive)) {
    const controller = controllerUidOf(pod);
    if (controller !== undefined && controller !== owner.metadata.uid) continue;
    if (selects(selector, pod.metadata.labels) === (controller === undefined))
      yield discrepancy(
        owner,
        `has not ${controller === undefined ? 'adopted' : 'released'} the pod ${pod.metadata.name}`,
      );
  }
}

/** Waits for pods that are ready but not yet available. */
export function* availabilityProgress(
  owner: ApiObject,
  pods: readonly Pod[],
  minReadySeconds: number | undefined,
  snapshot: Snapshot,
): Iterable<Discrepancy> {
  const isDueSoon = snapshot.health.clockErrorMillis + 1000 * (minReadySeconds ?? 0) <= waitMillisMax;
  if (isDueSoon && snapshot.availableCount(pods, minReadySeconds) === undefined)
    yield discrepancy(owner, 'waits for minReadySeconds', { isProgress: true });
}

/**
 * Returns a test for whether a pod was created from the owner's current template, if that has a revision.
 * Adoption can leave several revisions with that template. If `chosen` is one of them, only it counts.
 */
export function currentPodTest(
  owner: RevisionedOwner,
  snapshot: Snapshot,
  chosen?: string,
): ((pod: Pod) => boolean) | undefined {
  const matching = snapshot
    .controlledBy<ControllerRevision>(owner, 'ControllerRevision')
    .filter(({ data }) =>
      equalJson(mapOf(mapOf(data)['spec'])['template'], { ...owner.spec.template, $patch: 'replace' }),
    )
    .map(({ metadata }) => metadata.name);
  if (matching.length === 0) return undefined;
  const names = chosen !== undefined && matching.includes(chosen) ? [chosen] : matching;
  // The label is the revision's name for a StatefulSet, and its last part for a DaemonSet.
  return ({ metadata }) =>
    names.some((name) => name.endsWith(metadata.labels?.['controller-revision-hash'] ?? ' '));
}
