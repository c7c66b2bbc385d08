/** This directory manages a member's data directory: the log, the state machine, and offline tools. */

import { assert, must } from '../../base/assert.ts';
import { emptyBytes } from '../../base/bytes.ts';
import { settled } from '../../base/microtask.ts';
import { logFormat } from '../../migrations/store-directory.ts';
import type { Backend, Backends } from '../../mvcc/backend.ts';
import type { DiskLock } from '../../platform/disk.ts';
import { DiskError, replaceMemberRemedy } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { bootstrapSnapshot, emptySnapshot, MemoryStorage } from '../../raft/storage.ts';
import {
  isBehind,
  type Entry,
  type HardState,
  type Index,
  type SnapshotMetadata,
  type Term,
} from '../../raft/types.ts';
import { makeDurableDirectory } from '../../platform/durable-directory.ts';
import { readLog } from '../../wal/stored-log.ts';
import { Wal, type WalRecord } from '../../wal/wal.ts';
import { readApplied, writeApplied } from './applied-state.ts';
import { decode } from './codec.ts';
import { checkIdentity, DataDirectoryError, type DataIdentity } from './data-directory.ts';
import { announceRepair, announceRepaired, planRepair, type DamagePolicy } from './log-damage.ts';
import { currentLogMetadata, decodeLogMetadata, encodeLogMetadata } from './log-format.ts';
import {
  decodeEntry,
  encodeTerm,
  entryRecord,
  hardStateRecord,
  markRecord,
  marksOf,
  recordTypes,
  type LostEntries,
  type StoredHardState,
} from './log-records.ts';
import { LogSummary } from './log-summary.ts';
import { Membership, type ClusterMember } from '../membership/membership.ts';

export function defaultWalDirectory(directory: string): string {
  return `${directory}/wal`;
}

export interface DurableLogOptions {
  readonly directory: string;
  /** Defaults to `defaultWalDirectory`. */
  readonly walDirectory?: string;
  readonly segmentBytes: number;
  readonly identity: DataIdentity;
  /** The initial members, for a new directory of a new cluster. Empty for a member that joins a cluster. */
  readonly initialMembers: readonly ClusterMember[];
  /** Defaults to `reject`. */
  readonly onDamage?: DamagePolicy;
}

/** The state recovered from a data directory at startup. */
export interface OpenedLog {
  readonly log: DurableLog;
  readonly backend: Backend;
  /** The applied index, term and configuration of the backend. */
  readonly applied: SnapshotMetadata;
  /** The size of the torn, unacknowledged write that was truncated from the end of the log. */
  readonly cutBytes: number;
}

/**
 * A member's on-disk state: a write-ahead log of entries and hard states, and the backend with the applied
 * state.
 *
 * The backend always holds the result of applying some prefix of the log. The first backend is `db-0`. A
 * leader's snapshot at index i is received as a new backend, `db-<i>`, and takes effect only once the log has
 * a record of it. A crash in between leaves the member unchanged, and the next start removes the directory.
 */
export class DurableLog {
  /** The retained entries, as Raft reads them. */
  readonly storage: MemoryStorage;
  readonly #platform: Platform;
  readonly #directory: string;
  readonly #wal: Wal;
  readonly #lock: DiskLock;
  /** Identifies the `db-*` directory in use: the index of the snapshot that created it. */
  #backendIndex: number;
  /** Set until the durable log has the entries again that a damaged write has lost. */
  #lost: LostEntries | undefined;
  /** Caches the encoded term, which prefixes every entry record of that term. */
  #head: { readonly term: Term; readonly bytes: Uint8Array } = {
    term: 0 as Term,
    bytes: encodeTerm(0 as Term),
  };

  /**
   * Returns the identity stored in the directory, or undefined if it has no log yet.
   *
   * @throws DataDirectoryError if the directory is locked; UserError if a newer release wrote it; WalError,
   * DiskError
   */
  static async readIdentity(
    platform: Platform,
    directory: string,
    walDirectory = defaultWalDirectory(directory),
  ): Promise<DataIdentity | undefined> {
    if (!(await Wal.exists(platform.disk, walDirectory))) return undefined;
    if (walDirectory !== defaultWalDirectory(directory) && !(await platform.disk.exists(directory))) {
      throw new DataDirectoryError(
        `${walDirectory} has a write-ahead log, but the data directory ${directory} is missing: check --data-dir and --wal-dir, or move the log away and ${replaceMemberRemedy}`,
      );
    }
    // A log that a running member is writing to can look damaged.
    const lock = await lockDirectories(platform, directory, walDirectory);
    try {
      const metadata = await Wal.readMetadata(platform.disk, walDirectory);
      return metadata && decodeLogMetadata(metadata, directory).identity;
    } finally {
      await lock.release();
    }
  }

  /**
   * Opens the directory, creating it if necessary.
   *
   * @throws DataDirectoryError, WalError, DiskError
   */
  static async open(platform: Platform, backends: Backends, options: DurableLogOptions): Promise<OpenedLog> {
    const { disk, clock } = platform;
    const { directory, walDirectory = defaultWalDirectory(directory), identity, segmentBytes } = options;
    const walOptions = { segmentBytes, headerType: recordTypes.hardState, faults: platform.faults };
    await makeDurableDirectory(disk, directory);
    const lock = await lockDirectories(platform, directory, walDirectory);
    try {
      if (!(await Wal.exists(disk, walDirectory))) {
        await rejectBackendWithoutLog(platform, directory, walDirectory);
        const wal = await Wal.create(disk, walDirectory, {
          ...walOptions,
          persist: { clock, summary: new LogSummary() },
          metadata: encodeLogMetadata(identity),
        });
        return { ...(await DurableLog.#initialize(platform, backends, options, wal, lock)), cutBytes: 0 };
      }
      const stored = await readLog(disk, walDirectory, (metadata) => currentLogMetadata(metadata, directory));
      checkIdentity(directory, decodeLogMetadata(stored.metadata, directory).identity, identity);
      const summary = LogSummary.of(stored);
      const { onDamage = 'reject' } = options;
      const repair = await planRepair(stored, summary, {
        directory,
        isWalSeparate: walDirectory !== defaultWalDirectory(directory),
        self: identity.memberId,
        policy: onDamage,
        readApplied: (index) => readAppliedOf(platform, backends, backendDirectory(directory, index)),
      });
      const persist = { clock, summary };
      const { wal, cutBytes } = await Wal.resume(disk, stored, { ...walOptions, persist }, repair.records);
      if (repair.outcome === 'awaited' || repair.outcome === 'accepted')
        await wal.changeMetadata(encodeLogMetadata(identity, logFormat.version));
      const records = repair.records.length === 0 ? stored.records : stored.records.concat(repair.records);
      announceRepair(platform, repair);
      // Without records, the first start crashed before the member contacted anyone, so it is initialized
      // again.
      const opened =
        records.length === 0
          ? await DurableLog.#initialize(platform, backends, options, wal, lock)
          : await DurableLog.#recover(platform, backends, directory, wal, records, lock);
      if (cutBytes > 0) platform.logger.info('truncated torn write at the end of the log', { cutBytes });
      return { ...opened, cutBytes };
    } catch (error) {
      await lock.release();
      throw error;
    }
  }

  /**
   * Creates the first backend with the initial members in it, then writes the first record of an empty log.
   */
  static async #initialize(
    platform: Platform,
    backends: Backends,
    { directory, initialMembers }: DurableLogOptions,
    wal: Wal,
    lock: DiskLock,
  ): Promise<Omit<OpenedLog, 'cutBytes'>> {
    const backend = await createBackend(platform, backends, backendDirectory(directory, 0));
    const start =
      initialMembers.length === 0
        ? emptySnapshot
        : bootstrapSnapshot({
            ...emptySnapshot.metadata.confState,
            voters: initialMembers.map(({ id }) => id),
          });
    if (initialMembers.length > 0) new Membership(backend).bootstrap(initialMembers);
    writeApplied(backend, start.metadata);
    backend.commit();
    await backend.flush();
    platform.faults.reach('log.begin.before-mark');
    wal.append([markRecord(recordTypes.snapshot, start.metadata, 0)]);
    await wal.sync();
    const log = new DurableLog(platform, directory, wal, lock, new MemoryStorage(start), 0);
    return { log, backend, applied: start.metadata };
  }

  static async #recover(
    platform: Platform,
    backends: Backends,
    directory: string,
    wal: Wal,
    records: readonly WalRecord[],
    lock: DiskLock,
  ): Promise<Omit<OpenedLog, 'cutBytes'>> {
    const backendIndex = must(marksOf(records).at(-1), 'log must start with a snapshot mark').backendIndex;
    const backend = await openBackend(platform, backends, directory, backendIndex);
    const applied = readApplied(backend);
    if (applied === undefined) {
      throw new DataDirectoryError(
        `${backendDirectory(directory, backendIndex)} contains no state although the log refers to it: ${replaceMemberRemedy}`,
      );
    }
    const { start, entries, hardState } = replay(directory, records, applied);
    const storage = new MemoryStorage({ metadata: start, data: emptyBytes });
    storage.append(entries);
    storage.setConfState(applied.confState);
    if (storage.lastIndex() < applied.index) throw gapError(directory, storage.lastIndex(), applied.index);
    // The stored commit index may lag, because it is not synced on its own. Everything applied was committed.
    const commit = Math.max(hardState?.commit ?? 0, applied.index) as Index;
    if (commit > storage.lastIndex()) throw gapError(directory, storage.lastIndex(), commit);
    if (hardState !== undefined) storage.setHardState({ ...hardState, commit });
    const log = new DurableLog(platform, directory, wal, lock, storage, backendIndex);
    if (hardState?.lost !== undefined && log.#endsBefore(hardState.lost)) log.#lost = hardState.lost;
    return { log, backend, applied };
  }

  private constructor(
    platform: Platform,
    directory: string,
    wal: Wal,
    lock: DiskLock,
    storage: MemoryStorage,
    backendIndex: number,
  ) {
    this.#backendIndex = backendIndex;
    this.#platform = platform;
    this.#directory = directory;
    this.#wal = wal;
    this.#lock = lock;
    this.storage = storage;
  }

  /** The end that the log had before it was damaged, until it has reached it again. */
  get lost(): LostEntries | undefined {
    return this.#lost;
  }

  #endsBefore(lost: LostEntries): boolean {
    const index = this.storage.lastIndex();
    const term = this.storage.term(index);
    return isBehind({ index, term: must(term.ok ? term.value : undefined) }, lost);
  }

  #hardStateRecord({ term, vote, commit }: HardState): WalRecord {
    return hardStateRecord({ term, vote, commit, ...(this.#lost && { lost: this.#lost }) });
  }

  /** Must be called only when the whole storage is durable. */
  #finishRepair(): void {
    if (this.#lost === undefined || this.#endsBefore(this.#lost)) return;
    this.#lost = undefined;
    announceRepaired(this.#platform, this.storage.lastIndex());
  }

  /** Returns the retained entries from index `from` on. */
  entries(from = 0): readonly Entry[] {
    const start = Math.max(from, this.storage.firstIndex()) as Index;
    const end = (this.storage.lastIndex() + 1) as Index;
    if (start >= end) return [];
    const read = this.storage.entries(start, end, Infinity);
    return must(read.ok ? read.value : undefined, 'storage must be able to read its own range');
  }

  /** Returns `countMax`, or less if that many entries up to index `last` are larger than `bytesMax`. */
  countFitting(last: number, countMax: number, bytesMax: number): number {
    let bytes = 0;
    const excess = this.entries(last - countMax + 1).findLast(
      ({ index, data }) => index <= last && (bytes += data.length) > bytesMax,
    );
    return excess === undefined ? countMax : last - excess.index;
  }

  /**
   * Makes entries and hard state durable atomically, and then visible to Raft. Calls may overlap, and take
   * effect in order. Without `mustSync`, as for a change of only the commit index, this does not wait for the
   * disk.
   *
   * @throws WalError, DiskError; the log is unusable afterwards
   */
  append(entries: readonly Entry[], hardState: HardState | undefined, mustSync: boolean): Promise<void> {
    for (const entry of entries) {
      if (entry.term !== this.#head.term) this.#head = { term: entry.term, bytes: encodeTerm(entry.term) };
      this.#wal.append([entryRecord(entry, this.#head.bytes)]);
    }
    if (hardState !== undefined) this.#wal.append([this.#hardStateRecord(hardState)]);
    if (mustSync) return this.#wal.sync().then(() => this.#updateStorage(entries, hardState));
    this.#updateStorage(entries, hardState);
    return settled;
  }

  #updateStorage(entries: readonly Entry[], hardState: HardState | undefined): void {
    if (entries.length > 0) {
      if (entries[0]!.index <= this.storage.lastIndex()) this.#platform.faults.reach('raft.suffix-replaced');
      this.storage.append(entries);
      this.#finishRepair();
    }
    if (hardState !== undefined) this.storage.setHardState(hardState);
  }

  /**
   * Restarts the log at a leader's snapshot, whose backend must already be durable.
   *
   * @throws WalError, DiskError
   */
  async install(metadata: SnapshotMetadata, hardState: HardState | undefined): Promise<void> {
    const records = [markRecord(recordTypes.installedSnapshot, metadata, metadata.index)];
    if (hardState !== undefined) records.push(this.#hardStateRecord(hardState));
    const { faults } = this.#platform;
    faults.reach('log.install.before-mark');
    this.#wal.append(records);
    await this.#wal.sync();
    faults.reach('log.install.before-release');
    this.#backendIndex = metadata.index;
    this.storage.applySnapshot({ metadata, data: emptyBytes });
    this.#finishRepair();
    if (hardState !== undefined) this.storage.setHardState(hardState);
    await this.#wal.release(metadata.index);
    faults.reach('log.install.before-cleanup');
    await removeOtherBackends(this.#platform, this.#directory, metadata.index);
  }

  /**
   * Discards the log up to `entriesKept` entries before `metadata.index`. The backend must be durable up to
   * that index.
   *
   * @throws WalError, DiskError
   */
  async compact(metadata: SnapshotMetadata, entriesKept: number): Promise<void> {
    this.storage.createSnapshot(metadata.index, metadata.confState, emptyBytes);
    const { faults } = this.#platform;
    const kept = faults.rare('log.keep-nothing') ? 0 : entriesKept;
    const compactIndex = Math.max(0, metadata.index - kept) as Index;
    if (compactIndex < this.storage.firstIndex()) return;
    this.storage.compact(compactIndex);
    const term = this.storage.term(compactIndex);
    // Records where the retained entries start, because recovery needs the term of the entry before them.
    const start = { ...metadata, index: compactIndex, term: must(term.ok ? term.value : undefined) };
    faults.reach('log.compact.before-mark');
    this.#wal.append([markRecord(recordTypes.snapshot, start, this.#backendIndex)]);
    await this.#wal.sync();
    faults.reach('log.compact.before-release');
    await this.#wal.release(compactIndex);
  }

  /** Makes the next write start a new segment, so that `compact` can remove the current one. */
  requestNewSegment(): void {
    this.#wal.requestNewSegment();
  }

  /** The index up to which `compact` must discard the log to leave one segment. Undefined if there is one. */
  get lastIndexOfOlderSegments(): number | undefined {
    return this.#wal.lastIndexOfOlderSegments;
  }

  /** Opens an empty backend to receive the snapshot at `index`. @throws DiskError */
  async openReceiving(backends: Backends, index: number): Promise<Backend> {
    assert(index > this.#backendIndex, 'a snapshot must not overwrite the backend in use');
    return await createBackend(this.#platform, backends, backendDirectory(this.#directory, index));
  }

  async close(): Promise<void> {
    await this.#wal.close();
    await this.#lock.release();
  }
}

export function backendDirectory(directory: string, index: number): string {
  return `${directory}/db-${index.toString(16)}`;
}

/** Creates an empty backend in a directory whose entry survives a power loss. */
async function createBackend(platform: Platform, backends: Backends, path: string): Promise<Backend> {
  await platform.disk.removeTree(path);
  await makeDurableDirectory(platform.disk, path);
  return await backends.open(path);
}

async function openBackend(
  platform: Platform,
  backends: Backends,
  directory: string,
  index: number,
): Promise<Backend> {
  const path = backendDirectory(directory, index);
  if (!(await platform.disk.exists(path))) {
    throw new DataDirectoryError(`${path} is missing: restore the original, or ${replaceMemberRemedy}`);
  }
  await removeOtherBackends(platform, directory, index);
  return await backends.open(path);
}

/** Reads the applied state of a backend, and changes nothing. */
async function readAppliedOf(
  { disk }: Platform,
  backends: Backends,
  path: string,
): Promise<SnapshotMetadata | undefined> {
  if (!(await disk.exists(path))) return undefined;
  const backend = await backends.open(path);
  try {
    return readApplied(backend);
  } finally {
    await backend.close();
  }
}

/** Removes the backends of snapshots that were never installed or have been replaced. */
async function removeOtherBackends(platform: Platform, directory: string, index: number): Promise<void> {
  const keep = `db-${index.toString(16)}`;
  for (const name of await platform.disk.list(directory)) {
    if (name.startsWith('db-') && name !== keep) await platform.disk.removeTree(`${directory}/${name}`);
  }
}

/** Locks the data directory, and also the log's directory if it is a separate one, which is then created. */
async function lockDirectories(
  platform: Platform,
  directory: string,
  walDirectory: string,
): Promise<DiskLock> {
  const dataLock = await lockDirectory(platform, directory);
  if (walDirectory === directory || walDirectory === defaultWalDirectory(directory)) return dataLock;
  try {
    await makeDurableDirectory(platform.disk, walDirectory);
    const walLock = await lockDirectory(platform, walDirectory);
    return { release: () => walLock.release().finally(() => dataLock.release()) };
  } catch (error) {
    await dataLock.release();
    throw error;
  }
}

async function lockDirectory(platform: Platform, directory: string): Promise<DiskLock> {
  try {
    return await platform.disk.lock(directory);
  } catch (error) {
    if (!(error instanceof DiskError) || error.code !== 'ELOCKED') throw error;
    throw new DataDirectoryError(error.message, { cause: error });
  }
}

/**
 * Rejects a directory that has a backend but no log. Files were removed, and a fresh start would lose
 * acknowledged writes.
 */
async function rejectBackendWithoutLog(
  platform: Platform,
  directory: string,
  walDirectory: string,
): Promise<void> {
  const names = await platform.disk.list(directory);
  if (!names.some((name) => name.startsWith('db-'))) return;
  throw new DataDirectoryError(
    `${directory} has a backend but no write-ahead log: restore the original ${walDirectory}, or set --wal-dir to the log's directory, or ${replaceMemberRemedy}`,
  );
}

/**
 * Returns the latest hard state and the entries after `start`, which is the last mark at or below the applied
 * index. This includes applied entries, which are retained for slow followers.
 */
function replay(
  directory: string,
  records: readonly WalRecord[],
  applied: SnapshotMetadata,
): {
  readonly start: SnapshotMetadata;
  readonly entries: readonly Entry[];
  readonly hardState: StoredHardState | undefined;
} {
  const start = marksOf(records).findLast(({ index }) => index <= applied.index);
  if (start === undefined) {
    throw new DataDirectoryError(
      `${directory} has a log that starts after the applied index ${applied.index}: ${replaceMemberRemedy}`,
    );
  }
  let entries: Entry[] = [];
  let hardState: StoredHardState | undefined;
  for (const record of records) {
    switch (record.type) {
      case recordTypes.entry:
      case recordTypes.confChange: {
        const entry = decodeEntry(record);
        // An entry overwrites all entries from its index on, even if it is itself at or before `start`.
        const at = Math.max(0, entry.index - start.index - 1);
        if (at > entries.length) throw gapError(directory, start.index + entries.length, entry.index);
        entries.length = at;
        if (entry.index > start.index) entries.push(entry);
        break;
      }
      case recordTypes.hardState:
        hardState = decode<StoredHardState>(record.payload);
        break;
      case recordTypes.snapshot:
        break;
      case recordTypes.installedSnapshot:
        // A leader's snapshot replaces the log, because earlier entries may conflict with it.
        entries = [];
        break;
      default:
        throw new DataDirectoryError(
          `${directory} has a log record of unknown type ${record.type}: it was written by another version of drydock`,
        );
    }
  }
  return { start, entries, hardState };
}

function gapError(directory: string, last: number, next: number): DataDirectoryError {
  return new DataDirectoryError(
    `${directory} has no log between index ${last} and ${next}: it is damaged; ${replaceMemberRemedy}`,
  );
}
