import { describe, expect, it } from 'vitest';

import { EtcdDatabase } from '../../../src/etcd/migration/database-reader.ts';
import { finish, unlimited } from '../../../src/mvcc/slices.ts';
import { writeDatabase } from '../../../src/etcd/migration/database-writer.ts';
import { encodeRevisionKey } from '../../../src/etcd/migration/schema.ts';
import { loadEntries, SnapshotFileError } from '../../../src/etcd/storage/snapshot-parser.ts';
import { AuthStore } from '../../../src/mvcc/auth/auth-store.ts';
import { encodeRecord, encodeTombstone } from '../../../src/mvcc/key-value-codec.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';
import { Store } from '../../../src/mvcc/store.ts';
import { Choices } from '../differential/random.ts';
import { boltFile, damaged, sourceOf, type Entries } from './files.ts';

const leases = [1n, 0x10n, 0xfn, -5n, 0x7fff_ffff_ffff_ffffn];

/** Returns a backend with history, leases and users, in the middle of a compaction. */
function populated(seed: number): MemoryBackend {
  const random = new Choices(seed);
  const backend = new MemoryBackend();
  const store = new Store(backend);
  for (const id of leases) store.leaseGrant(id, 100);
  store.leaseCheckpoint(1n, 40);
  for (let i = 0; i < 200; i++) {
    const key = `k\xff${random.below(30)}`;
    const value = new Uint8Array(random.one([0, 5, 5, 100, 100, 5000])).fill(i);
    if (random.chance(0.1)) store.deleteRange({ key, rangeEnd: `${key}z` });
    else store.put({ key, value, lease: random.one([0n, ...leases]) });
  }
  store.compact(40);
  while (store.scrub(1000));
  store.compact(90);
  store.scrub(10);
  const auth = new AuthStore(backend);
  for (const name of ['root', 'zoë', 'a']) {
    auth.apply({ type: 'user-add', name, passwordHash: `$2b$04$${name}`, noPassword: name === 'a' }, 1);
    auth.apply({ type: 'role-add', name }, 1);
    auth.apply(
      { type: 'role-grant-permission', name, permission: { type: 2, key: 'a', rangeEnd: '\xff' } },
      1,
    );
    auth.apply({ type: 'user-grant-role', name, role: name }, 1);
  }
  auth.apply({ type: 'enable' }, 1);
  return backend;
}

function exported(backend: MemoryBackend, sliceBytes = 1e9): Buffer {
  return Buffer.concat(Array.from(writeDatabase(backend, sliceBytes), ({ bytes }) => bytes));
}

function imported(file: Buffer): MemoryBackend {
  const backend = new MemoryBackend();
  loadEntries([...new EtcdDatabase(sourceOf(file)).entries()], backend);
  return backend;
}

function stateOf(backend: MemoryBackend) {
  const store = new Store(backend);
  while (store.scrub(1000));
  store.checkInvariants();
  const run = store.hashKv().value;
  while (run.step(1000));
  const auth = new AuthStore(backend);
  return {
    revisions: [store.revision, store.compactRevision],
    hash: run.hash,
    leases: store.leases().map((lease) => ({ ...lease, keys: store.leaseKeys(lease.id) })),
    auth: [auth.enabled, auth.revision],
    users: finish(auth.userNames(unlimited)).map((name) => auth.user(name)),
    roles: finish(auth.roleNames(unlimited)).map((name) => auth.role(name)),
  };
}

const put = (main: number, key: string, lease = 0n): Entries[number] => [
  encodeRevisionKey(main, 0, false),
  encodeRecord(key, main, main, 1, Uint8Array.of(1), lease),
];
const text = (key: string, value: string): Entries[number] => [Buffer.from(key), Buffer.from(value)];

describe('a database of etcd', () => {
  it.each([1, 2, 3])('keeps history, leases, users and roles (seed %i)', (seed) => {
    const backend = populated(seed);
    const file = exported(backend);
    expect(exported(backend, 1).equals(file)).toBe(true);
    const state = stateOf(backend);
    expect(state).toMatchObject({ revisions: [expect.any(Number), 90], auth: [true, 13] });
    expect(stateOf(imported(file))).toEqual(state);
  });

  it('is written in slices of bounded work and size, and announces its size', () => {
    const backend = new MemoryBackend();
    for (let sub = 0; sub < 20_000; sub++) backend.put(2, sub, encodeTombstone(`k${sub}`));
    for (let id = 1; id <= 20_000; id++) backend.setValue(`lease/${id.toString(16)}`, Uint8Array.of(8, 5));
    const scan = backend.scan.bind(backend);
    let visited = 0;
    backend.scan = (from, end, visit, sub) =>
      scan(from, end, (...record) => (visited++, visit(...record)), sub);
    let remaining: number | undefined;
    for (const { bytes, remainingBytes } of writeDatabase(backend, 64 * 1024)) {
      expect(visited).toBeLessThan(600);
      expect(bytes.length).toBeLessThan(64 * 1024);
      if (remaining !== undefined) expect(remainingBytes).toBe(remaining - bytes.length);
      if (bytes.length > 0) remaining = remainingBytes;
      visited = 0;
    }
    expect(remaining).toBe(0);
  });

  it('keeps the empty record of a revision bump', () => {
    const bump: Entries[number] = [encodeRevisionKey(1002, 0, false), new Uint8Array()];
    const meta: Entries = [[Buffer.from('scheduledCompactRev'), bump[0]]];
    for (const key of [
      [put(2, 'a'), bump],
      [put(2, 'a'), bump, put(1003, 'b')],
    ]) {
      const backend = imported(boltFile({ key, meta }));
      expect(new Store(backend).revision).toBe(1000 + key.length);
      const bucket = new EtcdDatabase(sourceOf(exported(backend))).file.buckets[5];
      expect(Array.from(bucket.entries(), (entry) => [...entry.key])).toEqual(key.map(([one]) => [...one]));
    }
  });

  it('keeps the keys of a lease that etcd has lost', () => {
    const deleted: Entries[number] = [encodeRevisionKey(4, 0, true), encodeTombstone('revoked')];
    const file = boltFile({ key: [put(2, 'orphan', 7n), put(3, 'revoked', 8n), deleted], meta: [] });
    expect(stateOf(imported(file)).leases).toMatchObject([{ id: 7n, ttlSeconds: 9e9, keys: ['orphan'] }]);
  });

  it.each<[string, Record<string, Entries>]>([
    ['not a database of etcd', { other: [] }],
    ['etcd 3.9.0 wrote it', { key: [], meta: [text('storageVersion', '3.9.0')] }],
    ['the record of revision 3 is invalid', { key: [[put(3, 'a')[0], put(2, 'a')[1]]], meta: [] }],
    [
      'the record of revision 2 is invalid',
      { key: [[encodeRevisionKey(2, 0, true), put(2, 'a')[1]]], meta: [] },
    ],
    ['a revision is invalid', { key: [put(2 ** 52, 'a')], meta: [] }],
    ['the user root is missing', { key: [], meta: [], auth: [text('authEnabled', '\x01')] }],
  ])('is rejected: %s', (message, buckets) => {
    expect(() => imported(boltFile(buckets))).toThrow(message);
  });

  it('is either rejected or loads as a store, however it is damaged', () => {
    const file = exported(populated(4));
    const random = new Choices(5);
    const outcomes = { rejected: 0, loaded: 0 };
    for (let i = 0; i < 1000; i++) {
      try {
        const backend = imported(damaged(file, random, 4096));
        expect(new Store(backend).revision + new AuthStore(backend).revision).toBeGreaterThan(1);
        outcomes.loaded++;
      } catch (error) {
        if (!(error instanceof SnapshotFileError)) throw error;
        outcomes.rejected++;
      }
    }
    // Damage to a value or to unused space cannot be detected.
    expect(Math.min(outcomes.rejected, outcomes.loaded)).toBeGreaterThan(100);
  });
});
