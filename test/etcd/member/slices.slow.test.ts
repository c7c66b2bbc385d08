import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { Member } from '../../../src/etcd/member/member.ts';
import { sliceUnits } from '../../../src/etcd/member/slice-pacer.ts';
import { awaitRead, largeReadsMax } from '../../../src/etcd/member/sliced-reads.ts';
import { applyInSlices } from '../../../src/etcd/member/sliced-applier.ts';
import type { StateMachine } from '../../../src/etcd/storage/state-machine.ts';
import { decodedKvs } from '../../../src/mvcc/kv-format.ts';
import { finish, unlimited } from '../../../src/mvcc/slices.ts';
import * as pb from '../../../src/etcd/proto/rpc.ts';
import { kvService } from '../../../src/etcd/services/kv.ts';
import { HeaderEncoder } from '../../../src/etcd/wire/header.ts';
import type { UnaryMethod } from '../../../src/grpc/service.ts';
import type { Backend } from '../../../src/mvcc/backend.ts';
import { KeyHistory } from '../../../src/mvcc/key-index.ts';
import { RecordCache } from '../../../src/mvcc/record-cache.ts';
import type { LeaseId, RequestOp } from '../../../src/mvcc/types.ts';
import { LmdbBackends } from '../../../src/host/store/lmdb/lmdb-backend.ts';
import { createOsPlatform } from '../../../src/platform/os/os-platform.ts';
import { TestCall, TestServices } from '../services/single-member.ts';
import { StoreCluster } from '../store-cluster.ts';

const prefix = { key: 'k', rangeEnd: 'l' };
const keyOf = (i: number): string => `k${String(i).padStart(6, '0')}`;
const [keysLease, idleLease] = [1n, 2n] as [LeaseId, LeaseId];

/** Puts keys [from, to) in one transaction. The odd ones are attached to `keysLease`. */
async function putKeys(member: Member, from: number, to: number): Promise<void> {
  const success = Array.from({ length: to - from }, (_, i): RequestOp => {
    const lease = (i % 2 === 1 ? keysLease : 0n) as LeaseId;
    return { type: 'put', request: { key: keyOf(from + i), value: encodeUtf8(String(i % 97)), lease } };
  });
  await member.propose({ type: 'txn', request: { compare: [], success, failure: [] } });
}

describe('a member with 100,000 keys on LMDB', () => {
  const keyCount = 100_000;
  const wirePrefix = { key: encodeUtf8('k'), rangeEnd: encodeUtf8('l') };
  const directory = mkdtempSync(join(tmpdir(), 'drydock-slices-'));
  const restore: (() => void)[] = [];
  let member: Member;
  /** The number of records read or written, and of lookups in the cache and the histories of keys. */
  let work = 0;

  function countCalls<T extends object>(target: T, ...names: (keyof T)[]): void {
    for (const name of names) {
      const original = target[name] as (...args: unknown[]) => unknown;
      target[name] = function (this: T, ...args: unknown[]) {
        work++;
        return original.apply(this, args);
      } as T[keyof T];
      restore.push(() => (target[name] = original as T[keyof T]));
    }
  }

  /** Runs `operation`, and checks that its work was large and spread over iterations of the event loop. */
  async function expectSliced<T>(operation: () => Promise<T>): Promise<T> {
    const start = work;
    let last = work;
    let most = 0;
    const sample = (): void => {
      most = Math.max(most, work - last);
      last = work;
    };
    const tick = (): void => {
      sample();
      immediate = setImmediate(tick);
    };
    let immediate = setImmediate(tick);
    const result = await operation().finally(() => clearImmediate(immediate));
    sample();
    expect(work - start).toBeGreaterThanOrEqual(keyCount / 2);
    // A unit pays for four lookups, and the first iteration has two slices.
    expect(most).toBeLessThanOrEqual(8 * sliceUnits.value + 100);
    return result;
  }

  function begin(method: string, request: Uint8Array): TestCall {
    const options = { txnOpsMax: 128, requestBytesMax: 1_572_864, progressNotifyMillis: 600_000 };
    const methods = kvService({
      member,
      header: new HeaderEncoder('c1', 'a'),
      authenticate: () => undefined,
      options,
    });
    const call = new TestCall({});
    (must(methods.get(`/etcdserverpb.KV/${method}`)) as UnaryMethod).handle(request, call.server);
    return call;
  }

  async function respond(method: string, request: Uint8Array): Promise<Uint8Array> {
    const call = begin(method, request);
    await call.ended;
    return must(call.messages[0]);
  }

  beforeAll(async () => {
    const os = createOsPlatform({ hostname: 'a', logger: { debug() {}, info() {}, warn() {}, error() {} } });
    // A single member has no peers, so it needs no listener.
    const links = { listen: async () => ({ close: async () => {} }) };
    const open = async (path: string): Promise<Backend> => {
      const backend = await new LmdbBackends().open(path);
      countCalls(backend, 'get', 'put', 'delete');
      const view = backend.view.bind(backend);
      backend.view = () => {
        const opened = view();
        const scan = opened.scan.bind(opened);
        opened.scan = (from, end, visit, fromSub) =>
          scan(
            from,
            end,
            (...record) => {
              work++;
              return visit(...record);
            },
            fromSub,
          );
        return opened;
      };
      return backend;
    };
    member = await Member.start({ ...os, network: { ...os.network, links } } as unknown as typeof os, {
      name: 'a',
      cluster: { token: 't', members: [{ name: 'a', peerAddress: { host: 'a', port: 1 } }] },
      dataDirectory: directory,
      backends: { open },
      requestTimeoutMillis: 120_000,
    });
    countCalls(KeyHistory.prototype, 'at');
    countCalls(RecordCache.prototype, 'get');
    for (const id of [keysLease, idleLease])
      await member.propose({ type: 'lease-grant', id, ttlSeconds: 250 });
    for (let i = 0; i < keyCount; i += 5000) await putKeys(member, i, i + 5000);
    await member.propose({ type: 'put', request: { key: 'other', value: new Uint8Array(1) } });
  }, 120_000);

  afterAll(async () => {
    for (const undo of restore) undo();
    await member.stop();
    rmSync(directory, { recursive: true });
  });

  it.each([
    ['all keys', {}, keyCount],
    ['keys only', { keysOnly: true }, keyCount],
    ['a count at an old revision', { countOnly: true, revision: 21 }, 0],
    ['a filter at an old revision', { minCreateRevision: 21, revision: 21 }, 5000],
    ['a sort by value with a limit', { sortOrder: 2, sortTarget: 4, limit: 3 }, 3],
    ['a sort by revision', { sortOrder: 2, sortTarget: 3 }, keyCount],
  ])('reads %s in slices', async (_, options, kvCount) => {
    const bytes = await expectSliced(() =>
      respond('Range', pb.RangeRequest.encode({ ...wirePrefix, ...options })),
    );
    const { kvs, count } = pb.RangeResponse.decode(bytes);
    expect([kvs.length, count]).toEqual([kvCount, keyCount]);
  });

  it('compares a range in slices, in a writing transaction', async () => {
    const compare = [{ ...wirePrefix, result: 3, target: 3, value: encodeUtf8('none') }];
    const request = pb.TxnRequest.encode({
      compare,
      success: [{ requestPut: { key: encodeUtf8('other') } }],
    });
    expect(pb.TxnResponse.decode(await expectSliced(() => respond('Txn', request))).succeeded).toBe(true);
  });

  it('stops a read that is cancelled', async () => {
    const start = work;
    const call = begin(
      'Range',
      pb.RangeRequest.encode({ ...wirePrefix, keysOnly: true, serializable: true }),
    );
    call.cancel();
    await expect(call.ended).rejects.toThrow('context canceled');
    expect(work - start).toBeLessThanOrEqual(sliceUnits.value);
  });

  it('limits the large reads in progress, and serves a small one before them', async () => {
    let running = 0;
    let most = 0;
    const ended: number[] = [];
    const read = (slices: number): Promise<void> =>
      awaitRead(member, function* (_, budget) {
        budget.spend(sliceUnits.value);
        if (slices > 1) yield;
        most = Math.max(most, slices > 1 ? ++running : 0);
        for (let i = 2; i < slices; i++) yield;
        if (slices > 1) running--;
        ended.push(slices);
      });
    await Promise.all([...Array.from({ length: 10 }, () => read(50)), read(1)]);
    expect([most, ended[0], ended.length]).toEqual([largeReadsMax.value, 1, 11]);
  });

  it('revokes a lease in slices, and renews another one meanwhile', async () => {
    const revoked = expectSliced(() => member.propose({ type: 'lease-revoke', id: keysLease }));
    while (!member.store.isWriting) await member.platform.clock.sleep(0);
    const late = member.leaseKeepAlive(keysLease);
    expect(await member.leaseKeepAlive(idleLease)).toBe(250);
    expect([member.store.isWriting, member.store.keyCount]).toEqual([true, keyCount + 1]);
    await revoked;
    expect([await late, member.store.keyCount]).toEqual([0, keyCount / 2 + 1]);
  });

  it('deletes a prefix, hashes and compacts in slices', async () => {
    const request = pb.DeleteRangeRequest.encode({ ...wirePrefix, prevKv: true });
    const { deleted, prevKvs } = pb.DeleteRangeResponse.decode(
      await expectSliced(() => respond('DeleteRange', request)),
    );
    expect([deleted, prevKvs.length]).toEqual([keyCount / 2, keyCount / 2]);
    await member.propose({ type: 'put', request: { key: 'other', value: new Uint8Array(1) } });
    await expectSliced(() => member.hashKv(0));
    await expectSliced(() =>
      respond('Compact', pb.CompactionRequest.encode({ revision: member.store.revision, physical: true })),
    );
    expect(member.dbSizeInUseBytes).toBeLessThan(2000);
  }, 120_000);
});

it('a member that loses power during a sliced delete applies it again as one revision', async () => {
  const cluster = new StoreCluster(1);
  const leader = await cluster.elect();
  const victim = cluster.hosts.find((host) => host !== leader)!;
  const member = cluster.member(leader)!;
  await cluster.settle('fill', async () => {
    await member.propose({ type: 'lease-grant', id: keysLease, ttlSeconds: 250 });
    await putKeys(member, 0, 500);
  });
  await cluster.until('applied', () => cluster.member(victim)!.store.keyCount === 500);
  // The puts become durable in the backend, so that the restart begins with them.
  await cluster.world.run({ forMillis: 500 });
  victim.points.enableRareBranches({ activeProbability: 1, firesProbability: 1, only: 'store.tiny-slices' });
  cluster.world.schedule(0, 'test', () => void member.propose({ type: 'delete-range', request: prefix }));
  await cluster.until('paused', () => cluster.member(victim)!.store.isWriting);
  await cluster.world.run({ forMillis: 9 });
  const { store } = cluster.member(victim)!;
  expect([store.isWriting, store.keyCount, store.revision]).toEqual([true, 500, 2]);
  victim.crash();
  victim.restart();
  await cluster.until('applied again', () => cluster.member(victim)?.store.revision === 3);
  expect(cluster.member(victim)!.store.keyCount).toBe(0);
  expect(cluster.member(victim)!.store.hash()).toEqual(member.store.hash());
});

it('listing and revoking the keys of a lease need permission for all of them', async () => {
  const services = new TestServices();
  const { member } = services;
  await member.propose({ type: 'lease-grant', id: keysLease, ttlSeconds: 250 });
  for (const key of ['a', 'b'])
    await member.propose({ type: 'put', request: { key, value: new Uint8Array(1), lease: keysLease } });
  const auth = (name: string, request: Uint8Array): Promise<void> => {
    const call = new TestCall({});
    (must(services.methods.get(`/etcdserverpb.Auth/${name}`)) as UnaryMethod).handle(request, call.server);
    return call.ended;
  };
  for (const name of ['root', 'u']) {
    await auth('UserAdd', pb.AuthUserAddRequest.encode({ name, password: 'p' }));
    await auth('RoleAdd', pb.AuthRoleAddRequest.encode({ name }));
    await auth('UserGrantRole', pb.AuthUserGrantRoleRequest.encode({ user: name, role: name }));
  }
  await auth(
    'RoleGrantPermission',
    pb.AuthRoleGrantPermissionRequest.encode({ name: 'u', perm: { permType: 2, key: encodeUtf8('a') } }),
  );
  await auth('AuthEnable', pb.AuthEnableRequest.encode({}));
  const list = (certificate: string) =>
    services.call(
      '/etcdserverpb.Lease/LeaseTimeToLive',
      [pb.LeaseTimeToLiveRequest, pb.LeaseTimeToLiveResponse],
      { ID: keysLease, keys: true },
      { certificate },
    );
  await expect(list('u')).rejects.toThrow('permission denied');
  expect((await list('root')).keys).toEqual([encodeUtf8('a'), encodeUtf8('b')]);

  const state = {
    auth: member.auth,
    store: member.store,
    alarms: { raised: () => false },
  } as unknown as StateMachine;
  const revoke = (username: string): boolean =>
    finish(
      applyInSlices(
        state,
        { type: 'lease-revoke', id: keysLease },
        { username, authRevision: member.auth.revision },
        member,
        decodedKvs,
        unlimited,
      ),
    ).ok;
  expect([revoke('u'), revoke('root')]).toEqual([false, true]);
});
