import { sha256 } from '@noble/hashes/sha2.js';

import { equalBytes } from '../../../src/base/bytes.ts';
import { UserError } from '../../../src/base/user-error.ts';
import {
  addToDirectory,
  catchUpForSnapshot,
  writeSnapshotFile,
} from '../../../src/cluster/backup/save-snapshot.ts';
import { formatSnapshotName } from '../../../src/cluster/backup/snapshot-names.ts';
import { membershipOf } from '../../../src/cluster/server/store.ts';
import type { Member } from '../../../src/etcd/member/member.ts';
import { hashBytes, readSnapshotBody } from '../../../src/etcd/storage/snapshot-file.ts';
import {
  loadEntries,
  SnapshotParser,
  type SnapshotEntry,
} from '../../../src/etcd/storage/snapshot-parser.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';
import { Store } from '../../../src/mvcc/store.ts';
import { EtcdError } from '../../../src/etcd/errors.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import type { Host } from '../../engine/host.ts';
import type { FactSink } from '../observations.ts';
import { contentsOf, type StoreContents } from './backup-facts.ts';

const directory = '/var/lib/drydock/snapshots';
/** Small, so that the store changes while a snapshot is written. */
const blobBytes = 1000;

export interface Backup {
  readonly batches: readonly (readonly SnapshotEntry[])[];
  readonly contents: StoreContents;
}

/** Saves snapshots on servers, and retains a copy of the latest one. */
export class Backups {
  latest: Backup | undefined;
  readonly #busy = new Set<Member>();
  #count = 0;

  /** Saves a snapshot, unless the member is already saving one. Failures are logged. */
  async save(host: Host, member: Member, facts: FactSink): Promise<void> {
    if (this.#busy.has(member)) return;
    this.#busy.add(member);
    const { platform } = host;
    const name = {
      kind: 'scheduled',
      server: host.name,
      cluster: '00000000',
      timeMillis: ++this.#count * 1000,
    } as const;
    const path = `${directory}/${formatSnapshotName(name)}`;
    facts.emit({ type: 'backup-started', path });
    try {
      await addToDirectory(platform.disk, directory, name, async (part) => {
        await catchUpForSnapshot(platform, membershipOf(member), false);
        const view = member.view();
        try {
          await writeSnapshotFile(platform.disk, part, readSnapshotBody(view, blobBytes), sha256.create());
        } finally {
          view.close();
        }
        return host.disk.fileSystem.sizeOf(part);
      });
    } catch (error) {
      if (!(error instanceof UserError || error instanceof DiskError || error instanceof EtcdError))
        throw error;
      return platform.logger.warn('failed to save a snapshot', { problem: error.message });
    } finally {
      this.#busy.delete(member);
    }
    const backup = readDurable(host, path);
    if (typeof backup !== 'string') this.latest = backup;
    facts.emit({
      type: 'backup-saved',
      path,
      durable: typeof backup === 'string' ? backup : backup.contents,
    });
  }
}

/** Returns what a power loss would leave of a snapshot, or why that is unusable. */
function readDurable(host: Host, path: string): Backup | string {
  const inode = host.disk.fileSystem.copy().lookUp(path);
  if (inode?.type !== 'file') return 'missing';
  const file = inode.read(0, inode.sizeBytes);
  const content = file.subarray(0, -hashBytes);
  if (!equalBytes(sha256(content), file.subarray(-hashBytes))) return 'incomplete';
  const parser = new SnapshotParser();
  const batches = [];
  for (let at = 0; at < content.length; at += blobBytes)
    batches.push(parser.push(content.subarray(at, at + blobBytes)));
  parser.finish();
  const backend = new MemoryBackend();
  loadEntries(batches.flat(), backend);
  return { batches, contents: contentsOf(new Store(backend)) };
}
