import { readFileSync } from 'node:fs';
import { describe, expect, it } from 'vitest';

import { ClusterState } from '../../../sim/cluster/cluster-state.ts';
import type { ApiClient } from '../../../src/client/api-client.ts';
import type { SimulationContext } from '../../../sim/scenario/actions/action.ts';
import { actions } from '../../../sim/scenario/action-registry.ts';
import { durationMillis } from '../../../sim/cluster/input/schema.ts';
import type { Host } from '../../../sim/engine/host.ts';
import { parseScenario } from '../../../sim/scenario/parse-scenario.ts';
import { World } from '../../../sim/engine/world.ts';
import { engine } from '../engine/engine.ts';

describe('parseScenario', () => {
  it('parses a shipped scenario', () => {
    const read = (path: string): string => readFileSync(`scenarios/${path}`, 'utf8');
    const parsed = parseScenario(read('leader-crash.yaml'), 'scenarios/leader-crash.yaml', read);
    if (!parsed.ok) throw new Error(parsed.error.join('\n'));
    const { cluster, manifests, timeline, expect: expected, durationMillis: duration } = parsed.value;
    expect(cluster).toMatchObject({ servers: 3, agents: 3 });
    expect(manifests.map(({ object }) => object.kind)).toEqual(['Service', 'ReplicationController']);
    expect(timeline.map(({ action }) => action.name)).toEqual(['scale', 'crash', 'cut', 'heal', 'restart']);
    expect(timeline[1]).toMatchObject({
      trigger: { type: 'after', millis: 100 },
      value: 'leader',
      as: 'lost',
    });
    expect(expected.always).toHaveLength(9);
    expect(expected.finally).toEqual([
      { type: 'pods-running', options: { count: 10, labels: { app: 'hello' } }, staysMillis: 0 },
      { type: 'processes-running', options: { count: 10 }, staysMillis: 0 },
    ]);
    expect([duration, expected.withinMillis]).toEqual([30_000, 60_000]);
  });

  it('accepts the duration units of Go', () => {
    expect(['250ms', '10s', '1.5m'].map(durationMillis)).toEqual([250, 10_000, 90_000]);
    expect(() => durationMillis('10d')).toThrow('expected a value such as 250ms, 10s or 1.5m');
  });
});

describe('actions', () => {
  /** Boots three hosts, each of which is its own role. */
  function createContext(): SimulationContext & { readonly a: Host; readonly b: Host; readonly c: Host } {
    const world = new World({ seed: 1, engine });
    const [a, b, c] = ['a', 'b', 'c'].map((name) => world.addHost(name)) as [Host, Host, Host];
    for (const host of world.hosts) host.boot();
    return {
      world,
      a,
      b,
      c,
      api: {} as ApiClient,
      state: new ClusterState(),
      store: { member: () => undefined },
      facts: { emit: () => {} },
      hosts: (role) => [world.host(role)],
      objects: [],
      sleep: async () => {},
      faults: () => [],
    };
  }

  function perform(name: string, value: unknown, context: SimulationContext): readonly Host[] {
    const action = actions.find((one) => one.name === name)!;
    return action.perform(value, context).hosts as readonly Host[];
  }

  it('crash, kill and restart hosts, and return the affected ones', () => {
    const context = createContext();
    expect(perform('crash', ['a', 'b'], context)).toEqual([context.a, context.b]);
    expect([context.a.hasPower, context.b.hasPower, context.c.hasPower]).toEqual([false, false, true]);
    perform('kill', 'c', context);
    expect([context.c.isUp, context.c.hasPower]).toEqual([false, true]);
    perform('restart', ['a', 'c'], context);
    expect([context.a.isUp, context.b.isUp, context.c.isUp]).toEqual([true, false, true]);
  });

  it('cut a host, a pair or one direction, and heal them', () => {
    const context = createContext();
    const cuts = (): string[] =>
      context.world.hosts.flatMap((from) =>
        context.world.hosts
          .filter((to) => context.world.path(from, to).isCut)
          .map((to) => `${from.name}${to.name}`),
      );
    perform('cut', { from: 'a', to: 'b' }, context);
    expect(cuts()).toEqual(['ab']);
    perform('cut', ['b', 'c'], context);
    expect(cuts()).toEqual(['ab', 'bc', 'cb']);
    perform('heal', 'c', context);
    expect(cuts()).toEqual(['ab']);
    perform('cut', 'a', context);
    expect(cuts()).toEqual(['ab', 'ac', 'ba', 'ca']);
    perform('heal', 'all', context);
    expect(cuts()).toEqual([]);
  });

  it('inject and clear disk and clock faults', () => {
    const context = createContext();
    const { faults } = context.b.disk;
    perform('disk', { host: 'b', 'slow-sync': '2s', full: true }, context);
    expect(faults).toMatchObject({ slowSyncMillis: 2000, capacityBytes: context.b.disk.usedBytes });
    perform('disk', { host: 'b', 'slow-sync': '0s', full: false }, context);
    expect(faults).toMatchObject({ slowSyncMillis: 0, capacityBytes: undefined });
    const before = context.c.clock.offsetMillis;
    perform('clock', { host: 'c', jump: '-30s', rate: 1.1 }, context);
    expect(context.c.clock.offsetMillis - before).toBe(-30_000);
    expect(context.c.clock.rate).toBe(1.1);
  });

  it('pause a host', () => {
    const context = createContext();
    perform('pause', { host: 'b', for: '2s' }, context);
    expect(context.b.pausedUntilMillis).toBe(2000);
  });
});
