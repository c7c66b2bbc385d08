/** Finds the nodes on which a storage system in the cluster may keep replicas of volumes. No volume names them. */

import type { ClusterDump } from '../../../sim/manifests/dumps/cluster-dump.ts';
import { claimedVolumes } from '../volumes.ts';

/** The name of each system's CSI drivers, and of its pods that store data. */
const systems: readonly (readonly [driver: RegExp, pod: RegExp])[] = [
  [/longhorn/, /^(longhorn-manager|instance-manager)-/],
  [/\.csi\.ceph\.com$/, /ceph-(osd|mon)-/],
  [/mayastor/, /io-engine-/],
  [/linstor/, /^linstor-satellite/],
  [/portworx/, /^(portworx|px)-/],
];

/** Returns the driver of the volumes that each such node may store, by the node's name. */
export function findStorageNodes(dump: ClusterDump): ReadonlyMap<string | undefined, string> {
  const drivers = new Set(claimedVolumes(dump).flatMap(({ spec }) => spec.csi?.driver ?? []));
  return new Map(
    [...drivers].flatMap((driver) => {
      const [, name] = systems.find(([pattern]) => pattern.test(driver)) ?? [];
      const pods = dump.pods.filter(({ metadata }) => name?.test(metadata.name));
      return pods.map(({ spec }) => [spec.nodeName, driver] as const);
    }),
  );
}
