/** Interrupts a member's work with a crash or with a leader's snapshot. */

import { afterEach, expect, it, vi } from 'vitest';

import { JournalBackend } from '../../../sim/engine/backend/journal-backend.ts';
import { emptyBytes, encodeUtf8 } from '../../../src/base/bytes.ts';
import type { Member } from '../../../src/etcd/member/member.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import { kvService } from '../../../src/etcd/services/kv.ts';
import { snapshotMethod, snapshotStreamsMax } from '../../../src/etcd/services/snapshot.ts';
import { HeaderEncoder } from '../../../src/etcd/wire/header.ts';
import { stalledMillis } from '../../../src/grpc/unread-responses.ts';
import { Store } from '../../../src/mvcc/store.ts';
import { TestCall } from '../services/single-member.ts';
import { StoreCluster } from '../store-cluster.ts';

afterEach(() => void vi.restoreAllMocks());

const contextOf = (member: Member) => ({
  member,
  header: new HeaderEncoder('c1', 'a'),
  authenticate: () => undefined,
  options: {},
});

/** Starts a Snapshot call whose client does not read. */
function beginSnapshot(method: ReturnType<typeof snapshotMethod>): TestCall {
  const call = new TestCall({});
  call.full = true;
  const events = method.open(call.server);
  call.drained = () => events.drained();
  events.message(emptyBytes);
  return call;
}

/** Returns a cluster in which a follower is cut off, and will need a snapshot. It has applied one large put. */
async function withLaggingFollower() {
  const cluster = new StoreCluster(1, { snapshotEntries: 5, catchUpEntries: 0 });
  const leader = await cluster.elect();
  const host = cluster.hosts.find((each) => each !== leader)!;
  const follower = cluster.member(host)!;
  await cluster.put(leader, 'large', 'x'.repeat(300_000));
  await cluster.put(leader, 'k', 'old');
  await cluster.until('the puts', () => follower.store.revision === 3);
  cluster.world.partition([host]);
  // A link that is still open would deliver the entries after the partition.
  await cluster.until('the links', () => !cluster.member(leader)!.isWorking(follower.id));
  for (let i = 0; i < 12; i++) await cluster.put(leader, 'k', 'new');
  return { cluster, leader, follower, heal: () => cluster.world.healAll() };
}

it("does not read the closed backend while it installs a leader's snapshot", async () => {
  const { cluster, follower, heal } = await withLaggingFollower();
  const method = snapshotMethod(contextOf(follower));
  const earlier = await cluster.settle('snapshot', async () => beginSnapshot(method));
  const get = new TestCall({});
  const revisions: number[] = [];
  let during: TestCall | undefined;
  const { close } = JournalBackend.prototype;
  vi.spyOn(JournalBackend.prototype, 'close').mockImplementation(async function (this: JournalBackend) {
    await close.call(this);
    // LMDB throws, whereas the simulated backend would still have its data.
    this.get = this.scan = this.view = () => expect.unreachable('the backend is closed');
    follower.watch(
      { key: 'k', startRevision: 1 },
      { created() {}, events: (events) => revisions.push(...events.map(({ kv }) => kv.modRevision)) },
    );
    kvService(contextOf(follower))
      .get('/etcdserverpb.KV/Range')
      .handle(pb.RangeRequest.encode({ key: encodeUtf8('k'), serializable: true }), get.server);
    during = beginSnapshot(method);
  });
  heal();
  await cluster.until('the watch', () => revisions.length >= 13 && get.status !== undefined);
  expect(revisions).toEqual(Array.from({ length: 13 }, (_, i) => i + 3));
  expect(get.decoded(pb.RangeResponse)).toMatchObject([{ kvs: [{ value: encodeUtf8('new') }] }]);
  await cluster.settle('drained', async () => earlier.drained());
  await cluster.until('the earlier snapshot', () => earlier.status !== undefined);
  for (const call of [earlier, during]) expect(call?.status).toMatchObject({ code: 14 });
});

it('completes a compaction that the snapshot of its leader had not completed', async () => {
  const { cluster, leader, follower, heal } = await withLaggingFollower();
  const member = cluster.member(leader)!;
  vi.spyOn(member.store, 'scrub').mockReturnValue(false);
  await cluster.settle('compact', () => member.propose({ type: 'compact', revision: member.store.revision }));
  heal();
  await cluster.until('the snapshot', () => follower.store.compactRevision > 0);
  await cluster.settle('the compaction', () => follower.compacted());
  expect(follower.store.memoryBytes).toBeLessThan(member.store.memoryBytes);
});

it('completes a compaction that a crash interrupted', async () => {
  const cluster = new StoreCluster(1);
  const leader = await cluster.elect();
  const client = cluster.client(leader);
  await cluster.put(leader, 'k', 'v');
  const { header } = await cluster.settle('delete', () => client.deleteRange({ key: 'k' }));
  const scrub = vi.spyOn(Store.prototype, 'scrub').mockReturnValue(false);
  await cluster.settle('compact', () => client.compact(header.revision));
  // The compacted revision becomes durable in the backend, so that the restart does not apply the entry again.
  await cluster.world.run({ forMillis: 500 });
  expect(cluster.member(leader)!.store.memoryBytes).toBeGreaterThan(0);
  leader.crash();
  scrub.mockRestore();
  leader.restart();
  await cluster.until('the compaction', () => cluster.member(leader)?.store.memoryBytes === 0, 5000);
});

it('limits its snapshot streams, and ends one that is not read to make room', async () => {
  const cluster = new StoreCluster(1);
  const leader = await cluster.elect();
  for (const key of ['a', 'b']) await cluster.put(leader, key, 'x'.repeat(20_000));
  leader.points.enableRareBranches({
    activeProbability: 1,
    firesProbability: 1,
    only: 'snapshot.tiny-chunks',
  });
  const method = snapshotMethod(contextOf(cluster.member(leader)!));
  const begin = () => cluster.settle('snapshot', async () => beginSnapshot(method));
  const calls: TestCall[] = [];
  while (calls.length < snapshotStreamsMax.value) calls.push(await begin());
  expect((await begin()).status?.message).toBe('etcdserver: too many requests');

  await cluster.world.run({ forMillis: 2 * stalledMillis });
  const admitted = await begin();
  expect(calls.flatMap(({ status }) => status?.code ?? [])).toEqual([8]);
  admitted.full = false;
  await cluster.settle('drained', async () => admitted.drained());
  await cluster.until('the snapshot', () => admitted.status !== undefined);
  expect(admitted.status?.code).toBe(0);
});
