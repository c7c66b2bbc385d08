import { storageClassOf } from '../../../src/api/kinds/volumes.ts';
import { ApiError } from '../../../src/api/meta/status.ts';
import {
  allowsManyNodes,
  provisionedByAnnotation,
  selectedNodeAnnotation,
} from '../../../src/api/storage/binding.ts';
import type {
  PersistentVolume,
  PersistentVolumeClaim,
  StorageClass,
  VolumeAttachment,
} from '../../../src/api/types/storage.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import {
  csiDrivers,
  csiStorageCapacities,
  nodes,
  persistentVolumeClaims,
  persistentVolumes,
  storageClasses,
  volumeAttachments,
} from '../../../src/client/resources.ts';
import type { Clock } from '../../../src/platform/clock.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { World } from '../../engine/world.ts';
import type { ClusterState } from '../cluster-state.ts';
import { zoneLabel } from '../node-groups.ts';
import type { Cloud } from './cloud.ts';
import { attachmentsOf } from './disks.ts';
import { storageTypeOf } from '../../manifests/storage-classes.ts';

const periodMillis = { managed: 1000, disks: 200 };
const finalizer = 'drydock.dev/attacher';

/**
 * Stands in for every CSI driver. It provisions zonal disks and file shares, and attaches a disk to any node that
 * requests it. NodePlugin mounts them. It reads the ground truth and writes through the API.
 */
export class StorageDriver {
  readonly #world: World;
  readonly #state: ClusterState;
  readonly #cloud: Cloud;
  readonly #api: ApiClient;
  /** When the operation in progress ends, by the attachment's UID. */
  readonly #endMillis = { attach: new Map<string, number>(), detach: new Map<string, number>() };
  #immediateDisks = 0;

  constructor(world: World, state: ClusterState, cloud: Cloud, api: ApiClient) {
    this.#world = world;
    this.#state = state;
    this.#cloud = cloud;
    this.#api = api;
  }

  async run(clock: Clock): Promise<void> {
    const state = this.#state;
    while (await clock.sleep(periodMillis[this.#cloud.isManaged ? 'managed' : 'disks'])) {
      await reconcileEach(state.list(storageClasses), (each) => this.#reportCapacity(each));
      await reconcileEach(state.list(persistentVolumeClaims), (claim) => this.#provision(claim));
      await reconcileEach(state.list(persistentVolumes), (volume) => this.#reclaim(volume));
      await reconcileEach(state.list(volumeAttachments), (attachment) => this.#advance(attachment));
    }
  }

  /** The scheduler waits for the report that a CSIDriver announces. A scenario may supply its own. */
  async #reportCapacity({ metadata: { name }, provisioner }: StorageClass): Promise<void> {
    if (this.#state.get(csiDrivers, undefined, provisioner)?.spec.storageCapacity !== true) return;
    if (this.#state.list(csiStorageCapacities).some((report) => report.storageClassName === name)) return;
    await this.#api.resource(csiStorageCapacities).create({
      apiVersion: 'storage.k8s.io/v1',
      kind: 'CSIStorageCapacity',
      metadata: { name, namespace: 'kube-system' },
      storageClassName: name,
      nodeTopology: {},
      capacity: '1Ei',
    });
  }

  async #provision(claim: PersistentVolumeClaim): Promise<void> {
    const { metadata, spec } = claim;
    const state = this.#state;
    const name = `pvc-${metadata.uid}`;
    const storageClass = state.get(storageClasses, undefined, storageClassOf(claim));
    if (
      storageClass === undefined ||
      (spec.volumeName ?? spec.selector ?? state.get(persistentVolumes, undefined, name)) !== undefined
    )
      return;
    const { provisioner, volumeBindingMode, reclaimPolicy = 'Delete' } = storageClass;
    const type = storageTypeOf(provisioner);
    const node = metadata.annotations?.[selectedNodeAnnotation];
    if (type === 'local' || (type === 'block' && allowsManyNodes(spec))) return;
    if (node === undefined && volumeBindingMode === 'WaitForFirstConsumer') return;
    const source =
      type === 'file' || allowsManyNodes(spec)
        ? { hostPath: { path: `/mnt/shared/${name}`, type: 'DirectoryOrCreate' } }
        : this.#createDisk(name, storageClass, node);
    await this.#api.resource(persistentVolumes).create({
      apiVersion: 'v1',
      kind: 'PersistentVolume',
      metadata: { name, annotations: { [provisionedByAnnotation]: provisioner } },
      spec: {
        accessModes: spec.accessModes ?? [],
        capacity: spec.resources?.requests ?? {},
        claimRef: { namespace: metadata.namespace ?? '', name: metadata.name, uid: metadata.uid },
        persistentVolumeReclaimPolicy: reclaimPolicy,
        storageClassName: storageClass.metadata.name,
        volumeMode: spec.volumeMode ?? 'Filesystem',
        ...source,
      },
    });
  }

  #createDisk(name: string, storageClass: StorageClass, node: string | undefined): PersistentVolume['spec'] {
    const { provisioner, parameters = {} } = storageClass;
    const csi = { driver: provisioner.replaceAll('/', '.'), volumeHandle: name };
    const zone =
      node === undefined
        ? this.#nextZone(storageClass)
        : this.#state.get(nodes, undefined, node)?.metadata.labels?.[zoneLabel];
    const isRegional = Object.values(parameters).some((value) => /^regional|_ZRS$/.test(value));
    if (zone === undefined || isRegional) return { csi };
    const term = { matchExpressions: [{ key: zoneLabel, operator: 'In' as const, values: [zone] }] };
    return { csi, nodeAffinity: { required: { nodeSelectorTerms: [term] } } };
  }

  /** With immediate binding, the zones take turns, wherever the claim's pod may run. */
  #nextZone({ allowedTopologies = [] }: StorageClass): string | undefined {
    const allowed = allowedTopologies
      .flatMap(({ matchLabelExpressions = [] }) => matchLabelExpressions)
      .flatMap(({ key, values }) => (key.endsWith('/zone') ? values : []));
    const existing = this.#world.hosts.flatMap(
      ({ name }) => this.#state.get(nodes, undefined, name)?.metadata.labels?.[zoneLabel] ?? [],
    );
    const zones = [...new Set(allowed.length > 0 ? allowed : existing)];
    // `sim test` lists the zones that pods select first. Starting with the last one avoids a lucky match.
    return zones.at(-1 - (this.#immediateDisks++ % zones.length));
  }

  async #reclaim(volume: PersistentVolume): Promise<void> {
    const { metadata, spec, status } = volume;
    if (status?.phase !== 'Released' || spec.persistentVolumeReclaimPolicy !== 'Delete') return;
    const isOwn = storageTypeOf(metadata.annotations?.[provisionedByAnnotation] ?? 'local') !== 'local';
    if (isOwn && metadata.deletionTimestamp === undefined && attachmentsOf(volume, this.#state).length === 0)
      await this.#api.resource(persistentVolumes).delete(metadata.name, { uid: metadata.uid });
  }

  async #advance({ metadata, spec, status }: VolumeAttachment): Promise<void> {
    const host = this.#world.hosts.find(({ name }) => name === spec.nodeName);
    if (host?.points.backends.get('csi')?.fails() === true) return;
    // A delayed request must not change a later attachment with the same name.
    const { uid } = metadata;
    const client = this.#api.resource(volumeAttachments);
    const setFinalizers = (finalizers: readonly string[]) =>
      client.patch(metadata.name, { metadata: { uid, finalizers } }, { type: 'merge' });
    if (metadata.deletionTimestamp !== undefined) {
      if (!this.#hasEnded('detach', metadata.uid)) return;
      await setFinalizers([]);
      for (const ends of Object.values(this.#endMillis)) ends.delete(metadata.uid);
    } else if (metadata.finalizers?.includes(finalizer) !== true) await setFinalizers([finalizer]);
    else if (status?.attached !== true && this.#hasEnded('attach', metadata.uid))
      await client.patch(
        metadata.name,
        { metadata: { uid }, status: { attached: true } },
        { type: 'merge', subresource: 'status' },
      );
  }

  /** Starts the operation at the first call. */
  #hasEnded(operation: 'attach' | 'detach', uid: string): boolean {
    const ends = this.#endMillis[operation];
    if (!ends.has(uid)) ends.set(uid, this.#world.now + this.#cloud.sampleMillis(operation));
    return this.#world.now >= ends.get(uid)!;
  }
}

/** A request that fails is repeated in the next period. */
async function reconcileEach<T>(
  objects: readonly T[],
  reconcile: (object: T) => Promise<void>,
): Promise<void> {
  for (const object of objects) {
    try {
      await reconcile(object);
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
    }
  }
}
