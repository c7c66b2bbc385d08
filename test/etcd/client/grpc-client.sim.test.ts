import { describe, expect, it } from 'vitest';

import type { Host } from '../../../sim/core/host.ts';
import { World } from '../../../sim/core/world.ts';
import { must } from '../../../src/base/assert.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { Event } from '../../../src/etcd/client/client.ts';
import { GrpcEtcdClient, type GrpcEtcdClientOptions } from '../../../src/etcd/client/grpc-client.ts';
import type { LeaseId } from '../../../src/mvcc/types.ts';
import { engine } from '../../sim/engine.ts';
import { ServedCluster } from '../served-cluster.ts';

const keepalive = { intervalMillis: 1000, timeoutMillis: 500 };
const value = encodeUtf8('1');

/** Three members and one client host. */
class Scene {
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

  static async begin(): Promise<Scene> {
    const scene = new Scene();
    scene.user.boot();
    await scene.until('the cluster is serving', () => scene.cluster.whole);
    return scene;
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
  watch(etcd: GrpcEtcdClient): { readonly told: string[]; readonly events: Event[] } {
    const log = { told: [] as string[], events: [] as Event[] };
    const watch = (): unknown =>
      etcd.watch(
        { key: '\0', rangeEnd: '\0' },
        {
          created: () => log.told.push('created'),
          events: (events) => {
            log.told.push(...events.map(({ kv }) => kv.key));
            log.events.push(...events);
          },
          progress: () => log.told.push('progress'),
          closed: () => log.told.push('closed'),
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
    const scene = await Scene.begin();
    const cutOff = scene.follower();
    const etcd = scene.connect(cutOff);
    const { id } = await scene.settle('a lease', () => etcd.leaseGrant(60));
    await scene.settle('a renewal', () => etcd.leaseKeepAlive(id));
    const log = scene.watch(etcd);
    await scene.until('the watch is created', () => log.told.length > 0);
    expect(scene.moves).toEqual([]);
    for (const other of scene.cluster.hosts) if (other !== cutOff) scene.world.cut(cutOff, other);
    const elsewhere = scene.connect(must(scene.cluster.hosts.find((host) => host !== cutOff)));
    await scene.settle('a write that the partitioned member cannot see', () =>
      elsewhere.put({ key: 'a', value }),
    );
    // The stream ends after three election timeouts without a leader, with no further call needed.
    await scene.until('the watch resumes on another member', () => log.events.length === 1, 3000);
    expect(log.told).toEqual(['created', 'a']);
    expect(scene.moves).toHaveLength(1);
    expect(await scene.settle('a renewal', () => etcd.leaseKeepAlive(id), 3000)).toBe(60);
  });

  it('detects an unresponsive member by keepalive pings or by a call timeout', async () => {
    const scene = await Scene.begin();
    const silent = scene.follower();
    const etcd = scene.connect(silent);
    const log = scene.watch(etcd);
    await scene.until('the watch is created', () => log.told.length > 0);
    silent.pause(60_000);
    const elsewhere = scene.connect(must(scene.cluster.hosts.find((host) => host !== silent)));
    await scene.settle('a write', () => elsewhere.put({ key: 'a', value }));
    await scene.until('the watch resumes on another member', () => log.events.length === 1, 3000);
    const range = await scene.settle('a read', () => etcd.range({ key: 'a' }), 3000);
    expect(range.count).toBe(1);

    const patient = scene.connect(silent, { keepalive: { intervalMillis: 60_000, timeoutMillis: 60_000 } });
    const ttl = scene.settle('a renewal', () => patient.leaseKeepAlive(1n as LeaseId), 6000);
    expect(await ttl).toBe(0);
  });

  it('retries a write that was not sent, but never one that was', async () => {
    const scene = await Scene.begin();
    const dead = scene.follower();
    const alive = must(scene.cluster.hosts.find((host) => host !== dead));
    const answers = scene.world.path(alive, scene.user);
    dead.kill();
    const refused = scene.connect(dead);
    expect((await scene.settle('a write', () => refused.put({ key: 'a', value }))).header.revision).toBe(2);

    // Packets arrive but none return, so no connection is established and the write is never sent.
    answers.cut(scene.world.now);
    const unconnected = scene.connect(alive);
    const moved = await scene.settle('a write', () => unconnected.put({ key: 'a', value }));
    expect(moved.header.revision).toBe(3);
    scene.world.healAll();

    const etcd = scene.connect(alive);
    await scene.settle('a connection', () => etcd.range({ key: 'b' }));
    answers.cut(scene.world.now);
    const lost = scene.settle('a write', () => etcd.put({ key: 'b', value }));
    expect(await lost.catch((error: unknown) => error)).toMatchObject({
      name: 'EtcdError',
      outcomeUnknown: true,
    });
    // A read, unlike a write, is retried on another member.
    const { kvs } = await scene.settle('a read', () => etcd.range({ key: 'b' }));
    expect(kvs.map(({ version }) => version)).toEqual([1]);
  });

  it('retries failed members with backoff', async () => {
    const scene = await Scene.begin();
    const etcd = scene.connect(must(scene.cluster.hosts[0]));
    const log = scene.watch(etcd);
    await scene.until('the watch is created', () => log.told.length > 0);
    for (const host of scene.cluster.hosts) scene.world.cut(host, scene.user);
    await scene.world.run({ forMillis: 60_000 });
    // Each attempt takes up to 3 s of backoff and 0.5 s for the connection timeout.
    expect(scene.moves.length).toBeGreaterThan(20);
    expect(scene.moves.length).toBeLessThan(100);
    const before = scene.moves.length;
    scene.world.healAll();
    await scene.settle('a write', () => scene.connect(must(scene.cluster.hosts[0])).put({ key: 'a', value }));
    await scene.until('the watch resumes', () => log.events.length === 1, 4000);
    expect(log.told).toEqual(['created', 'a']);
    expect(scene.moves.length).toBeLessThan(before + 3);
  });

  it('resumes every watch when its member shuts down', async () => {
    const scene = await Scene.begin();
    const going = scene.follower();
    const etcd = scene.connect(going);
    const logs = Array.from({ length: 50 }, () => scene.watch(etcd));
    await scene.until('the watches are created', () => logs.every(({ told }) => told.length > 0));
    scene.cluster.stop(going);
    const writer = scene.connect(must(scene.cluster.hosts.find((host) => host !== going)));
    for (let i = 0; i < 5; i++) await scene.settle('a write', () => writer.put({ key: `${i}`, value }));
    await scene.until(
      'all watches receive the events',
      () => logs.every(({ events }) => events.length === 5),
      3000,
    );
    for (const { told } of logs) expect(told).toEqual(['created', '0', '1', '2', '3', '4']);
  });
});
