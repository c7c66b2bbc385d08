import { matchesNodeTerm, type NodeIdentity } from '../nodes/node-selector.ts';
import { compareQuantities, parseQuantity, type Quantity } from '../formats/quantity.ts';
import { matchesLabelSelector } from '../meta/selector.ts';
import type { Pod } from '../types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../types/storage.ts';

/** Which volume is for which claim: what scheduler and volume binder must agree on (component-helpers/storage/volume). */

export const bindCompletedAnnotation = 'pv.kubernetes.io/bind-completed';
/** The binding is the controller's, not the user's: it may be taken back. */
export const boundByControllerAnnotation = 'pv.kubernetes.io/bound-by-controller';
/** Where the scheduler wants the volume to be made. */
export const selectedNodeAnnotation = 'volume.kubernetes.io/selected-node';

/** The provisioner of classes whose volumes are made by hand. */
export const noProvisioner = 'kubernetes.io/no-provisioner';

/** Who has made the volume, and removes what is on it. */
export const provisionedByAnnotation = 'pv.kubernetes.io/provisioned-by';
/** Makes volumes that are folders of nodes. */
export const localPathProvisioner = 'drydock.dev/local-path';

/** Whether the claim has its volume, and both know it. */
export function isBound({ metadata, spec }: PersistentVolumeClaim): boolean {
  return (spec.volumeName ?? '') !== '' && metadata.annotations?.[bindCompletedAnnotation] !== undefined;
}

/** Whether the volume is kept for this claim, or has been given to it. */
export function isFor(
  { spec: { claimRef } }: PersistentVolume,
  { metadata }: Pick<PersistentVolumeClaim, 'metadata'>,
): boolean {
  return (
    claimRef?.name === metadata.name &&
    claimRef.namespace === metadata.namespace &&
    (claimRef.uid === undefined || claimRef.uid === metadata.uid)
  );
}

/** The volume, kept for this claim; `undefined` when it is already. Whether a user had kept it for the claim stays to be seen. */
export function claimedBy(
  volume: PersistentVolume,
  { metadata: { name, namespace = '', uid } }: Pick<PersistentVolumeClaim, 'metadata'>,
): PersistentVolume | undefined {
  const { metadata, spec } = volume;
  const { claimRef } = spec;
  if (claimRef?.uid === uid) return undefined;
  const annotations = { ...metadata.annotations, [boundByControllerAnnotation]: 'yes' };
  return {
    ...volume,
    // Whom it was kept for the user has said.
    metadata: claimRef === undefined ? { ...metadata, annotations } : metadata,
    spec: {
      ...spec,
      claimRef: { ...claimRef, apiVersion: 'v1', kind: 'PersistentVolumeClaim', namespace, name, uid },
    },
  };
}

/** Whether pods on the node can use it. */
export function isReachedFrom(node: NodeIdentity, { spec: { nodeAffinity } }: PersistentVolume): boolean {
  const terms = nodeAffinity?.required?.nodeSelectorTerms;
  return terms === undefined || terms.some((term) => matchesNodeTerm(term, node));
}

/** Whether it is what the claim asks for, whoever has it. */
export function suits(
  { spec, metadata }: PersistentVolume,
  { spec: wanted }: PersistentVolumeClaim,
): boolean {
  const { accessModes = [], volumeMode = 'Filesystem', storageClassName = '' } = wanted;
  return (
    metadata.deletionTimestamp === undefined &&
    (spec.volumeMode ?? 'Filesystem') === volumeMode &&
    (spec.storageClassName ?? '') === storageClassName &&
    accessModes.every((mode) => spec.accessModes?.includes(mode) === true) &&
    compareQuantities(storageOf(spec.capacity), storageOf(wanted.resources?.requests)) >= 0 &&
    (wanted.selector === undefined || matchesLabelSelector(wanted.selector, metadata.labels))
  );
}

/**
 * The volume that is kept for the claim, or else the smallest of those that nobody has and that suit; `isFree` says what else is in
 * the way. undefined: there is none.
 */
export function bestVolume(
  claim: PersistentVolumeClaim,
  volumes: Iterable<PersistentVolume>,
  isFree: (volume: PersistentVolume) => boolean = () => true,
): PersistentVolume | undefined {
  let best: PersistentVolume | undefined;
  for (const volume of volumes) {
    if (!suits(volume, claim)) continue;
    if (isFor(volume, claim)) return volume;
    if (volume.spec.claimRef !== undefined || volume.status?.phase !== 'Available' || !isFree(volume))
      continue;
    if (best === undefined || isSmaller(volume, best)) best = volume;
  }
  return best;
}

/** Of two of one size the first by name: whoever asks gets the same answer. */
function isSmaller(a: PersistentVolume, b: PersistentVolume): boolean {
  const difference = compareQuantities(storageOf(a.spec.capacity), storageOf(b.spec.capacity));
  return difference < 0 || (difference === 0 && a.metadata.name < b.metadata.name);
}

function storageOf(amounts: Readonly<Record<string, string>> | undefined): Quantity {
  const parsed = parseQuantity(amounts?.['storage'] ?? '0');
  return parsed.ok ? parsed.value : { nanos: 0n, format: 'DecimalSI' };
}

/** Names of the claims that a pod uses, those included that are made for it alone. */
export function claimsOf({ metadata, spec }: Pick<Pod, 'metadata' | 'spec'>): readonly string[] {
  return (spec.volumes ?? []).flatMap((volume) => {
    const claim = volume['persistentVolumeClaim'] as { readonly claimName?: string } | undefined;
    if (claim?.claimName !== undefined) return [claim.claimName];
    return volume['ephemeral'] === undefined ? [] : [`${metadata.name}-${volume.name}`];
  });
}
