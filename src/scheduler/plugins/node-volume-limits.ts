import { storageClassOf } from '../../api/kinds/volumes.ts';
import type { ClusterObjects } from '../state/cluster-objects.ts';
import { unschedulable, type Plugin } from '../framework.ts';
import type { PodView } from '../state/pod-view.ts';

const volumeLimitExceeded = unschedulable('node(s) exceed max volume count');

/** Enforces each CSI driver's volume limit from the node's CSINode (nodevolumelimits/csi.go). */
export const nodeVolumeLimits: Plugin = {
  name: 'NodeVolumeLimits',
  uses: ['claims', 'volumes', 'storageClasses', 'volumeLimits'],
  preFilter(pod, { objects }) {
    const podVolumes = volumesOf(pod, objects);
    if (podVolumes.size === 0) return undefined;
    return {
      filter(node) {
        const limits = objects.volumeLimits.get(node.name);
        if (limits === undefined) return undefined;
        const all = new Map<string, string>();
        for (const other of node.entries.values())
          for (const [volume, driver] of volumesOf(other, objects)) all.set(volume, driver);
        for (const [volume, driver] of podVolumes) {
          // A volume that the node already has needs no room, even if the node is above its limit.
          if (all.has(volume)) continue;
          all.set(volume, driver);
          let count = 0;
          for (const each of all.values()) if (each === driver) count++;
          if (count > (limits[driver] ?? Infinity)) return volumeLimitExceeded;
        }
        return undefined;
      },
    };
  },
  helps: ({ type }) => type !== 'pod-placed' && type !== 'pod-waiting',
};

/**
 * Maps each of the pod's volumes to its driver. A volume that is not provisioned yet is keyed by its claim.
 */
function volumesOf({ claims, shape }: PodView, objects: ClusterObjects): ReadonlyMap<string, string> {
  const drivers = new Map<string, string>();
  for (const name of claims) {
    const key = `${shape.namespace}/${name}`;
    const claim = objects.claims.get(key);
    const csi = objects.volumes.get(claim?.spec.volumeName ?? '')?.spec.csi;
    const provisioner = objects.storageClasses.get(storageClassOf(claim))?.provisioner;
    if (csi !== undefined) drivers.set(`${csi.driver} ${csi.volumeHandle}`, csi.driver);
    else if ((claim?.spec.volumeName ?? '') === '' && provisioner !== undefined)
      drivers.set(key, provisioner);
  }
  return drivers;
}
