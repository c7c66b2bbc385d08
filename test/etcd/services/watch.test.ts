import { describe, expect, test, vi } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { MemberWatch } from '../../../src/etcd/member/watch.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import { costPerIterationMax, PacedTasks } from '../../../src/etcd/services/paced-tasks.ts';
import { decodeWatchResponse } from '../../../src/etcd/wire/responses.ts';
import { encodeWatchRequest } from '../../../src/etcd/wire/requests.ts';
import type { WatchId } from '../../../src/etcd/wire/ids.ts';
import { FakeClock } from '../../client/fake-platform.ts';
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
  test('responds to any four requests in one write as it does to one at a time', async () => {
    const services = new TestServices();
    const requests = [create(7, 'a'), create(0, 'a'), create(8, 'a', -1), cancel(7), cancel(0), progress];
    let sequences: Uint8Array[][] = [[]];
    for (let i = 0; i < 4; i++)
      sequences = sequences.flatMap((head) => requests.map((one) => [...head, one]));
    const together = sequences.map(() => openWatch(services));
    const apart = sequences.map(() => openWatch(services));
    // Requests are served in order, so a response on another stream shows that the earlier ones are done.
    const served = async () => {
      const last = openWatch(services);
      last.send(create(1, 'a'));
      while (last.messages.length === 0) await settled();
    };
    for (const [at, call] of together.entries()) for (const request of sequences[at]) call.send(request);
    for (let i = 0; i < 4; i++) {
      for (const [at, call] of apart.entries()) call.send(sequences[at][i]);
      await served();
    }
    expect(await Promise.all(together.map(received))).toEqual(await Promise.all(apart.map(received)));
  });

  test('sends the events of earlier writes before a progress response or a cancellation', async () => {
    const services = new TestServices();
    const call = openWatch(services);
    call.send(create(7, 'a'));
    for (const request of [progress, cancel(7)]) {
      services.member.store.put({ key: 'a', value: encodeUtf8('v') });
      call.send(request);
    }
    expect(await received(call)).toEqual(['7 created', '7 a@2', '-1', '7 a@3', '7 canceled']);
  });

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

describe('a watch stream', () => {
  test('holds nothing more for a client that does not read, and loses no event', async () => {
    const services = new TestServices();
    const call = openWatch(services);
    for (const [id, key] of ['a', 'b', 'idle'].entries()) call.send(create(id + 1, key));
    await received(call);
    call.full = true;
    for (const key of ['a', 'b', 'a', 'b']) {
      await put(services, key);
      await settled();
    }
    call.send(progress);
    expect(await received(call)).toEqual(['1 a@2']);
    expect(services.member.store.slowWatcherCount).toBe(2);
    call.full = false;
    call.drained();
    await vi.waitFor(() => expect(services.member.store.slowWatcherCount).toBe(0));
    expect((await received(call)).toSorted()).toEqual(['1 a@4', '2 b@3 b@5']);
  });

  test('does no work for unrelated watches when a key is put', async () => {
    const services = new TestServices();
    const call = openWatch(services);
    for (let id = 1; id <= 100; id++) call.send(create(id, `k${id}`));
    await received(call);
    const methods = ['progressIfSynced', 'pause', 'resume'] as const;
    const spies = methods.map((method) => vi.spyOn(MemberWatch.prototype, method));
    call.full = true;
    await put(services, 'k7');
    expect(await received(call)).toEqual(['7 k7@2']);
    call.drained();
    expect(spies.map(({ mock }) => mock.calls.length)).toEqual([0, 0, 0]);
    vi.restoreAllMocks();
  });

  test.each([
    [false, 1],
    [true, 2],
  ])('sends a revision that is read in steps whole (fragment: %s)', async (fragment, responseCount) => {
    const services = new TestServices();
    const keys = Array.from({ length: 3000 }, (_, i) => `k${1000 + i}`);
    for (const key of keys) services.member.store.put({ key, value: new Uint8Array(1000) });
    const call = openWatch(services);
    const createRequest = { key: encodeUtf8('k'), rangeEnd: encodeUtf8('l'), prevKv: true, fragment };
    call.send(pb.WatchRequest.encode({ createRequest }));
    await received(call);
    await services.member.propose({ type: 'delete-range', request: { key: 'k', rangeEnd: 'l' } });
    await vi.waitFor(() => expect(call.messages.length).toBe(responseCount), { timeout: 20_000 });
    const responses = call.messages.map((bytes) => decodeWatchResponse(bytes));
    expect(responses.map((response) => response.fragment)).toEqual(fragment ? [true, false] : [false]);
    expect(responses.flatMap(({ events }) => events.map(({ prevKv }) => prevKv?.key))).toEqual(keys);
    if (fragment) expect(Math.abs(call.messages[0]!.length - 2_097_152)).toBeLessThan(1100);
  });

  test('creates and cancels bursts of watches in steps, in order, however many streams send them', async () => {
    const services = new TestServices();
    const { store } = services.member;
    const calls = [openWatch(services), openWatch(services), openWatch(services)];
    const ids = Array.from({ length: costPerIterationMax.value }, (_, i) => i + 1);
    /** Waits for a number of watchers, and returns its largest change in one iteration of the event loop. */
    const largestStep = async (from: number, to: number): Promise<number> => {
      let most = Math.abs(store.watcherCount - from);
      while (store.watcherCount !== to) {
        const before = store.watcherCount;
        await services.member.platform.clock.sleep(0);
        most = Math.max(most, Math.abs(store.watcherCount - before));
      }
      return most;
    };
    for (const call of calls) for (const id of ids) call.send(create(id, 'a'));
    expect(await largestStep(0, 3 * ids.length)).toBe(costPerIterationMax.value);
    for (const call of calls) expect(await received(call)).toEqual(ids.map((id) => `${id} created`));
    for (const id of ids) calls[0]!.send(cancel(id));
    for (const call of calls.slice(1)) call.cancel();
    expect(await largestStep(3 * ids.length, 0)).toBe(costPerIterationMax.value);
    expect(await received(calls[0]!)).toEqual(ids.map((id) => `${id} canceled`));
  });

  test('drops the waiting requests of a stream that has ended', async () => {
    const services = new TestServices();
    const [gone, next] = [openWatch(services), openWatch(services)];
    for (let id = 1; id <= 1.5 * costPerIterationMax.value; id++) gone.send(create(id, 'a'));
    gone.cancel();
    next.send(create(1, 'a'));
    await vi.waitFor(() => expect(next.messages).toHaveLength(1));
    expect(services.member.store.watcherCount).toBe(1);
  });
});

test('paced tasks run at once, oldest first, rather than exceed the limit of their queue', () => {
  const tasks = new PacedTasks(new FakeClock(), 2 * costPerIterationMax.value);
  const ran: number[] = [];
  for (let i = 0; i < 5; i++) tasks.run(() => void ran.push(i), costPerIterationMax.value);
  expect(ran).toEqual([0, 1, 2]);
});
