import { emptyBytes } from '../base/bytes.ts';
import { ProtoError, ProtoReader } from '../base/protobuf.ts';
import type { Backend, VisitInPlace, VisitRecord } from './backend.ts';
import { KeyIndex, type LoadedChange } from './key-index.ts';
import { unboundedEnd } from './key-range.ts';
import { createTag, keyTag, leaseTag, modTag, valueTag, versionTag } from './key-value-codec.ts';
import { Lessor } from './lessor.ts';
import { type Budget, costs, type Sliced } from './slices.ts';
import { type LeaseId, noLease } from './types.ts';

/** The in-memory part of a store. */
export interface LoadedIndex {
  readonly index: KeyIndex;
  readonly lessor: Lessor;
  /** The revision of the newest record, or 0 if there is none. */
  readonly lastMain: number;
}

/** Builds the key index and the leases from `backend`, which must not change meanwhile. */
export function* loadIndex(backend: Backend, budget: Budget): Sliced<LoadedIndex> {
  const index = new KeyIndex();
  const loader = new RecordLoader(index, budget);
  while (!loader.loadSlice(backend)) yield;
  const lastMain = loader.main;

  const lessor = yield* Lessor.load(backend, budget);
  if (lessor.size === 0) return { index, lessor, lastMain };
  // The cursor stays valid between slices, because nothing else has the index yet.
  for (const cursor = index.existing('', unboundedEnd); cursor.next();) {
    if (budget.isSpent) yield;
    const { lease } = cursor.value;
    budget.spend(lease === noLease ? costs.key : costs.change);
    if (lease !== noLease) lessor.attach(lease, cursor.key);
  }
  return { index, lessor, lastMain };
}

/**
 * Adds the records of a backend to an index. It reads their fields in the order in which key-value-codec.ts and
 * etcd write them, and allocates nothing, because reading records dominates a restart.
 */
class RecordLoader implements LoadedChange {
  /** The revision and the fields of the last record that was added. */
  main = 0;
  sub = -1;
  createRevision = 0;
  version = 0;
  lease = noLease;
  readonly #index: KeyIndex;
  readonly #budget: Budget;
  /** The unread part of the current record is `#bytes[#at..#end)`. */
  #bytes = emptyBytes;
  #at = 0;
  #end = 0;
  #isPaused = false;

  constructor(index: KeyIndex, budget: Budget) {
    this.#index = index;
    this.#budget = budget;
  }

  /** Adds records until the budget is spent. Reports whether it has added the last. */
  loadSlice(backend: Backend): boolean {
    const { main: fromMain } = this;
    const fromSub = this.sub + 1;
    this.#isPaused = false;
    if (backend.scanInPlace !== undefined) backend.scanInPlace(fromMain, fromSub, this.#visit);
    else {
      // A backend may ignore `fromSub`.
      const visit: VisitRecord = (main, sub, record) =>
        (main === fromMain && sub < fromSub) || this.#visit(main, sub, record, 0, record.length);
      backend.scan(fromMain, Number.MAX_SAFE_INTEGER, visit, fromSub);
    }
    return !this.#isPaused;
  }

  readonly #visit: VisitInPlace = (main, sub, bytes, start, end) => {
    if (this.#budget.isSpent) {
      this.#isPaused = true;
      return false;
    }
    this.#budget.spend(1 + (end - start) * costs.byte);
    this.main = main;
    this.sub = sub;
    this.#bytes = bytes;
    this.#at = start;
    this.#end = end;
    const keyLength = this.#skipBytes(keyTag);
    const keyEnd = this.#at;
    this.createRevision = this.#varint(createTag);
    this.#varint(modTag);
    this.version = this.#varint(versionTag);
    this.#skipBytes(valueTag);
    this.lease = this.#at === end ? noLease : decodeLease(bytes.subarray(this.#at, end));
    this.#index.load(bytes, keyEnd - keyLength, keyEnd, this);
    return true;
  };

  /** Reads a varint field. Returns 0, the default, if the next field has another tag. */
  #varint(tag: number): number {
    const bytes = this.#bytes;
    let at = this.#at;
    if (at >= this.#end || bytes[at++] !== tag) return 0;
    let value = 0;
    let byte = 0x80;
    for (let scale = 1; byte >= 0x80; scale *= 0x80) {
      if (at === this.#end) throw new ProtoError('record is truncated');
      byte = bytes[at++]!;
      value += (byte & 0x7f) * scale;
    }
    this.#at = at;
    return value;
  }

  /** Skips a field of bytes, and returns its length. */
  #skipBytes(tag: number): number {
    const length = this.#varint(tag);
    this.#at += length;
    if (this.#at > this.#end) throw new ProtoError('record is truncated');
    return length;
  }
}

/** Decodes the rest of a record, which must start with the lease. */
function decodeLease(rest: Uint8Array): LeaseId {
  const reader = new ProtoReader(rest);
  if (reader.tag() !== leaseTag >> 3) throw new ProtoError('record has an unexpected field');
  return reader.int64Big() as LeaseId;
}
