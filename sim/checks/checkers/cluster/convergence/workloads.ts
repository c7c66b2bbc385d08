/** Rules that several kinds of workload share. */

import { isPodActive } from '../../../../../src/api/pods/state.ts';
import type { ControllerRevision, RevisionedOwner } from '../../../../../src/api/types/apps.ts';
import type { ApiObject } from '../../../../../src/api/types/meta.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import { controllerRevisions, daemonSets, statefulSets } from '../../../../../src/client/resources.ts';
import {
  controllerUidOf,
  hasRevision,
  isSameTemplate,
  isTerminating,
  selectorOf,
  templateOfRevision,
  usesRevision,
} from '../../workloads/objects.ts';
import { selects } from '../scheduling-rules.ts';
import { discrepancy, waitMillisMax, type Discrepancy, type Snapshot } from './snapshot.ts';

/** An owner adopts the active orphans that its selector matches, and releases the dependents that it does not. */
export function* ownershipDiscrepancies(
  owner: ApiObject,
  snapshot: Snapshot,
  all: readonly ApiObject[] = snapshot.pods,
): Iterable<Discrepancy> {
  for (const one of all) {
    const { name, namespace, labels } = one.metadata;
    const controller = controllerUidOf(one);
    if (namespace !== owner.metadata.namespace || !isPodActive(one as Pod)) continue;
    if (controller !== (selects(selectorOf(owner), labels) ? undefined : owner.metadata.uid)) continue;
    yield discrepancy(
      owner,
      `has not ${controller ? 'released' : 'adopted'} the ${one.kind.toLowerCase()} ${name}`,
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
  if (
    (isDueSoon || !snapshot.runs('kubelet')) &&
    snapshot.availableCount(pods, minReadySeconds) === undefined
  )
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
  // As in Kubernetes, a revision that has the expected name is used even if it cannot be adopted.
  const isUsable = (one: ApiObject): boolean =>
    one.metadata.namespace === owner.metadata.namespace &&
    (controllerUidOf(one) === owner.metadata.uid ||
      one.metadata.name.replace(/-\w+$/, '') === owner.metadata.name);
  const matching = snapshot.state
    .list(controllerRevisions)
    .filter(isUsable)
    .filter((one) => isSameTemplate(templateOfRevision(one), owner.spec.template))
    .map(({ metadata }) => metadata.name);
  if (matching.length === 0) return undefined;
  const names = chosen !== undefined && matching.includes(chosen) ? [chosen] : matching;
  return (pod) => names.some((name) => hasRevision(pod, name));
}

export function* historyDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  for (const owner of [...state.list(statefulSets), ...state.list(daemonSets)]) {
    if (isTerminating(owner)) continue;
    yield* ownershipDiscrepancies(owner, snapshot, state.list(controllerRevisions));
    const all = snapshot.controlledBy<ControllerRevision>(owner, 'ControllerRevision');
    const newest = all.filter(({ revision }) => all.every((other) => other.revision <= revision));
    const isCurrent = (one: ControllerRevision) =>
      isSameTemplate(templateOfRevision(one), owner.spec.template);
    if (all.some(isCurrent) && !newest.some(isCurrent))
      yield discrepancy(owner, 'does not have its template as its newest revision');
    const unused = all.filter(
      (one) =>
        !newest.includes(one) &&
        !isTerminating(one) &&
        !usesRevision(owner, snapshot.controlledBy(owner), one),
    );
    if (unused.length > owner.spec.revisionHistoryLimit!)
      yield discrepancy(owner, 'exceeds its revisionHistoryLimit');
  }
}
