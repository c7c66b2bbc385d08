import { storageClassOf } from '../../api/kinds/volumes.ts';
import {
  claimsOf,
  isBound,
  localPathProvisioner,
  nodePathOf,
  provisionedByAnnotation,
  selectedNodeAnnotation,
  usedAnnotation,
} from '../../api/storage/binding.ts';
import { cleanerNamespace } from '../../api/storage/cleaner-pod.ts';
import { parseTime } from '../../api/formats/time.ts';
import { isApiError } from '../../api/meta/status.ts';
import { isPodActive, isPodTerminal } from '../../api/pods/state.ts';
import type { Node } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim, StorageClass } from '../../api/types/storage.ts';
import { getIfExists } from '../../client/get-if-exists.ts';
import { keyOf, type Indexer, type ObjectKey } from '../../client/informer.ts';
import {
  nodes as nodeResource,
  persistentVolumeClaims,
  persistentVolumes,
  pods as podResource,
  storageClasses,
} from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { byClaim, byNode } from '../indexes.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';
import {
  cleanerFor,
  hasBeenUsed,
  isOnAllNodes,
  validateLocalClaim,
  volumeFor,
} from './local-path-decision.ts';

const workers = 5;
/** Retry delay after a cleaner pod fails, which may need an operator's attention. */
const retryMillis = 60_000;

/**
 * Provisions volumes as directories on the node that the scheduler selected for the claim's first pod. The
 * kubelet creates the directory when that pod starts. With the Delete policy, a released volume's directory
 * is removed by a pod on that node, and then the volume and that pod are deleted.
 */
export const localPath: Controller = reconcilingController(
  'local-path-provisioner',
  workers,
  (context, queue) => {
    const provisioner = new LocalPathProvisioner(context, queue);
    return (key) => (key.includes('/') ? provisioner.provision(key) : provisioner.syncVolume(key));
  },
  'persistent-volume-binder',
);

const cleanerPrefix = 'remove-';

class LocalPathProvisioner {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #claims: Indexer<PersistentVolumeClaim>;
  readonly #volumes: Indexer<PersistentVolume>;
  readonly #classes: Indexer<StorageClass>;
  readonly #nodes: Indexer<Node>;
  readonly #pods: Indexer<Pod>;

  constructor(context: ControllerContext, queue: WorkQueue) {
    const { informers } = context;
    this.#context = context;
    this.#queue = queue;
    this.#claims = enqueueFrom(informers.get(persistentVolumeClaims), queue, (claim) => [
      keyOf(claim),
      ...(claim.spec.volumeName ? [claim.spec.volumeName] : []),
    ]);
    this.#volumes = enqueueFrom(informers.get(persistentVolumes), queue);
    this.#pods = enqueueFrom(informers.get(podResource), queue, (pod) => [
      ...volumesCleanedBy(pod),
      ...claimsAwaitedBy(pod),
      ...this.#unusedVolumesOf(pod),
    ]);
    this.#classes = enqueueFrom(informers.get(storageClasses), queue, ({ metadata }) =>
      this.#claims
        .list()
        .filter((claim) => storageClassOf(claim) === metadata.name)
        .map(keyOf),
    );
    this.#nodes = informers.get(nodeResource).lister;
    const enqueueAwaited = (node: Node): void => {
      for (const key of this.#pods.byIndex(byNode, keyOf(node)).flatMap(claimsAwaitedBy)) queue.add(key);
    };
    informers.get(nodeResource).addHandler({ added: enqueueAwaited, deleted: enqueueAwaited });
  }

  async provision(key: ObjectKey): Promise<void> {
    const claim = this.#claims.get(key);
    if (claim === undefined || isBound(claim) || claim.metadata.deletionTimestamp !== undefined) return;
    const storageClass = this.#classes.get(storageClassOf(claim));
    if (storageClass?.provisioner !== localPathProvisioner || (claim.spec.volumeName ?? '') !== '') return;
    const { client, recorder } = this.#context;
    const problem = validateLocalClaim(claim, storageClass, this.#context.sharedVolumesDirectory);
    if (problem !== undefined) return recorder.record(claim, 'Warning', 'ProvisioningFailed', problem);
    const nodeName = claim.metadata.annotations?.[selectedNodeAnnotation];
    if (nodeName === undefined) return this.#selectNodeOfBoundPod(key, claim);
    const node = this.#nodes.get(nodeName) ?? (await this.#findNode(nodeName));
    if (node === undefined) {
      // Removing the annotation makes the scheduler select another node.
      const { [selectedNodeAnnotation]: _gone, ...annotations } = claim.metadata.annotations ?? {};
      await client
        .resource(persistentVolumeClaims)
        .update({ ...claim, metadata: { ...claim.metadata, annotations } });
      return;
    }
    const volume = volumeFor(claim, storageClass, node);
    recheckCreation(this.#queue, key);
    try {
      await client.resource(persistentVolumes).create(volume);
    } catch (error) {
      // The name contains the claim's uid, so an earlier attempt created this volume.
      if (isApiError(error, 'AlreadyExists')) return;
      throw error;
    }
    const message = `Successfully provisioned volume ${volume.metadata.name}`;
    recorder.record(claim, 'Normal', 'ProvisioningSucceeded', message);
  }

  /**
   * Selects the node of a pod that was bound without the claim. The pod names its node itself, or the
   * scheduler's cache still had an earlier claim of the same name. It would otherwise wait forever.
   */
  async #selectNodeOfBoundPod(key: ObjectKey, claim: PersistentVolumeClaim): Promise<void> {
    const { namespace = '', annotations } = claim.metadata;
    const isWaiting = (pod: Pod): boolean =>
      claimsAwaitedBy(pod).includes(key) && this.#nodes.get(pod.spec.nodeName ?? '') !== undefined;
    const cached = this.#pods.byIndex(byClaim, key).find(isWaiting);
    if (cached === undefined) return;
    // The cached pod may be a deleted one that used the earlier claim.
    const { client } = this.#context;
    const fieldSelector = `metadata.name=${cached.metadata.name}`;
    const { items } = await client.resource(podResource).list({ namespace, fieldSelector });
    const nodeName = items.find(isWaiting)?.spec.nodeName;
    if (nodeName === undefined || (await this.#findNode(nodeName)) === undefined) return;
    const metadata = {
      ...claim.metadata,
      annotations: { ...annotations, [selectedNodeAnnotation]: nodeName },
    };
    await client.resource(persistentVolumeClaims).update({ ...claim, metadata });
  }

  #unusedVolumesOf(pod: Pod): readonly ObjectKey[] {
    return claimsOf(pod)
      .flatMap((name) => this.#claims.get(`${pod.metadata.namespace ?? ''}/${name}`)?.spec.volumeName ?? [])
      .filter((name) => isUnused(this.#volumes.get(name)));
  }

  /** Records the first use in the volume, so that the record outlives the disks of its node. */
  async #recordUse(volume: PersistentVolume): Promise<void> {
    const { namespace = '', name = '' } = volume.spec.claimRef ?? {};
    const cached = this.#pods.byIndex(byClaim, `${namespace}/${name}`);
    if (!hasBeenUsed(volume, cached)) return;
    const { client } = this.#context;
    // A cached pod may be a deleted one that used an earlier claim of the same name.
    const witness = cached.find((pod) => !isPodTerminal(pod) && hasBeenUsed(volume, [pod]));
    const { items } = await client
      .resource(podResource)
      .list({ namespace, ...(witness && { fieldSelector: `metadata.name=${witness.metadata.name}` }) });
    if (
      !hasBeenUsed(
        volume,
        items.filter((pod) => claimsOf(pod).includes(name)),
      )
    )
      return;
    const annotations = { ...volume.metadata.annotations, [usedAnnotation]: 'true' };
    await client
      .resource(persistentVolumes)
      .update({ ...volume, metadata: { ...volume.metadata, annotations } });
  }

  async syncVolume(name: ObjectKey): Promise<void> {
    const volume = this.#volumes.get(name);
    const { annotations = {} } = volume?.metadata ?? {};
    if (volume === undefined || annotations[provisionedByAnnotation] !== localPathProvisioner) return;
    if (isUnused(volume) && volume.status?.phase === 'Bound') return this.#recordUse(volume);
    // The binder sets Released only after the server has confirmed that the claim is gone.
    if (volume.status?.phase !== 'Released' || volume.spec.persistentVolumeReclaimPolicy !== 'Delete') return;
    // The phase lags behind an administrator who makes the volume available again.
    if (volume.spec.claimRef?.uid === undefined) return;
    const { client, recorder } = this.#context;
    const node =
      (await this.#findNode(annotations[selectedNodeAnnotation] ?? '')) ??
      (isOnAllNodes(volume) ? this.#nodes.list()[0] : undefined);
    const podName = `${cleanerPrefix}${name}`;
    const cleaner = this.#pods.get(`${cleanerNamespace}/${podName}`);
    const phase = cleaner?.status?.phase;
    if (node === undefined || phase === 'Succeeded') {
      const { uid, resourceVersion } = volume.metadata;
      try {
        await client.resource(persistentVolumes).delete(name, { uid, resourceVersion });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
      return;
    }
    if (cleaner !== undefined && phase === 'Failed') {
      const message = `pod ${podName} in ${cleanerNamespace} failed to remove ${nodePathOf(volume) ?? ''}: ${cleaner.status?.message ?? 'see its log'}`;
      recorder.record(volume, 'Warning', 'VolumeFailedDelete', message);
      this.#queue.addAfter(name, retryMillis);
      return this.#deleteFailedCleaner(cleaner);
    }
    if (cleaner !== undefined || !(await this.#isCurrent(volume))) return;
    recheckCreation(this.#queue, name);
    try {
      await client.resource(podResource).create(cleanerFor(volume, podName, node));
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
    }
  }

  /** Deletes a failed cleaner once it is `retryMillis` old, so that a new one is created. */
  async #deleteFailedCleaner({ metadata: { name, uid, creationTimestamp } }: Pod): Promise<void> {
    const { client, platform } = this.#context;
    if (platform.clock.wallMillis() - (parseTime(creationTimestamp ?? '') ?? 0) < retryMillis) return;
    try {
      await client
        .resource(podResource)
        .delete(name, { namespace: cleanerNamespace, uid, gracePeriodSeconds: 0 });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }

  /** Reports whether the server has this version of the volume. If not, the newer one causes another sync. */
  async #isCurrent({ metadata: { name, resourceVersion } }: PersistentVolume): Promise<boolean> {
    const current = await getIfExists(this.#context.client.resource(persistentVolumes), name);
    return current?.metadata.resourceVersion === resourceVersion;
  }

  /** Reads the node from the server, because a stale cache must not decide whether data is deleted. */
  async #findNode(name: string): Promise<Node | undefined> {
    const fieldSelector = `metadata.name=${name}`;
    return (await this.#context.client.resource(nodeResource).list({ fieldSelector })).items[0];
  }
}

function isUnused(volume: PersistentVolume | undefined): boolean {
  const { annotations = {} } = volume?.metadata ?? {};
  return (
    annotations[provisionedByAnnotation] === localPathProvisioner && annotations[usedAnnotation] !== 'true'
  );
}

/** Returns the keys of the claims of a pod that is bound to a node and has not started. */
function claimsAwaitedBy(pod: Pod): readonly ObjectKey[] {
  if ((pod.spec.nodeName ?? '') === '' || !isPodActive(pod) || pod.status?.phase === 'Running') return [];
  return claimsOf(pod).map((name) => `${pod.metadata.namespace ?? ''}/${name}`);
}

function volumesCleanedBy({ metadata: { namespace, name } }: Pod): readonly string[] {
  const isCleaner = namespace === cleanerNamespace && name.startsWith(cleanerPrefix);
  return isCleaner ? [name.slice(cleanerPrefix.length)] : [];
}
