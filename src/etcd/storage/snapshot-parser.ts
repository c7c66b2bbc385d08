/** Reads the file format of snapshot-file.ts in chunks, so that a snapshot need not fit in memory. */

import { concatBytes, emptyBytes } from '../../base/bytes.ts';
import { ProtoError, ProtoReader, wire } from '../../base/protobuf.ts';
import { snapshotFormat } from '../../migrations/snapshot.ts';
import type { Backend } from '../../mvcc/backend.ts';
import { decodeKey } from '../../mvcc/key-value-codec.ts';
import { headBytes, readMagic, recordField, valueField } from './snapshot-file.ts';

/** Reports a file that is not a valid snapshot. */
export class SnapshotFileError extends Error {
  override readonly name = 'SnapshotFileError';
}

/** One revision of one key. */
export interface SnapshotRecord {
  readonly main: number;
  readonly sub: number;
  readonly content: Uint8Array;
}

/** A record, or one of the backend's named values. */
export type SnapshotEntry = SnapshotRecord | { readonly name: string; readonly content: Uint8Array };

/** The length of an entry is a varint of at most 32 bits. */
const lengthBytesMax = 5;

/** Orders records by revision. */
export function compareRecords(a: SnapshotRecord, b: SnapshotRecord): number {
  return a.main - b.main || a.sub - b.sub;
}

/** @throws SnapshotFileError if this release cannot read snapshots of `version` */
export function checkSnapshotVersion(version: number): void {
  const problem = snapshotFormat.problemWith(version, 'the file');
  if (problem !== undefined) throw new SnapshotFileError(problem);
}

/** Parses a snapshot file without its hash. */
export class SnapshotParser {
  /** The start of an entry that continues in the next chunk. */
  #pending = emptyBytes;
  #last: SnapshotRecord | undefined;
  #bodyBytes = 0;
  /** The chunks after the body. Undefined until the body has ended. */
  #rest: Uint8Array[] | undefined;

  /** The length of the magic line and of the entries returned so far. */
  get bodyBytes(): number {
    return this.#bodyBytes;
  }

  /** Returns the entries that end in `chunk`, which must not be modified later. @throws SnapshotFileError */
  push(chunk: Uint8Array): readonly SnapshotEntry[] {
    if (this.#rest !== undefined) {
      this.#rest.push(chunk);
      return [];
    }
    const bytes = concatBytes([this.#pending, chunk]);
    let at = 0;
    if (this.#bodyBytes === 0) {
      this.#pending = bytes;
      const magic = readMagic(bytes);
      if (magic === undefined && bytes.length < headBytes) return [];
      if (magic === undefined) throw notSnapshotError();
      checkSnapshotVersion(magic.version);
      at = magic.length;
    }
    const entries: SnapshotEntry[] = [];
    for (let end = entryEnd(bytes, at); end !== undefined; end = entryEnd(bytes, at)) {
      entries.push(this.#parseEntry(bytes.subarray(at, end)));
      at = end;
    }
    this.#bodyBytes += at;
    this.#pending = bytes.subarray(at);
    if (bytes[at] === 0) this.#rest = [this.#pending];
    return entries;
  }

  /** Returns the trailer, which is empty in formats 1 and 2. @throws SnapshotFileError if the file is incomplete */
  finish(): Uint8Array {
    if (this.#bodyBytes === 0) throw notSnapshotError();
    if (this.#rest === undefined && this.#pending.length > 0)
      throw malformedError('the last entry is incomplete');
    const rest = concatBytes(this.#rest ?? []).subarray(1);
    return rest.includes(0) ? rest.subarray(0, rest.indexOf(0)) : rest;
  }

  #parseEntry(bytes: Uint8Array): SnapshotEntry {
    try {
      const entry = decodeEntry(bytes);
      if ('name' in entry) return entry;
      if (this.#last !== undefined && compareRecords(this.#last, entry) >= 0)
        throw malformedError(`revision ${entry.main} is out of order`);
      decodeKey(entry.content);
      this.#last = entry;
      return entry;
    } catch (error) {
      throw error instanceof ProtoError ? malformedError(error.message) : error;
    }
  }
}

/** Returns the end of the entry that starts at `start`. Returns undefined if no complete entry starts there. */
function entryEnd(bytes: Uint8Array, start: number): number | undefined {
  const tag = bytes[start];
  if (tag === undefined || tag === 0) return undefined;
  if (tag !== valueField * 8 + wire.bytes && tag !== recordField * 8 + wire.bytes)
    throw malformedError(`unknown field tag ${tag}`);
  let length = 0;
  for (let i = 0; i < lengthBytesMax; i++) {
    const byte = bytes[start + 1 + i];
    if (byte === undefined) return undefined;
    length += (byte & 0x7f) * 128 ** i;
    if (byte >= 0x80) continue;
    const end = start + 2 + i + length;
    return end <= bytes.length ? end : undefined;
  }
  throw malformedError('an entry is too long');
}

function decodeEntry(bytes: Uint8Array): SnapshotEntry {
  const reader = new ProtoReader(bytes);
  const isValue = reader.tag() === valueField;
  const inner = reader.message();
  let [main, sub, name, content] = [0, 0, '', emptyBytes];
  for (let part = inner.tag(); part !== 0; part = inner.tag()) {
    if (isValue && part === 1) name = inner.string();
    else if (!isValue && part === 1) main = inner.int64();
    else if (!isValue && part === 2) sub = inner.int64();
    else content = inner.bytes();
  }
  return isValue ? { name, content } : { main, sub, content };
}

function notSnapshotError(): SnapshotFileError {
  return new SnapshotFileError('not a drydock snapshot');
}

function malformedError(problem: string): SnapshotFileError {
  return new SnapshotFileError(`malformed snapshot: ${problem}`);
}

/** Writes entries to a backend and commits them. Records must arrive in ascending order. */
export function loadEntries(entries: readonly SnapshotEntry[], backend: Backend): void {
  for (const entry of entries) {
    // Copy the content, because a view would retain its whole chunk.
    const content = new Uint8Array(entry.content);
    if ('name' in entry) backend.setValue(entry.name, content);
    else backend.put(entry.main, entry.sub, content);
  }
  backend.commit();
}
