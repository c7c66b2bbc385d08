import { describe, expect, it } from 'vitest';

import { ClusterState } from '../../../sim/cluster/cluster-state.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import type { SimulationContext } from '../../../sim/scenario/actions/action.ts';
import {
  sampleBytes,
  sampleBytesPerSecond,
  sampleCount,
  sampleMillis,
  sampleNumber,
  sampleFraction,
} from '../../../sim/cluster/input/ranges.ts';
import { actions } from '../../../sim/scenario/action-registry.ts';
import type { Host } from '../../../sim/engine/host.ts';
import { RandomStream } from '../../../sim/engine/core/random-streams.ts';
import { World } from '../../../sim/engine/world.ts';
import { engine } from '../engine/engine.ts';

/**
 * Boots hosts `a`, `b`, …, each of which is its own role. `servers` is all but the last, which acts as a
 * client.
 */
function createContext(count = 4, seed = 1) {
  const world = new World({ seed, engine });
  const names = Array.from({ length: count }, (_, i) => String.fromCodePoint(97 + i));
  const hosts = names.map((name) => world.addHost(name));
  for (const host of hosts) host.boot();
  const servers = hosts.slice(0, -1);
  world.atlas.protect(servers);
  const faults = [];
  const context: SimulationContext = {
    world,
    api: {} as ApiClient,
    state: new ClusterState(),
    store: { member: () => undefined },
    facts: { emit: () => {} },
    hosts: (role) => (role === 'servers' ? servers : [world.host(role)]),
    notice: () => {},
    sleep: async () => {},
    faults: () => faults,
  };
  return { world, hosts, servers, on: context };
}

function perform(name: string, value: unknown, context: SimulationContext): readonly Host[] {
  const { hosts, faults = [] } = actions.find((one) => one.name === name)!.perform(value, context);
  context.faults().push(...faults);
  return hosts;
}

/** Lists the paths that match a predicate. `ab` is the path from a to b. */
function listPaths(world: World, holds: (from: Host, to: Host) => boolean): string {
  const found = world.hosts.flatMap((from) =>
    world.hosts.filter((to) => to !== from && holds(from, to)).map((to) => `${from.name}${to.name}`),
  );
  return found.join(' ');
}

const cuts = (world: World): string => listPaths(world, (from, to) => world.path(from, to).isCut);
const clogs = (world: World): string => listPaths(world, (from, to) => world.path(from, to).isClogged);

describe('ranges', () => {
  const random = new RandomStream('ranges');

  it('are sampled between their bounds, and single values consume no randomness', () => {
    const samples: number[] = [];
    const counting = new RandomStream('x', (value) => samples.push(value));
    expect([
      sampleMillis('1.5s', counting),
      sampleMillis('-10s', counting),
      sampleFraction('5%', counting),
      sampleBytesPerSecond('1Mbit', counting),
      sampleBytes('64KiB', counting),
      sampleCount(3, counting),
      sampleNumber(1.1, counting),
    ]).toEqual([1500, -10_000, 0.05, 125_000, 65_536, 3, 1.1]);
    expect(samples).toEqual([]);
    for (let i = 0; i < 100; i++) {
      const millis = sampleMillis('100ms..2s', random);
      expect(millis >= 100 && millis < 2000).toBe(true);
    }
    const counts = new Set(Array.from({ length: 100 }, () => sampleCount('1..3', random)));
    expect([...counts].toSorted()).toEqual([1, 2, 3]);
  });

  it('use a separate stream per step, so removing a step does not change the others', () => {
    const rateAfter = (values: readonly object[]): number => {
      const { world, on: context } = createContext();
      for (const value of values) perform('clock', value, context);
      return world.host('b').clock.rate;
    };
    const [a, b] = [
      { host: 'a', rate: '0.9..1.1' },
      { host: 'b', rate: '0.9..1.1' },
    ] as const;
    expect(rateAfter([a, b])).toBe(rateAfter([b]));
    expect(rateAfter([b])).not.toBe(1);
  });
});

describe('partition', () => {
  const partitioned = (kind: string, count: number, seed: number, more: object = {}) => {
    const { world, on: context } = createContext(count + 1, seed);
    const first = perform('partition', { kind, ...more }, context);
    return { cut: cuts(world).split(' ').filter(Boolean), first, client: world.hosts.at(-1)!.name, world };
  };

  it('cuts the expected number of paths for each kind, in both directions, and none of clients', () => {
    const sizes: readonly (readonly [
      kind: string,
      servers: number,
      ways: readonly number[],
      first: readonly number[],
    ])[] = [
      ['halves', 5, [12], [2]],
      ['uniform', 5, [8, 12], [1, 2, 3, 4]],
      ['isolate', 5, [8], [1]],
      ['bridge', 5, [8], [1]],
      ['ring', 5, [10], [5]],
      ['ring', 3, [2], [3]],
      ['ring', 2, [0], [2]],
      ['random', 3, [2, 4, 6], [3]],
      ['halves', 1, [0], [1]],
    ];
    for (const [kind, servers, expected, first] of sizes) {
      const seen = new Set<number>();
      const named = new Set<number>();
      for (let seed = 0; seed < 40; seed++) {
        const { cut, first: hosts, client } = partitioned(kind, servers, seed);
        seen.add(cut.length);
        named.add(hosts.length);
        for (const path of cut) {
          expect(cut).toContain([...path].toReversed().join(''));
          expect(path).not.toContain(client);
        }
      }
      expect([...seen].toSorted((x, y) => x - y)).toEqual(expected);
      expect([...named].toSorted()).toEqual(first);
    }
  });

  it('keeps the bridge connected to all hosts, and each ring host to two neighbours', () => {
    const bridged = partitioned('bridge', 5, 1);
    expect(bridged.cut.join('')).not.toContain(bridged.first[0]!.name);
    const ring = partitioned('ring', 5, 1).cut;
    for (const name of 'abcde') expect(ring.filter((path) => path.startsWith(name))).toHaveLength(2);
  });

  it('can cut one direction of each pair', () => {
    const { cut } = partitioned('halves', 5, 1, { 'one-way': true });
    expect(cut).toHaveLength(6);
    for (const path of cut) expect(cut).not.toContain([...path].toReversed().join(''));
  });
});

describe('path selectors', () => {
  it('select all paths of a host, both between two hosts, one path, or all from or to a host', () => {
    const clogged = (value: object): string => {
      const { world, on: context } = createContext(3);
      perform('clog', value, context);
      return clogs(world);
    };
    expect(clogged({ host: 'a' })).toBe('ab ac ba ca');
    expect(clogged({ host: 'servers' })).toBe('ab ac ba bc ca cb');
    expect(clogged({ between: ['servers', 'servers'] })).toBe('ab ba');
    expect(clogged({ from: 'servers' })).toBe('ab ac ba bc');
    expect(clogged({ between: ['a', 'b'] })).toBe('ab ba');
    expect(clogged({ from: 'a', to: 'b' })).toBe('ab');
    expect(clogged({ from: 'a' })).toBe('ab ac');
    expect(clogged({ to: 'a' })).toBe('ba ca');
  });
});

describe('network actions', () => {
  it('set path faults, which heal clears', async () => {
    const { world, on: context } = createContext(3);
    const value = { from: 'a', to: 'b', loss: '10%', latency: '5ms..2s', bandwidth: '1Mbit', slow: 10 };
    perform('network', value, context);
    const { faults } = world.path(world.host('a'), world.host('b'));
    expect(faults).toEqual({
      filters: [],
      lossProbability: 0.1,
      latencyMillis: [5, 2000],
      bytesPerSecond: 125_000,
      slowness: 10,
    });
    perform('heal', 'b', context);
    expect(faults).toEqual({
      filters: [],
      lossProbability: undefined,
      latencyMillis: undefined,
      bytesPerSecond: undefined,
      slowness: 1,
    });
  });

  it('clog a path for the given time', async () => {
    const { world, on: context } = createContext(3);
    perform('clog', { from: 'a', to: 'b', for: '2s' }, context);
    await world.run({ forMillis: 1999 });
    expect(clogs(world)).toBe('ab');
    await world.run({ forMillis: 2 });
    expect(clogs(world)).toBe('');
  });

  it('swizzle: clog hosts one by one and unclog them in a different order', async () => {
    const orders = new Set<string>();
    for (let seed = 0; seed < 20; seed++) {
      const { world, on: context } = createContext(5, seed);
      const hosts = perform('swizzle', { host: 'servers', for: '10s' }, context);
      expect(hosts.length).toBeGreaterThan(0);
      const order: string[] = [];
      let before = '';
      for (let i = 0; i < 100; i++) {
        await world.run({ forMillis: 100 });
        const now = clogs(world);
        if (now !== before) order.push(now);
        before = now;
      }
      await world.run({ forMillis: 1 });
      expect(clogs(world)).toBe('');
      orders.add(order.join());
    }
    expect(orders.size).toBeGreaterThan(10);
  });

  it('flap a path until the duration ends or the path is healed', async () => {
    const { world, on: context } = createContext(3);
    perform('flap', { between: ['a', 'b'], every: '100ms', for: '1s' }, context);
    const seen: string[] = [];
    for (let i = 0; i < 12; i++) {
      seen.push(cuts(world));
      await world.run({ forMillis: 100 });
    }
    expect(seen).toEqual(Array.from({ length: 12 }, (_, i) => (i < 10 && i % 2 === 0 ? 'ab ba' : '')));
    perform('flap', { host: 'c', every: '100ms', for: '60s' }, context);
    await world.run({ forMillis: 150 });
    perform('heal', 'all', context);
    for (let i = 0; i < 10; i++) {
      await world.run({ forMillis: 50 });
      expect(cuts(world)).toBe('');
    }
  });
});

describe('hosts', () => {
  it('crash silently, after some events or at a crash point, and can restart', async () => {
    const { world, on: context } = createContext(4);
    const [a, b, c] = world.hosts as [Host, Host, Host];
    perform('crash', { host: 'a', silently: true }, context);
    perform('crash', { host: 'b', 'after-events': '1..5' }, context);
    perform('crash-point', { host: 'c', point: 'ready.written', nth: 2, 'restart-after': '1s' }, context);
    for (let i = 0; i < 10; i++) b.platform.clock.setTimer(i + 1, () => {});
    for (let i = 0; i < 2; i++)
      c.platform.clock.setTimer(i + 1, () => c.platform.faults.reach('ready.written'));
    await world.run({ forMillis: 500 });
    expect([a.isUp, b.isUp, c.isUp]).toEqual([false, false, false]);
    const { hits } = world;
    expect(hits.count('crash-silent')).toBe(1);
    expect([hits.count('crash-at-event'), hits.count('crash-at-point')]).toEqual([1, 1]);
    await world.run({ forMillis: 1000 });
    expect([c.isUp, c.epoch]).toEqual([true, 2]);
  });

  it('have all their faults cleared by clear-faults', () => {
    const { world, on: context } = createContext(3);
    const [a] = world.hosts as [Host];
    const before = { faults: { ...a.disk.faults }, rate: a.clock.rate };
    perform('rare-paths', { host: 'a', active: '100%', fires: '100%' }, context);
    perform('clock', { host: 'a', rate: 1.5 }, context);
    perform('crash', { host: 'a', 'after-events': 3 }, context);
    perform(
      'disk',
      { host: 'a', 'slow-read': '1s', stall: '1s', 'sync-error': 'once', room: '1KiB' },
      context,
    );
    expect(a.platform.faults.rare('peers.twice')).toBe(true);
    perform('clear-faults', 'all', context);
    expect(a.platform.faults.rare('peers.twice')).toBe(false);
    expect({ faults: a.disk.faults, rate: a.clock.rate, countdown: a.crashCountdown }).toEqual({
      ...before,
      countdown: 0,
    });
  });
});

describe('disks', () => {
  it('can be made slow, failing and full', () => {
    const { world, on: context } = createContext(3);
    const { disk } = world.host('a');
    const value = {
      host: 'a',
      'slow-write': '20ms',
      'read-error': '5%',
      'write-error': 'once',
      'sync-error': '10%',
      room: '2KiB',
    };
    perform('disk', value, context);
    expect(disk.faults).toMatchObject({
      slowWriteMillis: 20,
      readErrorProbability: 0.05,
      failWrites: 1,
      syncErrorProbability: 0.1,
      capacityBytes: 2048,
    });
  });

  it('are corrupted only on a minority, unless the atlas is off', async () => {
    const { world, servers, on: context } = createContext(4);
    for (const { platform } of servers) {
      platform.clock.setTimer(0, () => {
        void platform.disk.open('/f', 'create').then(async (file) => {
          await file.write(0, new Uint8Array(1000).fill(1));
          await file.write(1000, new Uint8Array(1000).fill(1));
          await file.sync();
        });
      });
    }
    await world.run({ forMillis: 100 });
    const rotten = (): number => world.hits.count('rot');
    perform('disk', { host: 'servers', rot: 'any', misdirect: '10%' }, context);
    expect([rotten(), world.hits.count('skipped-by-limits')]).toEqual([1, 2]);
    const [a, b] = [servers[0]!, servers[1]!];
    expect([a.disk.faults.misdirectProbability, b.disk.faults.misdirectProbability]).toEqual([0.1, 0]);
    perform('wipe', 'b', context);
    expect([b.isUp, world.hits.count('disk-wiped')]).toEqual([true, 0]);
    perform('fault-limits', 'off', context);
    perform('disk', { host: 'servers', rot: 'f' }, context);
    perform('wipe', 'b', context);
    expect([rotten(), b.isUp, world.hits.count('disk-wiped')]).toEqual([4, false, 1]);
  });

  it('can be copied, restored and swapped', async () => {
    const { world, on: context } = createContext(4);
    perform('fault-limits', 'off', context);
    expect(() => perform('old-disk', 'a', context)).toThrow('add `copy-disk: a` in an earlier step');
    perform('copy-disk', 'a', context);
    perform('old-disk', 'a', context);
    perform('swap-disks', ['a', 'b'], context);
    expect([world.hits.count('disk-restored'), world.hits.count('disk-swapped')]).toEqual([1, 1]);
    expect(() => perform('swap-disks', ['b', 'b'], context)).toThrow('specify two different hosts');
  });
});
