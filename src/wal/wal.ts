/**
 * A segmented write-ahead log on platform.Disk.
 *
 * It knows nothing of Raft. A record is a type, an index and bytes, whose meaning is up to the log's owner.
 * That owner is etcd/storage/, which appends entries and hard state and replays them after a crash.
 *
 * Invariants
 * - W1: When `sync` resolves, every record appended before the call survives a power loss.
 * - W2: The records of one sync are recovered all or none, and in append order.
 * - W3: A frame is written only after the previous one is durable. An unreadable frame followed by an intact
 *   one is therefore damage, never a torn write.
 * - W4: Only a torn write is truncated without notice. Damage is reported with the file and the offset, and is
 *   truncated only together with the owner's records of the repair. stored-log.ts distinguishes them.
 * - W5: After a failed write or sync, the log is permanently broken. The kernel may have dropped pages that a
 *   second fsync would report as written.
 * - W6: A segment gets its final name only once its first frame is durable. That frame holds the metadata and
 *   the owner's header record, so removing older segments does not lose them.
 * - W7: Segments are removed oldest first, and each removal is durable before the next, so the rest has no
 *   gap.
 * - W8: Everything that `open` returns is durable, however the writing process ended, because the reader will
 *   rely on it.
 * - W9: The persist record covers only durable frames, and covers a frame before its `sync` resolves.
 */

import { assert, must } from '../base/assert.ts';
import { equalBytes } from '../base/bytes.ts';
import { defineLimit } from '../base/limits.ts';
import type { Clock } from '../platform/clock.ts';
import type { Disk, DiskFile } from '../platform/disk.ts';
import { DiskError } from '../platform/errors.ts';
import { noFaultPoints, type FaultPoints } from '../platform/fault-points.ts';
import { makeDurableDirectory } from '../platform/durable-directory.ts';
import { WalError } from './errors.ts';
import { FrameEncoder, recordBytes, recordTypeMax } from './frame.ts';
import type { WalAppend, WalRecord } from './frame.ts';
import { PersistRecordFile, readPersistRecord } from './persist-record.ts';
import { damaged, metadataType, readSegmentMetadata, segmentNumbers, segmentPath } from './segment.ts';
import { beginSegment, discardSpare, prepareSpare, writeZeros, type SpareSegment } from './spare-segment.ts';
import { metadataCopyOf, readLog, type StoredLog } from './stored-log.ts';

export { WalError } from './errors.ts';
export type { WalAppend, WalRecord } from './frame.ts';

/** What the owner must know about records that become unreadable. The persist record has a copy of it. */
export interface WalSummary {
  /** Called with the records of each sync once they are durable. */
  add(records: readonly WalAppend[]): void;
  /**
   * Called with the records of each sync before they are written. If it returns true, the summary is made durable in
   * parallel with them, so that it never depends on the background sync.
   */
  anticipate(records: readonly WalAppend[]): boolean;
  encode(): Uint8Array;
}

export interface WalOptions {
  /** Makes the log write a persist record. Without one, most damage to the last frame looks like a torn write. */
  readonly persist?: { readonly clock: Clock; readonly summary: WalSummary };
  /**
   * The type of the records that hold state, of which only the newest matters (Raft's hard state). Each new
   * segment starts with the newest durable one, so that releasing segments never loses it.
   */
  readonly headerType?: number;
  /**
   * The size at which a new segment is started. The next segment is preallocated once the current one is half
   * full. Defaults to 64,000,000 bytes, as in etcd.
   */
  readonly segmentBytes?: number;
  /**
   * The step by which a segment that was not preallocated, such as the first after a start, is extended with
   * zeros. Most syncs then change neither the file's size nor its block map, and skip the file system's
   * journal. Defaults to 1 MiB.
   */
  readonly preallocateBytes?: number;
  /**
   * Converts the metadata of a segment that `open` has read, or throws to reject the segment. The files are not
   * converted. If the newest segment's metadata changes, the next sync starts a new segment with it.
   */
  readonly migrate?: (metadata: Uint8Array) => Uint8Array;
  /** The simulator's fault injection points. */
  readonly faults?: FaultPoints;
}

export interface OpenedWal {
  readonly wal: Wal;
  /** The metadata of the newest segment. */
  readonly metadata: Uint8Array;
  /**
   * All records that have not been released, in order. The newest record of `headerType` is repeated at the
   * start of each segment.
   */
  readonly records: readonly WalRecord[];
  /**
   * The number of bytes truncated from the end because a crash tore a write. They were never acknowledged.
   */
  readonly cutBytes: number;
}

/**
 * The limit on appended records that are not yet being written. Exceeding it is a bug: the owner must sync.
 */
export const walPendingBytesMax = 256 * 1024 * 1024;

const segmentBytesDefault = 64_000_000;
const preallocateBytesDefault = defineLimit('wal.preallocate-bytes', 1024 * 1024, [512, 65_536]);

/** The end of the log, where the next frame is written. */
interface Tail {
  readonly file: DiskFile;
  readonly number: number;
  offset: number;
  /** The file's size. It holds zeros from `offset` on. */
  allocated: number;
  crc: number;
  lastIndex: number;
}

/**
 * An append-only log.
 *
 * @example
 * const { wal, records } = await Wal.open(disk, 'member/wal');
 * wal.append([{ type: 1, index: 8, payload }]);
 * await wal.sync();
 */
export class Wal {
  readonly #disk: Disk;
  readonly #directory: string;
  #metadata: Uint8Array;
  readonly #segmentBytes: number;
  readonly #preallocateBytes: number;
  readonly #faults: FaultPoints;
  /** All segments but the newest, oldest first. */
  readonly #older: { readonly number: number; readonly lastIndex: number }[];
  #tail: Tail;
  readonly #headerType: number | undefined;
  /** The newest durable record of the header type. */
  #header: WalAppend | undefined;
  #pending: WalAppend[] = [];
  #pendingBytes = 0;
  /** The sync in progress, and the next one, which all callers share in the meantime. */
  #running: Promise<void> | undefined;
  #waiting: Promise<void> | undefined;
  #releasing: Promise<void> = Promise.resolve();
  readonly #encoder = new FrameEncoder();
  readonly #summary: WalSummary | undefined;
  readonly #persistFile: PersistRecordFile | undefined;
  /**
   * The preallocated next segment. Resolves with undefined on failure, and the segment is then created on
   * demand.
   */
  #spare: Promise<SpareSegment | undefined> | undefined;
  #isCutRequested = false;
  #closed = false;

  private constructor(
    disk: Disk,
    directory: string,
    metadata: Uint8Array,
    older: { readonly number: number; readonly lastIndex: number }[],
    tail: Tail,
    persistFile: PersistRecordFile | undefined,
    options: WalOptions,
  ) {
    this.#summary = options.persist?.summary;
    this.#persistFile = persistFile;
    this.#disk = disk;
    this.#directory = directory;
    this.#metadata = metadata;
    this.#older = older;
    this.#tail = tail;
    this.#headerType = options.headerType;
    this.#segmentBytes = options.segmentBytes ?? segmentBytesDefault;
    this.#preallocateBytes = options.preallocateBytes ?? preallocateBytesDefault.value;
    this.#faults = options.faults ?? noFaultPoints;
  }

  /** Reports whether there is a log to open. A creation that a crash interrupted does not count. */
  static async exists(disk: Disk, directory: string): Promise<boolean> {
    const isPresent = await disk.exists(directory).catch((error: unknown) => {
      // A parent is a file. Creating the log reports that, with the remedy.
      if (error instanceof DiskError && error.code === 'ENOTDIR') return false;
      throw error;
    });
    if (!isPresent) return false;
    return segmentNumbers(await disk.list(directory)).length > 0;
  }

  /**
   * Reads the metadata of the newest segment, or returns undefined if there is no log. Rejects with a WalError
   * `damaged`, or a DiskError.
   */
  static async readMetadata(disk: Disk, directory: string): Promise<Uint8Array | undefined> {
    if (!(await Wal.exists(disk, directory))) return undefined;
    const newest = must(segmentNumbers(await disk.list(directory)).at(-1));
    return await readSegmentMetadata(disk, directory, newest, async () =>
      metadataCopyOf(await readPersistRecord(disk, directory), newest),
    );
  }

  /**
   * Creates an empty log whose segments all start with `metadata`. The log is durable when this resolves.
   * Rejects with a WalError `exists`, or a DiskError.
   */
  static async create(
    disk: Disk,
    directory: string,
    options: WalOptions & { readonly metadata: Uint8Array },
  ): Promise<Wal> {
    if (await Wal.exists(disk, directory)) {
      throw new WalError('exists', directory, `cannot create a log in ${directory}: it already has one`);
    }
    await makeDurableDirectory(disk, directory);
    await removeTemporaries(disk, directory);
    const faults = options.faults ?? noFaultPoints;
    const persistFile =
      options.persist && (await PersistRecordFile.open(disk, directory, options.persist.clock, undefined));
    // The record of a log that was deleted must be gone before the new log exists.
    if (persistFile !== undefined) await disk.syncDirectory(directory);
    const tail = await beginTail(disk, directory, faults, 1, 0, options.metadata, undefined, undefined);
    return new Wal(disk, directory, options.metadata, [], tail, persistFile, options);
  }

  /**
   * Reads the log, truncates a torn write at its end, and opens it for appending. Rejects with a WalError
   * `missing` or `damaged`, or a DiskError.
   */
  static async open(disk: Disk, directory: string, options: WalOptions = {}): Promise<OpenedWal> {
    if (!(await Wal.exists(disk, directory))) {
      throw new WalError('missing', directory, `no log found in ${directory}: check the data directory`);
    }
    const stored = await readLog(disk, directory, options.migrate);
    const { metadata, records, damage } = stored;
    if (damage !== undefined) throw damaged(damage.path, damage.offset, 'a durable write is unreadable');
    return { ...(await Wal.resume(disk, stored, options)), metadata, records };
  }

  /**
   * Truncates a log that was just read after its last readable frame, and opens it for appending. `repair` is appended
   * durably. If the log is damaged, it must hold what the owner needs to remember of that, and the summary must still
   * describe the log as it was. Rejects with a WalError `broken`, or a DiskError.
   */
  static async resume(
    disk: Disk,
    { directory, segments, metadata, isMigrated, records, persisted, damage }: StoredLog,
    options: WalOptions,
    repair: readonly WalAppend[] = [],
  ): Promise<Pick<OpenedWal, 'wal' | 'cutBytes'>> {
    const { persist } = options;
    await removeTemporaries(disk, directory);
    const persistFile = persist && (await PersistRecordFile.open(disk, directory, persist.clock, persisted));
    if (damage !== undefined) {
      assert(persistFile !== undefined && repair.length > 0, 'damage must not be truncated without a repair');
      // Until the repair is durable, this record is the only evidence of the damage.
      const { segment, end } = damage;
      await persistFile.write({ segment, end, metadata, summary: must(persist).summary.encode() });
      await persistFile.sync();
      await disk.syncDirectory(directory);
    }
    const newest = must(segments.at(-1));
    const file = await disk.open(newest.path, 'update');
    const size = await file.size();
    // The truncation is synced before anything is appended, so that no later reader mistakes the remains for
    // records.
    if (newest.torn) await file.truncate(newest.end);
    const { bytes, crc, end } =
      newest.end === 0
        ? encodeFirstFrame(newest.number, newest.previousCrc, metadata, undefined)
        : { ...newest, bytes: newest.lastFrame };
    // The previous process may have been killed before it synced the last frame, or that sync may have
    // failed. The page cache then shows data that is not on disk, possibly in pages marked clean (fsyncgate,
    // 2018). Rewriting the frame makes them dirty again.
    await file.write(end - bytes.length, bytes);
    options.faults?.reach('wal.open.before-sync');
    await file.sync();
    await disk.syncDirectory(directory);
    const { number, lastIndex } = newest;
    const tail = { file, number, offset: end, allocated: newest.torn ? end : size, crc, lastIndex };
    // Retains only the segments' numbers and indexes. Their records go to the caller.
    const older = segments.slice(0, -1).map((each) => ({ number: each.number, lastIndex: each.lastIndex }));
    const wal = new Wal(disk, directory, metadata, older, tail, persistFile, options);
    const header = records.findLast(({ type }) => type === options.headerType);
    // Copies the payload, because it is a view that would retain the whole segment.
    wal.#header = header && { ...header, payload: header.payload.slice() };
    // The repair stays in the damaged segment, because only the newest segment is compared with the record.
    if (repair.length > 0) await wal.#writeFrame(repair);
    // An unchanged record is not written, so that a start which fails later leaves the directory as it was.
    const isCurrent = repair.length === 0 && persisted?.segment === number && persisted.end === end;
    if (!isCurrent) await wal.#writePersistRecord();
    if (damage !== undefined) await persistFile?.sync();
    wal.#isCutRequested = isMigrated;
    return { wal, cutBytes: newest.torn && damage === undefined ? size - newest.end : 0 };
  }

  /** Starts a new segment with `metadata`, unless the log has it already. Call this before the first `append`. */
  async changeMetadata(metadata: Uint8Array): Promise<void> {
    if (equalBytes(metadata, this.#metadata)) return;
    this.#metadata = metadata;
    await this.#cut();
  }

  /** Queues records for the next sync. @throws AssertionError above `walPendingBytesMax` */
  append(records: readonly WalAppend[]): void {
    assert(!this.#closed, 'cannot append to a closed log');
    for (const record of records) {
      checkRecord(record);
      this.#pending.push(record);
      this.#pendingBytes += recordBytes(record);
    }
    assert(this.#pendingBytes <= walPendingBytesMax, 'unsynced records must not exceed walPendingBytesMax');
  }

  /**
   * Resolves when all records appended before the call are durable. Concurrent callers share one write and
   * one fdatasync. After a write or sync has failed, always rejects with a WalError `broken`.
   */
  sync(): Promise<void> {
    if (this.#waiting !== undefined) return this.#waiting;
    if (this.#pending.length === 0) return this.#running ?? Promise.resolve();
    this.#waiting = this.#writeAfter(this.#running);
    return this.#waiting;
  }

  /**
   * Removes the segments whose records all have an index <= `index`, except the newest segment. Rejects with
   * a DiskError, after which the log is still usable and the next call retries.
   */
  release(index: number): Promise<void> {
    const released = this.#releasing.then(() => this.#removeSegments(index));
    // The caller handles a failure. It must not fail later calls.
    this.#releasing = released.catch(() => {});
    return released;
  }

  /** Makes the next sync start a new segment, so that the current one can be released. */
  requestNewSegment(): void {
    this.#isCutRequested = true;
  }

  /** The index up to which `release` removes all segments but the newest. Undefined if there is only one. */
  get lastIndexOfOlderSegments(): number | undefined {
    return this.#older.length === 0 ? undefined : Math.max(...this.#older.map(({ lastIndex }) => lastIndex));
  }

  /** Waits for syncs in progress, then closes the file. Unsynced records are lost. Idempotent. */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    await Promise.allSettled([this.#waiting ?? this.#running, this.#releasing]);
    await this.#tail.file.close();
    await this.#persistFile?.close();
    const spare = await this.#spare;
    if (spare !== undefined) await discardSpare(this.#disk, spare);
  }

  async #writeAfter(before: Promise<void> | undefined): Promise<void> {
    // Always yields once, so that records appended in the meantime share the write. If `before` failed, this
    // sync and every later one fail too (W5).
    await before;
    this.#running = this.#waiting;
    this.#waiting = undefined;
    const records = this.#pending;
    this.#pending = [];
    this.#pendingBytes = 0;
    try {
      const isDue = this.#isCutRequested || this.#tail.offset >= this.#segmentBytes;
      if (isDue || this.#faults.rare('wal.segment-early')) await this.#cut();
      if (this.#summary?.anticipate(records) === true) {
        const copied = this.#writePersistRecord()?.then(() => this.#persistFile?.sync());
        // A failure must not end this sync while the other write still uses its file.
        for (const result of await Promise.allSettled([this.#writeFrame(records), copied]))
          if (result.status === 'rejected') throw result.reason;
      } else await this.#writeFrame(records);
      await this.#writePersistRecord();
    } catch (error) {
      throw brokenError(segmentPath(this.#directory, this.#tail.number), error);
    }
  }

  async #writeFrame(records: readonly WalAppend[]): Promise<void> {
    const tail = this.#tail;
    const frame = this.#encoder.encode(records, tail.offset, tail.crc);
    this.#faults.reach('wal.append.before-write');
    await tail.file.write(tail.offset, frame.bytes);
    if (frame.end >= tail.allocated) await this.#allocateAfter(frame.end);
    this.#faults.reach('wal.append.before-sync');
    await tail.file.sync();
    this.#faults.reach('wal.append.after-sync');
    this.#synced(records, frame);
  }

  #writePersistRecord(): Promise<void> | undefined {
    const { number: segment, offset: end } = this.#tail;
    const metadata = this.#metadata;
    return this.#persistFile?.write({ segment, end, metadata, summary: must(this.#summary).encode() });
  }

  async #allocateAfter(end: number): Promise<void> {
    const allocated = Math.max(end, Math.min(end + this.#preallocateBytes, this.#segmentBytes));
    await writeZeros(this.#tail.file, end, allocated);
    this.#tail.allocated = allocated;
  }

  #synced(records: readonly WalAppend[], frame: { readonly end: number; readonly crc: number }): void {
    const tail = this.#tail;
    tail.offset = frame.end;
    tail.crc = frame.crc;
    this.#summary?.add(records);
    for (const record of records) {
      tail.lastIndex = Math.max(tail.lastIndex, record.index);
      // Updated only after the sync. Otherwise a new segment could start with state that refers to unwritten
      // records.
      if (record.type === this.#headerType) this.#header = record;
    }
    if (tail.offset >= this.#segmentBytes / 2 && !this.#closed && !this.#faults.rare('wal.no-spare')) {
      this.#spare ??= prepareSpare(this.#disk, this.#directory, tail.number + 1, this.#segmentBytes);
    }
  }

  /** Starts a new segment. This runs between two syncs, so the old segment is fully durable. */
  async #cut(): Promise<void> {
    const old = this.#tail;
    this.#isCutRequested = false;
    const spare = await this.#spare;
    this.#spare = undefined;
    this.#tail = await beginTail(
      this.#disk,
      this.#directory,
      this.#faults,
      old.number + 1,
      old.crc,
      this.#metadata,
      this.#header,
      spare,
    );
    this.#faults.reach('wal.cut.after-name');
    this.#older.push({ number: old.number, lastIndex: old.lastIndex });
    await old.file.close();
    await this.#writePersistRecord();
  }

  async #removeSegments(index: number): Promise<void> {
    for (;;) {
      const oldest = this.#older[0];
      if (oldest === undefined || oldest.lastIndex > index) return;
      const path = segmentPath(this.#directory, oldest.number);
      // The file is already gone if only the directory sync failed last time.
      if (await this.#disk.exists(path)) await this.#disk.remove(path);
      this.#faults.reach('wal.release.before-folder-sync');
      await this.#disk.syncDirectory(this.#directory);
      this.#older.shift();
    }
  }
}

async function beginTail(
  disk: Disk,
  directory: string,
  faults: FaultPoints,
  number: number,
  previousCrc: number,
  metadata: Uint8Array,
  header: WalAppend | undefined,
  spare: SpareSegment | undefined,
): Promise<Tail> {
  const { bytes, crc, end } = encodeFirstFrame(number, previousCrc, metadata, header);
  const { file, allocated } = await beginSegment(disk, directory, faults, number, bytes, spare);
  return { file, number, offset: end, allocated, crc, lastIndex: header?.index ?? 0 };
}

function encodeFirstFrame(
  number: number,
  previousCrc: number,
  metadata: Uint8Array,
  header: WalAppend | undefined,
): ReturnType<FrameEncoder['encode']> {
  const records: WalAppend[] = [{ type: metadataType, index: number, payload: metadata }];
  if (header !== undefined) records.push(header);
  return new FrameEncoder().encode(records, 0, previousCrc);
}

function checkRecord(record: WalRecord): void {
  assert(record.type >= 0 && record.type <= recordTypeMax, () => `invalid record type ${record.type}`);
  assert(
    Number.isSafeInteger(record.index) && record.index >= 0,
    () => `invalid record index ${record.index}`,
  );
}

function brokenError(path: string, cause: unknown): WalError {
  const reason = cause instanceof Error ? cause.message : String(cause);
  const message = `the log is broken and accepts no more records: ${reason}; repair the disk and restart this member`;
  return new WalError('broken', path, message, { cause });
}

/** Removes the temporary segment files that a crash left behind. */
async function removeTemporaries(disk: Disk, directory: string): Promise<void> {
  for (const name of await disk.list(directory)) {
    if (name.endsWith('.wal.tmp')) await disk.remove(`${directory}/${name}`);
  }
}
