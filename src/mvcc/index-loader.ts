import { ProtoError, ProtoReader } from '../base/protobuf.ts';
import type { Backend } from './backend.ts';
import { type Change, KeyIndex } from './key-index.ts';
import { unboundedEnd } from './key-range.ts';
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
  let lastMain = 0;
  const visit = (main: number, sub: number, record: Uint8Array): number => {
    lastMain = main;
    addRecord(index, { main, sub }, record);
    const cost = recordCost(record);
    budget.spend(cost);
    return cost;
  };
  let next: Change | undefined = startOf(0);
  while ((next = scanSlice(backend, next, Number.MAX_SAFE_INTEGER, Math.max(1, budget.left), visit))) yield;

  const lessor = new Lessor(backend);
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

/** Like `decodeHead`, this skips the value. It also creates no string, because it dominates a restart. */
function addRecord(index: KeyIndex, change: Change, record: Uint8Array): void {
  const reader = new ProtoReader(record);
  if (reader.tag() !== 1) throw new ProtoError('record must start with its key');
  const key = reader.message();
  let createRevision = 0;
  let version = 0;
  let lease = noLease;
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 2) createRevision = reader.int64();
    else if (field === 4) version = reader.int64();
    else if (field === 6) lease = reader.int64Big() as LeaseId;
    else reader.skip();
  }
  const history = index.openBytes(record, key.at, key.end);
  if (version === 0) index.delete(history, change);
  else index.put(history, change, createRevision, version, lease);
}
