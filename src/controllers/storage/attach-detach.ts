import { attachmentName } from '../../api/storage/attachment-name.ts';
import { isPodTerminal } from '../../api/pods/state.ts';
import {
  allowsManyNodes,
  claimsOf,
  ephemeralClaimsOf,
  isClaimForPod,
  isVolumeBoundToClaim,
  parseCsiVolumeName,
  uniqueVolumeName,
} from '../../api/storage/binding.ts';
import { equalJson } from '../../api/formats/json.ts';
import { ApiError, isApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import type { VolumeAttachment } from '../../api/types/storage.ts';
import { getIfExists } from '../../client/get-if-exists.ts';
import { keyOf } from '../../client/informer.ts';
import {
  csiDrivers,
  nodes as nodeResource,
  persistentVolumeClaims,
  persistentVolumes,
  pods as podResource,
  volumeAttachments,
} from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { byClaim, byNode } from '../indexes.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';
import { isNodeReady, isOutOfService } from '../../api/nodes/node-state.ts';
import type { Pod } from '../../api/types/pod.ts';
import { AttachmentEvents } from './attachment-events.ts';
import { AttachmentWaits, byVolume, unmountMillisMax } from './attachment-waits.ts';

const workers = 5;
/** Retry delay for a scheduled pod whose claim or volume is not in the cache yet. */
const unboundMillis = 1_000;
/** Retry delay for a volume that another node has. The deletion of its attachment ends the wait earlier. */
const contendedMillis = 30_000;
/** How long an attacher may take before the pods get an event, as in kube-controller-manager. */
const attachMillisMax = 120_000;

/**
 * Attaches the CSI volumes of each node's pods, and detaches those that no pod needs once the kubelet has
 * unmounted them. A deleted or out-of-service node need not unmount them first. A volume that only one node
 * may use is attached after it has been detached from the previous node. The queue is keyed by node.
 */
export const attachDetach: Controller = reconcilingController(
  'persistentvolume-attach-detach-controller',
  workers,
  (context, queue) => {
    const { client, informers, platform } = context;
    const pods = enqueueFrom(informers.get(podResource), queue, (pod) =>
      pod.spec.nodeName !== undefined && claimsOf(pod).length > 0 ? [pod.spec.nodeName] : [],
    );
    const nodesUsing = (claim: string): readonly string[] =>
      pods.byIndex(byClaim, claim).flatMap(({ spec }) => spec.nodeName ?? []);
    // A pod may have been reconciled while the caches had an earlier claim or volume of the same name.
    const claims = enqueueFrom(informers.get(persistentVolumeClaims), queue, (claim) =>
      nodesUsing(keyOf(claim)),
    );
    const volumes = enqueueFrom(
      informers.get(persistentVolumes),
      queue,
      ({ metadata, spec: { claimRef } }) => [
        ...nodesUsing(`${claimRef?.namespace}/${claimRef?.name}`),
        ...informers
          .get(volumeAttachments)
          .lister.byIndex(byVolume, metadata.name)
          .map(({ spec }) => spec.nodeName),
      ],
    );
    const drivers = enqueueFrom(informers.get(csiDrivers), queue, ({ metadata }) =>
      volumes
        .list()
        .filter(({ spec }) => spec.csi?.driver === metadata.name)
        .flatMap(({ spec: { claimRef } }) => nodesUsing(`${claimRef?.namespace}/${claimRef?.name}`)),
    );

    const usersOf = ({ source }: VolumeAttachment['spec']): readonly Pod[] => {
      const { namespace, name = '' } = volumes.get(source.persistentVolumeName ?? '')?.spec.claimRef ?? {};
      return pods.byIndex(byClaim, `${namespace}/${name}`).filter((pod) => !isPodTerminal(pod));
    };
    const waits = new AttachmentWaits(platform.clock, informers.get(volumeAttachments), volumes);
    const events = new AttachmentEvents(context, usersOf);
    const attachments = enqueueFrom(informers.get(volumeAttachments), queue, ({ spec }) => [
      spec.nodeName,
      ...usersOf(spec).flatMap((pod) => pod.spec.nodeName ?? []),
    ]);
    /** The nodes that wait for a disk. Its attachment may name another PersistentVolume than their pods use. */
    const contenders = new Set<string>();
    informers.get(volumeAttachments).addHandler({
      deleted: () => {
        for (const name of contenders) queue.add(name);
        contenders.clear();
      },
    });
    // Enqueue only nodes with volumes, so that other nodes' heartbeats cost no reconcile.
    const nodes = enqueueFrom(informers.get(nodeResource), queue, ({ metadata: { name }, status = {} }) =>
      [...(status.volumesAttached ?? []), ...(status.volumesInUse ?? [])].length > 0 ||
      attachments.indexKeys(byNode, name).length > 0
        ? [name]
        : [],
    );

    /** Reports whether the volume may be attached now. If not, its pods get an event. */
    const reserve = (spec: VolumeAttachment['spec']): boolean => {
      const volume = volumes.get(spec.source.persistentVolumeName ?? '')?.spec;
      if (volume?.csi !== undefined && (allowsManyNodes(volume) || waits.reserve(volume.csi, spec)))
        return true;
      contenders.add(spec.nodeName);
      queue.addAfter(spec.nodeName, contendedMillis);
      events.contended(spec);
      return false;
    };

    /** Returns the attachments that a node needs, by name. */
    const neededOn = (nodeName: string): ReadonlyMap<string, VolumeAttachment['spec']> => {
      const needed = new Map<string, VolumeAttachment['spec']>();
      for (const pod of pods.byIndex(byNode, nodeName)) {
        if (isPodTerminal(pod)) continue;
        for (const name of claimsOf(pod)) {
          const claim = claims.get(`${pod.metadata.namespace ?? ''}/${name}`);
          const isForeign =
            claim !== undefined &&
            ephemeralClaimsOf(pod).includes(name) &&
            !isClaimForPod(claim, pod.metadata.uid);
          const volume = isForeign ? undefined : volumes.get(claim?.spec.volumeName ?? '');
          if (volume === undefined) queue.addAfter(nodeName, unboundMillis);
          const csi = volume?.spec.csi;
          if (volume === undefined || csi === undefined) continue;
          // A claim can name any volume, including one that belongs to another claim.
          if (claim === undefined || !isVolumeBoundToClaim(volume, claim)) continue;
          if (drivers.get(csi.driver)?.spec.attachRequired === false) continue;
          const source = { persistentVolumeName: volume.metadata.name };
          needed.set(attachmentName(csi, nodeName), { attacher: csi.driver, nodeName, source });
        }
      }
      return needed;
    };

    return async (nodeName) => {
      const resource = client.resource(volumeAttachments);
      await waits.expireRequests((name) => getIfExists(resource, name));
      contenders.delete(nodeName);
      const needed = neededOn(nodeName);
      const existing = attachments.byIndex(byNode, nodeName).filter(isManaged);
      // Another PersistentVolume may need the disk of one that has been deleted.
      const volumeOf = ({ metadata, spec }: VolumeAttachment): string | undefined => {
        const volume = volumes.get((needed.get(metadata.name) ?? spec).source.persistentVolumeName ?? '');
        const csi = volume?.spec.csi;
        return csi && attachmentName(csi, nodeName) === metadata.name ? uniqueVolumeName(volume) : undefined;
      };
      // The cache may not show yet that the kubelet is about to mount a volume.
      const mayDetach = existing.some(
        ({ metadata }) =>
          metadata.deletionTimestamp === undefined &&
          (!needed.has(metadata.name) || waits.detaching.has(metadata.uid)),
      );
      const node = mayDetach
        ? await getIfExists(client.resource(nodeResource), nodeName)
        : nodes.get(nodeName);
      // By attachment name, because the PersistentVolume of a mounted volume may have been deleted.
      const inUse = new Set(
        (node?.status?.volumesInUse ?? [])
          .flatMap((name) => parseCsiVolumeName(name) ?? [])
          .map((id) => attachmentName(id, nodeName)),
      );
      const shouldStayAttached = (each: VolumeAttachment): boolean => {
        const { name, uid, deletionTimestamp } = each.metadata;
        if (deletionTimestamp !== undefined || waits.detaching.has(uid)) return false;
        const leftMillis = unmountMillisMax - waits.trackNeed(name, needed.has(name));
        if (needed.has(name)) return true;
        if (node === undefined || isOutOfService(node) || !inUse.has(name)) return false;
        if (leftMillis > 0) queue.addAfter(nodeName, leftMillis);
        return leftMillis > 0 || isNodeReady(node);
      };
      const unwanted = existing.filter((each) => !shouldStayAttached(each));
      const attached = existing.filter((each) => !unwanted.includes(each) && each.status?.attached === true);
      // Update the node status before detaching, because the kubelet mounts only the volumes listed there.
      if (node !== undefined)
        await updateVolumesAttached(
          node,
          attached.flatMap((each) => volumeOf(each) ?? []),
        );
      for (const { metadata } of unwanted) {
        if (metadata.deletionTimestamp !== undefined) continue;
        waits.detaching.add(metadata.uid);
        try {
          await resource.delete(metadata.name, { uid: metadata.uid });
        } catch (error) {
          if (!isApiError(error, 'NotFound')) throw error;
        }
      }
      if (node === undefined) return;
      for (const each of existing)
        if (needed.has(each.metadata.name) && !attached.includes(each)) reportDelay(each);
      for (const [name, spec] of needed) {
        if (existing.some(({ metadata }) => metadata.name === name) || !reserve(spec)) continue;
        recheckCreation(queue, nodeName);
        try {
          const type = { apiVersion: 'storage.k8s.io/v1', kind: 'VolumeAttachment' };
          waits.finishRequest(name, await resource.create({ ...type, metadata: { name }, spec }));
        } catch (error) {
          waits.finishRequest(name, error instanceof ApiError && error.code < 500 ? 'rejected' : 'unknown');
          if (!isApiError(error, 'AlreadyExists')) throw error;
        }
      }
    };

    function reportDelay(attachment: VolumeAttachment): void {
      const leftMillis = attachMillisMax - waits.trackPending(attachment.metadata.name);
      if (leftMillis <= 0) events.failed(attachment);
      queue.addAfter(attachment.spec.nodeName, leftMillis > 0 ? leftMillis : attachMillisMax);
    }

    async function updateVolumesAttached(
      { metadata, status }: Node,
      names: readonly string[],
    ): Promise<void> {
      const volumesAttached = names.map((name) => ({ name, devicePath: '' }));
      if (equalJson(volumesAttached, status?.volumesAttached ?? [])) return;
      // The precondition fails if the kubelet has added a volume to `volumesInUse` in the meantime.
      const change = { metadata: { resourceVersion: metadata.resourceVersion }, status: { volumesAttached } };
      await client
        .resource(nodeResource)
        .patch(metadata.name, change, { type: 'merge', subresource: 'status' });
    }
  },
  'attachdetach-controller',
);

/**
 * Reports whether this controller can have created the attachment. Other clients may create their own. Only the form
 * of the name counts, because its PersistentVolume may have been deleted, or replaced by one for another disk.
 */
function isManaged({ metadata }: VolumeAttachment): boolean {
  return /^csi-[0-9a-f]{64}$/.test(metadata.name);
}
