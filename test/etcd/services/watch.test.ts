import { describe, expect, test } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import { decodeWatchResponse } from '../../../src/etcd/wire/responses.ts';
import { encodeWatchRequest } from '../../../src/etcd/wire/requests.ts';
import type { WatchId } from '../../../src/etcd/wire/ids.ts';
import { TestServices, settled, type TestCall } from './single-member.ts';

const openWatch = (services: TestServices): TestCall =>
  services.open('/etcdserverpb.Watch/Watch', pb.WatchRequest, []);
const create = (watchId: WatchId, key: string, startRevision = 0): Uint8Array =>
  encodeWatchRequest({
    type: 'create',
    key,
    rangeEnd: '',
    startRevision,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId,
    fragment: false,
  });
const cancel = (watchId: WatchId): Uint8Array => encodeWatchRequest({ type: 'cancel', watchId });
const progress = encodeWatchRequest({ type: 'progress' });

/** Returns a short summary of each response received since the last call. */
async function received(call: TestCall): Promise<string[]> {
  await settled();
  return call.messages.splice(0).map((bytes) => {
    const { watchId, created, canceled, compactRevision, cancelReason, events } = decodeWatchResponse(bytes);
    return [
      String(watchId),
      ...(created ? ['created'] : []),
      ...(canceled ? ['canceled'] : []),
      ...(compactRevision > 0 ? [`compacted ${compactRevision}`] : []),
      ...(cancelReason === '' ? [] : [cancelReason]),
      ...events.map(({ kv }) => `${kv.key}@${kv.modRevision}`),
    ].join(' ');
  });
}

async function put(services: TestServices, key: string): Promise<void> {
  await services.member.propose({
    type: 'put',
    request: { key, value: encodeUtf8('v'), lease: 0n as never },
  });
}

describe('Watch', () => {
  test('supports any 64-bit watch ID', async () => {
    const services = new TestServices();
    const call = openWatch(services);
    const ids = [-5, 7, 2n ** 63n - 1n, -(2n ** 63n), Number.MIN_SAFE_INTEGER];
    for (const id of ids) call.send(create(id, 'a'));
    call.send(create(2n ** 63n - 1n, 'a'));
    expect(await received(call)).toEqual([
      ...ids.map((id) => `${id} created`),
      '-1 created canceled mvcc: duplicate watch ID provided on the WatchStream',
    ]);
    await put(services, 'a');
    expect((await received(call)).toSorted()).toEqual(ids.map((id) => `${id} a@2`).toSorted());
    for (const id of ids) call.send(cancel(id));
    expect(await received(call)).toEqual(ids.map((id) => `${id} canceled`));
  });

  test('keeps the ID of a compacted watch in use, and blocks progress, until the watch is cancelled', async () => {
    const services = new TestServices();
    for (let i = 0; i < 4; i++) await put(services, 'a');
    await services.member.propose({ type: 'compact', revision: 4 });
    const call = openWatch(services);
    call.send(create(3, 'a', 2));
    call.send(create(4, 'a'));
    expect((await received(call)).toSorted()).toEqual(['3 canceled compacted 4', '3 created', '4 created']);
    call.send(progress);
    expect(await received(call)).toEqual([]);
    call.send(create(3, 'a'));
    expect(await received(call)).toEqual([
      '-1 created canceled mvcc: duplicate watch ID provided on the WatchStream',
    ]);
    call.send(cancel(3));
    expect(await received(call)).toEqual(['3 canceled']);
    call.send(progress);
    expect(await received(call)).toEqual(['-1']);
    call.send(cancel(3));
    expect(await received(call)).toEqual([]);
  });

  test('rejects a negative start revision as compacted, before checking the ID', async () => {
    const services = new TestServices();
    const call = openWatch(services);
    call.send(create(3, 'a', -1));
    call.send(create(3, 'a', -1));
    const rejection = '-1 created canceled etcdserver: mvcc: required revision has been compacted';
    expect(await received(call)).toEqual([rejection, rejection]);
  });
});
