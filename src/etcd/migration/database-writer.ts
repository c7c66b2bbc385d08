/** Writes a member's state as a database of etcd, which is the content of `etcdctl snapshot save`. */

import { compareBytes, concatBytes, emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { ProtoWriter } from '../../base/protobuf.ts';
import {
  authStateName,
  decodeAuthState,
  decodeRole,
  decodeUser,
  rolePrefix,
  userPrefix,
} from '../../mvcc/auth/auth-codec.ts';
import type { BackendReader } from '../../mvcc/backend.ts';
import type { Change } from '../../mvcc/key-index.ts';
import { isTombstone } from '../../mvcc/key-value-codec.ts';
import { decodeLease, leasePrefix } from '../../mvcc/lease-codec.ts';
import { readMark, revisionMarks } from '../../mvcc/revision-marks.ts';
import { scanSlice, startOf } from '../../mvcc/sliced-scan.ts';
import type { BoltEntry } from '../bbolt/reader.ts';
import { BoltWriter } from '../bbolt/writer.ts';
import { readApplied } from '../storage/applied-state.ts';
import { bigOfId } from '../wire/ids.ts';
import { bucketNames, compactionKeys, encodeRevisionKey, encodeUint64, type BucketName } from './schema.ts';

/** The cost of an entry besides its bytes, so that a slice of small entries takes no longer than one of large ones. */
const entryCostBytes = 128;
const leaseDigitsMax = 16;

export interface DatabaseSlice {
  /** The next part of the file. It may be empty. */
  readonly bytes: Uint8Array;
  /** The size of the rest of the file. It is 0 in the last slice, and Infinity until it is known. */
  readonly remainingBytes: number;
}

/**
 * Returns the database in slices, each of which reads about `sliceBytes` of the view. The view is read twice,
 * because the file starts with its size. Members and alarms are left out, because a restore creates a new cluster.
 */
export function* writeDatabase(view: BackendReader, sliceBytes: number): Generator<DatabaseSlice, void> {
  const values = valueBuckets(view);
  const measuring = new BoltWriter();
  for (const _ of writeBuckets(measuring, view, values, sliceBytes)) {
    measuring.take();
    yield { bytes: emptyBytes, remainingBytes: Infinity };
  }
  const { head, bytes: size } = measuring.finish();
  const writer = new BoltWriter();
  let remainingBytes = size;
  const takeSlice = (): DatabaseSlice => {
    const bytes = concatBytes([...(remainingBytes === size ? [head] : []), ...writer.take()]);
    remainingBytes -= bytes.length;
    return { bytes, remainingBytes };
  };
  for (const _ of writeBuckets(writer, view, values, sliceBytes)) yield takeSlice();
  writer.finish();
  yield takeSlice();
}

type ValueBuckets = Partial<Record<BucketName, () => Iterable<BoltEntry>>>;

/** Adds all buckets to `writer`, and yields after each slice. */
function* writeBuckets(
  writer: BoltWriter,
  view: BackendReader,
  values: ValueBuckets,
  sliceBytes: number,
): Generator<void> {
  let cost = 0;
  for (const name of bucketNames) {
    if (name === 'key') yield* writeRecords(writer, view, sliceBytes);
    for (const { key, value } of values[name]?.() ?? []) {
      writer.add(key, value);
      cost += entryCostBytes + value.length;
      if (cost < sliceBytes) continue;
      cost = 0;
      yield;
    }
    writer.endBucket(name);
  }
}

function* writeRecords(writer: BoltWriter, view: BackendReader, sliceBytes: number): Generator<void> {
  let bumped = readMark(view, revisionMarks.bumped);
  const addBumpBefore = (main: number): void => {
    if (bumped < 0 || main < bumped) return;
    writer.add(encodeRevisionKey(bumped, 0, false), emptyBytes);
    bumped = -1;
  };
  const add = (main: number, sub: number, record: Uint8Array): number => {
    addBumpBefore(main);
    writer.add(encodeRevisionKey(main, sub, isTombstone(record)), record);
    return entryCostBytes + record.length;
  };
  for (let next: Change | undefined = startOf(0); next !== undefined;) {
    next = scanSlice(view, next, Number.MAX_SAFE_INTEGER, sliceBytes, add);
    if (next !== undefined) yield;
  }
  addBumpBefore(Infinity);
}

function valueBuckets(view: BackendReader): ValueBuckets {
  const { enabled, revision } = decodeAuthState(view.value(authStateName));
  const byName = (prefix: string, decode: (value: Uint8Array) => { readonly name: string }): BoltEntry[] =>
    view
      .values(prefix)
      .map(([, value]) => entry(decode(value).name, value))
      .toSorted((a, b) => compareBytes(a.key, b.key));
  const roles = byName(rolePrefix, decodeRole);
  const users = byName(userPrefix, decodeUser);
  const leases = view.values(leasePrefix);
  return {
    auth: () => [
      entry('authEnabled', Uint8Array.of(enabled ? 1 : 0)),
      entry('authRevision', encodeUint64(revision)),
    ],
    authRoles: () => roles,
    authUsers: () => users,
    lease: () => leaseEntries(leases),
    meta: () => metaEntries(view),
  };
}

/** The names of leases are hex numbers without leading zeros, so the shorter ones come first in etcd's order. */
function* leaseEntries(leases: ReturnType<BackendReader['values']>): Generator<BoltEntry> {
  const writer = new ProtoWriter();
  for (let digits = 1; digits <= leaseDigitsMax; digits++) {
    for (const [name, value] of leases) {
      if (name.length !== leasePrefix.length + digits) continue;
      const { id, ttlSeconds, remainingTtlSeconds } = decodeLease(name, value);
      writer.big(1, id);
      writer.int(2, ttlSeconds);
      writer.int(3, remainingTtlSeconds);
      yield { key: encodeUint64(id), value: writer.finish() };
    }
  }
}

/**
 * Writes the schema of etcd 3.5, which later releases upgrade by themselves. They recognize it by `confState` and
 * `term`, and by the absence of `storageVersion`.
 */
function* metaEntries(view: BackendReader): Generator<BoltEntry> {
  const applied = readApplied(view);
  const voters = applied?.confState.voters.map(bigOfId) ?? [];
  yield entry('confState', encodeUtf8(`{"voters":[${voters.join(',')}],"auto_leave":false}`));
  yield entry('consistent_index', encodeUint64(applied?.index ?? 0));
  for (const [key, mark] of compactionKeys) {
    const revision = readMark(view, mark);
    if (revision >= 0) yield entry(key, encodeRevisionKey(revision, 0, false));
  }
  yield entry('term', encodeUint64(applied?.term ?? 0));
}

function entry(key: string, value: Uint8Array): BoltEntry {
  return { key: encodeUtf8(key), value };
}
