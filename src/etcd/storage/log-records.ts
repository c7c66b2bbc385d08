/** The records that a member stores in its write-ahead log. */

import type { Entry, HardState, Index, LogPosition, SnapshotMetadata, Term } from '../../raft/types.ts';
import type { WalAppend, WalRecord } from '../../wal/wal.ts';
import { decode, encode } from './codec.ts';

/** The types of WAL records. */
export const recordTypes = {
  entry: 1,
  hardState: 2,
  snapshot: 3,
  installedSnapshot: 4,
  confChange: 5,
} as const;

const termBytes = 8;

/** Builds an entry's record: the term, followed by the entry's data. */
export function entryRecord(entry: Entry, term: Uint8Array): WalAppend {
  return {
    type: entry.type === 'normal' ? recordTypes.entry : recordTypes.confChange,
    index: entry.index,
    head: term,
    payload: entry.data,
  };
}

export function encodeTerm(term: Term): Uint8Array {
  const bytes = new Uint8Array(termBytes);
  new DataView(bytes.buffer).setBigUint64(0, BigInt(term));
  return bytes;
}

/** Decodes the term at the start of an entry's record. */
export function decodeTerm(bytes: Uint8Array): Term {
  let term = 0;
  for (let i = 0; i < termBytes; i++) term = term * 256 + bytes[i]!;
  return term as Term;
}

export function isEntryRecord({ type }: WalRecord): boolean {
  return type === recordTypes.entry || type === recordTypes.confChange;
}

export function isMarkRecord({ type }: WalRecord): boolean {
  return type === recordTypes.snapshot || type === recordTypes.installedSnapshot;
}

export function decodeEntry({ type, index, payload }: WalRecord): Entry {
  return {
    index: index as Index,
    term: decodeTerm(payload),
    type: type === recordTypes.entry ? 'normal' : 'conf-change',
    data: payload.subarray(termBytes),
  };
}

/** The end that the log had before it was damaged. It is part of the hard state until the log has reached it again. */
export interface LostEntries extends LogPosition {
  /** The location of the damage. */
  readonly segment: number;
  readonly offset: number;
  /** Whether the operator has agreed to continue without the entries. */
  readonly isAccepted?: true;
}

export interface StoredHardState extends HardState {
  readonly lost?: LostEntries;
}

export function hardStateRecord(hardState: StoredHardState): WalRecord {
  return { type: recordTypes.hardState, index: 0, payload: encode(hardState) };
}

export function markRecord(
  type: typeof recordTypes.snapshot | typeof recordTypes.installedSnapshot,
  metadata: SnapshotMetadata,
  backendIndex: number,
): WalRecord {
  // The record's index is one above the snapshot's, so that releasing the log up to the snapshot retains it.
  return { type, index: metadata.index + 1, payload: encode({ ...metadata, backendIndex }) };
}

/** A point from which the log can be replayed, and the backend that holds the state. */
export interface Mark extends SnapshotMetadata {
  readonly backendIndex: number;
}

export function marksOf(records: readonly WalRecord[]): readonly Mark[] {
  return records.filter(isMarkRecord).map(({ payload }) => decode<Mark>(payload));
}
