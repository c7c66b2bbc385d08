/**
 * Reads a stopped member's peers from its log. The backend is not used, because it lags behind the log, and because
 * LMDB can crash on a damaged file, which must not prevent a restore.
 */

import { Membership, type ClusterMember } from '../../etcd/membership/membership.ts';
import { decode } from '../../etcd/storage/codec.ts';
import { defaultWalDirectory } from '../../etcd/storage/durable-log.ts';
import { decodeEntry, recordTypes } from '../../etcd/storage/log-records.ts';
import { MemoryBackend } from '../../mvcc/memory-backend.ts';
import type { Disk } from '../../platform/disk.ts';
import { decodeConfChange } from '../../raft/conf-change.ts';
import type { Entry, HardState, MemberId, SnapshotMetadata } from '../../raft/types.ts';
import { damaged } from '../../wal/segment.ts';
import { readLog } from '../../wal/stored-log.ts';
import { Wal } from '../../wal/wal.ts';

export interface LoggedMembers {
  /** The voters and learners. An addition counts even if it is not committed, and a removal only if it is. */
  readonly ids: ReadonlySet<MemberId>;
  /** The members among them whose addition is still in the log. */
  readonly added: readonly ClusterMember[];
}

/** Changes nothing. Returns undefined if the store in `directory` has an empty log. @throws WalError, DiskError */
export async function readLoggedMembers(disk: Disk, directory: string): Promise<LoggedMembers | undefined> {
  const wal = defaultWalDirectory(directory);
  if (!(await Wal.exists(disk, wal))) return undefined;
  const { records, damage } = await readLog(disk, wal);
  // The unreadable entries may have added a member.
  if (damage !== undefined) throw damaged(damage.path, damage.offset, 'a durable write is unreadable');
  let mark: SnapshotMetadata | undefined;
  let commit = 0;
  let changes: Entry[] = [];
  for (const record of records) {
    const { type, index, payload } = record;
    if (type === recordTypes.hardState) commit = decode<HardState>(payload).commit;
    else if (type === recordTypes.snapshot) mark = decode<SnapshotMetadata>(payload);
    else if (type === recordTypes.installedSnapshot)
      [mark, changes] = [decode<SnapshotMetadata>(payload), []];
    else if (type === recordTypes.entry || type === recordTypes.confChange) {
      // An entry overwrites all entries from its index on.
      while ((changes.at(-1)?.index ?? 0) >= index) changes.pop();
      if (type === recordTypes.confChange) changes.push(decodeEntry(record));
    }
  }
  if (mark === undefined) return undefined;
  const ids = new Set([...mark.confState.voters, ...mark.confState.learners]);
  for (const { index, data } of changes) {
    const { type, member } = decodeConfChange(data);
    if (index <= mark.index) continue;
    if (type !== 'remove') ids.add(member);
    else if (index <= commit) ids.delete(member);
  }
  return { ids, added: addedMembersOf(changes).filter(({ id }) => ids.has(id)) };
}

/** Returns the members that `entries` add, whether or not those entries are committed. */
export function addedMembersOf(entries: readonly Entry[]): readonly ClusterMember[] {
  return entries.flatMap(({ type, data }) => {
    if (type !== 'conf-change') return [];
    const change = decodeConfChange(data);
    const membership = new Membership(new MemoryBackend());
    // An empty membership accepts only additions.
    if (membership.check(change).ok) membership.apply(change);
    return membership.members();
  });
}
