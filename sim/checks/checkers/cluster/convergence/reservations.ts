import { attachmentName } from '../../../../../src/api/storage/attachment-name.ts';
import type { PersistentVolume } from '../../../../../src/api/types/storage.ts';
import type { ClusterState } from '../../../../cluster/cluster-state.ts';

/** Returns when the last reservation of one of the volumes for a node other than `node` ends, if there was one. */
export function reservedUntilMillis(
  volumes: readonly PersistentVolume[],
  node: string | undefined,
  state: ClusterState,
): number | undefined {
  const ends = [...state.failedWrites.reservations]
    .filter(([, reservation]) => reservation.node !== node)
    .filter(([name, one]) => volumes.some(({ spec }) => attachmentName(spec.csi!, one.node) === name))
    .map(([, { untilMillis }]) => untilMillis);
  return ends.length === 0 ? undefined : Math.max(...ends);
}
