import { disksConflict } from '../state/disks.ts';
import { unschedulable, type Plugin } from '../framework.ts';
import type { PodView } from '../state/pod-view.ts';

const inUse = unschedulable(
  'node has pod using PersistentVolumeClaim with the same name and ReadWriteOncePod access mode',
);
const noDisk = unschedulable('node(s) had no available disk');

/**
 * Enforces ReadWriteOncePod claims, and allows a writable inline disk for one pod per node
 * (volume_restrictions.go).
 */
export const volumeRestrictions: Plugin = {
  name: 'VolumeRestrictions',
  reads: 'resources',
  uses: ['claims'],
  filter({ disks }, node) {
    if (disks.length === 0) return undefined;
    for (const { shape } of node.entries.values()) if (disksConflict(disks, shape.disks)) return noDisk;
    return undefined;
  },
  preFilter(pod, { nodes, objects }) {
    const { namespace } = pod.shape;
    const exclusiveClaims = pod.claims.filter((name) =>
      objects.claims.get(`${namespace}/${name}`)?.spec.accessModes?.includes('ReadWriteOncePod'),
    );
    if (exclusiveClaims.length === 0) return undefined;
    const usesExclusiveClaim = ({ uid, shape, claims }: PodView): boolean =>
      uid !== pod.uid &&
      shape.namespace === namespace &&
      claims.some((name) => exclusiveClaims.includes(name));
    let users = 0;
    for (const node of nodes)
      for (const other of node.entries.values()) if (usesExclusiveClaim(other)) users++;
    return {
      filter: () => (users > 0 ? inUse : undefined),
      podMoved(other, _node, by) {
        if (usesExclusiveClaim(other)) users += by;
      },
    };
  },
  helps(event, { namespace, disks }) {
    switch (event.type) {
      case 'pod-left': {
        const { shape, claims } = event.pod;
        // Claims are namespaced, but disks are not. kube-scheduler does not requeue pods of other namespaces
        // here, so they wait for minutes; drydock does.
        return disksConflict(disks, shape.disks) || (shape.namespace === namespace && claims.length > 0);
      }
      case 'node-changed':
        return disks.length > 0;
      case 'object-changed':
        return event.kind === 'claims';
      default:
        return false;
    }
  },
};
