import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';

import type { Member } from '../../etcd/member/member.ts';
import type { ClusterMember } from '../../etcd/membership/membership.ts';
import { readSnapshotFile } from '../../etcd/storage/snapshot-file.ts';
import type { MemberId } from '../../raft/types.ts';

/** What a server asks of its store member besides what API servers ask: who is in the cluster, and a copy of everything. All reject with an EtcdError. */
export interface StoreAdministration {
  members(): Promise<readonly ClusterMember[]>;
  /** Announces a member that is about to join, as a learner. */
  add(peerUrl: string, user: string): Promise<ClusterMember>;
  remove(id: MemberId): Promise<void>;
  /** Gives a learner that has caught up its vote. */
  promote(id: MemberId): Promise<void>;
  /** Writes what `etcdctl snapshot save` would. */
  saveSnapshot(path: string): Promise<void>;
}

export const administrationMethods = [
  'members',
  'add',
  'remove',
  'promote',
  'saveSnapshot',
] as const satisfies readonly (keyof StoreAdministration)[];

const blobBytes = 1024 * 1024;

/** Of the member in this thread. */
export function administrationOf(member: Member): StoreAdministration {
  return {
    async members() {
      await member.linearizableRead();
      return member.members();
    },
    add: (peerUrl, user) => member.memberAdd([peerUrl], true, user),
    remove: (id) => member.memberRemove(id),
    promote: (id) => member.memberPromote(id),
    async saveSnapshot(path) {
      const view = member.view();
      const file = await open(path, 'w', 0o600);
      try {
        const hash = createHash('sha256');
        const { blobs } = readSnapshotFile(view, blobBytes);
        // Each write is a turn of the event loop: heartbeats go on.
        for (let blob = blobs.next(); blob.done !== true; blob = blobs.next()) {
          hash.update(blob.value);
          await file.write(blob.value);
        }
        await file.write(hash.digest());
        await file.sync();
      } finally {
        await file.close();
        view.close();
      }
    },
  };
}
