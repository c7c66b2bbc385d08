/** Writes a member's state as a database of etcd, which is the content of `etcdctl snapshot save`. */

import { concatBytes, emptyBytes, encodeUtf8 } from '../../base/bytes.ts';
import { ProtoReader, ProtoWriter } from '../../base/protobuf.ts';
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
import { RunWriter } from '../../mvcc/kv-format.ts';
import { decodeLease, leasePrefix } from '../../mvcc/lease-codec.ts';
import { readMark, revisionMarks } from '../../mvcc/revision-marks.ts';
import { scanSlice, startOf } from '../../mvcc/sliced-scan.ts';
import { Budget, costs, type Sliced } from '../../mvcc/slices.ts';
import { sortByBytes } from '../../mvcc/sort-table.ts';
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
  const unitsPerSlice = sliceBytes / entryCostBytes;
  const budget = new Budget(unitsPerSlice);
  const preparing = valueBuckets(view, budget);
  let step = preparing.next();
  for (; step.done !== true; step = preparing.next()) {
    yield { bytes: emptyBytes, remainingBytes: Infinity };
    budget.refill(unitsPerSlice);
  }
  const values = step.value;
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

/** Reads the named values, and sorts them as etcd does. */
function* valueBuckets(view: BackendReader, budget: Budget): Sliced<ValueBuckets> {
  const { enabled, revision } = decodeAuthState(view.value(authStateName));
  function* byName(prefix: string, decode: (value: Uint8Array) => { name: string }): Sliced<BoltEntry[]> {
    const entries: BoltEntry[] = [];
    for (const [, value] of view.values(prefix)) {
      entries.push(entry(decode(value).name, value));
      budget.spend(costs.change + value.length / entryCostBytes);
      if (budget.isSpent) yield;
    }
    return yield* sortByBytes(entries, ({ key }) => key, budget);
  }
  const roles = yield* byName(rolePrefix, decodeRole);
  const users = yield* byName(userPrefix, decodeUser);
  const leases = yield* encodeLeases(view, budget);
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

/**
 * Returns the leases in etcd's encoding and order, as runs of a repeated field, which take no object per lease.
 * Their names are hex numbers without leading zeros, so that order is by the length of the name, then by name.
 */
function* encodeLeases(view: BackendReader, budget: Budget): Sliced<Uint8Array[]> {
  const byLength = Array.from({ length: leaseDigitsMax + 1 }, () => {
    const runs: Uint8Array[] = [];
    return { runs, writer: new RunWriter(1, (run) => void runs.push(run)) };
  });
  const lease = new ProtoWriter();
  for (const [name, value] of view.values(leasePrefix)) {
    const { id, ttlSeconds, remainingTtlSeconds } = decodeLease(name, value);
    lease.big(1, id);
    lease.int(2, ttlSeconds);
    lease.int(3, remainingTtlSeconds);
    byLength[name.length - leasePrefix.length]!.writer.add(lease.finish());
    budget.spend(costs.lease);
    if (budget.isSpent) yield;
  }
  for (const { writer } of byLength) writer.flush();
  return byLength.flatMap(({ runs }) => runs);
}

function* leaseEntries(runs: readonly Uint8Array[]): Generator<BoltEntry> {
  for (const run of runs) {
    for (const reader = new ProtoReader(run); reader.tag() !== 0;) {
      const value = reader.bytes();
      // The ID is the first field, and is never 0.
      const lease = new ProtoReader(value);
      lease.tag();
      yield { key: encodeUint64(lease.int64Big()), value };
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
