import type { PodSpec } from '../../api/types/pod.ts';

/** A disk that a pod references inline, without a claim. */
export interface Disk {
  /** Identifiers of the disk. Two disks are the same if they share one. */
  readonly names: readonly string[];
  /** Pods can share a disk only if all of them mount it read-only. */
  readonly readOnly: boolean;
}

/** The fields of all supported volume sources. */
interface DiskSource {
  readonly pdName?: string;
  readonly volumeID?: string;
  readonly iqn?: string;
  readonly monitors?: readonly string[];
  readonly pool?: string;
  readonly image?: string;
  readonly readOnly?: boolean;
}

/** Returns a disk's identifiers, by the name of the volume source. */
const namesBySource: Readonly<Record<string, (source: DiskSource) => readonly string[]>> = {
  gcePersistentDisk: ({ pdName = '' }) => [pdName],
  awsElasticBlockStore: ({ volumeID = '' }) => [volumeID],
  iscsi: ({ iqn = '' }) => [iqn],
  // A Ceph cluster has several monitors, and any of them identifies it.
  rbd: ({ monitors = [], pool = 'rbd', image = '' }) =>
    monitors.map((monitor) => `${monitor}/${pool}/${image}`),
};

/**
 * Returns the pod's inline disks that can conflict. EBS volumes cannot be shared even read-only
 * (volume_restrictions.go).
 */
export function disksOf({ volumes = [] }: PodSpec): readonly Disk[] {
  return volumes.flatMap((volume) =>
    Object.entries(namesBySource).flatMap(([field, namesOf]) => {
      const source = volume[field] as DiskSource | undefined;
      if (source === undefined) return [];
      const readOnly = source.readOnly === true && field !== 'awsElasticBlockStore';
      return [{ names: namesOf(source).map((name) => `${field} ${name}`), readOnly }];
    }),
  );
}

/** Reports whether two pods with these disks conflict on one node. */
export function disksConflict(some: readonly Disk[], others: readonly Disk[]): boolean {
  return some.some(({ names, readOnly }) =>
    others.some((other) => !(readOnly && other.readOnly) && other.names.some((name) => names.includes(name))),
  );
}
