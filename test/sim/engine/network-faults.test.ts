import { describe, expect, it } from 'vitest';

import type { Link } from '../../../src/platform/links.ts';
import type { Host } from '../../../sim/engine/host.ts';
import { defaultNetworkOptions } from '../../../sim/engine/network/path.ts';
import { World } from '../../../sim/engine/world.ts';
import { engine } from './engine.ts';

/** Starts a client that sends a timestamp to a server every 10 ms, and records each arrival. */
async function startSending(seed = 1, network: object = {}) {
  const world = new World({ seed, engine, network });
  const server = world.addHost('server');
  const client = world.addHost('client');
  const arrived: { readonly sent: number; readonly millis: number }[] = [];
  const closed: string[] = [];
  let link: Link | undefined;
  server.boot(async (platform) => {
    await platform.network.links.listen({ host: 'server', port: 1 }, () => ({
      message: (sent) => void arrived.push({ sent: sent as number, millis: world.now - (sent as number) }),
      closed: (reason) => void closed.push(`server ${reason}`),
    }));
  });
  client.boot(async ({ network: { links }, clock }) => {
    await clock.sleep(5);
    link = await links.connect(
      { host: 'server', port: 1 },
      { message: () => {}, closed: (reason) => void closed.push(`client ${reason}`) },
    );
  });
  await world.run({ until: () => link !== undefined, forMillis: 10_000 });
  let sending = true;
  const send = (): void => {
    if (!sending || !client.isUp) return;
    link!.send(world.now);
    client.platform.clock.setTimer(10, send);
  };
  world.schedule(0, 'start', send);
  return {
    world,
    server,
    client,
    closed,
    link: link!,
    path: world.path(client, server),
    stop: () => void (sending = false),
    /** Runs for `forMillis` and returns the latencies of the messages sent during that time. */
    delays: async (forMillis: number): Promise<number[]> => {
      const from = world.now;
      await world.run({ forMillis });
      return arrived.filter(({ sent }) => sent >= from).map(({ millis }) => millis);
    },
  };
}

const most = (values: readonly number[]): number => Math.max(...values);
const least = (values: readonly number[]): number => Math.min(...values);

describe('a path', () => {
  it('is fast for nearly all packets, and slow for a few', async () => {
    const world = new World({ seed: 1, engine });
    const path = world.path(world.addHost('a'), world.addHost('b'));
    const delays = Array.from({ length: 50_000 }, () => path.delayMillis());
    const { latencyMillisMin, latencyMillisMax, slowMillisMax } = defaultNetworkOptions;
    const slow = delays.filter((delay) => delay > latencyMillisMax);
    expect(least(delays)).toBeGreaterThanOrEqual(latencyMillisMin);
    expect(most(delays)).toBeLessThanOrEqual(slowMillisMax);
    expect(slow.length).toBeGreaterThan(20);
    expect(slow.length).toBeLessThan(90);
    expect(world.hits.count('packet-slow')).toBe(slow.length);
  });

  it('caps every delay at the connection timeout', async () => {
    const { path } = await startSending();
    path.faults.latencyMillis = [1, 2000];
    path.faults.slowness = 20;
    const delays = Array.from({ length: 1000 }, () => path.delayMillis());
    expect(Math.max(...delays)).toBe(path.options.brokenAfterMillis);
    expect(Math.min(...delays)).toBeLessThan(path.options.brokenAfterMillis);
  });

  it('applies a latency range and a slowness factor until it is healed', async () => {
    const { world, server, client, path, delays } = await startSending(1, { slowProbability: 0 });
    path.faults.latencyMillis = [50, 60];
    const ranged = await delays(1000);
    expect([least(ranged) >= 50, most(ranged) < 61]).toEqual([true, true]);
    path.faults.slowness = 10;
    expect(least(await delays(2000))).toBeGreaterThanOrEqual(500);
    world.heal(client, server);
    await world.run({ forMillis: 2000 });
    expect(most(await delays(1000))).toBeLessThan(1);
  });

  it('retransmits lost packets after a delay', async () => {
    const { world, path, delays, closed } = await startSending();
    path.faults.lossProbability = 0.2;
    const lossy = await delays(5000);
    expect(most(lossy)).toBeGreaterThanOrEqual(200);
    expect(world.hits.count('packet-lost')).toBeGreaterThan(3);
    expect(closed).toEqual([]);
    world.healAll();
    await world.run({ forMillis: 5000 });
    expect(most(await delays(500))).toBeLessThan(100);
  });

  it('queues packets behind a bandwidth limit, and drops them when the queue is full', async () => {
    const { world, path, stop, link } = await startSending();
    stop();
    await world.run({ forMillis: 1000 });
    path.faults.bytesPerSecond = 10_000;
    const before = world.hits.count('packet-queued');
    world.schedule(0, 'burst', () => {
      for (let i = 0; i < 20; i++) link.send(new Uint8Array(1000));
    });
    await world.run({ forMillis: 1000 });
    // Each message takes 100 ms, so half of them are still in flight.
    expect(link.bufferedBytes()).toBeGreaterThan(9000);
    expect(link.bufferedBytes()).toBeLessThan(13_000);
    expect(world.hits.count('packet-queued') - before).toBe(19);
    expect(world.hits.count('packet-overflow')).toBeGreaterThan(5);
    await world.run({ forMillis: 2000 });
    expect(link.bufferedBytes()).toBe(0);
  });

  it('holds all packets while clogged, and times out a sender that waits too long', async () => {
    const { world, path, delays, closed } = await startSending();
    path.clog();
    world.schedule(1000, 'unclog', () => path.unclog());
    const held = await delays(1500);
    expect(most(held)).toBeGreaterThan(950);
    expect(held.length).toBeGreaterThan(130);
    expect(world.hits.count('packet-held')).toBeGreaterThan(90);
    expect(closed).toEqual([]);
    path.clog();
    await world.run({ forMillis: 6000 });
    expect(closed).toEqual([expect.stringContaining('client ETIMEDOUT')]);
    expect(world.hits.count('connection-timed-out')).toBe(1);
  });

  it('consumes no randomness for disabled faults', async () => {
    const one = await startSending();
    await one.delays(500);
    const other = await startSending();
    other.path.faults.lossProbability = 0;
    other.path.faults.slowness = 1;
    await other.delays(500);
    expect(other.world.traceHash()).toBe(one.world.traceHash());
  });
});

describe('connections', () => {
  it('that are reset break at both ends', async () => {
    const { world, path, closed } = await startSending();
    world.schedule(100, 'reset', () => path.resetConnections());
    await world.run({ forMillis: 200 });
    expect(closed.toSorted()).toEqual([
      expect.stringContaining('client ECONNRESET'),
      expect.stringContaining('server ECONNRESET'),
    ]);
    expect(world.hits.count('connection-reset')).toBe(1);
  });

  it('that one end drops are half-open until the peer sends or times out', async () => {
    const sender = await startSending();
    const { world, server, client } = sender;
    world.schedule(100, 'forget', () => world.path(server, client).forgetConnections());
    await world.run({ forMillis: 200 });
    expect(sender.closed.toSorted()).toEqual([
      expect.stringContaining('client ECONNRESET'),
      expect.stringContaining('server ECONNRESET'),
    ]);
    const listener = await startSending();
    listener.world.schedule(100, 'forget', () => listener.path.forgetConnections());
    await listener.world.run({ forMillis: 5000 });
    expect(listener.closed).toEqual([expect.stringContaining('client ECONNRESET')]);
    await listener.world.run({ forMillis: 2000 });
    expect(listener.closed[1]).toContain('server ECONNRESET');
    expect(listener.world.hits.count('connection-forgotten')).toBe(1);
  });

  const lastsAfter = async (crash: (server: Host, world: World) => void): Promise<number> => {
    const { world, server, closed } = await startSending();
    await world.run({ forMillis: 100 });
    const start = world.now;
    crash(server, world);
    await world.run({ until: () => closed.length > 0, forMillis: 60_000 });
    return world.now - start;
  };

  it('to a silently crashed host last until it restarts or they time out', async () => {
    const { brokenAfterMillis, powerLossNoticedMillisMax } = defaultNetworkOptions;
    expect(await lastsAfter((server) => server.crash())).toBeLessThan(powerLossNoticedMillisMax);
    const silent = await lastsAfter((server) => server.crash({ silently: true }));
    expect(Math.abs(silent - brokenAfterMillis)).toBeLessThan(100);
    const restarted = await lastsAfter((server, world) => {
      server.crash({ silently: true });
      world.schedule(1000, 'restart', () => server.restart());
    });
    expect(Math.abs(restarted - 1000)).toBeLessThan(50);
  });
});
