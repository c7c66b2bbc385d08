import { sha256 } from '@noble/hashes/sha2.js';

import { isPodTerminal } from '../../api/pods/state.ts';
import { claimsOf } from '../../api/storage/binding.ts';
import { equalJson } from '../../api/formats/json.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import type { PersistentVolume, VolumeAttachment } from '../../api/types/storage.ts';
import { encodeUtf8, toHex } from '../../base/bytes.ts';
import {
  csiDrivers,
  nodes as nodeResource,
  persistentVolumeClaims,
  persistentVolumes,
  pods as podResource,
  volumeAttachments,
} from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';

const workers = 5;
/** A claim of a pod that is on a node already may still be on its way into the cache. */
const unboundMillis = 1_000;
const outOfServiceTaint = 'node.kubernetes.io/out-of-service';

/**
 * Asks CSI drivers to attach the volumes of a node's pods to it, and to detach what no pod there needs and its kubelet has unmounted. From
 * a node that is gone, or that somebody says is out of service, all is detached. Works node by node.
 */
export const attachDetach: Controller = reconcilingController(
  'persistentvolume-attach-detach-controller',
  workers,
  ({ client, informers }, queue) => {
    // Clusters without such volumes pay nothing for heartbeats.
    const nodes = enqueueFrom(informers.get(nodeResource), queue, ({ metadata, status = {} }) =>
      [...(status.volumesAttached ?? []), ...(status.volumesInUse ?? [])].length > 0 ? [metadata.name] : [],
    );
    const pods = enqueueFrom(informers.get(podResource), queue, (pod) =>
      pod.spec.nodeName !== undefined && claimsOf(pod).length > 0 ? [pod.spec.nodeName] : [],
    );
    const known = enqueueFrom(informers.get(volumeAttachments), queue, ({ spec }) => [spec.nodeName]);
    const claims = informers.get(persistentVolumeClaims).lister;
    const volumes = informers.get(persistentVolumes).lister;
    const drivers = informers.get(csiDrivers).lister;

    /** By the attachment's name. */
    const neededOn = (nodeName: string): ReadonlyMap<string, VolumeAttachment['spec']> => {
      const needed = new Map<string, VolumeAttachment['spec']>();
      for (const pod of pods.list()) {
        if (pod.spec.nodeName !== nodeName || isPodTerminal(pod)) continue;
        for (const name of claimsOf(pod)) {
          const claim = claims.get(`${pod.metadata.namespace ?? ''}/${name}`);
          const volume = volumes.get(claim?.spec.volumeName ?? '');
          if (volume === undefined) queue.addAfter(nodeName, unboundMillis);
          const csi = volume?.spec.csi;
          if (volume === undefined || csi === undefined) continue;
          if (drivers.get(csi.driver)?.spec.attachRequired === false) continue;
          const source = { persistentVolumeName: volume.metadata.name };
          needed.set(attachmentName(csi, nodeName), { attacher: csi.driver, nodeName, source });
        }
      }
      return needed;
    };

    /** Whether this controller would have created the attachment. Other clients may create their own. */
    const isManaged = ({ metadata, spec }: VolumeAttachment): boolean => {
      const volume = volumes.get(spec.source.persistentVolumeName ?? '');
      // A volume can be deleted before it is detached. Then only the form of the name identifies its attachment.
      if (volume === undefined) return /^csi-[0-9a-f]{64}$/.test(metadata.name);
      const { csi } = volume.spec;
      return csi !== undefined && metadata.name === attachmentName(csi, spec.nodeName);
    };

    return async (nodeName) => {
      const node = nodes.get(nodeName);
      const isOut =
        node === undefined || (node.spec.taints ?? []).some(({ key }) => key === outOfServiceTaint);
      const needed = isOut ? new Map<string, VolumeAttachment['spec']>() : neededOn(nodeName);
      const existing = known.list().filter((each) => each.spec.nodeName === nodeName && isManaged(each));
      const volumeOf = ({ spec }: VolumeAttachment): string | undefined =>
        volumeName(volumes.get(spec.source.persistentVolumeName ?? ''));
      const inUse = new Set(isOut ? [] : (node.status?.volumesInUse ?? []));
      const stays = (each: VolumeAttachment): boolean =>
        needed.has(each.metadata.name) || inUse.has(volumeOf(each) ?? '');
      const attached = existing.filter((each) => stays(each) && each.status?.attached === true);
      // Before anything is detached: the kubelet mounts only what is named there.
      if (node !== undefined)
        await tell(
          node,
          attached.flatMap((each) => volumeOf(each) ?? []),
        );
      const resource = client.resource(volumeAttachments);
      for (const { metadata } of existing.filter((each) => !stays(each))) {
        if (metadata.deletionTimestamp !== undefined) continue;
        try {
          await resource.delete(metadata.name, { uid: metadata.uid });
        } catch (error) {
          if (!isApiError(error, 'NotFound')) throw error;
        }
      }
      for (const [name, spec] of needed) {
        if (existing.some(({ metadata }) => metadata.name === name)) continue;
        try {
          const type = { apiVersion: 'storage.k8s.io/v1', kind: 'VolumeAttachment' };
          await resource.create({ ...type, metadata: { name }, spec });
        } catch (error) {
          if (!isApiError(error, 'AlreadyExists')) throw error;
        }
      }
    };

    async function tell({ metadata, status }: Node, names: readonly string[]): Promise<void> {
      const volumesAttached = names.map((name) => ({ name, devicePath: '' }));
      if (equalJson(volumesAttached, status?.volumesAttached ?? [])) return;
      const change = { metadata: { uid: metadata.uid }, status: { volumesAttached } };
      await client
        .resource(nodeResource)
        .patch(metadata.name, change, { type: 'merge', subresource: 'status' });
    }
  },
  'attachdetach-controller',
);

/** As CSI's own tools know it (csi_attacher.go): one for each volume and node. */
function attachmentName(csi: NonNullable<PersistentVolume['spec']['csi']>, nodeName: string): string {
  return `csi-${toHex(sha256(encodeUtf8(`${csi.volumeHandle}${csi.driver}${nodeName}`)))}`;
}

/** As kubelets name it. */
function volumeName(volume: PersistentVolume | undefined): string | undefined {
  const csi = volume?.spec.csi;
  return csi && `kubernetes.io/csi/${csi.driver}^${csi.volumeHandle}`;
}
