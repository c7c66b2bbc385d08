/**
 * The persist record states how far the log has been durable. It distinguishes a damaged last frame from a torn one, as in
 * "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018).
 *
 * It has a file of its own, so that a damaged sector of the log cannot destroy it, and so that a sync of the log does
 * not have to write it. It survives the end of the process at once, and a power loss after its own sync. An outdated
 * or missing record is still true.
 */

import type { Clock, Timer } from '../platform/clock.ts';
import type { Disk, DiskFile } from '../platform/disk.ts';
import { assert } from '../base/assert.ts';
import { emptyBytes } from '../base/bytes.ts';
import { decodeFrame, FrameEncoder } from './frame.ts';

export interface PersistRecord {
  /** Every frame up to offset `end` of this segment has been synced. */
  readonly segment: number;
  readonly end: number;
  /** A copy of the segment's metadata. It is stored empty if it would fill more than half of a slot. */
  readonly metadata: Uint8Array;
  /** What the log's owner must know about these frames if they become unreadable. */
  readonly summary: Uint8Array;
}

/** The newest record of a file, and its number in the sequence of writes. */
export interface StoredPersistRecord extends PersistRecord {
  readonly sequence: number;
  readonly slot: number;
}

/** The longest time from a write of the record to the start of its sync, unless an earlier sync is in progress. */
const syncDelayMillis = 200;
/** One slot is durable, one may be in a sync, and one receives writes. A power loss can tear only the last two. */
const slotCount = 3;
const slotBytes = 4096;

export function persistRecordPath(directory: string): string {
  return `${directory}/persist-record`;
}

/** Returns the newest intact record, or undefined if there is none. Rejects with a DiskError. */
export async function readPersistRecord(
  disk: Disk,
  directory: string,
): Promise<StoredPersistRecord | undefined> {
  const path = persistRecordPath(directory);
  if (!(await disk.exists(path))) return undefined;
  await using file = await disk.open(path, 'read');
  return decodePersistRecord(await file.read(0, slotCount * slotBytes));
}

/** Returns the newest intact record in the contents of a file. */
function decodePersistRecord(bytes: Uint8Array): StoredPersistRecord | undefined {
  let newest: StoredPersistRecord | undefined;
  for (let slot = 0; slot < slotCount; slot++) {
    const [metadata, summary, sequence] = decodeFrame(bytes, slot * slotBytes)?.records ?? [];
    if (metadata === undefined || summary === undefined || sequence === undefined) continue;
    if (sequence.index <= (newest?.sequence ?? 0)) continue;
    newest = {
      segment: metadata.index,
      end: summary.index,
      metadata: metadata.payload,
      summary: summary.payload,
      sequence: sequence.index,
      slot,
    };
  }
  return newest;
}

/** Writes the persist record, and syncs it in the background. */
export class PersistRecordFile {
  readonly #file: DiskFile;
  readonly #clock: Clock;
  readonly #encoder = new FrameEncoder();
  #slot: number;
  #sequence: number;
  #writing: Promise<void> = Promise.resolve();
  /** The latest sync. If one has failed, all later ones fail too. */
  #syncing: Promise<void> = Promise.resolve();
  /** Whether a sync is waiting for the one in progress. */
  #isSyncQueued = false;
  /** Set while a write is not covered by a sync. */
  #timer: Timer | undefined;
  #failure: { readonly error: unknown } | undefined;

  private constructor(file: DiskFile, clock: Clock, stored: StoredPersistRecord | undefined) {
    this.#file = file;
    this.#clock = clock;
    this.#slot = ((stored?.slot ?? 0) + 1) % slotCount;
    this.#sequence = stored?.sequence ?? 0;
  }

  /**
   * Opens the file, whose newest record is `stored`. Without one, it creates the file again, and the caller must sync
   * the directory. Rejects with a DiskError.
   */
  static async open(
    disk: Disk,
    directory: string,
    clock: Clock,
    stored: StoredPersistRecord | undefined,
  ): Promise<PersistRecordFile> {
    const path = persistRecordPath(directory);
    if (stored === undefined && (await disk.exists(path))) await disk.remove(path);
    const file = await disk.open(path, stored === undefined ? 'create' : 'update');
    // All slots are allocated now, so that a full disk cannot fail a later write.
    if (stored === undefined) await file.write(0, new Uint8Array(slotCount * slotBytes));
    // The previous process may have left its newest slot unsynced, and the next write reuses an older one.
    await file.sync();
    return new PersistRecordFile(file, clock, stored);
  }

  /** Writes `record` to the page cache. Calls must not overlap. Rejects with a DiskError, also that of a sync. */
  write({ segment, end, metadata, summary }: PersistRecord): Promise<void> {
    if (this.#failure !== undefined) return Promise.reject(this.#failure.error);
    const records = [
      { type: 0, index: segment, payload: metadata.length > slotBytes / 2 ? emptyBytes : metadata },
      { type: 0, index: end, payload: summary },
      { type: 0, index: ++this.#sequence, payload: emptyBytes },
    ];
    const offset = this.#slot * slotBytes;
    const { bytes } = this.#encoder.encode(records, offset, 0);
    assert(bytes.length <= slotBytes, 'a persist record must fit into its slot');
    // The next write reports a failure of this sync.
    this.#timer ??= this.#clock.setTimer(syncDelayMillis, () => void this.sync().catch(() => {}));
    return (this.#writing = this.#file.write(offset, bytes));
  }

  /** Makes the newest record durable. Rejects with a DiskError. */
  sync(): Promise<void> {
    if (this.#timer !== undefined && !this.#isSyncQueued) {
      this.#isSyncQueued = true;
      this.#syncing = this.#syncAfter(this.#syncing);
    }
    return this.#syncing;
  }

  /** Syncs the record if the disk allows it, and closes the file. */
  async close(): Promise<void> {
    await this.sync().catch(() => {});
    this.#timer?.cancel();
    await this.#file.close();
  }

  async #syncAfter(before: Promise<void>): Promise<void> {
    await before;
    this.#isSyncQueued = false;
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#slot = (this.#slot + 1) % slotCount;
    try {
      await this.#writing;
      await this.#file.sync();
    } catch (error) {
      this.#failure = { error };
      throw error;
    }
  }
}
