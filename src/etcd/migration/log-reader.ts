/**
 * Reads the write-ahead log of etcd. A segment is named `SEQUENCE-INDEX.wal`, after the index of the next entry at
 * its creation. It has frames, followed by preallocated zeros. A frame is a 64-bit little-endian length, a
 * walpb.Record, and padding to a multiple of 8. Each record has the CRC-32C of the data of all records up to it.
 */

import { emptyBytes, isZero } from '../../base/bytes.ts';
import { crc32c } from '../../base/crc32c.ts';
import { ProtoError, ProtoReader, wire } from '../../base/protobuf.ts';
import { viewOf } from '../bbolt/layout.ts';

/** Reports a log that is damaged or incomplete. */
export class EtcdLogError extends Error {
  override readonly name = 'EtcdLogError';
}

export interface EtcdLogEntry {
  readonly index: number;
  readonly term: number;
  /** Empty for a change of the membership. */
  readonly data: Uint8Array;
}

/** The end of a log. */
export interface EtcdLog {
  /**
   * The index that `entries` follow. It is above the requested index if a leader's snapshot has replaced the
   * entries up to it.
   */
  readonly start: number;
  readonly entries: readonly EtcdLogEntry[];
  /** The last recorded commit index. It may lag, because etcd does not sync it before it responds. */
  readonly commit: number;
  /** Whether an incomplete last write was ignored. It was never acknowledged. */
  readonly torn: boolean;
}

const recordTypes = { metadata: 1, entry: 2, state: 3, crc: 4, snapshot: 5 } as const;
const lengthBytes = 8;
const sectorBytes = 512;

export function isEtcdSegment(name: string): boolean {
  return /^[0-9a-f]{16}-[0-9a-f]{16}\.wal$/.test(name);
}

/**
 * Returns the entries after index `after`. `names` are the files in the log's directory, in order.
 *
 * @throws EtcdLogError
 */
export function readEtcdLog(
  names: readonly string[],
  read: (name: string) => Uint8Array,
  after: number,
): EtcdLog {
  const all = names.filter(isEtcdSegment);
  const first = all.findLastIndex((name) => Number.parseInt(name.slice(17), 16) <= after);
  const segments = all.slice(Math.max(0, first));
  if (segments.length === 0) throw new EtcdLogError('it has no segment');
  const replay = new Replay(after);
  let torn = false;
  for (const [i, name] of segments.entries()) {
    if (Number.parseInt(name, 16) !== Number.parseInt(segments[0]!, 16) + i)
      throw new EtcdLogError(`the segment before ${name} is missing`);
    torn = replay.readSegment(name, read(name), i === segments.length - 1);
  }
  const { start, entries, commit, last } = replay;
  const expected = Math.max(commit, after);
  if (last < expected)
    throw new EtcdLogError(`it ends at entry ${last}, but entry ${expected} was committed`);
  return { start, entries, commit, torn };
}

class Replay {
  start: number;
  readonly entries: EtcdLogEntry[] = [];
  commit = 0;
  /** The index of the last entry or snapshot. */
  last = 0;
  #crc: number | undefined;

  constructor(start: number) {
    this.start = start;
  }

  /** Reports whether the segment ends with a torn write, which only the last one may. */
  readSegment(name: string, bytes: Uint8Array, isLast: boolean): boolean {
    const view = viewOf(bytes);
    let offset = 0;
    // A segment's checksum and metadata records are synced before it gets its name.
    for (let count = 0; count < 2 || !isZero(bytes, offset); count++) {
      const damaged = (): EtcdLogError => new EtcdLogError(`${name} is damaged at byte ${offset}`);
      const start = offset + lengthBytes;
      if (start > bytes.length || !isZero(bytes.subarray(offset + 4, start - 1))) throw damaged();
      const length = view.getUint32(offset, true);
      const end = start + length + (-length & 7);
      if (end > bytes.length) throw damaged();
      const record = decodeRecord(bytes.subarray(start, start + length));
      if (record === 'short' || (count === 0) !== (record?.type === recordTypes.crc)) throw damaged();
      if (record === undefined || !this.#verify(record)) {
        if (isLast && count >= 2 && isTorn(bytes, start, length)) return true;
        throw damaged();
      }
      try {
        this.#apply(record);
      } catch (error) {
        throw error instanceof ProtoError ? damaged() : error;
      }
      offset = end;
    }
    return false;
  }

  #verify({ type, crc, data }: LogRecord): boolean {
    this.#crc = type === recordTypes.crc ? (this.#crc ?? crc) : crc32c(data, this.#crc);
    return this.#crc === crc;
  }

  #apply({ type, data: record }: LogRecord): void {
    if (type === recordTypes.crc || type === recordTypes.metadata) return;
    const { numbers, data } = decodeFields(record);
    const [, first = 0, second = 0, third = 0] = numbers;
    if (type === recordTypes.state) this.commit = third;
    else if (type === recordTypes.snapshot) this.#addSnapshot(first, second);
    else if (type === recordTypes.entry)
      this.#addEntry({ term: second, index: third, data: first === 0 ? data : emptyBytes });
    else throw new ProtoError(`unknown record type ${type}`);
  }

  #addEntry(entry: EtcdLogEntry): void {
    // An entry overwrites all entries from its index on.
    const at = Math.max(0, entry.index - this.start - 1);
    if (at > this.entries.length)
      throw new EtcdLogError(
        `entries ${this.start + this.entries.length + 1} to ${entry.index - 1} are missing`,
      );
    this.entries.length = at;
    // Copies the data, because a view would retain the whole segment.
    if (entry.index > this.start) this.entries.push({ ...entry, data: new Uint8Array(entry.data) });
    this.last = entry.index;
  }

  #addSnapshot(index: number, term: number): void {
    this.last = Math.max(this.last, index);
    if (index <= this.start || this.entries[index - this.start - 1]?.term === term) return;
    this.start = index;
    this.entries.length = 0;
  }
}

/**
 * Reports whether a crash can explain the invalid record at `start`. A disk stores the sectors of a write in any
 * order, so any of them may still be zero. If another record follows, this one may have been acknowledged.
 */
function isTorn(bytes: Uint8Array, start: number, length: number): boolean {
  // A length of 0 means that the sector with the start of the frame is missing.
  for (let at = length === 0 ? start - lengthBytes : start; at < start + length;) {
    const sectorEnd = at - (at % sectorBytes) + sectorBytes;
    if (isZero(bytes.subarray(at, sectorEnd))) return !hasFrame(bytes, sectorEnd);
    at = sectorEnd;
  }
  return false;
}

/** Searches for a well-formed frame. Its checksum cannot be verified, because that covers the damaged data too. */
function hasFrame(bytes: Uint8Array, from: number): boolean {
  const view = viewOf(bytes);
  for (let start = from + lengthBytes; start < bytes.length; start += lengthBytes) {
    const length = view.getUint32(start - lengthBytes, true);
    const padding = -length & 7;
    if (length === 0 || start + length > bytes.length) continue;
    if (view.getUint32(start - 4) !== (padding === 0 ? 0 : 0x80 | padding)) continue;
    const record = decodeRecord(bytes.subarray(start, start + length));
    if (typeof record === 'object' && record.data.length > 0) return true;
  }
  return false;
}

interface LogRecord {
  readonly type: number;
  readonly crc: number;
  readonly data: Uint8Array;
}

/**
 * Returns undefined for a malformed record, and `short` for one whose data ends before its frame. A torn write
 * cannot cause that, but a damaged length can.
 */
function decodeRecord(bytes: Uint8Array): LogRecord | 'short' | undefined {
  const reader = new ProtoReader(bytes);
  const record = { type: 0, crc: 0, data: emptyBytes };
  try {
    for (let field = reader.tag(); field !== 0; field = reader.tag()) {
      if (field === 1) record.type = reader.int64();
      else if (field === 2) record.crc = reader.uint32();
      else if (field !== 3) return undefined;
      else {
        record.data = reader.bytes();
        if (reader.at < reader.end && !isZero(bytes, reader.at - record.data.length - 1)) return 'short';
      }
    }
    return record;
  } catch (error) {
    if (error instanceof ProtoError) return undefined;
    throw error;
  }
}

/** Decodes an entry, a hard state or a snapshot: the numbers in fields 1 to 3, and the data in field 4. */
function decodeFields(bytes: Uint8Array): { readonly numbers: readonly number[]; readonly data: Uint8Array } {
  const reader = new ProtoReader(bytes);
  const numbers: number[] = [];
  let data = emptyBytes;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field <= 3 && reader.wireType === wire.varint) numbers[field] = reader.int64();
    else if (field === 4) data = reader.bytes();
    else reader.skip();
  }
  return { numbers, data };
}
