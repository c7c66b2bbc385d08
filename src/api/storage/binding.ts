import { matchesNodeTerm, type NodeIdentity } from '../nodes/node-selector.ts';
import { compareQuantities, parseQuantity, type Quantity } from '../formats/quantity.ts';
import { storageClassOf } from '../kinds/volumes.ts';
import { matchesLabelSelector } from '../meta/selector.ts';
import type { Pod } from '../types/pod.ts';
import type {
  CsiStorageCapacity,
  CsiVolumeId,
  PersistentVolume,
  PersistentVolumeClaim,
} from '../types/storage.ts';

/**
 * Matches volumes to claims. The scheduler and the volume binder must agree on this logic
 * (component-helpers/storage/volume).
 */

export const bindCompletedAnnotation = 'pv.kubernetes.io/bind-completed';
/** Marks a binding that a controller made rather than the user, and that can therefore be undone. */
export const boundByControllerAnnotation = 'pv.kubernetes.io/bound-by-controller';
/** The node that the scheduler selected for provisioning the volume. */
export const selectedNodeAnnotation = 'volume.kubernetes.io/selected-node';

/** The provisioner of classes whose volumes are created manually. */
export const noProvisioner = 'kubernetes.io/no-provisioner';

/** The provisioner that created the volume and is responsible for deleting its data. */
export const provisionedByAnnotation = 'pv.kubernetes.io/provisioned-by';
/** The provisioner for volumes that are directories on nodes. */
export const localPathProvisioner = 'drydock.dev/local-path';
/** Is `true` once a pod has used a local-path volume. The kubelet then never creates its directory again. */
export const usedAnnotation = 'drydock.dev/used';

/** Returns the path of a `local` or `hostPath` volume on its node, or undefined for any other volume. */
export function nodePathOf({ spec }: PersistentVolume): string | undefined {
  return (spec.local ?? spec.hostPath)?.path;
}

/** Reports whether the binding of a claim is complete in both directions. */
export function isBound({ metadata, spec }: PersistentVolumeClaim): boolean {
  return (spec.volumeName ?? '') !== '' && metadata.annotations?.[bindCompletedAnnotation] !== undefined;
}

/** Reports whether the volume is reserved for or bound to the claim. */
export function isVolumeBoundToClaim(
  { spec: { claimRef } }: PersistentVolume,
  { metadata }: Pick<PersistentVolumeClaim, 'metadata'>,
): boolean {
  return (
    claimRef?.name === metadata.name &&
    claimRef.namespace === metadata.namespace &&
    (claimRef.uid === undefined || claimRef.uid === metadata.uid)
  );
}

/**
 * Returns the volume bound to the claim, or undefined if it already is. The annotations show whether a user
 * had reserved it.
 */
export function bindVolumeToClaim(
  volume: PersistentVolume,
  { metadata: { name, namespace = '', uid } }: Pick<PersistentVolumeClaim, 'metadata'>,
): PersistentVolume | undefined {
  const { metadata, spec } = volume;
  const { claimRef } = spec;
  if (claimRef?.uid === uid) return undefined;
  const annotations = { ...metadata.annotations, [boundByControllerAnnotation]: 'yes' };
  return {
    ...volume,
    // An existing claimRef means that the user reserved the volume, so it is not marked as bound by a
    // controller.
    metadata: claimRef === undefined ? { ...metadata, annotations } : metadata,
    spec: {
      ...spec,
      claimRef: { ...claimRef, apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid },
    },
  };
}

/** Reports whether the node satisfies the node affinity of the volume. */
export function isAccessibleFrom(node: NodeIdentity, { spec: { nodeAffinity } }: PersistentVolume): boolean {
  const terms = nodeAffinity?.required?.nodeSelectorTerms;
  return terms === undefined || terms.some((term) => matchesNodeTerm(term, node));
}

/**
 * Reports whether a volume meets the requirements of a claim. An explicit choice waives some of them: the
 * selector if either names the other, the classes if the volume names the claim, and all if both do.
 * A terminating volume must already be bound to the claim. Rejecting that one would leave both waiting for
 * its protection finalizer forever.
 */
export function satisfiesClaim(volume: PersistentVolume, claim: PersistentVolumeClaim): boolean {
  const { spec, metadata } = volume;
  const wanted = claim.spec;
  const isReserved = isVolumeBoundToClaim(volume, claim);
  const isNamed = wanted.volumeName === metadata.name;
  if (isReserved && isNamed) return true;
  const { accessModes = [], volumeMode = 'Filesystem' } = wanted;
  const hasSameClasses =
    storageClassOf(volume) === storageClassOf(claim) &&
    (spec.volumeAttributesClassName ?? '') === (wanted.volumeAttributesClassName ?? '');
  return (
    (metadata.deletionTimestamp === undefined || spec.claimRef?.uid === claim.metadata.uid) &&
    (spec.volumeMode ?? 'Filesystem') === volumeMode &&
    (isReserved || hasSameClasses) &&
    accessModes.every((mode) => spec.accessModes?.includes(mode) === true) &&
    compareQuantities(storageOf(spec.capacity), storageOf(wanted.resources?.requests)) >= 0 &&
    (isReserved ||
      isNamed ||
      wanted.selector === undefined ||
      matchesLabelSelector(wanted.selector, metadata.labels))
  );
}

/**
 * Returns the volume that is reserved for the claim, or else the smallest matching available one. `isFree`
 * can exclude further volumes. Returns undefined if none matches.
 */
export function bestVolume(
  claim: PersistentVolumeClaim,
  volumes: Iterable<PersistentVolume>,
  isFree: (volume: PersistentVolume) => boolean = () => true,
): PersistentVolume | undefined {
  let best: PersistentVolume | undefined;
  for (const volume of volumes) {
    if (!satisfiesClaim(volume, claim)) continue;
    if (isVolumeBoundToClaim(volume, claim)) return volume;
    // An arbitrary volume does not have the data that the claim requests.
    const { dataSource, dataSourceRef } = claim.spec;
    if ((dataSourceRef ?? dataSource) !== undefined) continue;
    if (volume.spec.claimRef !== undefined || volume.status?.phase !== 'Available' || !isFree(volume))
      continue;
    if (best === undefined || isSmaller(volume, best)) best = volume;
  }
  return best;
}

export function exceedsCapacity({ spec }: PersistentVolumeClaim, volume: PersistentVolume): boolean {
  return compareQuantities(storageOf(spec.resources?.requests), storageOf(volume.spec.capacity)) > 0;
}

/** Breaks ties by name, so that every caller selects the same volume. */
function isSmaller(a: PersistentVolume, b: PersistentVolume): boolean {
  const difference = compareQuantities(storageOf(a.spec.capacity), storageOf(b.spec.capacity));
  return difference < 0 || (difference === 0 && a.metadata.name < b.metadata.name);
}

/** Reports whether a driver has room for the claim's volume. A maximum volume size overrides the total capacity. */
export function hasRoomFor(claim: PersistentVolumeClaim, report: CsiStorageCapacity): boolean {
  const storage = report.maximumVolumeSize ?? report.capacity;
  if (storage === undefined || report.storageClassName !== storageClassOf(claim)) return false;
  return compareQuantities(storageOf({ storage }), storageOf(claim.spec.resources?.requests)) >= 0;
}

function storageOf(amounts: Readonly<Record<string, string>> | undefined): Quantity {
  const parsed = parseQuantity(amounts?.['storage'] ?? '0');
  return parsed.ok ? parsed.value : { nanos: 0n, format: 'DecimalSI' };
}

/** Returns the names of the claims that a pod uses, including those of its generic ephemeral volumes. */
export function claimsOf({ metadata, spec }: Pick<Pod, 'metadata' | 'spec'>): readonly string[] {
  return (spec.volumes ?? []).flatMap((volume) => {
    const claim = volume['persistentVolumeClaim'] as { readonly claimName?: string } | undefined;
    if (claim?.claimName !== undefined) return [claim.claimName];
    return volume['ephemeral'] === undefined ? [] : [`${metadata.name}-${volume.name}`];
  });
}

/** Returns the names of the claims of a pod's generic ephemeral volumes. */
export function ephemeralClaimsOf({ metadata, spec }: Pick<Pod, 'metadata' | 'spec'>): readonly string[] {
  return (spec.volumes ?? []).flatMap(({ name, ephemeral }) =>
    ephemeral === undefined ? [] : [`${metadata.name}-${name}`],
  );
}

/** Reports whether the pod with this UID controls the claim. An ephemeral volume may only use such a claim. */
export function isClaimForPod({ metadata }: PersistentVolumeClaim, podUid: string): boolean {
  return (
    metadata.ownerReferences?.some(({ uid, controller }) => controller === true && uid === podUid) === true
  );
}

/** Reports whether the access modes of a volume or claim let several nodes use it at once. */
export function allowsManyNodes({ accessModes = [] }: { readonly accessModes?: readonly string[] }): boolean {
  return accessModes.includes('ReadWriteMany') || accessModes.includes('ReadOnlyMany');
}

/** Returns the name of a CSI volume in the status of nodes. */
export function uniqueVolumeName(volume: PersistentVolume | undefined): string | undefined {
  const csi = volume?.spec.csi;
  return csi && csiVolumeName(csi);
}

/** The inverse of `csiVolumeName`. Returns undefined for the volume of another plugin. */
export function parseCsiVolumeName(name: string): CsiVolumeId | undefined {
  const [, driver, volumeHandle = ''] = /^kubernetes\.io\/csi\/([^^]+)\^(.*)$/s.exec(name) ?? [];
  return driver === undefined ? undefined : { driver, volumeHandle };
}

export function csiVolumeName({ driver, volumeHandle }: CsiVolumeId): string {
  return `kubernetes.io/csi/${driver}^${volumeHandle}`;
}
