/** The backend's named values that hold a revision. */

import { decodeUtf8, encodeUtf8 } from '../base/bytes.ts';
import type { BackendReader } from './backend.ts';

export const revisionMarks = {
  /** The revision of the last compaction. */
  scheduled: 'compact/scheduled',
  /** The revision of the last compaction whose records have been deleted. */
  finished: 'compact/finished',
  /**
   * The revision that `--bump-revision` skipped to. etcd stores an empty record there, which counts in its hashes
   * from then on.
   */
  bumped: 'compact/bumped',
} as const;

export type RevisionMark = (typeof revisionMarks)[keyof typeof revisionMarks];

/** Returns -1 if the mark is not set. */
export function readMark(backend: BackendReader, name: RevisionMark): number {
  const value = backend.value(name);
  return value === undefined ? -1 : Number(decodeUtf8(value));
}

export function encodeMark(revision: number): Uint8Array {
  return encodeUtf8(String(revision));
}
