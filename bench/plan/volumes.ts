/** Reads what a plan needs to know about the volumes of a dump. */

import type { ClusterDump } from '../../sim/manifests/dumps/cluster-dump.ts';
import { claimsOf, isAccessibleFrom } from '../../src/api/storage/binding.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../src/api/types/storage.ts';

/** Returns the volumes to which the claims of a pod are bound. */
export function volumesOf(pod: Pod, dump: ClusterDump): readonly PersistentVolume[] {
  return claimsOf(pod).flatMap((name) => {
    const claim = dump.find<PersistentVolumeClaim>('PersistentVolumeClaim', name, pod.metadata.namespace);
    return dump.find<PersistentVolume>('PersistentVolume', claim?.spec.volumeName) ?? [];
  });
}

/** Returns the volumes that a claim has or had, and so may hold data. */
export function claimedVolumes(dump: ClusterDump): readonly PersistentVolume[] {
  const bound = new Set(
    dump.list<PersistentVolumeClaim>('PersistentVolumeClaim').map(({ spec }) => spec.volumeName),
  );
  return dump
    .list<PersistentVolume>('PersistentVolume')
    .filter(({ metadata, spec }) => spec.claimRef !== undefined || bound.has(metadata.name));
}

/** Reports whether a volume's source, such as an NFS server or an iSCSI portal, has an address of the node. */
export function isServedBy(node: Node, source: unknown): boolean {
  if (typeof source === 'string')
    return node.status?.addresses?.some(({ address }) => source.split(/[:,/]/).includes(address)) === true;
  return typeof source === 'object' && Object.values(source ?? {}).some((value) => isServedBy(node, value));
}

/** A CSI driver of local disks gives its volumes an affinity that has the name of their node. */
export function isStoredOn({ metadata: { name, labels = {} } }: Node, volume: PersistentVolume): boolean {
  const { local, hostPath, nodeAffinity } = volume.spec;
  const namesNode = nodeAffinity?.required?.nodeSelectorTerms
    .flatMap(({ matchExpressions = [], matchFields = [] }) => [...matchExpressions, ...matchFields])
    .some(({ values = [] }) => values.includes(name) || values.includes(labels['kubernetes.io/hostname']!));
  if (namesNode === undefined) return false;
  return (namesNode || (local ?? hostPath) !== undefined) && isAccessibleFrom({ name, labels }, volume);
}
