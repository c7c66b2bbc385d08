/** Counts the work per iteration of the event loop with many leases, users and watches. */

import { afterEach, describe, expect, it, vi } from 'vitest';

import { emptyBytes } from '../../../src/base/bytes.ts';
import { LeaseTracker } from '../../../src/etcd/member/lease-tracker.ts';
import { loadState } from '../../../src/etcd/member/load-state.ts';
import { PendingRevocations } from '../../../src/etcd/member/pending-revocations.ts';
import { encodeProposal } from '../../../src/etcd/member/proposal-codec.ts';
import { sliceUnits } from '../../../src/etcd/member/slice-pacer.ts';
import { MemberWatches, responsesPerSliceMax } from '../../../src/etcd/member/watches.ts';
import { writeDatabase } from '../../../src/etcd/migration/database-writer.ts';
import { receiveSnapshot, sendSnapshot } from '../../../src/etcd/peer/snapshot-transfer.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import { writeApplied } from '../../../src/etcd/storage/applied-state.ts';
import { AuthStore } from '../../../src/mvcc/auth/auth-store.ts';
import { RunWriter } from '../../../src/mvcc/kv-format.ts';
import { LeaseTable } from '../../../src/mvcc/lease-table.ts';
import { MemoryBackend } from '../../../src/mvcc/memory-backend.ts';
import { checkTxn } from '../../../src/mvcc/request-check.ts';
import { Store } from '../../../src/mvcc/store.ts';
import type { LeaseId } from '../../../src/mvcc/types.ts';
import { noFaultPoints } from '../../../src/platform/fault-points.ts';
import { OsClock } from '../../../src/platform/os/os-clock.ts';
import { FakeClock } from '../../client/fake-platform.ts';
import { TestServices } from '../services/single-member.ts';
import { StoreCluster } from '../store-cluster.ts';

const count = 6000;
/** The most leases or users that the slices of one iteration may handle. */
const perIterationMax = sliceUnits.value;
const ids = Array.from({ length: count }, (_, i) => BigInt(i + 1) as LeaseId);
const confState = { voters: ['a'], learners: [] };
const clock = new OsClock();
const ignored = { created() {}, events() {}, progress() {}, closed() {} };

let work = 0;
const undo: (() => void)[] = [];

afterEach(() => {
  for (const restore of undo.splice(0)) restore();
});

/** Adds each call of a method to `work`. A spy would retain all arguments. */
function countCalls<T extends object>(target: T, name: keyof T): void {
  const original = target[name] as (...args: unknown[]) => unknown;
  target[name] = function (this: T, ...args: unknown[]) {
    work++;
    return original.apply(this, args);
  } as T[keyof T];
  undo.push(() => (target[name] = original as T[keyof T]));
}

/** Runs `operation`, and checks that it did at least `count` units of work, spread over iterations. */
async function expectSliced<T>(operation: () => T | Promise<T>, max = perIterationMax): Promise<T> {
  const start = work;
  let [last, most] = [work, 0];
  const sample = (): void => void ([last, most] = [work, Math.max(most, work - last)]);
  const tick = (): void => {
    sample();
    immediate = setImmediate(tick);
  };
  let immediate = setImmediate(tick);
  const result = await operation();
  clearImmediate(immediate);
  sample();
  expect(work - start).toBeGreaterThanOrEqual(count);
  expect(most).toBeLessThanOrEqual(max);
  return result;
}

async function until(condition: () => boolean): Promise<void> {
  while (!condition()) await clock.sleep(0);
}

function addUsers(auth: AuthStore): string[] {
  const names = ids.map((id) => `u${(id * 7919n) % 10_007n}`);
  for (const name of names) auth.apply({ type: 'user-add', name, passwordHash: '', noPassword: true }, 1);
  return names;
}

/** Returns a backend with many leases or users. Reading a named value from it adds to `work`. */
function backendWith(objects: 'leases' | 'users'): MemoryBackend {
  const backend = new MemoryBackend();
  writeApplied(backend, { index: 1, term: 1, confState } as never);
  const store = new Store(backend);
  if (objects === 'leases') for (const id of ids) store.leaseGrant(id, 600);
  else addUsers(new AuthStore(backend));
  const values = backend.values.bind(backend);
  backend.values = function* (prefix: string) {
    for (const value of values(prefix)) {
      work++;
      yield value;
    }
  } as never;
  return backend;
}

describe.each(['leases', 'users'] as const)('a store with many %s', (objects) => {
  const backend = backendWith(objects);

  it('is loaded in slices', async () => {
    const { store, auth } = await expectSliced(() => loadState(clock, backend, Infinity));
    expect(objects === 'leases' ? store.leases().length : auth.revision - 1).toBe(count);
  });

  it('is converted to a database of etcd in slices', async () => {
    await expectSliced(async () => {
      for (const _ of writeDatabase(backend, 256 * 1024)) await clock.sleep(0);
    });
  });

  it('is sent in slices, and stored in slices even if all parts arrive at once', async () => {
    const parts: unknown[] = [];
    const connect = async (_: unknown, events: { message(message: unknown): void }) => ({
      send(part: { type: string }) {
        if (part.type !== 'hello') parts.push(part);
        if (part.type === 'end') events.message({ type: 'received' });
      },
      bufferedBytes: () => 0,
      close() {},
    });
    const platform = { clock, faults: noFaultPoints, network: { links: { connect } } } as never;
    const snapshot = { metadata: { index: 1, term: 1, confState }, data: emptyBytes };
    const message = { type: 'MsgSnap', from: 'a', to: 'b', term: 1, snapshot };
    const view = Object.assign(backend, { close() {} });
    expect(await expectSliced(() => sendSnapshot(platform, { peer: {}, message, view } as never))).toBe(true);

    const copy = new MemoryBackend();
    countCalls(copy, 'setValue');
    const writes = { started: 0, finished: 0 };
    const [drained, link] = [vi.spyOn(copy, 'drained'), { send() {}, pause: vi.fn(), resume: vi.fn() }];
    await expectSliced(
      () =>
        new Promise((received) => {
          const events = receiveSnapshot(
            platform,
            link as never,
            { hasApplied: () => false, open: async () => copy, received, writes } as never,
          );
          for (const part of parts) events.message(part);
        }),
    );
    expect(copy.liveBytes).toBe(backend.liveBytes);
    expect(writes.started).toBe(parts.length);
    expect(drained.mock.calls.length).toBeGreaterThanOrEqual(5);
    expect([link.pause.mock.calls.length, link.resume.mock.calls.length]).toEqual([1, 1]);
  });
});

describe('many leases', () => {
  const store = new Store();
  for (const id of ids) store.leaseGrant(id, 600);
  const trackerOn = (timers: OsClock | FakeClock): LeaseTracker =>
    new LeaseTracker({
      clock: timers,
      confirmLeadership: async () => {},
      revoke: async () => {},
      checkpoint: async () => {},
      supportsCheckpoints: () => true,
    });

  it('are taken over in slices, and can be renewed meanwhile', async () => {
    const tracker = trackerOn(clock);
    countCalls(LeaseTable.prototype, 'add');
    const start = work;
    await expectSliced(async () => {
      tracker.promote(store, 1000);
      expect([await tracker.renew(ids.at(-1)!), work - start]).toEqual([600, 1]);
      await until(() => work - start >= count);
    });
    tracker.stop();
  });

  it('are no longer taken over once leadership is lost', async () => {
    const timers = new FakeClock();
    const tracker = trackerOn(timers);
    tracker.promote(store, 1000);
    tracker.demote();
    await timers.advance(100);
    expect(ids.some((id) => tracker.has(id))).toBe(false);
  });

  it('are not visited by the periodic checks or by revocations', async () => {
    const timers = new FakeClock();
    const tracker = trackerOn(timers);
    tracker.promote(store, 1000);
    await timers.advance(100);
    for (const id of ids.slice(1000)) tracker.revoked(id);
    for (const method of ['get', 'rows'] as const) countCalls(LeaseTable.prototype, method);
    const start = work;
    await timers.advance(2000);
    tracker.revoked(ids[0]!);
    expect(work - start).toBeLessThan(200);
    tracker.stop();
  });

  it('are listed in slices, by expiry and then by ID, as they were at the start', async () => {
    const services = new TestServices();
    const { member } = services;
    const all = [...ids, 2n ** 63n - 1n, -(2n ** 63n), -1n] as LeaseId[];
    for (const id of all) member.store.leaseGrant(id, 600);
    member.leaseExpiryMillis = ((id: bigint) => (id === 7n ? 2 : id === 9n ? 1 : undefined)) as never;
    countCalls(member, 'leaseExpiryMillis');
    countCalls(RunWriter.prototype, 'add');
    const { leases } = await expectSliced(() => {
      const listing = services.call('/etcdserverpb.Lease/LeaseLeases', [
        pb.LeaseLeasesRequest,
        pb.LeaseLeasesResponse,
      ]);
      member.store.leaseRevoke(999n as LeaseId);
      member.store.leaseGrant(0xffffn as LeaseId, 600);
      return listing;
    });
    expect(leases.map(({ ID }) => ID)).toEqual([9n, 7n, ...all.filter((id) => id !== 7n && id !== 9n)]);
  });
});

describe('many users', () => {
  it('are listed in slices', async () => {
    const services = new TestServices();
    const names = addUsers(services.member.auth);
    countCalls(RunWriter.prototype, 'add');
    const { users } = await expectSliced(() =>
      services.call('/etcdserverpb.Auth/UserList', [pb.AuthUserListRequest, pb.AuthUserListResponse]),
    );
    expect(users).toEqual(names.toSorted());
  });
});

describe('a batch of entries', () => {
  /** Proposes `requests` at once, and returns the most that `work` grew in one event of the simulation. */
  async function largestStep(prepare: (member) => unknown, requests: readonly object[]): Promise<number> {
    const cluster = new StoreCluster(1);
    const member = cluster.member(await cluster.elect())!;
    await cluster.settle('prepare', async () => await prepare(member));
    let [last, most, applied] = [work, 0, 0];
    cluster.world.schedule(0, 'test', () => {
      for (const request of requests) void member.propose(request as never).then(() => applied++);
    });
    await cluster.until('applied', () => {
      [last, most] = [work, Math.max(most, work - last)];
      return applied === requests.length;
    });
    return most;
  }

  it('pauses once it has caused many watch responses', async () => {
    const keys = Array.from({ length: 50 }, (_, i) => `k${i}`);
    const start = work;
    const most = await largestStep(
      (member) => {
        for (const key of keys)
          for (let i = 0; i < 100; i++) member.watch({ key }, { ...ignored, events: () => work++ });
      },
      keys.map((key) => ({ type: 'put', request: { key, value: emptyBytes } })),
    );
    expect(work - start).toBe(5000);
    expect(most).toBeLessThanOrEqual(responsesPerSliceMax.value);
  });

  it('pauses between changes of a large role', async () => {
    const grant = (key: string) => ({
      type: 'auth',
      request: { type: 'role-grant-permission', name: 'r', permission: { type: 0, key, rangeEnd: '' } },
    });
    const most = await largestStep(
      async (member) => {
        await member.propose({ type: 'auth', request: { type: 'role-add', name: 'r' } });
        await member.propose(grant('k'.repeat(40_000)));
        countCalls(member.auth, 'apply');
      },
      Array.from({ length: 12 }, (_, i) => grant(`a${i}`)),
    );
    expect(most).toBe(4);
  });
});

it('progress notifications that become possible together are sent in steps', async () => {
  const store = new Store();
  const watches = new MemberWatches({ clock, faults: noFaultPoints }, store);
  const start = work;
  for (let i = 0; i < count; i++)
    watches.open({ key: 'a', startRevision: 3 }, { ...ignored, progress: () => work++ }).requestProgress();
  await expectSliced(async () => {
    store.put({ key: 'b', value: emptyBytes });
    watches.progress();
    await until(() => work - start >= count);
  });
});

it('a renewal does not decode the transactions that wait to be applied', () => {
  const revoke = encodeProposal(1, 1, { type: 'lease-revoke', id: ids[0]! }, undefined, undefined);
  const undecodable = encodeProposal(1, 2, { type: 'txn' } as never, undefined, Uint8Array.of(0xff));
  const entries = [undecodable, revoke].map((data, i) => ({ index: i + 1, type: 'normal', data }));
  const pending = new PendingRevocations({ log: { entries: () => entries }, appliedIndex: 0 } as never);
  expect(ids.slice(0, 2).map((id) => pending.mayRevoke(id, 2 as never))).toEqual([true, false]);
});

it('the check of a transaction does not compare each put with each delete', () => {
  const deletes = ids.slice(0, 1000).map((id) => ({ type: 'delete-range', request: { key: `k${id}d` } }));
  const puts = ids.slice(0, 1000).map((id) => ({
    type: 'put',
    request: { key: { valueOf: () => (work++, `k${id}p`) } },
  }));
  const start = work;
  expect(
    checkTxn({ compare: [], success: [...deletes, ...puts], failure: [] } as never, 2000),
  ).toBeUndefined();
  expect(work - start).toBeLessThan(50 * puts.length);
});
