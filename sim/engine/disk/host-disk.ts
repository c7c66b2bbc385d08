import { must } from '../../../src/base/assert.ts';
import { DiskError } from '../../../src/platform/errors.ts';
import type { EventLoop } from '../core/event-loop.ts';
import { FaultHits, type FaultKind } from '../core/fault-hits.ts';
import type { Incarnation } from '../core/incarnation.ts';
import type { RandomStream } from '../core/random-streams.ts';
import { FileSystem } from './file-system.ts';
import { sectorBytes, type FileInode } from './inode.ts';

/** A disk's normal behaviour. Latencies are means in virtual milliseconds, with an exponential tail. */
export interface DiskOptions {
  readonly readMillis: number;
  readonly writeMillis: number;
  readonly syncMillis: number;
  /** Latency of metadata operations such as open, list and rename. */
  readonly metadataMillis: number;
  /** Probability that an unsynced sector or directory entry survives a power loss. */
  readonly keptProbability: number;
  /** Probability that an unsynced sector contains garbage after a power loss. */
  readonly tornProbability: number;
  /** Whether an unsynced directory change can survive a power loss that undoes an earlier one. */
  readonly reordersDirectories: boolean;
  /** Maximum total size of all files. Writes beyond it fail with ENOSPC. */
  readonly capacityBytes: number;
}

export const defaultDiskOptions: DiskOptions = {
  readMillis: 0.05,
  writeMillis: 0.02,
  syncMillis: 0.8,
  metadataMillis: 0.05,
  keptProbability: 0.5,
  tornProbability: 0.05,
  reordersDirectories: false,
  capacityBytes: 1024 * 1024 * 1024,
};

/** A disk's current faults, which a scenario sets and clears while the host runs. */
export interface DiskFaults {
  /** Probabilities of EIO. */
  readErrorProbability: number;
  writeErrorProbability: number;
  syncErrorProbability: number;
  /** Number of upcoming operations that fail with EIO, after which they succeed again (fsyncgate, 2018). */
  failReads: number;
  failWrites: number;
  failSyncs: number;
  /** Extra latency of every read, write or sync. */
  slowReadMillis: number;
  slowWriteMillis: number;
  slowSyncMillis: number;
  /** Operations do not complete before this time. */
  stalledUntilMillis: number;
  /** Probability that a read returns one flipped bit. The stored data is not changed. */
  readRotProbability: number;
  /** Probability that a sync writes one of its sectors over another sector, anywhere on the disk. */
  misdirectProbability: number;
  /**
   * Whether corruption may hit a file's most recent write where it looks like a torn write: a flipped bit outside a
   * log, or a misdirected sector that a power loss reveals.
   */
  corruptsTails: boolean;
  /** Overrides `DiskOptions.capacityBytes` while set. */
  capacityBytes: number | undefined;
}

const noDiskFaults: Readonly<DiskFaults> = {
  readErrorProbability: 0,
  writeErrorProbability: 0,
  syncErrorProbability: 0,
  failReads: 0,
  failWrites: 0,
  failSyncs: 0,
  slowReadMillis: 0,
  slowWriteMillis: 0,
  slowSyncMillis: 0,
  stalledUntilMillis: 0,
  readRotProbability: 0,
  misdirectProbability: 0,
  corruptsTails: false,
  capacityBytes: undefined,
};

type ErrorKind = 'read' | 'write' | 'sync';

/** Reports whether a file is a segment of a write-ahead log, which distinguishes a flipped bit from a torn write. */
function isLog(path: string): boolean {
  return path.endsWith('.wal');
}

/** A host's disk. It persists across restarts. */
export class HostDisk {
  readonly options: DiskOptions;
  readonly random: RandomStream;
  readonly faults: DiskFaults = { ...noDiskFaults };
  readonly locks = new Map<string, Incarnation>();
  /** Called after each successful sync of a file or directory. It must not change anything. */
  onSync: (() => void) | undefined;
  readonly #loop: EventLoop;
  readonly #hits: FaultHits;
  #fileSystem = new FileSystem();
  #copy: FileSystem | undefined;
  usedBytes = 0;
  /** The space of modelled containers, which write no files. Once it is set, the disk reports it as its own. */
  containerSpace: { readonly size: number; readonly used: number } | undefined;
  /** A stall blocks only the operations on files whose path contains this text. */
  stalledPath = '';

  constructor(options: DiskOptions, loop: EventLoop, random: RandomStream, hits: FaultHits) {
    this.options = options;
    this.#loop = loop;
    this.random = random;
    this.#hits = new FaultHits(hits);
  }

  /** The faults that took effect on this disk. */
  get hits(): FaultHits {
    return this.#hits;
  }

  get fileSystem(): FileSystem {
    return this.#fileSystem;
  }

  losePower(): void {
    const { lost, torn, names } = this.#fileSystem.losePower(this.random, this.options);
    this.#hits.hit('write-lost', lost);
    this.#hits.hit('write-torn', torn);
    this.#hits.hit('name-lost', names);
    this.usedBytes = this.#fileSystem.usedBytes();
  }

  /** Clears all current faults. Lost or corrupted data is not restored. */
  clearFaults(): void {
    Object.assign(this.faults, noDiskFaults);
  }

  /** Samples the latency of an operation that starts now. */
  millis(kind: ErrorKind | 'metadata', path = ''): number {
    const millis = this.#latencyMillis(kind);
    const stalledMillis = this.faults.stalledUntilMillis - this.#loop.nowMillis;
    if (stalledMillis <= millis || !path.includes(this.stalledPath)) return millis;
    this.#hits.hit('disk-stalled');
    return stalledMillis;
  }

  #latencyMillis(kind: ErrorKind | 'metadata'): number {
    const { options, faults } = this;
    switch (kind) {
      case 'read':
        return this.#delay(options.readMillis, faults.slowReadMillis, 'disk-slow');
      case 'write':
        return this.#delay(options.writeMillis, faults.slowWriteMillis, 'disk-slow');
      case 'sync':
        return this.#delay(options.syncMillis, faults.slowSyncMillis, 'sync-slow');
      case 'metadata':
        return this.#delay(options.metadataMillis, 0, 'disk-slow');
    }
  }

  /** @throws DiskError EIO if the current faults call for an error */
  maybeFail(kind: ErrorKind, path: string): void {
    const { faults } = this;
    switch (kind) {
      case 'read':
        if (faults.failReads > 0) faults.failReads--;
        else if (!this.random.chance(faults.readErrorProbability)) return;
        break;
      case 'write':
        if (faults.failWrites > 0) faults.failWrites--;
        else if (!this.random.chance(faults.writeErrorProbability)) return;
        break;
      case 'sync':
        if (faults.failSyncs > 0) faults.failSyncs--;
        else if (!this.random.chance(faults.syncErrorProbability)) return;
        break;
    }
    this.#hits.hit(`${kind}-error`);
    throw new DiskError('EIO', path, `injected ${kind} error on ${path}`);
  }

  /** Allocates space. @throws DiskError ENOSPC if `bytes` more do not fit */
  allocate(bytes: number, path: string): void {
    const capacityBytes = this.faults.capacityBytes ?? this.options.capacityBytes;
    if (bytes > 0 && this.usedBytes + bytes > capacityBytes) {
      this.#hits.hit('disk-full');
      throw new DiskError('ENOSPC', path, `no space left for ${path}`);
    }
    this.usedBytes += bytes;
  }

  /** Reads from a file, flipping a bit if read rot is injected. */
  read(path: string, inode: FileInode, offset: number, length: number): Uint8Array {
    const bytes = inode.read(offset, length);
    if (bytes.length === 0 || !this.random.chance(this.faults.readRotProbability)) return bytes;
    const rotting =
      this.faults.corruptsTails || isLog(path)
        ? bytes.length
        : Math.min(bytes.length, inode.tailOffset - offset);
    if (rotting <= 0) return bytes;
    this.#hits.hit('read-rot');
    const at = this.random.integer(rotting);
    bytes[at] = bytes[at]! ^ (1 << this.random.integer(8));
    return bytes;
  }

  sync(inode: FileInode): void {
    if (this.random.chance(this.faults.misdirectProbability)) this.#misdirect(inode);
    inode.sync();
    this.onSync?.();
  }

  syncDirectory(path: string): void {
    this.#fileSystem.syncDirectory(path);
    this.onSync?.();
  }

  /**
   * Flips one stored bit in a file whose path contains `part`. With `sparesTails`, it avoids the most
   * recent write of each file that is not a log.
   *
   * @returns the location of the bit, or undefined if no file qualifies
   */
  rot(part: string, sparesTails: boolean): { readonly path: string; readonly offset: number } | undefined {
    const candidates = [...this.#fileSystem.files()]
      .map(({ path, inode }) => ({
        path,
        inode,
        bytes: sparesTails && !isLog(path) ? inode.tailOffset : inode.contentsBytes,
      }))
      .filter(({ path, bytes }) => bytes > 0 && path.includes(part));
    if (candidates.length === 0) return undefined;
    const { path, inode, bytes } = this.random.pick(candidates);
    const offset = this.random.integer(bytes);
    inode.flipBit(offset, this.random.integer(8));
    this.#hits.hit('rot');
    return { path, offset };
  }

  /** Erases the disk. The host must be powered off. */
  wipe(): void {
    this.#replace(new FileSystem());
    this.#hits.hit('disk-wiped');
  }

  /** Exchanges the contents of two disks. Both hosts must be powered off. */
  swap(other: HostDisk): void {
    const mine = this.#fileSystem;
    this.#replace(other.#fileSystem);
    other.#replace(mine);
    this.#hits.hit('disk-swapped');
  }

  /**
   * Saves the durable contents, like a volume snapshot. Its cost is proportional to the stored data, which
   * makes it the only exception to invariant S6 in sim/engine/world.ts.
   */
  copy(): void {
    this.#copy = this.#fileSystem.copy();
  }

  get hasCopy(): boolean {
    return this.#copy !== undefined;
  }

  /** Restores the last copy, which must exist. The host must be powered off. */
  restore(): void {
    this.#replace(must(this.#copy, 'the disk has no copy to restore').copy());
    this.#hits.hit('disk-restored');
  }

  #replace(fileSystem: FileSystem): void {
    this.#fileSystem = fileSystem;
    this.usedBytes = fileSystem.usedBytes();
    this.locks.clear();
  }

  #delay(meanMillis: number, extraMillis: number, slow: FaultKind): number {
    if (extraMillis > 0) this.#hits.hit(slow);
    return meanMillis / 2 + this.random.exponential(meanMillis / 2) + extraMillis;
  }

  /**
   * Writes one sector of this sync over another sector instead of to its own place. The damage becomes
   * visible once the page cache is lost.
   */
  #misdirect(inode: FileInode): void {
    const sectors = inode.dirtySectors();
    const files = [...this.#fileSystem.files()].filter(({ inode: { sizeBytes } }) => sizeBytes > 0);
    if (sectors.length === 0 || files.length === 0) return;
    const sector = this.random.pick(sectors);
    const victim = this.random.pick(files).inode;
    const targetSector = this.random.integer(Math.ceil(victim.sizeBytes / sectorBytes));
    const sparesTails = !this.faults.corruptsTails;
    victim.receive(targetSector, inode.misplace(sector, sparesTails), sparesTails);
    this.#hits.hit('write-misdirected');
  }
}
