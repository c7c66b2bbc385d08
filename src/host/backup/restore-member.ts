/** Creates the data directory of a store member from a snapshot file or from the data directory of etcd. */

import { existsSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';

import { AssertionError } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import type { ClusterConfig } from '../../etcd/membership/cluster.ts';
import { isAmbiguous } from '../../etcd/migration/ambiguous-requests.ts';
import { findEtcdData } from '../../etcd/storage/foreign-data.ts';
import { restoreDataDirectory, type RestoreSource } from '../../etcd/storage/restore.ts';
import { revisionMax } from '../../mvcc/types.ts';
import { LmdbBackends } from '../store/lmdb/lmdb-backend.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { diskError } from '../../platform/os/system-errors.ts';
import { findMemberDirectory, readEtcdDirectory, type EtcdState } from './etcd-directory.ts';
import { readEntries, verifySnapshot } from './snapshot-reader.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';

/** Leaves half of all revisions for later writes. */
const bumpedRevisionMax = Math.ceil(revisionMax / 2);

export interface RestoreMemberOptions {
  readonly directory: string;
  /** Defaults to `wal` in `directory`. */
  readonly walDirectory: string | undefined;
  readonly name: string;
  readonly cluster: ClusterConfig;
  readonly skipHash: boolean;
  /** The amount to add to the revision. If it is above 0, all history is compacted. */
  readonly bumpBy: number;
  /** The log of an imported data directory. Defaults to its `member/wal`. */
  readonly etcdWalDirectory: string | undefined;
}

/**
 * Verifies `source`, and then restores it. `notes` are for the user.
 *
 * @throws UserError, DiskError
 */
export async function restoreMember(
  source: string,
  options: RestoreMemberOptions,
): Promise<{ readonly records: number; readonly notes: readonly string[] }> {
  const { directory, walDirectory, name, cluster, bumpBy } = options;
  const platform = createOsPlatform({ hostname: name });
  if ((await findEtcdData(platform.disk, directory)) !== undefined)
    throw new UserError(`${directory} is a data directory of etcd: specify a new or empty --data-dir`);
  const removeData = requireEmpty('--data-dir', directory);
  const removeLog = walDirectory === undefined ? undefined : requireEmpty('--wal-dir', walDirectory);
  const state = await readSource(source, options);
  const bump = (revision: number): number => {
    if (revision + bumpBy <= bumpedRevisionMax) return revision + bumpBy;
    throw new UserError(
      `invalid --bump-revision "${bumpBy}": the revision must not exceed ${bumpedRevisionMax}`,
    );
  };
  const checkRequest: RestoreSource['checkRequest'] = (logged, { auth, store }) => {
    if (!isAmbiguous(logged, auth, store)) return;
    throw new UserError(
      `cannot import ${source}: its log has a transaction of the user ${JSON.stringify(logged.auth?.username ?? '')} that only some releases of etcd permit, so its outcome is unknown. Start etcd on this directory, stop it with SIGTERM, and import it again`,
    );
  };
  try {
    const { records } = await restoreDataDirectory(
      platform,
      new LmdbBackends(),
      { batches: readEntries(state.snapshot), requests: state.requests, checkRequest },
      { directory, walDirectory, name, cluster, ...(bumpBy > 0 && { bump, marksBump: true }) },
    );
    return { records, notes: notesOn(state) };
  } catch (error) {
    removeLog?.();
    removeData();
    if (!(error instanceof AssertionError)) throw error;
    // The records are valid one by one, but the store rejects their combination.
    throw new UserError(`${source} is corrupt (${error.message}): use another copy`, { cause: error });
  }
}

async function readSource(source: string, options: RestoreMemberOptions): Promise<EtcdState> {
  const member = findMemberDirectory(source);
  if (member !== undefined) return await readEtcdDirectory(member, options.etcdWalDirectory);
  if (existsSync(source) && statSync(source).isDirectory()) {
    throw new UserError(
      `cannot restore ${source}: it is a directory without member/snap/db. Specify a snapshot file or a data directory of etcd`,
    );
  }
  if (options.etcdWalDirectory !== undefined)
    throw new UserError(`--etcd-wal-dir requires a data directory of etcd, but ${source} is not one`);
  const snapshot = await verifySnapshot(source, { skipHash: options.skipHash });
  return { snapshot, requests: [], unconfirmed: 0, torn: false };
}

/** Returns a function that removes what a failed restore has written. @throws UserError, DiskError */
function requireEmpty(flag: string, directory: string): () => void {
  if (!existsSync(directory)) return () => removeTreeSync(directory);
  let names: readonly string[];
  try {
    names = readdirSync(directory);
  } catch (error) {
    throw diskError(error, 'list', directory);
  }
  if (names.length > 0) throw new UserError(`${directory} is not empty: specify a new or empty ${flag}`);
  return () => {
    for (const name of readdirSync(directory)) removeTreeSync(join(directory, name));
  };
}

function notesOn({ snapshot, requests, unconfirmed, torn }: EtcdState): readonly string[] {
  const { members = 0, missingLeases = [], hasHash = true } = snapshot.etcd ?? {};
  const notes = [
    snapshot.trailer !== undefined &&
      "The cluster's keys and join tokens were left out; `drydock snapshot restore` restores them.",
    requests.length > 0 && `Applied ${requests.length} requests from etcd's log that its database lacked.`,
    unconfirmed > 0 &&
      members > 1 &&
      `The log does not show whether the last ${unconfirmed} of them were committed. They were applied, because etcd may have acknowledged them.`,
    torn && "Ignored an incomplete write at the end of etcd's log.",
    !hasHash &&
      members > 1 &&
      `This was one of ${members} members, and another may have later writes. Restore every new member from the same data.`,
    missingLeases.length > 0 &&
      `Some keys have leases that etcd had lost. As in etcd they do not expire, until you revoke these leases: ${missingLeases.map((id) => id.toString(16)).join(' ')}`,
  ];
  return notes.filter((note) => note !== false);
}
