/**
 * The production implementation of mvcc's Backend, on LMDB. docs/design/storage.md explains the choice.
 *
 * Records are packed into blocks, each of which is one LMDB value (see lmdb-block.ts). The heap holds
 * only each block's first revision, and contents are read from LMDB's pages. Data that is not durable yet is
 * held in memory and read from there: the uncommitted step, the tail of records that are not in a block yet,
 * and the blocks that are being written. LMDB writes transactions on its own thread. A large step is packed
 * into blocks while it grows, so that neither its commit nor its write does work per record.
 *
 * LmdbBackends is the only entry point. A directory is open in at most one backend and one process.
 *
 * Invariants (B2 and B3 are those of the Backend interface in mvcc):
 * - L1: an LMDB transaction contains whole steps, in order, and only one is in flight. This gives B2.
 * - L2: blocks are immutable. A deletion creates a new block with the same or a later first revision, so open
 *   views are unaffected. This gives B3.
 * - L3: a block's bytes leave the heap only after its transaction is durable (synced, not just visible) and
 *   the read transaction has been renewed.
 * - L4: blocks are ordered and do not overlap.
 */

import { renameSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';

import type { Transaction } from 'lmdb';

import { assert, must } from '../../../base/assert.ts';
import {
  backendFormat,
  checkBackendVersions,
  storeDirectoryFormat,
  successionName,
  usualVersions,
} from '../../../migrations/store-directory.ts';
import type {
  Backend,
  Backends,
  BackendView,
  NamedValue,
  VisitInPlace,
  VisitRecord,
} from '../../../mvcc/backend.ts';
import { recordKeyBytes } from '../../../mvcc/memory-backend.ts';

import type { DiskLock } from '../../../platform/disk.ts';
import { DiskError } from '../../../platform/errors.ts';
import { Block, blockPosition, scanBlocks, withViews } from './lmdb-block-list.ts';
import { BlockReader, encodeBlocks } from './lmdb-block.ts';
import type { RevisionRecord } from './lmdb-block.ts';
import {
  checkRoom,
  commitReason,
  copyEnvironment,
  copyFile,
  corruptionError,
  dataFile,
  openEnvironment,
  removeCopy,
  type Counts,
  type Environment,
} from './lmdb-environment.ts';
import { LmdbValues, type ValueChanges } from './lmdb-values.ts';
import { LmdbView } from './lmdb-view.ts';
import { OsDisk } from '../../../platform/os/disk/os-disk.ts';

export interface LmdbBackendOptions {
  /** The longest delay before committed data is written to disk. etcd uses 100 ms. */
  readonly commitMillis?: number;
}

const commitMillisDefault = 100;
/** A write also starts once this many operations (as in etcd) or bytes are pending. */
const commitOperationsMax = 10_000;
const commitBytesMax = 2 * 1024 * 1024;
/** Blocks with deleted records are repacked once there are this many, which takes about 1 ms. */
const editedBlocksMax = 256;
/** They stay in memory until then, and a block is as large as its largest record. */
const editedBytesMax = 4 * 1024 * 1024;
/** The tail is packed into blocks at this size, so that its records die young and are cheap to collect. */
const tailRecordsMax = 1024;
/** Above this many pending bytes, `drained` makes the caller wait. */
const pendingBytesMax = 32 * 1024 * 1024;
/**
 * A write also starts once this many named values wait, and above it `drained` makes the caller wait. They are
 * not packed, so submitting each one costs as much as a block.
 */
const waitingValuesMax = 2000;

/** The layout of the LMDB environment. Each transaction stores the version in `counts`. */
const versions = { format: backendFormat.version, directoryFormat: usualVersions.storeDirectory };

/** A record that is not in a block yet. */
interface TailRecord extends RevisionRecord {
  deleted: boolean;
}

/** A block to write in the next transaction, or to delete if `bytes` is undefined. */
interface BlockWrite {
  readonly block: Block;
  readonly bytes: Uint8Array | undefined;
}

/** Opens LMDB environments, each in its own directory. */
export class LmdbBackends implements Backends {
  readonly #options: LmdbBackendOptions;

  constructor(options: LmdbBackendOptions = {}) {
    this.#options = options;
  }

  async open(directory: string): Promise<LmdbBackend> {
    const disk = new OsDisk();
    await disk.makeDirectory(directory);
    const lock = await disk.lock(directory);
    try {
      const environment = await openEnvironment(directory);
      try {
        const backend = new LmdbBackend(directory, environment, lock, this.#options);
        // LMDB syncs its file, but not the directory entries of new files.
        await disk.syncDirectory(directory);
        await disk.syncDirectory(`${directory}/..`);
        return backend;
      } catch (error) {
        await environment.root.close();
        throw error;
      }
    } catch (error) {
      await lock.release();
      throw error;
    }
  }
}

export class LmdbBackend implements Backend {
  readonly failed: Promise<Error>;
  onDurable?: (millis: number) => void;
  readonly #directory: string;
  #environment: Environment;
  readonly #lock: DiskLock;
  readonly #commitMillis: number;
  readonly #failure = Promise.withResolvers<Error>();
  #error: Error | undefined;

  /** All blocks, sorted by first revision. Each view has a copy. */
  #blocks: Block[] = [];
  /** The records after the last block. The first `#tailCommitted` belong to committed steps. */
  #tail: TailRecord[] = [];
  #tailCommitted = 0;
  readonly #values = new LmdbValues(
    () => ({ table: this.#environment.values }),
    () => [this.#writingValues, this.#valueWrites, this.#stepValues],
  );
  /**
   * The changes of the current, uncommitted step. Each step gets new maps, because everything that is put into a
   * long-lived one reaches V8's old generation (base/renewed-map.ts).
   */
  #stepDeletes = new Map<number, Set<number>>();
  #stepValues = new Map<string, Uint8Array | undefined>();
  /** The blocks that hold only records of this step. They are the last of `#blocks`. */
  readonly #stepBlocks: BlockWrite[] = [];
  #stepOperations = 0;
  #stepBytes = 0;

  /** Changes that are committed but not yet packed into blocks. */
  #openOperations = 0;
  #openBytes = 0;
  #edited = new Set<Block>();
  #editedBytes = 0;
  /** Writes that are ready but not yet submitted to LMDB. */
  #blockWrites: BlockWrite[] = [];
  #valueWrites = new Map<string, Uint8Array | undefined>();
  #waitingBytes = 0;
  /** Writes that were submitted to LMDB and are not durable yet. */
  #writing: readonly BlockWrite[] = [];
  #writingValues: ValueChanges = new Map();
  #writingBytes = 0;
  #isWriting = false;
  /** Resolves when the last transaction has ended. */
  #transaction: Promise<void> = Promise.resolve();
  /** The number of committed steps and of durable steps. */
  #finished = 0;
  #durable = 0;
  #flushes: { readonly step: number; readonly done: PromiseWithResolvers<void> }[] = [];
  #drained: PromiseWithResolvers<void> | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;

  /** The most recently read block, cached because scans and deletions are sequential. */
  #last: { readonly block: Block; readonly reader: BlockReader } | undefined;

  /** The totals as of the last commit. */
  #counts: Counts = { ...versions, records: 0, liveBytes: 0 };
  #transient: { readonly from: Uint8Array; readonly reader: BlockReader } | undefined;
  #liveBytes = 0;
  #recordCount = 0;
  #fileBytes = 0;
  /** The open views, each with a promise that resolves when it is closed. */
  readonly #views = new Map<BackendView, Promise<void>>();
  #rewriting: Promise<void> | undefined;
  /** The rewrite that starts after the current one, for callers that need later deletions included. */
  #nextRewrite: Promise<void> | undefined;
  /** While the file is being copied, no transaction starts. */
  #isCopying = false;
  #lastMain = -1;
  #lastSub = -1;
  #closing: Promise<void> | undefined;

  constructor(directory: string, environment: Environment, lock: DiskLock, options: LmdbBackendOptions) {
    this.failed = this.#failure.promise;
    this.#directory = directory;
    this.#environment = environment;
    this.#lock = lock;
    this.#commitMillis = options.commitMillis ?? commitMillisDefault;
    this.#load();
  }

  get liveBytes(): number {
    return this.#liveBytes;
  }

  get fileBytes(): number {
    return this.#fileBytes;
  }

  get recordCount(): number {
    return this.#recordCount;
  }

  /** The size of the committed data that is not durable yet. */
  get pendingBytes(): number {
    return this.#openBytes + this.#waitingBytes + this.#writingBytes;
  }

  /**
   * Resolves once the pending writes are within their limits, usually immediately. This applies backpressure
   * to a caller that outruns the disk.
   */
  drained(): Promise<void> {
    if (this.#isDrained() || this.#error !== undefined) return Promise.resolve();
    this.#drained ??= Promise.withResolvers<void>();
    return this.#drained.promise;
  }

  get(main: number, sub: number): Uint8Array | undefined {
    if (this.#isStepDeleted(main, sub)) return undefined;
    const inTail = this.#tailPosition(main, sub);
    const found = this.#tail[inTail];
    if (found !== undefined && found.main === main && found.sub === sub) {
      return found.deleted ? undefined : found.record;
    }
    // All blocks precede the tail.
    if (inTail > 0) return undefined;
    const block = this.#blocks[blockPosition(this.#blocks, main, sub)];
    if (block === undefined) return undefined;
    const reader = this.#transientReader(block, false);
    const i = reader.find(main, sub);
    if (i === undefined || block.dead?.[i] === 1) return undefined;
    return reader.copy(i);
  }

  scan(fromMain: number, endMain: number, visit: VisitRecord, fromSub = 0): void {
    this.#scan((block) => this.#reader(block), fromMain, fromSub, endMain, withViews(visit));
  }

  scanInPlace(fromMain: number, fromSub: number, visit: VisitInPlace): void {
    this.#scan((block) => this.#transientReader(block, true), fromMain, fromSub, Infinity, visit);
  }

  value(name: string): Uint8Array | undefined {
    return this.#values.get(name);
  }

  values(prefix: string): Iterable<NamedValue> {
    return this.#values.list(prefix);
  }

  put(main: number, sub: number, record: Uint8Array): void {
    assert(
      main > this.#lastMain || (main === this.#lastMain && sub > this.#lastSub),
      () => `revisions must increase: got ${main}.${sub} after ${this.#lastMain}.${this.#lastSub}`,
    );
    this.#lastMain = main;
    this.#lastSub = sub;
    this.#tail.push({ main, sub, record, deleted: false });
    const bytes = record.length + recordKeyBytes;
    this.#liveBytes += bytes;
    this.#recordCount++;
    this.#stepBytes += bytes;
    this.#stepOperations++;
    if (this.#tail.length - this.#tailCommitted >= tailRecordsMax) this.#packStep();
  }

  delete(main: number, sub: number): void {
    const length = this.#recordLength(main, sub);
    assert(length !== undefined, () => `no record at ${main}.${sub}`);
    this.#stepDeletes.getOrInsertComputed(main, () => new Set()).add(sub);
    this.#liveBytes -= length + recordKeyBytes;
    this.#recordCount--;
    this.#stepOperations++;
  }

  setValue(name: string, value: Uint8Array | undefined): void {
    const old = this.value(name);
    if (old !== undefined) this.#liveBytes -= name.length + old.length;
    if (value !== undefined) {
      this.#liveBytes += name.length + value.length;
      this.#stepBytes += name.length + value.length;
    }
    this.#stepValues.set(name, value);
    this.#stepOperations++;
  }

  commit(): void {
    if (this.#stepOperations === 0) return;
    assert(this.#closing === undefined, 'commit to a closed backend');
    this.#openOperations += this.#stepOperations;
    this.#openBytes += this.#stepBytes;
    this.#stepOperations = 0;
    this.#stepBytes = 0;
    this.#finished++;
    if (this.#stepBlocks.length > 0) this.#blockWrites = this.#blockWrites.concat(this.#stepBlocks.splice(0));
    this.#tailCommitted = this.#tail.length;
    for (const [main, subs] of this.#stepDeletes) for (const sub of subs) this.#markDeleted(main, sub);
    if (this.#stepDeletes.size > 0) this.#stepDeletes = new Map();
    for (const [name, value] of this.#stepValues) this.#valueWrites.set(name, value);
    this.#stepValues = new Map();
    const directoryFormat =
      this.value(successionName) === undefined ? versions.directoryFormat : storeDirectoryFormat.version;
    this.#counts = { ...versions, directoryFormat, records: this.#recordCount, liveBytes: this.#liveBytes };
    const mustRepack = this.#edited.size >= editedBlocksMax || this.#editedBytes >= editedBytesMax;
    if (mustRepack || this.#tailCommitted >= tailRecordsMax) this.#seal();
    if (this.#isDue()) this.#write();
    else this.#timer ??= setTimeout(() => this.#onCommitTimer(), this.#commitMillis);
  }

  flush(): Promise<void> {
    if (this.#error !== undefined) return Promise.reject(this.#error);
    if (this.#durable === this.#finished) return Promise.resolve();
    const done = Promise.withResolvers<void>();
    this.#flushes.push({ step: this.#finished, done });
    this.#write();
    return done.promise;
  }

  view(): BackendView {
    this.#seal();
    const pending = new Map<Block, Uint8Array>();
    for (const { block, bytes } of [...this.#writing, ...this.#blockWrites]) {
      if (bytes !== undefined) pending.set(block, bytes);
    }
    // Move to the latest durable state, which contains every block that is not pending.
    const environment = this.#environment;
    environment.root.resetReadTxn();
    const closed = Promise.withResolvers<void>();
    const view: LmdbView = new LmdbView(
      this.#blocks.slice(0, this.#blocks.length - this.#stepBlocks.length),
      pending,
      { table: environment.values, pending: [this.#writingValues, new Map(this.#valueWrites)] },
      environment.root.useReadTransaction(),
      (block, transaction) => this.#readBlock(block, transaction, environment),
      () => {
        this.#views.delete(view);
        closed.resolve();
      },
    );
    this.#views.set(view, closed.promise);
    return view;
  }

  rewrite(): Promise<void> {
    if (this.#rewriting === undefined) {
      this.#rewriting = this.#rewrite().finally(() => {
        this.#rewriting = undefined;
      });
      return this.#rewriting;
    }
    const startNext = (): Promise<void> => {
      this.#nextRewrite = undefined;
      return this.rewrite();
    };
    this.#nextRewrite ??= this.#rewriting.then(startNext, startNext);
    return this.#nextRewrite;
  }

  async #rewrite(): Promise<void> {
    await this.flush();
    // The file system frees the old file when its last descriptor is closed, which takes long for a large
    // file. This descriptor is closed last, on another thread. The rewrite also works without it.
    const oldFile = await open(`${this.#directory}/${dataFile}`).catch(() => undefined);
    try {
      const old = this.#environment;
      if (!(await this.#switchToCopy())) return;
      await Promise.all(this.#views.values());
      await old.root.close();
    } finally {
      await oldFile?.close();
    }
    if (this.#error !== undefined) throw this.#error;
  }

  /**
   * Reads continue from the old file during the copy, and commits wait in memory. Returns false if the
   * backend was closed first.
   */
  async #switchToCopy(): Promise<boolean> {
    const isClosing = (): boolean => this.#closing !== undefined;
    this.#isCopying = true;
    try {
      await this.#transaction;
      const copy = isClosing()
        ? undefined
        : await copyEnvironment(this.#directory, this.#environment, isClosing);
      if (copy !== undefined) await this.#replaceFile(copy);
      return copy !== undefined;
    } finally {
      this.#isCopying = false;
      this.#write();
    }
  }

  /** Both files have the same durable state, so a crash may leave either. The copy stays open. */
  async #replaceFile(copy: Environment): Promise<void> {
    const path = `${this.#directory}/${dataFile}`;
    this.#environment = copy;
    try {
      renameSync(`${this.#directory}/${copyFile}`, path);
      removeCopy(this.#directory);
      await new OsDisk().syncDirectory(this.#directory);
      this.#fileBytes = statSync(path).size;
    } catch (error) {
      this.#fail(error);
    }
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    try {
      await this.flush();
    } catch {
      // The error was already reported through `failed`.
    }
    clearTimeout(this.#timer);
    // Close the views first, so that LMDB does not unmap pages that are being read.
    for (const view of this.#views.keys()) view.close();
    // The caller of `rewrite` receives its error.
    await this.#rewriting?.catch(() => {});
    await this.#environment.root.close();
    await this.#lock.release();
  }

  /** Loads the block keys, but not the block contents. @throws DiskError, UserError */
  #load(): void {
    const counts = this.#environment.root.get('counts');
    checkBackendVersions(counts ?? versions, this.#directory);
    this.#counts = counts ?? this.#counts;
    this.#liveBytes = this.#counts.liveBytes;
    this.#recordCount = this.#counts.records;
    this.#fileBytes = statSync(`${this.#directory}/${dataFile}`).size;
    for (const key of this.#environment.blocks.getKeys()) {
      this.#blocks.push(new Block(key.readUInt32BE(0) * 2 ** 32 + key.readUInt32BE(4), key.readUInt32BE(8)));
    }
    const last = this.#blocks.at(-1);
    if (last === undefined) return;
    const reader = this.#reader(last);
    this.#lastMain = reader.main(reader.count - 1);
    this.#lastSub = reader.sub(reader.count - 1);
  }

  #scan(
    readerOf: (block: Block) => BlockReader,
    fromMain: number,
    fromSub: number,
    endMain: number,
    visit: VisitInPlace,
  ): void {
    const checked: VisitInPlace =
      this.#stepDeletes.size === 0
        ? visit
        : (main, sub, bytes, start, end) =>
            this.#isStepDeleted(main, sub) || visit(main, sub, bytes, start, end);
    if (!scanBlocks(this.#blocks, readerOf, fromMain, fromSub, endMain, checked)) return;
    for (let i = this.#tailPosition(fromMain, fromSub); i < this.#tail.length; i++) {
      const { main, sub, record, deleted } = this.#tail[i]!;
      if (main >= endMain) return;
      if (!deleted && checked(main, sub, record, 0, record.length) === false) return;
    }
  }

  #isStepDeleted(main: number, sub: number): boolean {
    return this.#stepDeletes.size > 0 && this.#stepDeletes.get(main)?.has(sub) === true;
  }

  /** Returns the position of the first tail record at or after the revision. */
  #tailPosition(main: number, sub: number): number {
    const tail = this.#tail;
    let low = 0;
    let high = tail.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const at = tail[middle]!;
      if (at.main < main || (at.main === main && at.sub < sub)) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the length of a record that is being deleted, or undefined if there is no such record. */
  #recordLength(main: number, sub: number): number | undefined {
    if (this.#isStepDeleted(main, sub)) return undefined;
    const found = this.#tail[this.#tailPosition(main, sub)];
    if (found !== undefined && found.main === main && found.sub === sub) {
      return found.deleted ? undefined : found.record.length;
    }
    const block = this.#blocks[blockPosition(this.#blocks, main, sub)];
    if (block === undefined) return undefined;
    const reader = this.#reader(block);
    // The block is about to be marked and repacked, which need not read and verify it again.
    block.bytes ??= reader.bytes;
    const i = reader.find(main, sub);
    return i === undefined || block.dead?.[i] === 1 ? undefined : reader.recordLength(i);
  }

  #markDeleted(main: number, sub: number): void {
    const found = this.#tail[this.#tailPosition(main, sub)];
    if (found !== undefined && found.main === main && found.sub === sub) {
      found.deleted = true;
      return;
    }
    const position = blockPosition(this.#blocks, main, sub);
    let block = must(this.#blocks[position]);
    const reader = this.#reader(block);
    if (block.dead === undefined) {
      // Copy on write, so that open views keep the old block. They do not use its bytes.
      block.bytes = undefined;
      block = new Block(block.main, block.sub, reader.bytes);
      block.dead = new Uint8Array(reader.count);
      this.#blocks[position] = block;
      this.#last = { block, reader };
      this.#edited.add(block);
      this.#editedBytes += reader.bytes.length;
    }
    block.dead[must(reader.find(main, sub))] = 1;
    block.deadCount++;
  }

  /** Packs the tail, including the records of the current step, whose blocks wait for its commit. */
  #packStep(): void {
    this.#seal();
    this.#pack(this.#tail, this.#blocks, this.#stepBlocks);
    this.#tail = [];
  }

  /** Packs the changes of committed steps into blocks. */
  #seal(): void {
    if (this.#edited.size > 0) this.#sealEdited();
    if (this.#tailCommitted > 0) {
      const live = this.#tail.slice(0, this.#tailCommitted).filter(({ deleted }) => !deleted);
      this.#pack(live, this.#blocks, this.#blockWrites);
      this.#tail = this.#tail.slice(this.#tailCommitted);
      this.#tailCommitted = 0;
    }
    this.#waitingBytes += this.#openBytes;
    this.#openBytes = 0;
    this.#openOperations = 0;
  }

  /**
   * Repacks edited blocks without their deleted records. Adjacent edited blocks are merged, which keeps
   * compacted history dense.
   */
  #sealEdited(): void {
    const old = this.#blocks;
    const positions = Int32Array.from(this.#edited, ({ main, sub }) =>
      blockPosition(old, main, sub),
    ).toSorted();
    const blocks: Block[] = [];
    let survivors: RevisionRecord[] = [];
    const packSurvivors = (): void => {
      this.#pack(survivors, blocks, this.#blockWrites);
      survivors = [];
    };
    let next = 0;
    for (const position of positions) {
      if (position > next) packSurvivors();
      while (next < position) blocks.push(old[next++]!);
      const block = old[next++]!;
      const dead = must(block.dead);
      this.#blockWrites.push({ block, bytes: undefined });
      const reader = this.#reader(block);
      block.bytes = undefined;
      if (block.deadCount === dead.length) continue;
      for (let i = 0; i < reader.count; i++) {
        if (dead[i] === 1) continue;
        survivors.push({ main: reader.main(i), sub: reader.sub(i), record: reader.record(i) });
      }
    }
    packSurvivors();
    this.#blocks = blocks.concat(old.slice(next));
    this.#edited = new Set();
    this.#editedBytes = 0;
    this.#last = undefined;
  }

  /** Packs records into new blocks, and appends them to `blocks` and their writes to `writes`. */
  #pack(records: readonly RevisionRecord[], blocks: Block[], writes: BlockWrite[]): void {
    for (const bytes of encodeBlocks(records)) {
      const reader = new BlockReader(bytes);
      const block = new Block(reader.main(0), reader.sub(0), bytes);
      blocks.push(block);
      writes.push({ block, bytes });
    }
  }

  #isDrained(): boolean {
    return this.pendingBytes <= pendingBytesMax && this.#valueWrites.size <= waitingValuesMax;
  }

  #releaseIfDrained(): void {
    if (!this.#isDrained()) return;
    this.#drained?.resolve();
    this.#drained = undefined;
  }

  #isDue(): boolean {
    return (
      this.#valueWrites.size >= waitingValuesMax ||
      this.#openOperations >= commitOperationsMax ||
      this.#openBytes + this.#waitingBytes >= commitBytesMax
    );
  }

  #onCommitTimer(): void {
    this.#timer = undefined;
    this.#write();
  }

  /**
   * Submits all committed steps to LMDB's thread. If a transaction is in flight, `#written` calls this again.
   */
  #write(): void {
    if (this.#isWriting || this.#isCopying) return;
    if (this.#error !== undefined || this.#durable === this.#finished) return;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#seal();
    if (!this.#hasRoom()) return;
    const step = this.#finished;
    const blockWrites = this.#blockWrites;
    const valueWrites = this.#valueWrites;
    this.#writing = blockWrites;
    this.#writingValues = valueWrites;
    this.#writingBytes = this.#waitingBytes;
    this.#blockWrites = [];
    this.#valueWrites = new Map();
    this.#waitingBytes = 0;
    this.#isWriting = true;
    const startMillis = performance.now();
    // Each operation rejects along with the batch, so handle only the batch's error.
    const done = (operation: Promise<boolean>): void => void operation.catch(() => {});
    const written = this.#environment.root.batch(() => {
      for (const { block, bytes } of blockWrites) {
        if (bytes === undefined) done(this.#environment.blocks.remove(blockKey(block)));
        else done(this.#environment.blocks.put(blockKey(block), asBuffer(bytes)));
      }
      for (const [name, value] of valueWrites) {
        if (value === undefined) done(this.#environment.values.remove(name));
        else done(this.#environment.values.put(name, asBuffer(value)));
      }
      done(this.#environment.root.put('counts', this.#counts));
    });
    this.#transaction = written.then(
      () => {
        this.onDurable?.(performance.now() - startMillis);
        this.#written(step);
      },
      async (error: unknown) => this.#fail(await commitReason(error)),
    );
  }

  /** Fails the backend if LMDB could not map the waiting writes. */
  #hasRoom(): boolean {
    let bytes = 0;
    for (const write of this.#blockWrites) bytes += write.bytes?.length ?? 0;
    for (const [name, value] of this.#valueWrites) bytes += name.length + (value?.length ?? 0);
    try {
      checkRoom(this.#directory, this.#environment, bytes);
      return true;
    } catch (error) {
      if (error instanceof DiskError) this.#failWith(error);
      else this.#fail(error);
      return false;
    }
  }

  #written(step: number): void {
    try {
      this.#fileBytes = statSync(`${this.#directory}/${dataFile}`).size;
    } catch (error) {
      // The file was removed while it was open, so the transaction would not survive a restart.
      this.#fail(error);
      return;
    }
    this.#environment.root.resetReadTxn();
    for (const { block, bytes } of this.#writing) {
      // If the block was replaced in the meantime, only views use it, and they hold its bytes.
      if (bytes !== undefined) block.bytes = undefined;
    }
    this.#isWriting = false;
    this.#writing = [];
    this.#writingValues = new Map();
    this.#writingBytes = 0;
    this.#durable = step;
    const done = this.#flushes.filter((flush) => flush.step <= step);
    this.#flushes = this.#flushes.filter((flush) => flush.step > step);
    for (const flush of done) flush.done.resolve();
    // Start any write that became due while this one was in flight.
    if (this.#flushes.length > 0 || this.#isDue() || this.#timer === undefined) this.#write();
    this.#releaseIfDrained();
  }

  #fail(cause: unknown): void {
    const reason = cause instanceof Error ? cause.message : String(cause);
    const error = new DiskError(
      'EIO',
      this.#directory,
      `cannot write the database ${this.#directory}: ${reason}; repair the disk and restart this member`,
      { cause },
    );
    this.#failWith(error);
  }

  #failWith(error: DiskError): void {
    this.#error = error;
    for (const { done } of this.#flushes) done.reject(error);
    this.#flushes = [];
    this.#drained?.resolve();
    this.#failure.resolve(error);
  }

  #reader(block: Block): BlockReader {
    if (this.#last?.block === block) return this.#last.reader;
    const reader = new BlockReader(block.bytes ?? this.#readBlock(block));
    this.#last = { block, reader };
    return reader;
  }

  /** Returns a reader that is valid only until the next read, because LMDB reuses its buffer. */
  #transientReader(block: Block, verifies: boolean): BlockReader {
    if (block.bytes !== undefined || this.#last?.block === block) return this.#reader(block);
    const bytes = must(this.#environment.blocks.getBinaryFast(blockKey(block, scratchKey)));
    // LMDB usually returns the same buffer, so the reader can be reused.
    if (this.#transient?.from !== bytes) this.#transient = { from: bytes, reader: new BlockReader(bytes) };
    const { reader } = this.#transient;
    // An ordinary read reports the damage.
    return verifies && !reader.isIntact(bytes.length) ? this.#reader(block) : reader;
  }

  /** Reads a block from LMDB. @throws DiskError if it is missing or corrupt */
  #readBlock(block: Block, transaction?: Transaction, { blocks } = this.#environment): Uint8Array {
    const options = transaction === undefined ? undefined : { transaction };
    const bytes = blocks.get(blockKey(block), options);
    if (bytes === undefined || !new BlockReader(bytes).isIntact()) {
      throw corruptionError(
        this.#directory,
        `has a corrupt block of records starting at revision ${block.main}.${block.sub}`,
      );
    }
    return bytes;
  }
}

const scratchKey = Buffer.alloc(12);

/** Encodes a block's key so that keys sort in revision order. */
function blockKey({ main, sub }: Block, key = Buffer.allocUnsafe(12)): Buffer {
  key.writeUInt32BE(Math.floor(main / 2 ** 32), 0);
  key.writeUInt32BE(main % 2 ** 32, 4);
  key.writeUInt32BE(sub, 8);
  return key;
}

function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
