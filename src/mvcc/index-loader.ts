import { emptyBytes } from '../base/bytes.ts';
import { ProtoError, ProtoReader } from '../base/protobuf.ts';
import type { Backend } from './backend.ts';
import { type Change, KeyIndex } from './key-index.ts';
import { unboundedEnd } from './key-range.ts';
import { createTag, keyTag, leaseTag, modTag, valueTag, versionTag } from './key-value-codec.ts';
import { Lessor } from './lessor.ts';
import { scanSlice, startOf } from './sliced-scan.ts';
import { type Budget, costs, recordCost, type Sliced } from './slices.ts';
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
  const fields = new FieldScanner();
  let lastMain = 0;
  const visit = (main: number, sub: number, record: Uint8Array): number => {
    lastMain = main;
    addRecord(index, fields, { main, sub }, record);
    const cost = recordCost(record);
    budget.spend(cost);
    return cost;
  };
  let next: Change | undefined = startOf(0);
  while ((next = scanSlice(backend, next, Number.MAX_SAFE_INTEGER, Math.max(1, budget.left), visit))) yield;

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
 * Reads the fields of records in the order in which key-value-codec.ts and etcd write them. It allocates
 * nothing, because reading records dominates a restart.
 */
class FieldScanner {
  record = emptyBytes;
  at = 0;

  /** Reads a varint field. Returns 0, the default, if the next field has another tag. */
  varint(tag: number): number {
    const { record } = this;
    let { at } = this;
    if (at >= record.length || record[at++] !== tag) return 0;
    let value = 0;
    let byte = 0x80;
    for (let scale = 1; byte >= 0x80; scale *= 0x80) {
      if (at === record.length) throw new ProtoError('record is truncated');
      byte = record[at++]!;
      value += (byte & 0x7f) * scale;
    }
    this.at = at;
    return value;
  }

  /** Skips a field of bytes, and returns its length. */
  skipBytes(tag: number): number {
    const length = this.varint(tag);
    this.at += length;
    if (this.at > this.record.length) throw new ProtoError('record is truncated');
    return length;
  }
}

function addRecord(index: KeyIndex, fields: FieldScanner, change: Change, record: Uint8Array): void {
  fields.record = record;
  fields.at = 0;
  const keyLength = fields.skipBytes(keyTag);
  const keyEnd = fields.at;
  const createRevision = fields.varint(createTag);
  fields.varint(modTag);
  const version = fields.varint(versionTag);
  fields.skipBytes(valueTag);
  const lease = fields.at === record.length ? noLease : decodeLease(record, fields.at);
  const history = index.openBytes(record, keyEnd - keyLength, keyEnd);
  if (version === 0) index.delete(history, change);
  else index.put(history, change, createRevision, version, lease);
}

/** Decodes the rest of a record, which must start with the lease. */
function decodeLease(record: Uint8Array, start: number): LeaseId {
  const reader = new ProtoReader(record, undefined, start);
  if (reader.tag() !== leaseTag >> 3) throw new ProtoError('record has an unexpected field');
  return reader.int64Big() as LeaseId;
}
