/**
 * The disk under a container's claim, which is its node's. Each request reads, writes and syncs once, so the faults of
 * that disk delay or fail it. A sound disk takes no time.
 */

import { mapOf } from '../../../src/api/formats/json.ts';
import type { Container, Pod } from '../../../src/api/types/pod.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import type { HostDisk } from '../../engine/disk/host-disk.ts';
import type { Bottleneck } from './capacity.ts';

const operations = ['read', 'write', 'sync'] as const;

/** Returns the name of the first claim that a container mounts for writing. */
export function claimOf(pod: Pod, container: Container): string | undefined {
  return writtenClaimsOf(pod, container)[0];
}

/** Returns the names of the claims that a container mounts for writing. */
export function writtenClaimsOf(
  { metadata, spec }: Pod,
  { volumeMounts = [] }: Container,
): readonly string[] {
  return volumeMounts
    .map(({ name, readOnly }) => {
      const volume = readOnly === true ? undefined : spec.volumes?.find((one) => one.name === name);
      return volume?.['ephemeral']
        ? `${metadata.name}-${name}`
        : mapOf(volume?.['persistentVolumeClaim'])['claimName'];
    })
    .filter((claim) => typeof claim === 'string');
}

export function isSlow({ faults }: HostDisk, nowMillis: number): boolean {
  return (
    faults.stalledUntilMillis > nowMillis ||
    faults.slowReadMillis + faults.slowWriteMillis + faults.slowSyncMillis > 0
  );
}

export function mayFail({ faults }: HostDisk): boolean {
  const probability =
    faults.readErrorProbability + faults.writeErrorProbability + faults.syncErrorProbability;
  return probability + faults.failReads + faults.failWrites + faults.failSyncs > 0;
}

export function requestMillis(disk: HostDisk, nowMillis: number): number {
  if (!isSlow(disk, nowMillis)) return 0;
  const times = operations.map((kind) => disk.millis(kind));
  // The operations wait for the end of a stall only once.
  return disk.faults.stalledUntilMillis > nowMillis ? Math.max(...times) : times.reduce((a, b) => a + b);
}

export function failsRequest(disk: HostDisk): boolean {
  try {
    if (mayFail(disk)) for (const kind of operations) disk.maybeFail(kind, 'volume');
    return false;
  } catch (error) {
    if (error instanceof DiskError) return true;
    throw error;
  }
}

export function fullBottleneck(claim: string): Bottleneck {
  return {
    clause: `the volume of its claim ${claim} was full`,
    remedy: 'expand the claim, or store less on it',
  };
}

export function diskBottleneck(claim: string, problem: 'was slow' | 'returned errors'): Bottleneck {
  return {
    clause: `the disk under its claim ${claim} ${problem}`,
    remedy: 'fail over to a replica with another disk',
  };
}
