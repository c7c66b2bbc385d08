import {
  bestVolume,
  bindCompletedAnnotation,
  boundByControllerAnnotation,
  bindVolumeToClaim,
  exceedsCapacity,
  isBound,
  isVolumeBoundToClaim,
  noProvisioner,
  provisionedByAnnotation,
  selectedNodeAnnotation,
  satisfiesClaim,
} from '../../api/storage/binding.ts';
import { classAnnotation, storageClassOf } from '../../api/kinds/volumes.ts';
import { defaultClassOf } from '../../api/meta/default-class.ts';
import { isApiError } from '../../api/meta/status.ts';
import type {
  ClaimReference,
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
  VolumePhase,
} from '../../api/types/storage.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { keyOf, type Lister, type ObjectKey } from '../../client/informer.ts';
import { persistentVolumeClaims, persistentVolumes, storageClasses } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';
import { writeStatus } from '../status.ts';

/** One worker, so that two claims cannot be bound to the same volume. */
const workers = 1;
/** Annotations that mark a claim as waiting for an external provisioner. Both names are in use. */
const provisionerAnnotations = [
  'volume.beta.kubernetes.io/storage-provisioner',
  'volume.kubernetes.io/storage-provisioner',
];
/** Retry interval for a pending claim, in case a volume became available without an event. */
const retryMillis = 15_000;

/**
 * Binds claims to volumes (pv_controller.go). It updates the volume first and then the claim, so an
 * interrupted binding can be resumed from the two objects.
 */
export const volumeBinder: Controller = reconcilingController(
  'persistentvolume-binder-controller',
  workers,
  (context, queue) => {
    const binder = new VolumeBinder(context, queue);
    return (key) => (key.includes('/') ? binder.reconcileClaim(key) : binder.reconcileVolume(key));
  },
  'persistent-volume-binder',
);

class VolumeBinder {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #claims: Lister<PersistentVolumeClaim>;
  readonly #volumes: Lister<PersistentVolume>;
  readonly #classes: Lister<StorageClass>;
  readonly #claimClient: ResourceClient<PersistentVolumeClaim>;
  readonly #volumeClient: ResourceClient<PersistentVolume>;

  constructor(context: ControllerContext, queue: WorkQueue) {
    const { client, informers } = context;
    this.#context = context;
    this.#queue = queue;
    this.#claimClient = client.resource(persistentVolumeClaims);
    this.#volumeClient = client.resource(persistentVolumes);
    const claims = informers.get(persistentVolumeClaims);
    const volumes = informers.get(persistentVolumes);
    this.#claims = enqueueFrom(claims, queue);
    this.#volumes = volumes.lister;
    this.#classes = informers.get(storageClasses).lister;
    // A claim does not name a volume that is reserved for it if it is deleted early, or is bound to another one.
    enqueueFrom(claims, queue, ({ metadata }) => volumes.lister.indexKeys(byClaimUid, metadata.uid));
    // A volume that was edited or replaced may no longer refer to the claim that names it.
    enqueueFrom(volumes, queue, (volume) => claims.lister.indexKeys(byVolumeName, keyOf(volume)));
    const addVolume = (volume: PersistentVolume): void => {
      queue.add(keyOf(volume));
      const { claimRef } = volume.spec;
      if (claimRef !== undefined) queue.add(`${claimRef.namespace}/${claimRef.name}`);
      else
        for (const claim of this.#claims.list())
          if (!isBound(claim) && satisfiesClaim(volume, claim)) queue.add(keyOf(claim));
    };
    volumes.addHandler({
      added: addVolume,
      updated: (_before, volume) => addVolume(volume),
      deleted: ({ spec: { claimRef } }) => {
        if (claimRef !== undefined) queue.add(`${claimRef.namespace}/${claimRef.name}`);
      },
    });
  }

  async reconcileClaim(key: ObjectKey): Promise<void> {
    const claim = this.#claims.get(key);
    if (claim === undefined) return;
    const { volumeName = '' } = claim.spec;
    const volume = volumeName === '' ? undefined : this.#volumes.get(volumeName);
    if (isBound(claim)) {
      if (volume === undefined) {
        return this.#markLost(
          claim,
          'ClaimLost',
          'Bound claim has lost its PersistentVolume. Data on the volume is lost!',
        );
      }
      if (volume.spec.claimRef !== undefined && !isVolumeBoundToClaim(volume, claim)) {
        const message = 'Two claims are bound to the same volume, this one is bound incorrectly';
        return this.#markLost(claim, 'ClaimMisbound', message);
      }
      if (volume.spec.csi === undefined && exceedsCapacity(claim, volume)) {
        const message = `cannot expand volume "${volumeName}": it has no driver that supports resizing`;
        this.#recordEvent(claim, 'Warning', 'VolumeResizeFailed', message);
      }
      return this.#bind(volume, claim);
    }
    if (claim.metadata.deletionTimestamp !== undefined) return;
    const chosen = volumeName === '' ? this.#findFor(claim) : volume;
    const isFree =
      chosen !== undefined && (chosen.spec.claimRef === undefined || isVolumeBoundToClaim(chosen, claim));
    if (isFree && satisfiesClaim(chosen, claim)) return this.#bind(chosen, claim);
    if (volumeName === '') {
      if (await this.#assignDefaultClass(claim)) return;
      await this.#requestProvisioning(claim);
    } else if (chosen !== undefined) {
      const [reason, detail] = isFree
        ? ['VolumeMismatch', 'does not have the size, class or modes that the claim requests']
        : ['FailedBinding', 'already bound to a different claim.'];
      this.#recordEvent(claim, 'Warning', reason, `volume "${volumeName}" ${detail}`);
    }
    await this.#writeClaim(claim, { phase: 'Pending' });
    this.#queue.addAfter(key, retryMillis);
  }

  /**
   * Finds a volume for the claim. While the claim waits for its first consumer, only a pre-bound volume
   * qualifies.
   */
  #findFor(claim: PersistentVolumeClaim): PersistentVolume | undefined {
    const waitsForConsumer = this.#waitsForConsumer(claim);
    return bestVolume(claim, this.#volumes.list(), () => !waitsForConsumer);
  }

  /** Gives the default class to a claim that was created before there was one. Reports whether it did. */
  async #assignDefaultClass(claim: PersistentVolumeClaim): Promise<boolean> {
    const { metadata, spec } = claim;
    if ((metadata.annotations?.[classAnnotation] ?? spec.storageClassName) !== undefined) return false;
    const storageClassName = defaultClassOf(this.#classes.list())?.metadata.name;
    if (storageClassName === undefined) return false;
    await this.#claimClient.update({ ...claim, spec: { ...spec, storageClassName } });
    return true;
  }

  #classOf(claim: PersistentVolumeClaim): StorageClass | undefined {
    return this.#classes.get(storageClassOf(claim));
  }

  #waitsForConsumer(claim: PersistentVolumeClaim): boolean {
    return (
      this.#classOf(claim)?.volumeBindingMode === 'WaitForFirstConsumer' &&
      claim.metadata.annotations?.[selectedNodeAnnotation] === undefined
    );
  }

  async #requestProvisioning(claim: PersistentVolumeClaim): Promise<void> {
    const provisioner = this.#classOf(claim)?.provisioner ?? noProvisioner;
    if (this.#waitsForConsumer(claim)) {
      const message = 'waiting for first consumer to be created before binding';
      return this.#recordEvent(claim, 'Normal', 'WaitForFirstConsumer', message);
    }
    if (provisioner === noProvisioner) {
      const message = 'no persistent volumes available for this claim and no storage class is set';
      return this.#recordEvent(claim, 'Normal', 'FailedBinding', message);
    }
    const { annotations = {} } = claim.metadata;
    if (provisionerAnnotations.some((name) => annotations[name] !== provisioner)) {
      const provisionerValues = Object.fromEntries(provisionerAnnotations.map((name) => [name, provisioner]));
      await this.#claimClient.update(withAnnotations(claim, provisionerValues));
    }
    const message =
      `Waiting for a volume to be created either by the external provisioner '${provisioner}' or manually by the system administrator. ` +
      'If volume creation is delayed, please verify that the provisioner is running and correctly registered.';
    this.#recordEvent(claim, 'Normal', 'ExternalProvisioning', message);
  }

  async #bind(volume: PersistentVolume, claim: PersistentVolumeClaim): Promise<void> {
    const claimed = bindVolumeToClaim(volume, claim);
    const owned = claimed === undefined ? volume : await this.#volumeClient.update(claimed);
    await this.#writeVolume(owned, 'Bound');
    const isNamed = (claim.spec.volumeName ?? '') !== '';
    const current = isBound(claim)
      ? claim
      : await this.#claimClient.update({
          ...withAnnotations(claim, {
            [bindCompletedAnnotation]: 'yes',
            ...(!isNamed && { [boundByControllerAnnotation]: 'yes' }),
          }),
          spec: { ...claim.spec, volumeName: volume.metadata.name },
        });
    const { accessModes = [], capacity = {}, volumeAttributesClassName: attributes } = volume.spec;
    await this.#writeClaim(current, {
      phase: 'Bound',
      accessModes,
      capacity,
      ...(attributes !== undefined && { currentVolumeAttributesClassName: attributes }),
    });
  }

  async #markLost(claim: PersistentVolumeClaim, reason: string, message: string): Promise<void> {
    if (claim.status?.phase !== 'Lost') this.#recordEvent(claim, 'Warning', reason, message);
    await this.#writeClaim(claim, { phase: 'Lost' });
  }

  async reconcileVolume(name: string): Promise<void> {
    const volume = this.#volumes.get(name);
    if (volume === undefined) return;
    const { claimRef, persistentVolumeReclaimPolicy: policy } = volume.spec;
    if (claimRef?.uid === undefined) return this.#writeVolume(volume, 'Available');
    const claim = await this.#claimOf(volume);
    // Unless the claim names another volume, its own reconcile completes the binding.
    if (claim !== undefined && (claim.spec.volumeName || name) === name) return;
    const isDisposable =
      volume.metadata.annotations?.[provisionedByAnnotation] !== undefined && policy === 'Delete';
    if (claim !== undefined && !isDisposable) {
      await this.#volumeClient.update(withoutBinding(volume, claimRef));
      return;
    }
    await this.#writeVolume(volume, 'Released');
    if (policy === 'Recycle') {
      const message = 'The Recycle policy is not supported: set the reclaim policy of the volume to Retain';
      this.#context.recorder.record(volume, 'Warning', 'VolumeFailedRecycle', message);
    }
  }

  /**
   * Returns the volume's claim. Returns undefined only if the server confirms that it was deleted or
   * replaced, because the data may then be removed.
   */
  async #claimOf(volume: PersistentVolume): Promise<PersistentVolumeClaim | undefined> {
    const { name = '', namespace = '' } = volume.spec.claimRef ?? {};
    if (name === '') return undefined;
    const current = this.#claims.get(`${namespace}/${name}`);
    if (current !== undefined && isVolumeBoundToClaim(volume, current)) return current;
    try {
      const claim = await this.#claimClient.get(name, namespace);
      if (!isVolumeBoundToClaim(volume, claim)) return undefined;
      // The informer reports no deletion of a claim that it never saw.
      recheckCreation(this.#queue, volume.metadata.name);
      return claim;
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      return undefined;
    }
  }

  #writeVolume(volume: PersistentVolume, phase: VolumePhase): Promise<void> {
    return writeStatus(this.#volumeClient, volume, (current) =>
      current.status?.phase === phase ? undefined : { ...current, status: { phase } },
    );
  }

  #writeClaim(
    claim: PersistentVolumeClaim,
    status: NonNullable<PersistentVolumeClaim['status']>,
  ): Promise<void> {
    return writeStatus(this.#claimClient, claim, (current) =>
      current.status?.phase === status.phase
        ? undefined
        : { ...current, status: { ...current.status, ...status } },
    );
  }

  #recordEvent(
    claim: PersistentVolumeClaim,
    type: 'Normal' | 'Warning',
    reason: string,
    message: string,
  ): void {
    this.#context.recorder.record(claim, type, reason, message);
  }
}

/** Undoes a binding, but keeps a reservation that a user made. */
function withoutBinding(
  volume: PersistentVolume,
  { uid: _uid, ...claimRef }: ClaimReference,
): PersistentVolume {
  const { [boundByControllerAnnotation]: mark, ...annotations } = volume.metadata.annotations ?? {};
  const { claimRef: _taken, ...spec } = volume.spec;
  return mark === undefined
    ? { ...volume, spec: { ...spec, claimRef } }
    : { ...volume, metadata: { ...volume.metadata, annotations }, spec };
}

function byClaimUid({ spec }: PersistentVolume): readonly string[] {
  return [spec.claimRef?.uid ?? ''];
}

function byVolumeName({ spec }: PersistentVolumeClaim): readonly string[] {
  return [spec.volumeName ?? ''];
}

function withAnnotations<T extends PersistentVolume | PersistentVolumeClaim>(
  object: T,
  annotations: Readonly<Record<string, string>>,
): T {
  const { metadata } = object;
  return { ...object, metadata: { ...metadata, annotations: { ...metadata.annotations, ...annotations } } };
}
