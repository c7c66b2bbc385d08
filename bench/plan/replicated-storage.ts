/** Finds the nodes on which a storage system in the cluster may keep replicas of volumes. No volume names them. */

import type { Node } from '../../src/api/types/node.ts';
import type { PersistentVolume } from '../../src/api/types/storage.ts';
import { isRemote } from '../../src/scheduler/state/placement-fields.ts';
import type { Inventory } from './inventory.ts';
import { nameOf } from './nodes.ts';
import { claimedVolumes, isStoredOn } from './volumes.ts';

/** The name of each system's CSI drivers, and of its pods that store data. */
const systems: readonly (readonly [driver: RegExp, pod: RegExp])[] = [
  [/longhorn/, /^(longhorn-manager|instance-manager)-/],
  [/\.csi\.ceph\.com$/, /ceph-(osd|mon)-/],
  [/mayastor/, /io-engine-/],
  [/linstor/, /^linstor-satellite/],
  [/portworx/, /^(portworx|px)-/],
];

/** The drivers of clouds, hypervisors and appliances, whose data is on no node. */
const externalDrivers = [
  /\.(aws|oraclecloud|alibabacloud|digitalocean|linode|scaleway|vultr|vmware|nutanix)\.com$/,
  /^(disk|file|blob)\.csi\.azure\.com$/,
  /\.(gke\.io|openstack\.org|hetzner\.cloud|netapp\.io)$/,
];

interface StorageDoubt {
  readonly node: Node;
  readonly vouch: string;
  readonly reason: string;
}

export function findStorageDoubts({ dump, nodes }: Inventory): readonly StorageDoubt[] {
  const storingNodes = (driver: string, volumes: readonly PersistentVolume[]): readonly Node[] => {
    const [, name] = systems.find(([pattern]) => pattern.test(driver)) ?? [];
    if (name !== undefined) {
      const pods = dump.pods.filter(({ metadata }) => name.test(metadata.name));
      const names = new Set(pods.map(({ spec }) => spec.nodeName));
      return nodes.filter((node) => names.has(nameOf(node)));
    }
    if (externalDrivers.some((pattern) => pattern.test(driver))) return [];
    // Any other driver may use every node, unless each of its volumes names its server or its node.
    const isLocated = (volume: PersistentVolume): boolean =>
      isRemote(volume.spec) || nodes.some((node) => isStoredOn(node, volume));
    return volumes.every(isLocated) ? [] : nodes;
  };
  const byDriver = Map.groupBy(claimedVolumes(dump), ({ spec }) => spec.csi?.driver);
  return [...byDriver].flatMap(([driver, volumes]) =>
    (driver === undefined ? [] : storingNodes(driver, volumes)).map((node) => ({
      node,
      vouch: `spec.csi.driver=${driver}`,
      reason: `it may store replicas of the volumes of ${driver}`,
    })),
  );
}
