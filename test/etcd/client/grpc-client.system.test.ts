import { afterAll, beforeAll, describe, expect, it } from 'vitest';

import { must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { prefixEnd, type EtcdClient } from '../../../src/etcd/client/client.ts';
import { GrpcEtcdClient, type GrpcEtcdClientOptions } from '../../../src/etcd/client/grpc-client.ts';
import { LinkEtcdClient } from '../../../src/etcd/client/link-client.ts';
import { serveEtcdLink } from '../../../src/etcd/server/link-server.ts';
import { LocalEtcdClient } from '../../../src/etcd/client/local-client.ts';
import type { Link, LinkEvents } from '../../../src/platform/links.ts';
import { describeFlavours } from '../../e2e/etcd-flavours.ts';
import { freePorts } from '../../e2e/etcd-process.ts';
import { requires } from '../../requirements.ts';
import { describeEtcdClient, eventually, WatchLog } from './etcd-client.compliance.ts';
import { DrydockMember, osPlatform, serveMember, type ServedMember } from '../etcd-member.ts';
import { enableAuth } from '../served-cluster.ts';

const platform = osPlatform();
const bytes = encodeUtf8;

/** Returns a client that reaches `served` over an in-thread link. */
function linkTo(served: EtcdClient): LinkEtcdClient {
  let server: LinkEvents | undefined;
  const link = (other: () => LinkEvents | undefined): Link => ({
    send: (message) => setImmediate(() => other()?.message(message)),
    bufferedBytes: () => 0,
    close: () => {},
  });
  return new LinkEtcdClient((events) => {
    server = serveEtcdLink(
      served,
      link(() => events),
    );
    return link(() => server);
  });
}

describe('EtcdClient', () => {
  let member: DrydockMember;
  let overGrpc: GrpcEtcdClient;

  beforeAll(async () => {
    member = await DrydockMember.start();
    overGrpc = new GrpcEtcdClient(platform, { endpoints: [member.address] });
  });
  afterAll(async () => {
    overGrpc.close();
    await member.close();
  });

  describeEtcdClient('in the same thread', () => new LocalEtcdClient(member.member));
  let overLink: LinkEtcdClient | undefined;
  describeEtcdClient('over a link', () => (overLink ??= linkTo(new LocalEtcdClient(member.member))));
  describeEtcdClient('over gRPC', () => overGrpc);
});

describe('EtcdClient of a real etcd', requires('etcd'), () => {
  let member: ServedMember;
  let client: GrpcEtcdClient;

  beforeAll(async () => {
    member = await serveMember('etcd');
    client = new GrpcEtcdClient(platform, { endpoints: [member.address] });
  });
  afterAll(async () => {
    client.close();
    await member.close();
  });

  describeEtcdClient('over gRPC', () => client);
});

describeFlavours('a gRPC client of %s', {}, (flavour) => {
  let member: ServedMember;
  const clients: GrpcEtcdClient[] = [];
  const connect = (options: Partial<GrpcEtcdClientOptions> = {}): GrpcEtcdClient => {
    const client = new GrpcEtcdClient(platform, { endpoints: [member.address], ...options });
    clients.push(client);
    return client;
  };

  beforeAll(async () => {
    member = await serveMember(flavour);
  });
  afterAll(async () => {
    for (const client of clients) client.close();
    await member.close();
  });

  it('finds the working endpoint, whichever it tries first', async () => {
    const dead = await Promise.all([freePorts(), freePorts()]);
    const endpoints = [...dead.map(({ client: port }) => ({ host: '127.0.0.1', port })), member.address];
    for (let i = 0; i < 8; i++) {
      const etcd = connect({ endpoints });
      const log = WatchLog.start(etcd, { key: `fail-over ${i}` });
      await etcd.put({ key: `fail-over ${i - 1}`, value: bytes('1') });
      await eventually('the watch is created', () => log.created !== undefined);
      await etcd.put({ key: `fail-over ${i}`, value: bytes('1') });
      await eventually('the event', () => log.events.length === 1);
      expect(await etcd.leaseKeepAlive((await etcd.leaseGrant(60)).id)).toBe(60);
      etcd.close();
    }
  });

  it('closes only the rejected one of several watches', async () => {
    const etcd = connect();
    const good = WatchLog.start(etcd, { key: 'refused/a' });
    const bad = WatchLog.start(etcd, { key: 'refused/b', rangeEnd: 'refused/a' });
    const cancelled = WatchLog.start(etcd, { key: 'refused/c' });
    cancelled.watch.cancel();
    const alsoGood = WatchLog.start(etcd, { key: 'refused/d' });
    await eventually(
      'all watches have a response',
      () => bad.closed !== undefined && alsoGood.created !== undefined,
    );
    expect(bad.calls).toEqual(['closed']);
    expect(bad.closed).toEqual({ reason: 'mvcc: watcher range is empty' });
    for (const key of ['refused/a', 'refused/c', 'refused/d']) await etcd.put({ key, value: bytes('1') });
    await eventually(
      'both watches receive their event',
      () => good.events.length + alsoGood.events.length === 2,
    );
    expect(good.changes).toEqual(['put refused/a=1']);
    expect(cancelled.calls).toEqual([]);
  });

  it('resumes watches without gaps or duplicates, and renewals and calls, after its member restarts', async () => {
    const etcd = connect();
    const all = { key: 'back/', rangeEnd: prefixEnd('back/') };
    const log = await WatchLog.established(etcd, all);
    const late = await WatchLog.established(etcd, { key: 'back/b' });
    const { id } = await etcd.leaseGrant(600);
    for (let i = 0; i < 5; i++) await etcd.put({ key: 'back/a', value: bytes(String(i)) });
    for (let i = 5; i < 15; i += 5) {
      await member.stop();
      const rejected = await etcd
        .put({ key: 'back/a', value: bytes('lost') })
        .catch((error: unknown) => error);
      expect(rejected).toMatchObject({ name: 'EtcdError', code: 'unavailable' });
      const renewal = etcd.leaseKeepAlive(id).catch((error: unknown) => error);
      await member.start();
      expect([600, 'unavailable']).toContain(
        await renewal.then((value) => (value as { code?: string }).code ?? value),
      );
      // Another client writes before this one has reconnected.
      const other = connect();
      for (let j = i; j < i + 5; j++) await other.put({ key: 'back/a', value: bytes(String(j)) });
      await eventually('all events', () => log.events.length >= i + 5);
    }
    await etcd.put({ key: 'back/b', value: bytes('end') });
    await eventually('the last event', () => late.events.length === 1 && log.events.length > 15);
    expect(log.changes).toEqual([
      ...Array.from({ length: 15 }, (_, i) => `put back/a=${i}`),
      'put back/b=end',
    ]);
    expect(log.calls.filter((call) => call !== 'events')).toEqual(['created']);
    log.watch.requestProgress();
    await eventually('progress', () => log.progress.length > 0);
    expect(await etcd.leaseKeepAlive(id)).toBe(600);
  });

  it('ends all watches and calls when it is closed', async () => {
    const etcd = connect();
    const log = await WatchLog.established(etcd, { key: 'closed' });
    etcd.close();
    expect(log.closed).toBeUndefined();
    await eventually('closed', () => log.closed !== undefined);
    const code = 'canceled';
    await expect(etcd.range({ key: 'a' })).rejects.toMatchObject({ code });
    await expect(etcd.leaseKeepAlive(1n as never)).rejects.toMatchObject({ code });
    const after = WatchLog.start(etcd, { key: 'closed' });
    await eventually('closed', () => after.closed !== undefined);
    expect(after.calls).toEqual(['closed']);
  });

  // This test must be last, because it enables auth.
  it('authenticates as a user, and gets a new token when the old one is rejected', async () => {
    const credentials = { username: 'root', password: 'secret' };
    const before = connect({ credentials });
    // Credentials are ignored while auth is disabled.
    await before.put({ key: 'user/a', value: bytes('1') });
    const early = await WatchLog.established(before, { key: 'user/a' });
    await enableAuth(platform, member.address, credentials);

    await before.put({ key: 'user/a', value: bytes('2') });
    await eventually('the watch continues', () => early.events.length === 1);
    const anonymous = connect();
    await expect(anonymous.range({ key: 'user/a' })).rejects.toMatchObject({
      message: 'etcdserver: user name is empty',
    });
    const wrong = connect({ credentials: { ...credentials, password: 'guess' } });
    await expect(wrong.range({ key: 'user/a' })).rejects.toMatchObject({
      code: 'invalid-argument',
      message: 'etcdserver: authentication failed, invalid user ID or password',
    });
    const rejected = [WatchLog.start(anonymous, { key: 'user/a' }), WatchLog.start(wrong, { key: 'user/a' })];
    await eventually('both are closed', () => rejected.every(({ closed }) => closed !== undefined));
    expect(rejected[0]?.closed?.reason).toContain('etcdserver: user name is empty');
    await expect(wrong.leaseKeepAlive(1n as never)).rejects.toMatchObject({ code: 'invalid-argument' });

    const etcd = connect({ credentials });
    const log = await WatchLog.established(etcd, { key: 'user/a' });
    const { id } = await etcd.leaseGrant(60);
    // A restart invalidates simple tokens, which are held in memory.
    await member.stop();
    await member.start();
    const calls = await Promise.all([
      etcd.put({ key: 'user/a', value: bytes('3') }),
      etcd.put({ key: 'user/b', value: bytes('3') }),
      etcd.range({ key: 'user/a' }),
    ]);
    expect(calls).toHaveLength(3);
    expect(await etcd.leaseKeepAlive(id)).toBe(60);
    await eventually('the watches resume', () => log.events.length === 1 && early.events.length === 2);
    expect(early.changes).toEqual(['put user/a=2', 'put user/a=3']);
    expect(must(early.calls[0])).toBe('created');
  });
});
