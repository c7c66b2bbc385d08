import { crc32c } from '../../../src/base/crc32c.ts';
import type { WalRecord } from '../../../src/wal/frame.ts';
import { segmentNumbers, segmentPath } from '../../../src/wal/segment.ts';
import type { DirectoryInode, FileSystem } from './file-system.ts';
import type { FileInode } from './inode.ts';

/** The size of the header of a frame, and of a record. src/wal/frame.ts describes the format. */
const headerBytes = 16;

/**
 * Reads the records of a write-ahead log that would survive a power loss: those in synced sectors of segments
 * whose names are synced. It does not use the log's own reader, and has no effect on the run.
 */
export class DurableRecords {
  readonly #fileSystem: FileSystem;
  readonly #directory: DirectoryInode | undefined;
  #segment: { readonly inode: FileInode; readonly name: string; readonly nextName: string } | undefined;
  #firstName: string | undefined;
  #number = 0;
  #offset = 0;
  /** The location of the last frame that was read. */
  newestFrame: { readonly inode: FileInode; readonly start: number; readonly end: number } | undefined;

  constructor(fileSystem: FileSystem, path: string) {
    const inode = fileSystem.lookUp(path);
    this.#fileSystem = fileSystem;
    this.#directory = inode?.type === 'directory' ? inode : undefined;
  }

  /** Returns the records that have become durable since the last call. */
  read(): readonly WalRecord[] {
    const records: WalRecord[] = [];
    do while (this.#readFrame(records));
    while (this.#openNextSegment());
    return records;
  }

  /** Continues after the last intact frame. A frame can rot just after a starting member has verified it. */
  skipCorruptFrames(): void {
    let end = this.#offset;
    while (this.#offset < (this.#segment?.inode.contentsBytes ?? 0)) {
      if (this.#readFrame([])) end = this.#offset;
      else this.#offset += 8;
    }
    this.#offset = end;
  }

  /** Whether the first segment that was read has been removed since. */
  get isFirstSegmentRemoved(): boolean {
    return this.#firstName !== undefined && this.#directory?.entries.has(this.#firstName) === false;
  }

  #readFrame(records: WalRecord[]): boolean {
    const inode = this.#segment?.inode;
    if (inode === undefined) return false;
    const header = inode.readDurable(this.#offset, headerBytes);
    const length = header.length < headerBytes ? 0 : uint32At(header, 0);
    if (length === 0 || uint32At(header, 12) !== this.#offset) return false;
    const frame = inode.readDurable(this.#offset, headerBytes + length);
    if (crc32c(frame, crc32c(frame, 0, 0, 4), 8) !== uint32At(header, 4)) return false;
    for (let at = headerBytes; at < frame.length;) {
      const payload = frame.subarray(at + headerBytes, at + headerBytes + uint32At(frame, at));
      const index = uint32At(frame, at + 8) + uint32At(frame, at + 12) * 2 ** 32;
      records.push({ type: uint32At(frame, at + 4), index, payload });
      at += headerBytes + Math.ceil(payload.length / 8) * 8;
    }
    this.newestFrame = { inode, start: this.#offset, end: this.#offset + frame.length };
    this.#offset += frame.length;
    return true;
  }

  #openNextSegment(): boolean {
    const directory = this.#directory;
    if (directory === undefined) return false;
    const { entries } = directory;
    const current = this.#segment;
    // Segments are removed oldest first, so while the current one exists, only its successor can be next.
    if (current !== undefined && entries.has(current.name) && !entries.has(current.nextName)) return false;
    const number = segmentNumbers([...entries.keys()]).find((one) => one > this.#number);
    if (number === undefined) return false;
    const name = segmentName(number);
    const inode = entries.get(name);
    if (inode?.type !== 'file' || !this.#fileSystem.isNameDurable(directory, name)) return false;
    this.#segment = { inode, name, nextName: segmentName(number + 1) };
    this.#firstName ??= name;
    this.#number = number;
    this.#offset = 0;
    return true;
  }
}

function segmentName(number: number): string {
  return segmentPath('', number).slice(1);
}

function uint32At(bytes: Uint8Array, at: number): number {
  return (bytes[at]! | (bytes[at + 1]! << 8) | (bytes[at + 2]! << 16) | (bytes[at + 3]! << 24)) >>> 0;
}
