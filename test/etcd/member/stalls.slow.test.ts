import { describe, expect, it } from 'vitest';

import type { Host } from '../../../sim/engine/host.ts';
import { World } from '../../../sim/engine/world.ts';
import { GrpcEtcdClient } from '../../../src/etcd/client/grpc-client.ts';
import { engine } from '../../sim/engine/engine.ts';
import { ServedCluster } from '../served-cluster.ts';
import { StoreCluster } from '../store-cluster.ts';

const paths = { log: '/wal', 'state machine': '/db-' };

async function start() {
  const cluster = new StoreCluster('stalls');
  const { world, hosts } = cluster;
  const leader = await cluster.elect();
  const [follower, other] = hosts.filter((host) => host !== leader);
  await cluster.put(other, 'key', 'first');
  const stalled = new Set<Host>();
  for (const host of hosts) cluster.member(host).onStall(() => stalled.add(host));
  const write = (value: Uint8Array) =>
    world.schedule(
      0,
      'write',
      () =>
        void cluster
          .client(other)
          .put({ key: 'key', value })
          .catch(() => {}),
    );
  const run = async (seconds: number) => {
    for (let i = 0; i < 2 * seconds; i++) {
      write(Uint8Array.of(i));
      expect((await world.run({ forMillis: 500 })).failure).toBeUndefined();
    }
  };
  const hang = (victims: readonly Host[], part: string) => {
    for (const { disk } of victims) {
      disk.stalledPath = paths[part];
      disk.faults.stalledUntilMillis = world.now + 20_000;
    }
    if (part !== 'log') for (let i = 0; i < 3; i++) write(new Uint8Array(1_000_000));
  };
  return { cluster, leader, follower, other, stalled, run, hang, term: cluster.member(leader).term };
}

describe.each(Object.keys(paths))('a hung %s', (part) => {
  it('makes a leader hand over, and decline the role until it has recovered', async () => {
    const { cluster, leader, stalled, run, hang, term } = await start();
    hang([leader], part);
    await run(4);
    expect(cluster.leader().name).not.toBe(leader.name);
    const moveBack = () =>
      cluster.settle('move', () => cluster.member(cluster.leader()).moveLeader(cluster.member(leader).id));
    await expect(moveBack()).rejects.toThrow('unhealthy cluster');
    expect(cluster.member(cluster.leader()).term).toBe(term + 1);
    await run(7);
    // Its responses wait for the disk by now, because the term has changed.
    await expect(moveBack()).rejects.toThrow('unhealthy cluster');
    await run(14);
    await moveBack();
    expect([...stalled].map(({ name }) => name)).toEqual([leader.name]);
  });

  it('makes a follower reject writes without proposing them', async () => {
    const { cluster, leader, follower, run, hang } = await start();
    hang([follower], part);
    await run(4);
    expect(cluster.member(leader).isPeerStalled(cluster.member(follower).id)).toBe(true);
    const put = () => cluster.client(follower).put({ key: 'blind', value: Uint8Array.of(1) });
    await expect(cluster.settle('put', put, 200)).rejects.toThrow('request timed out');
    expect((await cluster.settle('get', () => cluster.client(leader).range({ key: 'blind' }))).kvs).toEqual(
      [],
    );
  });

  it('on all members changes nothing', async () => {
    const { cluster, leader, stalled, run, hang, term } = await start();
    hang(cluster.hosts, part);
    await run(25);
    expect([stalled.size, cluster.member(leader).term]).toEqual([0, term]);
  });
});

it.each([
  [3000, 3000],
  [4000, 2500],
  [9000, 7000],
  [0, 4000],
])('keeps a leader whose fsync takes %d ms, if the others take %d ms', async (ownMillis, otherMillis) => {
  const { cluster, leader, stalled, run, term } = await start();
  for (const host of cluster.hosts)
    host.disk.faults.slowSyncMillis = host === leader ? ownMillis : otherMillis;
  await run(30);
  expect([stalled.size, cluster.member(leader).term]).toEqual([0, term]);
});

it('completes a renewal that waits for a stalled leader on its successor', async () => {
  const { cluster, leader, follower, run, hang } = await start();
  const { id } = await cluster.settle('grant', () => cluster.client(follower).leaseGrant(3));
  hang([leader], 'log');
  await run(0.5);
  expect(await cluster.settle('renew', () => cluster.client(follower).leaseKeepAlive(id), 3000)).toBe(3);
});

it.each([0, 1, 2])("continues a gRPC client's watch while the disk of member %d hangs", async (index) => {
  const world = new World({ seed: 1, engine });
  const cluster = new ServedCluster(world);
  await world.run({ until: () => cluster.ready, forMillis: 10_000 });
  let hasEvent = false;
  world.addHost('client').boot(async (platform) => {
    const events = { created() {}, progress() {}, closed() {}, events: () => (hasEvent = true) };
    new GrpcEtcdClient(platform, { endpoints: cluster.endpoints }).watch({ key: 'key' }, events);
    await platform.clock.sleep(1000);
    cluster.hosts[index].disk.faults.stalledUntilMillis = world.now + 60_000;
    const endpoints = [cluster.endpoints[(index + 1) % 3]];
    await new GrpcEtcdClient(platform, { endpoints }).put({ key: 'key', value: Uint8Array.of(1) });
  });
  expect((await world.run({ until: () => hasEvent, forMillis: 6000 })).reason).toBe('until');
});

it('keeps a stalled leader while no follower can win without it, and hands over once one can', async () => {
  const { cluster, leader, follower, other, run, hang, term } = await start();
  cluster.world.cut(follower, other);
  hang([leader], 'log');
  await run(8);
  await cluster.put(other, 'key', 'second');
  const move = () => cluster.member(leader).moveLeader(cluster.member(other).id);
  await expect(cluster.settle('move', move)).rejects.toThrow('unhealthy cluster');
  expect(cluster.member(other).term).toBe(term);
  cluster.world.healAll();
  await run(7);
  expect(cluster.leader().name).not.toBe(leader.name);
});

it('stays stalled without a leader, for as long as its disk hangs', async () => {
  const { cluster, leader, follower, other, run, hang } = await start();
  hang([follower], 'log');
  await run(4);
  for (const host of [leader, other]) cluster.world.cut(follower, host);
  await run(12);
  expect(cluster.member(follower).isStalled).toBe(true);
});

it('counts a stalled member as down for a removal, on the leader and on a follower', async () => {
  const { cluster, leader, follower, other, run, hang } = await start();
  hang([follower], 'log');
  await run(7);
  const remove = (via: Host, host: Host) =>
    cluster.settle('remove', () => cluster.member(via).memberRemove(cluster.member(host).id));
  await expect(remove(leader, other)).rejects.toThrow('unhealthy cluster');
  await expect(remove(other, leader)).rejects.toThrow('unhealthy cluster');
  await remove(other, follower);
  await cluster.put(other, 'key', 'second');
});
