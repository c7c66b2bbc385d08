import { decodeUtf8 } from '../../base/bytes.ts';
import { ProtoError, ProtoReader } from '../../base/protobuf.ts';
import {
  authStateName,
  decodeRole,
  decodeUser,
  encodeAuthState,
  rolePrefix,
  userPrefix,
} from '../../mvcc/auth/auth-codec.ts';
import { rootName } from '../../mvcc/auth/auth-types.ts';
import { decodeKey, isTombstone } from '../../mvcc/key-value-codec.ts';
import { encodeLease, leaseName, type Lease } from '../../mvcc/lease-codec.ts';
import { leaseTtlSecondsMax } from '../../mvcc/lessor.ts';
import { encodeMark, revisionMarks } from '../../mvcc/revision-marks.ts';
import { noLease, type Key, type LeaseId } from '../../mvcc/types.ts';
import { viewOf } from '../bbolt/layout.ts';
import { BoltError, BoltReader, type BoltEntry, type ByteSource } from '../bbolt/reader.ts';
import { isOlder, isRelease } from '../membership/cluster-version.ts';
import { AlarmMember } from '../proto/rpc.ts';
import { alarmValue } from '../storage/alarms.ts';
import { SnapshotFileError, type SnapshotEntry } from '../storage/snapshot-parser.ts';
import { alarmOf } from './raft-requests.ts';
import { compactionKeys, decodeRevisionKey, decodeUint64, type BucketName } from './schema.ts';

/** The newest release of etcd whose schema is known. It has not changed since 3.6. */
const storageVersionMax = '3.7.0';

/** A database of etcd: a snapshot, or the `member/snap/db` of a data directory. */
export class EtcdDatabase {
  readonly file: BoltReader;
  /** The index of the last log entry that was applied to the database. */
  readonly consistentIndex: number;
  /** Empty before etcd 3.6. */
  readonly storageVersion: string;
  /** The number of members in the cluster that wrote the database. */
  readonly members: number;
  /** The leases that keys refer to but that the database lacks. Set once `entries` has ended. */
  missingLeases: readonly LeaseId[] = [];
  readonly #meta: ReadonlyMap<string, Uint8Array>;

  /** @throws SnapshotFileError */
  constructor(source: ByteSource) {
    try {
      this.file = new BoltReader(source);
      if (this.#bucket('key') === undefined || this.#bucket('meta') === undefined)
        throw new SnapshotFileError('not a database of etcd: it lacks the bucket "key" or "meta"');
      this.#meta = this.#mapOf('meta');
      this.members = this.#mapOf('members').size;
      this.consistentIndex = numberOf(this.#meta, 'consistent_index');
      this.storageVersion = decodeUtf8(this.#meta.get('storageVersion') ?? new Uint8Array());
      if (this.storageVersion !== '' && !isRelease(this.storageVersion)) throw invalid('storageVersion');
    } catch (error) {
      throw asFileError(error);
    }
  }

  /** Returns the state as the entries of a backend, and validates it. @throws SnapshotFileError */
  *entries(): Generator<SnapshotEntry> {
    if (this.storageVersion !== '' && isOlder(storageVersionMax, this.storageVersion)) {
      throw new SnapshotFileError(
        `etcd ${this.storageVersion} wrote it, and this release reads databases up to etcd ${storageVersionMax}: use a newer release of drydock`,
      );
    }
    try {
      yield* this.#auth();
      for (const { key } of this.#entriesOf('alarm')) {
        const alarm = alarmOf(AlarmMember.decode(key));
        if (alarm !== undefined) yield alarmValue(alarm);
      }
      const leases = new Set<LeaseId>();
      for (const entry of this.#entriesOf('lease')) {
        const lease = decodeEtcdLease(entry);
        leases.add(lease.id);
        yield leaseEntry(lease);
      }
      yield* this.#history(leases);
      // etcd logs an error for such a lease, and its keys never expire.
      for (const id of this.missingLeases)
        yield leaseEntry({ id, ttlSeconds: leaseTtlSecondsMax, remainingTtlSeconds: 0 });
    } catch (error) {
      throw asFileError(error);
    }
  }

  *#auth(): Generator<SnapshotEntry> {
    const state = this.#mapOf('auth');
    const enabled = state.get('authEnabled')?.[0] === 1;
    const revision = Math.max(1, numberOf(state, 'authRevision'));
    yield { name: authStateName, content: encodeAuthState({ revision, enabled }) };
    let number = 0;
    for (const { key, value } of this.#entriesOf('authRoles')) {
      if (decodeRole(value).name !== decodeUtf8(key)) throw invalid('a role');
      yield { name: `${rolePrefix}${++number}`, content: value };
    }
    let hasRoot = false;
    for (const { key, value } of this.#entriesOf('authUsers')) {
      const { name, roles } = decodeUser(value);
      if (name !== decodeUtf8(key)) throw invalid('a user');
      hasRoot ||= name === rootName && roles.includes(rootName);
      yield { name: `${userPrefix}${++number}`, content: value };
    }
    if (enabled && !hasRoot) throw new BoltError('authentication is enabled, but the user root is missing');
  }

  *#history(leases: ReadonlySet<LeaseId>): Generator<SnapshotEntry> {
    let compacted = -1;
    for (const [key, name] of compactionKeys) {
      const value = this.#meta.get(key);
      // A compaction that has finished was also scheduled.
      if (value !== undefined) compacted = Math.max(compacted, (decodeRevisionKey(value) ?? fail(key)).main);
      if (compacted >= 0) yield { name, content: encodeMark(compacted) };
    }
    /** The keys whose newest record so far has a lease that does not exist. Usually a delete follows. */
    const orphans = new Map<Key, LeaseId>();
    let previous = { main: 0, sub: Infinity };
    for (const { key, value } of this.#entriesOf('key')) {
      const revision = decodeRevisionKey(key) ?? fail('a revision');
      const { main, sub, tombstone } = revision;
      if (main === previous.main && sub <= previous.sub) throw invalid(`revision ${main}`);
      previous = revision;
      if (value.length === 0 && !tombstone && sub === 0 && main <= compacted) {
        yield { name: revisionMarks.bumped, content: encodeMark(main) };
        previous = { main, sub: Infinity };
        continue;
      }
      const lease = checkRecord(value, main, tombstone);
      if (lease !== noLease && !leases.has(lease)) orphans.set(decodeKey(value), lease);
      else if (orphans.size > 0) orphans.delete(decodeKey(value));
      yield { main, sub, content: value };
    }
    this.missingLeases = [...new Set(orphans.values())];
  }

  #bucket(name: BucketName): BoltReader['buckets'][number] | undefined {
    return this.file.buckets.find((bucket) => decodeUtf8(bucket.name) === name);
  }

  #entriesOf(name: BucketName): Iterable<BoltEntry> {
    return this.#bucket(name)?.entries() ?? [];
  }

  #mapOf(name: BucketName): ReadonlyMap<string, Uint8Array> {
    return new Map(Array.from(this.#entriesOf(name), ({ key, value }) => [decodeUtf8(key), value]));
  }
}

/** Validates an mvccpb.KeyValue against its position, and returns its lease. */
function checkRecord(record: Uint8Array, main: number, tombstone: boolean): LeaseId {
  const reader = new ProtoReader(record);
  let isValid = reader.tag() === 1 && reader.bytes().length > 0 && isTombstone(record) === tombstone;
  let lease = noLease;
  if (isValid && !tombstone) {
    const numberAt = (field: number): number => (reader.tag() === field ? reader.int64() : 0);
    const [created, modified, version] = [numberAt(2), numberAt(3), numberAt(4)];
    isValid = modified === main && created > 0 && created <= main && version > 0 && version <= main;
    for (let field = reader.tag(); field !== 0; field = reader.tag()) {
      if (field === 5) reader.bytes();
      else if (field === 6) lease = reader.int64Big() as LeaseId;
      else isValid = false;
      if (!isValid) break;
    }
  }
  return isValid ? lease : fail(`the record of revision ${main}`);
}

/** Decodes a leasepb.Lease. */
function decodeEtcdLease({ key, value }: BoltEntry): Lease {
  const reader = new ProtoReader(value);
  const lease = { id: noLease, ttlSeconds: 0, remainingTtlSeconds: 0 };
  for (let field = reader.tag(); field !== 0; field = reader.tag()) {
    if (field === 1) lease.id = reader.int64Big() as LeaseId;
    else if (field === 2) lease.ttlSeconds = reader.int64();
    else if (field === 3) lease.remainingTtlSeconds = reader.int64();
    else reader.skip();
  }
  const isValid =
    key.length === 8 &&
    lease.id !== noLease &&
    lease.id === viewOf(key).getBigInt64(0) &&
    [lease.ttlSeconds, lease.remainingTtlSeconds].every(
      (seconds) => seconds >= 0 && seconds <= leaseTtlSecondsMax,
    );
  return isValid ? lease : fail('a lease');
}

function leaseEntry(lease: Lease): SnapshotEntry {
  return { name: leaseName(lease.id), content: encodeLease(lease) };
}

function numberOf(values: ReadonlyMap<string, Uint8Array>, key: string): number {
  const value = values.get(key);
  return value === undefined ? 0 : (decodeUint64(value) ?? fail(key));
}

function invalid(what: string): BoltError {
  return new BoltError(`${what} is invalid`);
}

function fail(what: string): never {
  throw invalid(what);
}

/** Turns the errors of a damaged database into a SnapshotFileError, and returns others unchanged. */
function asFileError(error: unknown): unknown {
  if (!(error instanceof BoltError || error instanceof ProtoError)) return error;
  return new SnapshotFileError(`the database is corrupt or truncated (${error.message}): use another copy`, {
    cause: error,
  });
}
