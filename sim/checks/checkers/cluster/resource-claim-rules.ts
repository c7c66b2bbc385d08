import { isPodActive, isPodTerminal } from '../../../../src/api/pods/state.ts';
import type { ResourceClaim } from '../../../../src/api/types/devices.ts';
import type { Pod } from '../../../../src/api/types/pod.ts';
import { resourceClaims, resourceClaimTemplates } from '../../../../src/client/resources.ts';
import type { ClusterState } from '../../../cluster/cluster-state.ts';
import { controllerUidOf, hasFinalizer, isTerminating } from '../workloads/objects.ts';
import type { Problem, Write } from '../workloads/workload-checker.ts';
import { discrepancy, mismatch, type Discrepancy, type Snapshot } from './convergence/snapshot.ts';

export const deviceFinalizer = 'resource.kubernetes.io/delete-protection';

function mayRun(uid: string, state: ClusterState): boolean {
  const pod = state.byUid(uid) as Pod | undefined;
  return pod !== undefined && (pod.spec.nodeName ? !isPodTerminal(pod) : isPodActive(pod));
}

const usersOf = ({ status }: ResourceClaim, state: ClusterState) =>
  (status?.reservedFor ?? []).filter(
    (one) => one.apiGroup || one.resource !== 'pods' || mayRun(one.uid, state),
  );

export function checkResourceClaim({
  object,
  previous,
  isDeletion,
  view,
  state,
}: Write<ResourceClaim>): Problem {
  const { name, uid } = object.metadata;
  const hasEnded = (one: ResourceClaim) => controllerUidOf(one) && !mayRun(controllerUidOf(one)!, state);
  if (isDeletion && !view.versions(resourceClaims, uid).some(hasEnded)) return `deleted ${name} too early`;
  if (previous?.status?.allocation === undefined) return undefined;
  const isKept =
    usersOf(object, state).length === usersOf(previous, state).length &&
    hasFinalizer(object, deviceFinalizer) === hasFinalizer(previous, deviceFinalizer);
  return isKept ? undefined : `removed a user or the finalizer of the allocated claim ${name}`;
}

export function* resourceClaimDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  for (const claim of state.list(resourceClaims)) {
    const users = usersOf(claim, state);
    yield* mismatch(claim, 'the number of users', claim.status?.reservedFor?.length ?? 0, users.length);
    if (users.length > 0) continue;
    if (hasFinalizer(claim, deviceFinalizer)) yield discrepancy(claim, 'is unused but not released');
    const owner = snapshot
      .podsIn(claim.metadata.namespace)
      .find((pod) => pod.metadata.uid === controllerUidOf(claim));
    if (owner && !mayRun(owner.metadata.uid, state) && !isTerminating(claim))
      yield discrepancy(claim, 'remains although its pod has ended');
  }
  for (const pod of snapshot.pods.filter(isPodActive))
    for (const { name, resourceClaimTemplateName: template = '' } of pod.spec.resourceClaims ?? []) {
      const { namespace, uid } = pod.metadata;
      const recorded = pod.status?.resourceClaimStatuses?.find((one) => one.name === name);
      const claim = state.get(resourceClaims, namespace, recorded?.resourceClaimName ?? '');
      const isOwn = [...state.history.ownedBy(uid)].some((track) => track.at(-1)!.object === claim);
      if (!isOwn && state.get(resourceClaimTemplates, namespace, template))
        yield discrepancy(pod, `has no claim of its own for ${name}`);
    }
}
