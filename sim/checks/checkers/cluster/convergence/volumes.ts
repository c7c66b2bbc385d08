import { classAnnotation } from '../../../../../src/api/kinds/volumes.ts';
import { isDefaultClass } from '../../../../../src/api/meta/default-class.ts';
import { isPodActive } from '../../../../../src/api/pods/state.ts';
import * as binding from '../../../../../src/api/storage/binding.ts';
import type { PersistentVolumeClaim } from '../../../../../src/api/types/storage.ts';
import * as resources from '../../../../../src/client/resources.ts';
import { hasFinalizer, isTerminating, protectsClaim } from '../../workloads/objects.ts';
import { claimObjectsOf, classOf, volumeOf, type Objects } from '../placement.ts';
import { holderOf, usesAttributes } from '../storage-writes.ts';
import { isReservedFor, mayBind } from '../volume-matching.ts';
import { mayBeRejected } from './admission.ts';
import { discrepancy, mismatch, type Discrepancy, type Snapshot } from './snapshot.ts';

const { persistentVolumeClaims: claims, persistentVolumes: volumes, storageClasses } = resources;
const cleanerRetryMillis = 60_000;

export function* bindingDiscrepancies({ state }: Snapshot): Iterable<Discrepancy> {
  for (const claim of state.list(claims)) {
    const [volume, phase] = [volumeOf(state, claim), claim.status?.phase];
    const hasVolume = volume !== undefined && volume.spec.claimRef?.uid === claim.metadata.uid;
    if (phase === 'Bound' && !hasVolume)
      yield discrepancy(claim, `is Bound, but its volume ${claim.spec.volumeName} does not refer to it`);
    else if (binding.isBound(claim)) {
      const isKept = volume !== undefined && (!volume.spec.claimRef || isReservedFor(volume, claim));
      yield* mismatch(claim, 'the phase', phase, isKept ? 'Bound' : 'Lost');
      if (hasVolume && isKept) yield* mismatch(volume, 'the phase', volume.status?.phase, 'Bound');
    } else if (!isTerminating(claim)) yield* pendingDiscrepancies(claim, state);
  }
  for (const volume of state.list(volumes)) {
    const { spec, status: { phase } = {} } = volume;
    if (holderOf(volume, state) === undefined && phase !== 'Failed')
      yield* mismatch(volume, 'the phase', phase, spec.claimRef?.uid ? 'Released' : 'Available');
  }
}

function* pendingDiscrepancies(claim: PersistentVolumeClaim, state: Objects): Iterable<Discrepancy> {
  const { annotations = {} } = claim.metadata;
  const { volumeName, storageClassName = annotations[classAnnotation] } = claim.spec;
  const { provisioner = 'kubernetes.io/', volumeBindingMode } = classOf(state, claim) ?? {};
  const waits = volumeBindingMode === 'WaitForFirstConsumer' && !volumeName;
  const free = state.list(volumes).find((one) => mayBind(one, claim) && (!waits || one.spec.claimRef));
  if (free) yield discrepancy(claim, `is not bound although the volume ${free.metadata.name} matches`);
  if (volumeName) return;
  if (storageClassName === undefined && state.list(storageClasses).some(isDefaultClass))
    yield discrepancy(claim, 'has not received the default class');
  const requested = annotations['volume.kubernetes.io/storage-provisioner'];
  if (!provisioner.startsWith('kubernetes.io/') && (!waits || binding.selectedNodeAnnotation in annotations))
    yield* mismatch(claim, 'the provisioner', requested, provisioner);
}

export function* localVolumeDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state, nodes } = snapshot;
  const starting = snapshot.pods.filter((pod) => isPodActive(pod) && pod.status?.phase === 'Pending');
  const placed = starting.filter(({ spec }) => nodes.has(spec.nodeName ?? ''));
  const awaited = new Set(placed.flatMap((pod) => claimObjectsOf(state, pod)));
  for (const claim of state.list(claims).filter((one) => !one.spec.volumeName && !isTerminating(one))) {
    const { uid, annotations = {} } = claim.metadata;
    const isDue = binding.selectedNodeAnnotation in annotations || awaited.has(claim);
    if (isDue && isProvisionable(claim, state) && !state.get(volumes, undefined, `pvc-${uid}`))
      yield discrepancy(claim, 'has not been provisioned');
  }
  for (const volume of state.list(volumes).filter(({ status }) => status?.phase === 'Released')) {
    const { name, annotations = {} } = volume.metadata;
    const node = annotations[binding.selectedNodeAnnotation] ?? '';
    const isLocal = annotations[binding.provisionedByAnnotation] === binding.localPathProvisioner;
    if (!isLocal || isTerminating(volume) || volume.spec.persistentVolumeReclaimPolicy !== 'Delete') continue;
    const cleaner = state.get(resources.pods, 'kube-system', `remove-${name}`);
    if (cleaner?.status?.phase !== 'Failed') {
      if (!cleaner || snapshot.isLive(node)) yield discrepancy(volume, 'has not been deleted with its claim');
    } else if (!isTerminating(cleaner) && !snapshot.runs('kubelet'))
      // A kubelet may reject every replacement, so a cluster would not converge.
      yield discrepancy(cleaner, 'has failed and was not replaced', { extraMillis: 2 * cleanerRetryMillis });
  }
}

/** Reports whether the built-in provisioner can create the claim's volume. */
export function isProvisionable(claim: PersistentVolumeClaim, state: Objects): boolean {
  const { spec } = claim;
  const storageClass = classOf(state, claim);
  return (
    storageClass?.provisioner === binding.localPathProvisioner &&
    storageClass.volumeBindingMode === 'WaitForFirstConsumer' &&
    (spec.selector ?? spec.dataSourceRef) === undefined &&
    (spec.volumeAttributesClassName ?? '') === '' &&
    spec.volumeMode !== 'Block' &&
    (spec.accessModes ?? []).every((mode) => mode.startsWith('ReadWriteOnce'))
  );
}

export function* ephemeralDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  for (const pod of snapshot.pods.filter(isPodActive)) {
    const { namespace } = pod.metadata;
    for (const name of binding.ephemeralClaimsOf(pod))
      if (!snapshot.state.get(claims, namespace, name) && !mayBeRejected(namespace, claims.kind, snapshot))
        yield discrepancy(pod, `lacks the claim ${name} of its ephemeral volume`);
  }
}

export function* protectionDiscrepancies(snapshot: Snapshot): Iterable<Discrepancy> {
  const { state } = snapshot;
  const users = [...state.list(claims), ...state.list(volumes)];
  const unused = {
    pvc: state
      .list(claims)
      .filter((one) => !snapshot.podsIn(one.metadata.namespace).some((pod) => protectsClaim(pod, one))),
    pv: state.list(volumes).filter((one) => one.status?.phase !== 'Bound' && !holderOf(one, state)),
    vac: state.list(resources.volumeAttributesClasses).filter((one) => !usesAttributes(users, one)),
  };
  for (const [kind, objects] of Object.entries(unused))
    for (const one of objects)
      if (isTerminating(one) && hasFinalizer(one, `kubernetes.io/${kind}-protection`))
        yield discrepancy(one, `is still held by the finalizer kubernetes.io/${kind}-protection`);
}
