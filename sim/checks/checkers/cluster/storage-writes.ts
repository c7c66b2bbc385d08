/** Checks the writes that bind and protect volumes. */

import { equalJson, mapOf } from '../../../../src/api/formats/json.ts';
import { storageClassOf } from '../../../../src/api/kinds/volumes.ts';
import { isPodActive } from '../../../../src/api/pods/state.ts';
import { isBound, selectedNodeAnnotation } from '../../../../src/api/storage/binding.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type {
  PersistentVolume as Volume,
  PersistentVolumeClaim as Claim,
} from '../../../../src/api/types/storage.ts';
import * as resources from '../../../../src/client/resources.ts';
import { isKind, type ClusterState } from '../../../cluster/cluster-state.ts';
import { controllerUidOf, isTerminating } from '../workloads/objects.ts';
import type { Problem, Write } from '../workloads/workload-checker.ts';
import { isReservedFor, mayBind, sizeOf } from './volume-matching.ts';

const { persistentVolumeClaims: claims, persistentVolumes: volumes, nodes, pods } = resources;

/** Returns the claim whose UID a volume has, unless it names another volume. */
export function holderOf(volume: Volume, state: ClusterState): Claim | undefined {
  const { name } = volume.metadata;
  const claim = state.byUid(volume.spec.claimRef?.uid ?? '') as Claim | undefined;
  return claim && isReservedFor(volume, claim) && (claim.spec.volumeName || name) === name
    ? claim
    : undefined;
}

export function checkKeptBinding({ object, previous, state }: Write<Volume>): Problem {
  const claim = previous && holderOf(previous, state);
  const isReleased = object.status?.phase === 'Released' && previous?.status?.phase !== 'Released';
  if (claim === undefined || (holderOf(object, state) === claim && !isReleased)) return undefined;
  return `took ${object.metadata.name} from the claim ${claim.metadata.name}`;
}

export function checkChosenVolume({ object, previous, view }: Write<Volume>): Problem {
  const { uid, name } = object.spec.claimRef ?? {};
  if (uid === undefined || uid === previous?.spec.claimRef?.uid) return undefined;
  const volume = previous ?? object;
  const isRight = (claim: Claim): boolean => {
    if (isBound(claim)) return claim.spec.volumeName === volume.metadata.name;
    if (!mayBind(volume, claim) || isTerminating(claim)) return false;
    if (volume.spec.claimRef || claim.spec.volumeName) return true;
    const isBetter = (one: Volume) =>
      mayBind(one, claim) && (one.spec.claimRef || sizeOf(one.spec.capacity) < sizeOf(volume.spec.capacity));
    const classes = view.named(resources.storageClasses, undefined, storageClassOf(claim));
    const waits = classes.every((one) => one?.volumeBindingMode === 'WaitForFirstConsumer');
    if (waits && !claim.metadata.annotations?.[selectedNodeAnnotation]) return false;
    return view.lists(volumes).some((all) => !all.some(isBetter));
  };
  return view.versions(claims, uid).some(isRight) ? undefined : `gave ${volume.metadata.name} to ${name}`;
}

export function checkBoundClaim({ object: claim, previous = claim, view }: Write<Claim>): Problem {
  const { metadata, spec, status = {} } = claim;
  const isReported = status.phase === 'Bound' && previous.status?.phase !== 'Bound';
  if (!isReported && isBound(claim) === isBound(previous)) return undefined;
  const agrees = (one?: Volume): boolean =>
    one?.spec.claimRef?.uid === metadata.uid &&
    (!isReported ||
      equalJson([status.capacity, status.accessModes], [one.spec.capacity, one.spec.accessModes]));
  if (view.named(volumes, undefined, spec.volumeName ?? '').some(agrees)) return undefined;
  return `bound ${metadata.name} to ${spec.volumeName}, which has another claim, capacity or access mode`;
}

export function checkCleanedVolume({ object: { metadata }, view }: Write<Volume>): Problem {
  const node = metadata.annotations?.[selectedNodeAnnotation];
  const isGone = view.listed(nodes).some((all) => all.every((one) => one.metadata.name !== node));
  const cleaners = view.named(pods, 'kube-system', `remove-${metadata.name}`);
  if (isGone || cleaners.some((pod) => pod?.status?.phase === 'Succeeded')) return undefined;
  return `deleted ${metadata.name}, whose data is still on ${node}`;
}

export function checkTemplatedClaim({ object: claim, view }: Write): Problem {
  if (!claim.kind?.endsWith('Claim')) return undefined;
  const { name, namespace, labels } = claim.metadata;
  const templates = view
    .versions(pods, controllerUidOf(claim))
    .filter(isPodActive)
    .flatMap(({ spec }) => [
      ...(spec.volumes ?? []).map(({ ephemeral }) => mapOf(ephemeral)['volumeClaimTemplate']),
      ...(spec.resourceClaims ?? [])
        .flatMap((one) =>
          view.named(resources.resourceClaimTemplates, namespace, one.resourceClaimTemplateName),
        )
        .map((template) => template?.spec),
    ]);
  const isSource = (one: unknown) => one && equalJson(mapOf(mapOf(one)['metadata'])['labels'], labels);
  return templates.some(isSource) ? undefined : `created ${name} from no template of an active pod`;
}

export function usesAttributes(
  users: readonly (Claim | Volume)[],
  { metadata: { name } }: ApiObject,
): boolean {
  return (users as readonly Claim[]).some(
    ({ spec, status }) =>
      spec.volumeAttributesClassName === name ||
      status?.currentVolumeAttributesClassName === name ||
      status?.modifyVolumeStatus?.targetVolumeAttributesClassName === name,
  );
}

/** `ownership-rules` checks the users of a claim. */
export function checkProtection({ object, view, state }: Write): Problem {
  const isUsed = isKind(object, volumes)
    ? holderOf(object, state) !== undefined && object.status?.phase !== 'Released'
    : isKind(object, resources.volumeAttributesClasses) &&
      [view.lists(claims), view.lists(volumes)].some((lists) =>
        lists.every((all) => usesAttributes(all, object)),
      );
  return isUsed || !isTerminating(object) ? `stopped protecting ${object.metadata.name}` : undefined;
}
