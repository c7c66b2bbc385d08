import { describe, expect, it } from 'vitest';

import { RevisionReader } from '../../../src/apiserver/storage/revision-reader.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { EtcdError } from '../../../src/etcd/errors.ts';
import { StoreClient } from '../store-client.ts';
import { ManualClock } from '../test-platform.ts';

describe('RevisionReader', () => {
  it('batches concurrent reads into one request', async () => {
    const etcd = new StoreClient();
    for (const key of ['/a', '/b', '/c']) await etcd.put({ key, value: encodeUtf8(key) });
    const reader = new RevisionReader(etcd, new ManualClock());
    const seen = await Promise.all(['/a', '/b', '/c', '/none'].map((key) => reader.read(key)));
    expect(seen.map(({ modRevision }) => modRevision)).toEqual([2, 3, 4, 0]);
    expect(seen.every(({ revision }) => revision === 4)).toBe(true);
    expect(etcd.txnCount).toBe(1);
  });

  it('never returns the result of an earlier request', async () => {
    const etcd = new StoreClient();
    const reader = new RevisionReader(etcd, new ManualClock());
    const before = reader.read('/a');
    await etcd.put({ key: '/a', value: encodeUtf8('1') });
    expect((await reader.read('/a')).modRevision).toBe(2);
    await before;
  });

  it('rejects all waiting reads if the store fails, and then recovers', async () => {
    const etcd = new StoreClient();
    etcd.beforeTxn = () => {
      throw new EtcdError('unavailable', 'no leader');
    };
    const reader = new RevisionReader(etcd, new ManualClock());
    const results = await Promise.allSettled(['/a', '/b', '/c'].map((key) => reader.read(key)));
    expect(results.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
    expect((await reader.read('/a')).modRevision).toBe(0);
  });
});
