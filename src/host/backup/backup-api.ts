/** The paths and responses of a server's endpoints for backups and recovery. RBAC authorizes requests for them. */

import type { ScheduleStatus } from './snapshot-keeper.ts';

/** GET returns a new snapshot. */
export const snapshotPath = '/drydock/snapshot';
/** GET lists the snapshots in the server's directory and bucket. POST adds one, and returns a `SavedSnapshot`. */
export const snapshotsPath = '/drydock/snapshots';
/** GET returns the `BackupStatus`. */
export const backupStatusPath = '/drydock/snapshots/status';
/** GET returns the `Quorum` as this server sees it. It needs no quorum itself. */
export const quorumPath = '/drydock/quorum';
/** POST replaces the server token, and returns `{ token }`. */
export const serverTokenPath = '/drydock/server-token';

export interface SavedSnapshot {
  /** The path on the server, and the URL in the bucket if there is one. */
  readonly locations: readonly string[];
  readonly bytes: number;
}

export interface BackupStatus extends ScheduleStatus {
  readonly server: string;
  /** The public part of the server token. Absent if the cluster has none. */
  readonly serverTokenId?: string;
}
