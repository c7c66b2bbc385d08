import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import { MemoryBackend } from '../../src/mvcc/memory-backend.ts';
import { Store } from '../../src/mvcc/store.ts';
import type { LeaseId, RequestOp } from '../../src/mvcc/types.ts';
import { EtcdProcess } from '../e2e/etcd-process.ts';
import { requires } from '../requirements.ts';

/** Sends the same commands to a real etcd, through its JSON gateway, and to a store. */
class EtcdAndStore {
  readonly etcd: EtcdProcess;
  readonly store = new Store(new MemoryBackend());
  /**
   * The revisions compacted so far. For the latest ten, etcd returns the compaction's own hash (hashStorage
   * in storage/mvcc/hash.go).
   */
  readonly compactions: number[] = [];
  /** The number of compaction hashes that have been compared. */
  known = 0;
  /** etcd's hashes before the compactions at revisions without keys, where its compactions compute another. */
  readonly hashesOfEmpty = new Map<number, unknown>();

  constructor(etcd: EtcdProcess) {
    this.etcd = etcd;
  }

  async post(path: string, body: unknown): Promise<Record<string, unknown>> {
    const response = await fetch(`${this.etcd.clientUrl}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    return (await response.json()) as Record<string, unknown>;
  }

  async put(key: string, value: string, lease = 0n): Promise<void> {
    await this.post('kv/put', { key: btoa(key), value: btoa(value), lease: String(lease) });
    must(this.store.put({ key, value: bytesOf(value), lease: lease as LeaseId }).ok || undefined);
  }

  async delete(key: string, rangeEnd: string): Promise<void> {
    await this.post('kv/deleterange', { key: btoa(key), range_end: btoa(rangeEnd) });
    this.store.deleteRange({ key, rangeEnd });
  }

  /** Puts all of `keys` and deletes all of `deleted`, in one revision. */
  async txn(keys: readonly string[], deleted: readonly string[], value: string): Promise<void> {
    await this.post('kv/txn', {
      success: [
        ...keys.map((key) => ({ request_put: { key: btoa(key), value: btoa(value) } })),
        ...deleted.map((key) => ({ request_delete_range: { key: btoa(key) } })),
      ],
    });
    const success = [
      ...keys.map((key): RequestOp => ({ type: 'put', request: { key, value: bytesOf(value) } })),
      ...deleted.map((key): RequestOp => ({ type: 'delete-range', request: { key } })),
    ];
    this.store.txn({ compare: [], success, failure: [] });
  }

  async compact(at: number): Promise<void> {
    const range = this.store.range({ key: '\0', rangeEnd: '\0', revision: at });
    if (at > Math.max(0, this.store.compactRevision) && range.value.count === 0)
      this.hashesOfEmpty.set(at, (await this.post('maintenance/hashkv', { revision: String(at) }))['hash']);
    await this.post('kv/compaction', { revision: String(at), physical: true });
    if (this.store.compact(at).ok) this.compactions.push(at);
    this.store.scrub(3);
    if (at % 3 > 0) while (this.store.scrub(3));
  }

  async compare(revision: number): Promise<void> {
    const known = this.store.compactionHash(revision);
    // Skips revisions that only one side has a hash for, because the store does not finish scrubbing every
    // compaction.
    if ((known !== undefined) !== this.compactions.slice(-10).includes(revision)) return;
    const fromEtcd = await this.post('maintenance/hashkv', { revision: String(revision) });
    const wanted = {
      hash: Number(fromEtcd['hash'] ?? 0),
      compact: Number(fromEtcd['compact_revision'] ?? 0),
      revision: revision === 0 && known === undefined ? this.store.revision : revision,
    };
    if (known !== undefined) {
      this.known++;
      expect({ hash: known.hash, compact: known.compactRevision, revision: known.revision }).toEqual({
        ...wanted,
        hash: this.hashesOfEmpty.get(revision) ?? wanted.hash,
      });
      return;
    }
    const started = this.store.hashKv(revision);
    expect(Number(fromEtcd['code'] ?? 0)).toBe(started.ok ? 0 : 11);
    if (!started.ok) return;
    const run = started.value;
    while (run.step(2));
    const ours = { hash: run.hash, compact: run.compactRevision, revision: run.revision };
    run.close();
    expect(ours).toEqual(wanted);
  }

  async compareAll(): Promise<void> {
    await this.compare(0);
    // Before the compacted revision, only the hashes of earlier compactions are available.
    for (let at = Math.max(-1, this.store.compactRevision - 20); at <= this.store.revision + 1; at++) {
      await this.compare(at);
    }
  }
}

function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(text, (unit) => unit.charCodeAt(0));
}

describe('HashKV of a real etcd', requires('etcd'), () => {
  let etcd: EtcdProcess;

  beforeAll(async () => {
    etcd = await EtcdProcess.start({ flavour: 'etcd' });
  });

  afterAll(() => etcd.close());

  it('equals the store’s at every revision of a random history', async () => {
    const pair = new EtcdAndStore(etcd);
    for (const id of [1n, -3n]) {
      await pair.post('lease/grant', { TTL: '1000', ID: String(id) });
      pair.store.leaseGrant(id as LeaseId, 1000);
    }
    await pair.compareAll();

    const key = fc.constantFrom('a', 'b', 'c\0', '\xff');
    const value = fc.constantFrom('', 'x', 'y'.repeat(200));
    const keys = fc.uniqueArray(key, { maxLength: 3 });
    const step: fc.Arbitrary<() => Promise<void>> = fc.oneof(
      fc.tuple(key, value, fc.constantFrom(0n, 0n, 1n, -3n)).map((args) => () => pair.put(...args)),
      fc.tuple(key, fc.constantFrom('', 'c', '\0')).map((args) => () => pair.delete(...args)),
      fc.constant(() => pair.delete('\0', '\0')),
      fc.tuple(keys, keys, value).map(
        ([put, gone, text]) =>
          () =>
            pair.txn(
              put,
              gone.filter((one) => !put.includes(one)),
              text,
            ),
      ),
      fc.nat(4).map((back) => () => pair.compact(pair.store.revision - back)),
    );
    // Uses one long history, because there is only one etcd process.
    const steps = await fc.sample(step, { numRuns: 300, seed: 20 });
    for (const [i, take] of steps.entries()) {
      await take();
      await pair.compare(0);
      if (i % 10 === 0) await pair.compareAll();
    }
    await pair.compareAll();
    expect(pair.known).toBeGreaterThan(30);
    expect(pair.hashesOfEmpty.size).toBeGreaterThan(0);
  });
});
