import { createHash } from 'node:crypto';
import { open } from 'node:fs/promises';

import type { MetricFamily } from '../../base/metrics-text.ts';
import type { Metrics } from '../../base/metrics.ts';
import type { Member } from '../../etcd/member/member.ts';
import { readSnapshotFile } from '../../etcd/storage/snapshot-file.ts';
import { membershipOf, type StoreMembership } from '../../cluster/server/store.ts';

/** The calls that a server makes to its store thread, apart from etcd requests. All reject with an EtcdError. */
export interface StoreAdministration extends StoreMembership {
  collectMetrics(): Promise<readonly MetricFamily[]>;
  /** Writes a snapshot in the format of `etcdctl snapshot save`. */
  saveSnapshot(path: string): Promise<void>;
  /** Removes compacted data from the member's files. */
  purge(): Promise<void>;
}

export const administrationMethods = [
  'members',
  'add',
  'remove',
  'promote',
  'isVoter',
  'collectMetrics',
  'saveSnapshot',
  'purge',
] as const satisfies readonly (keyof StoreAdministration)[];

const blobBytes = 1024 * 1024;

/** Implements StoreAdministration for a member that runs in this thread. */
export function administrationOf(member: Member, metrics: Metrics): StoreAdministration {
  return {
    ...membershipOf(member),
    collectMetrics: () => Promise.resolve(metrics.collect()),
    purge: () => member.purge(),
    async saveSnapshot(path) {
      const view = member.view();
      const file = await open(path, 'w', 0o600);
      try {
        const hash = createHash('sha256');
        const { blobs } = readSnapshotFile(view, blobBytes);
        // Each write yields to the event loop, so heartbeats continue.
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
