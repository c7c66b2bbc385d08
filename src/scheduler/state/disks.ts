import type { PodSpec } from '../../api/types/pod.ts';

/** A disk that a pod names itself, without a claim. */
export interface Disk {
  /** Two disks are the same one when they share one of these. */
  readonly names: readonly string[];
  /** Several pods may have it, as long as none of them writes. */
  readonly readOnly: boolean;
}

/** What a volume may say of a disk, whatever kind it is. */
interface DiskSource {
  readonly pdName?: string;
  readonly volumeID?: string;
  readonly iqn?: string;
  readonly monitors?: readonly string[];
  readonly pool?: string;
  readonly image?: string;
  readonly readOnly?: boolean;
}

/** By the volume's field, how its disk is known. */
const namesBySource: Readonly<Record<string, (source: DiskSource) => readonly string[]>> = {
  gcePersistentDisk: ({ pdName = '' }) => [pdName],
  awsElasticBlockStore: ({ volumeID = '' }) => [volumeID],
  iscsi: ({ iqn = '' }) => [iqn],
  // A cluster has several monitors: whoever names one of them means it.
  rbd: ({ monitors = [], pool = 'rbd', image = '' }) =>
    monitors.map((monitor) => `${monitor}/${pool}/${image}`),
};

/** Of disks that can be on one node only; EBS lets nobody share one, not even to read (volume_restrictions.go). */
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

/** Whether two pods with these disks are in each other's way on one node. */
export function areInConflict(some: readonly Disk[], others: readonly Disk[]): boolean {
  return some.some(({ names, readOnly }) =>
    others.some((other) => !(readOnly && other.readOnly) && other.names.some((name) => names.includes(name))),
  );
}
