/**
 * Decides which pod to stop for disk pressure on a real host. Unlike Kubernetes, it counts local volumes, and spares the
 * pods whose eviction would not help.
 */

import type { DiskSpace } from '../../platform/files.ts';
import { rankForEviction, requestedBytes, type Consumer } from './ranking.ts';

/** An excess below this part of the disk is not a cause of its pressure. */
const negligibleShare = 0.001;

/** The usage of a local volume, or of a pod's ephemeral storage. Amounts are in bytes, also if inodes are short. */
export interface DiskUse extends Consumer {
  /** The increase since the first measurement under this pressure. */
  readonly grown: number;
}

export interface VolumeUse extends DiskUse {
  readonly claimed: number;
}

export interface DiskShortage {
  readonly total: number;
  readonly threshold: number;
  readonly available: number;
  /** How far the volumes of pods that are already stopped exceed their claims. No eviction frees that space. */
  readonly stoppedExcess: number;
}

/** Converts a number of inodes to the bytes that are the same part of the disk, so that claims apply to both. */
export function inodesAsBytes(inodes: number, { totalBytes, totalFiles }: DiskSpace): number {
  return (inodes / totalFiles) * totalBytes;
}

/**
 * Returns the volume that exceeds its claim the most, or else the ephemeral storage that ranks first among those above
 * their requests. If stopped pods account for the shortage, it considers only what still grows or could cause it alone.
 */
export function chooseDiskUser<Volume extends VolumeUse>(
  { total, threshold, available, stoppedExcess }: DiskShortage,
  volumes: readonly Volume[],
  ephemeral: readonly DiskUse[],
): { readonly volume: Volume } | { readonly ephemeral: Consumer } | undefined {
  const negligible = total * negligibleShare;
  const isExplained = stoppedExcess >= threshold - available;
  const isCause = ({ grown }: DiskUse, excess: number): boolean =>
    excess > negligible && (!isExplained || grown > negligible || excess >= threshold);
  const [volume] = volumes
    .filter((each) => isCause(each, each.used - each.claimed))
    .toSorted((a, b) => b.used - b.claimed - (a.used - a.claimed));
  if (volume !== undefined) return { volume };
  const causes = ephemeral.filter((each) =>
    isCause(each, each.used - requestedBytes(each.pod, 'ephemeral-storage')),
  );
  const [first] = rankForEviction(causes, 'ephemeral-storage');
  return first && { ephemeral: first };
}
