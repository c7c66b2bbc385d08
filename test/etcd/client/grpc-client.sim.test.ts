import { describe, expect, it } from 'vitest';

import type { Host } from '../../../sim/engine/host.ts';
import { World } from '../../../sim/engine/world.ts';
import { must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { Event } from '../../../src/etcd/client/client.ts';
import { GrpcEtcdClient, type GrpcEtcdClientOptions } from '../../../src/etcd/client/grpc-client.ts';
import type { LeaseId } from '../../../src/mvcc/types.ts';
import { engine } from '../../sim/engine/engine.ts';
import { ServedCluster } from '../served-cluster.ts';

const keepalive = { intervalMillis: 1000, timeoutMillis: 500 };
const value = encodeUtf8('1');

/** Three members and one client host. */
class Fixture {
  readonly world = new World({
    seed: 1,
    engine,
    onLog: (line) => {
      const moved = /moving to another etcd endpoint endpoint=(\w+):/.exec(line);
      if (moved !== null) this.moves.push(must(moved[1]));
    },
  });
  readonly cluster = new ServedCluster(this.world);
  readonly user = this.world.addHost('user');
  /** The hosts that the client failed over to, in order. */
  readonly moves: string[] = [];

  static async start(): Promise<Fixture> {
    const fixture = new Fixture();
    fixture.user.boot();
    await fixture.until('the cluster is serving', () => fixture.cluster.ready);
    return fixture;
  }

  /** Returns a client whose first endpoint is `host`. */
  connect(host: Host, options: Partial<GrpcEtcdClientOptions> = {}): GrpcEtcdClient {
    const { platform } = this.user;
    const first = this.cluster.hosts.indexOf(host);
    const endpoints = [...this.cluster.endpoints.slice(first), ...this.cluster.endpoints.slice(0, first)];
    const random = { ...platform.random, integer: () => 0, float: () => platform.random.float() };
    return new GrpcEtcdClient(
      { ...platform, random },
      { endpoints, keepalive, requestTimeoutMillis: 2500, connectTimeoutMillis: 500, ...options },
    );
  }

  follower(): Host {
    return must(this.cluster.hosts.find((host) => host !== this.cluster.leader));
  }

  /** Watches all keys and records the callbacks. */
  watch(etcd: GrpcEtcdClient): { readonly calls: string[]; readonly events: Event[] } {
    const log = { calls: [] as string[], events: [] as Event[] };
    const watch = (): unknown =>
      etcd.watch(
        { key: '\0', rangeEnd: '\0' },
        {
          created: () => log.calls.push('created'),
          events: (events) => {
            log.calls.push(...events.map(({ kv }) => kv.key));
            log.events.push(...events);
          },
          progress: () => log.calls.push('progress'),
          closed: () => log.calls.push('closed'),
        },
      );
    this.world.schedule(0, 'test', () => void watch());
    return log;
  }

  async until(what: string, condition: () => boolean, forMillis = 10_000): Promise<void> {
    const result = await this.world.run({ until: condition, forMillis });
    if (result.failure !== undefined) throw result.failure.error;
    if (result.reason !== 'until') throw new Error(`${what}: not within ${forMillis} ms`);
  }

  async settle<T>(what: string, work: () => Promise<T>, forMillis?: number): Promise<T> {
    let outcome: { value: T } | { error: unknown } | undefined;
    this.world.schedule(0, 'test', () => {
      work().then(
        (result) => (outcome = { value: result }),
        (error: unknown) => (outcome = { error }),
      );
    });
    await this.until(what, () => outcome !== undefined, forMillis);
    if ('error' in outcome!) throw outcome.error;
    return (outcome as unknown as { value: T }).value;
  }
}

describe('a gRPC client of a simulated cluster', () => {
  it('moves its watches and renewals away from a member that is partitioned from the others', async () => {
    const fixture = await Fixture.start();
    const cutOff = fixture.follower();
    const etcd = fixture.connect(cutOff);
    const { id } = await fixture.settle('a lease', () => etcd.leaseGrant(60));
    await fixture.settle('a renewal', () => etcd.leaseKeepAlive(id));
    const log = fixture.watch(etcd);
    await fixture.until('the watch is created', () => log.calls.length > 0);
    expect(fixture.moves).toEqual([]);
    for (const other of fixture.cluster.hosts) if (other !== cutOff) fixture.world.cut(cutOff, other);
    const elsewhere = fixture.connect(must(fixture.cluster.hosts.find((host) => host !== cutOff)));
    await fixture.settle('a write that the partitioned member cannot see', () =>
      elsewhere.put({ key: 'a', value }),
    );
    // The stream ends after three election timeouts without a leader, with no further call needed.
    await fixture.until('the watch resumes on another member', () => log.events.length === 1, 3000);
    expect(log.calls).toEqual(['created', 'a']);
    expect(fixture.moves).toHaveLength(1);
    expect(await fixture.settle('a renewal', () => etcd.leaseKeepAlive(id), 3000)).toBe(60);
  });

  it('detects an unresponsive member by keepalive pings or by a call timeout', async () => {
    const fixture = await Fixture.start();
    const silent = fixture.follower();
    const etcd = fixture.connect(silent);
    const log = fixture.watch(etcd);
    await fixture.until('the watch is created', () => log.calls.length > 0);
    silent.pause(60_000);
    const elsewhere = fixture.connect(must(fixture.cluster.hosts.find((host) => host !== silent)));
    await fixture.settle('a write', () => elsewhere.put({ key: 'a', value }));
    await fixture.until('the watch resumes on another member', () => log.events.length === 1, 3000);
    const range = await fixture.settle('a read', () => etcd.range({ key: 'a' }), 3000);
    expect(range.count).toBe(1);

    const slowToPing = fixture.connect(silent, {
      keepalive: { intervalMillis: 60_000, timeoutMillis: 60_000 },
    });
    const ttl = fixture.settle('a renewal', () => slowToPing.leaseKeepAlive(1n as LeaseId), 6000);
    expect(await ttl).toBe(0);
  });

  it('retries a write that was not sent, but never one that was', async () => {
    const fixture = await Fixture.start();
    const dead = fixture.follower();
    const alive = must(fixture.cluster.hosts.find((host) => host !== dead));
    const returnPath = fixture.world.path(alive, fixture.user);
    dead.kill();
    const refused = fixture.connect(dead);
    expect((await fixture.settle('a write', () => refused.put({ key: 'a', value }))).header.revision).toBe(2);

    // Packets arrive but none return, so no connection is established and the write is never sent.
    returnPath.cut(fixture.world.now);
    const unconnected = fixture.connect(alive);
    const moved = await fixture.settle('a write', () => unconnected.put({ key: 'a', value }));
    expect(moved.header.revision).toBe(3);
    fixture.world.healAll();

    const etcd = fixture.connect(alive);
    await fixture.settle('a connection', () => etcd.range({ key: 'b' }));
    returnPath.cut(fixture.world.now);
    const lost = fixture.settle('a write', () => etcd.put({ key: 'b', value }));
    expect(await lost.catch((error: unknown) => error)).toMatchObject({
      name: 'EtcdError',
      outcomeUnknown: true,
    });
    // A read, unlike a write, is retried on another member.
    const { kvs } = await fixture.settle('a read', () => etcd.range({ key: 'b' }));
    expect(kvs.map(({ version }) => version)).toEqual([1]);
  });

  it('retries failed members with backoff', async () => {
    const fixture = await Fixture.start();
    const etcd = fixture.connect(must(fixture.cluster.hosts[0]));
    const log = fixture.watch(etcd);
    await fixture.until('the watch is created', () => log.calls.length > 0);
    for (const host of fixture.cluster.hosts) fixture.world.cut(host, fixture.user);
    await fixture.world.run({ forMillis: 60_000 });
    // Each attempt takes up to 3 s of backoff and 0.5 s for the connection timeout.
    expect(fixture.moves.length).toBeGreaterThan(20);
    expect(fixture.moves.length).toBeLessThan(100);
    const before = fixture.moves.length;
    fixture.world.healAll();
    await fixture.settle('a write', () =>
      fixture.connect(must(fixture.cluster.hosts[0])).put({ key: 'a', value }),
    );
    await fixture.until('the watch resumes', () => log.events.length === 1, 4000);
    expect(log.calls).toEqual(['created', 'a']);
    expect(fixture.moves.length).toBeLessThan(before + 3);
  });

  it('resumes every watch when its member shuts down', async () => {
    const fixture = await Fixture.start();
    const stopping = fixture.follower();
    const etcd = fixture.connect(stopping);
    const logs = Array.from({ length: 50 }, () => fixture.watch(etcd));
    await fixture.until('the watches are created', () => logs.every(({ calls }) => calls.length > 0));
    fixture.cluster.stop(stopping);
    const writer = fixture.connect(must(fixture.cluster.hosts.find((host) => host !== stopping)));
    for (let i = 0; i < 5; i++) await fixture.settle('a write', () => writer.put({ key: `${i}`, value }));
    await fixture.until(
      'all watches receive the events',
      () => logs.every(({ events }) => events.length === 5),
      3000,
    );
    for (const { calls } of logs) expect(calls).toEqual(['created', '0', '1', '2', '3', '4']);
  });
});
