import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { RecordingReplayer } from '../../src/scheduler/driver/recording.ts';
import { defaultPolicy } from '../../src/scheduler/policies/registry.ts';
import { propertyRuns } from '../thorough.ts';
import { CoreDriver } from './core-driver.ts';
import { node, pod, type NodeOptions, type PodOptions } from './objects.ts';

const oneCpu: PodOptions = { requests: { cpu: '1', memory: '1Gi' } };
const small: NodeOptions = { allocatable: { cpu: '1' } };
const noCpu = (of: number): string => `0/${of} nodes are available: ${of} Insufficient cpu.`;

describe('preemption', () => {
  const on = (nodeName: string, priority: number): PodOptions => ({ ...oneCpu, nodeName, priority });
  const important: PodOptions = { ...oneCpu, priority: 100 };

  it('evicts the necessary victims, waits for them, and reserves the freed resources', () => {
    const world = new CoreDriver();
    world.node('a', small);
    world.pod('victim', on('a', 1));
    world.pod('p', important);
    expect(world.decide()).toEqual(['p evicts victim', `p: ${noCpu(1)}`]);
    world.pod('victim', on('a', 1), { deletionTimestamp: '2026-11-23T00:00:00Z' });
    expect(world.decide()).toEqual([]);
    world.gone('victim', on('a', 1));
    // A pod that arrives in between does not get the freed resources.
    world.pod('late', { ...oneCpu, priority: 50 });
    expect(world.decide()).toEqual([`late: ${noCpu(1)}`, 'p → a']);
  });

  it('keeps pods that the anti-affinity of a nominated pod forbids off its node', () => {
    const term = { labelSelector: { matchLabels: { app: 'low' } }, topologyKey: 'rack' };
    const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
    const labels = { app: 'low' };
    const world = new CoreDriver();
    world.node('a', { labels: { rack: '1' } });
    world.pod('victim', { nodeName: 'a' }, { labels });
    world.pod('p', { priority: 100, affinity });
    expect(world.decide()).toContain('p evicts victim');
    world.pod('replacement', {}, { labels });
    world.pod('unrelated');
    expect(world.decide()).toEqual([expect.stringMatching(/^replacement: .*anti-affinity/), 'unrelated → a']);
  });

  describe.each(['nominee', 'replacement'])('with anti-affinity for a zone on the %s', (owner) => {
    const spec = (name, other) => {
      const term = { labelSelector: { matchLabels: { app: other } }, topologyKey: 'zone' };
      const affinity = { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } };
      return name === owner ? { affinity } : {};
    };
    const low = [spec('replacement', 'high'), { labels: { app: 'low' } }];
    const afterPreemption = () => {
      const world = new CoreDriver();
      world.node('a', { labels: { zone: '1' } });
      world.node('b', { labels: { zone: '1' } });
      world.pod('victim', { ...low[0], nodeName: 'a' }, low[1]);
      world.pod('p', { priority: 100, ...spec('nominee', 'low') }, { labels: { app: 'high' } });
      expect(world.decide()).toContain('p evicts victim');
      return world;
    };

    it('keeps the replacement out of the whole zone', () => {
      const world = afterPreemption();
      world.pod('replacement', ...low);
      expect(world.decide()).toEqual([expect.stringMatching(/^replacement: .*2 node.*anti-affinity/)]);
    });

    it('does not hold back a pod of higher priority', () => {
      const world = afterPreemption();
      world.pod('urgent', { ...low[0], priority: 101 }, low[1]);
      expect(world.decide()[0]).toMatch(/^urgent → [ab]$/);
    });
  });

  describe('retries a pod that a nominated pod blocked', () => {
    const nominee = { ...important, requests: { cpu: '2' }, nodeSelector: { pool: 'x' } };
    const pool = { allocatable: { cpu: '2' }, labels: { pool: 'x' } };
    const blocked = () => {
      const world = new CoreDriver();
      world.node('a', pool);
      world.pod('victim', on('a', 1));
      world.pod('p', nominee);
      world.pod('late', { ...oneCpu, priority: 1 });
      expect(world.decide()).toEqual(['p evicts victim', `p: ${noCpu(1)}`, `late: ${noCpu(1)}`]);
      world.now = 20_000;
      return world;
    };

    it.each([
      ['is deleted', (world) => world.gone('p', nominee)],
      ['is terminating', (world) => world.pod('p', nominee, { deletionTimestamp: '2026-01-01T00:00:00Z' })],
      ['is bound elsewhere', (world) => world.pod('p', { ...nominee, nodeName: 'b' })],
    ])('when that pod %s', (_, change) => {
      const world = blocked();
      change(world);
      expect(world.decide()).toEqual(['late → a']);
    });

    it('when that pod no longer fits', () => {
      const world = blocked();
      // The new shape is tried at once, and no event reaches the other pod.
      world.pod('p', { ...nominee, requests: { cpu: '3' }, nodeSelector: { pool: 'y' } });
      expect(world.decide()).toEqual([expect.stringMatching(/^p: .*node affinity/), 'late → a']);
    });

    it('only after its backoff, so that nominations cannot alternate without a pause', () => {
      const world = blocked();
      world.now = 0;
      world.gone('p', nominee);
      expect(world.decide()).toEqual([]);
      world.now = world.nextWakeMillis;
      expect([world.now, world.decide()]).toEqual([1_000, ['late → a']]);
    });

    it('but not when that pod keeps its nomination', () => {
      const world = blocked();
      world.pod('p', nominee, { labels: { changed: 'yes' } });
      expect(world.decide().filter((action) => !action.startsWith('p '))).toEqual([`p: ${noCpu(1)}`]);
    });
  });

  it('comes to rest while victims terminate, whichever pods compete for their nodes', async () => {
    const spec = fc.record({
      priority: fc.constantFrom(1, 10, 100),
      requests: fc.record({ cpu: fc.constantFrom('1', '2') }),
      nodeSelector: fc.constantFrom({}, { name: 'a' }, { name: 'b' }),
    });
    const property = fc.property(fc.array(spec, { minLength: 4, maxLength: 8 }), (specs) => {
      const world = new CoreDriver();
      for (const name of ['a', 'b']) {
        world.node(name, { allocatable: { cpu: '2' }, labels: { name } });
        const victim = { ...on(name, 0), requests: { cpu: '2' } };
        world.pod(`victim-${name}`, victim, { deletionTimestamp: '2026-01-01T00:00:00Z' });
      }
      for (const [i, options] of specs.entries()) {
        world.pod(`p${i}`, options);
        world.decide();
      }
      // A change of the node retries every pod.
      world.node('a', { allocatable: { cpu: '2' }, labels: { name: 'a', changed: 'yes' } });
      for (; world.now < 60_000; world.now += 10_000) world.decide();
      expect(world.decide()).toEqual([]);
    });
    await fc.assert(property, { seed: 1, numRuns: propertyRuns(100) });
  });

  it('does not apply to pods with preemptionPolicy Never, or to victims of equal priority', () => {
    const world = new CoreDriver();
    world.node('a', small);
    world.pod('there', on('a', 100));
    world.pod('p', important);
    world.pod('q', { ...oneCpu, priority: 101, preemptionPolicy: 'Never' });
    expect(world.decide()).toEqual([`q: ${noCpu(1)}`, `p: ${noCpu(1)}`]);
  });

  it.each<[string, NodeOptions]>([
    ['uncordoned', { unschedulable: true }],
    ['freed of a taint', { taints: [{ key: 'dedicated', effect: 'NoSchedule' }] }],
  ])('is tried when a full node is %s', (_, before) => {
    const world = new CoreDriver();
    world.node('a', { ...small, ...before });
    world.pod('victim', on('a', 1));
    world.pod('p', important);
    world.pod('q', { ...oneCpu, priority: 1 });
    expect(world.decide()).toHaveLength(2);
    world.now = 20_000;
    world.node('a', small);
    expect(world.decide()).toEqual(['p evicts victim', `p: ${noCpu(1)}`]);
  });

  it('is tried when a pod that could not be a victim leaves', () => {
    const world = new CoreDriver();
    world.node('a', { allocatable: { cpu: '2' } });
    world.pod('victim', on('a', 1));
    world.pod('peer', on('a', 100));
    world.pod('p', { ...important, requests: { cpu: '2' } });
    expect(world.decide()).toEqual([`p: ${noCpu(1)}`]);
    world.now = 20_000;
    world.gone('peer', on('a', 100));
    expect(world.decide()).toEqual(['p evicts victim', `p: ${noCpu(1)}`]);
  });

  it.each([2, 3])('is tried after an uncordon in the replay of a recording of version %s', (version) => {
    const replayer = new RecordingReplayer({ profiles: new Map([['default-scheduler', defaultPolicy]]) });
    replayer.replay({ type: 'begun', seed: 1, version });
    replayer.replay({ type: 'node', node: node('a', { ...small, unschedulable: true }), atMillis: 0 });
    replayer.replay({ type: 'pod', pod: pod('victim', on('a', 1)), atMillis: 0 });
    replayer.replay({ type: 'pod', pod: pod('p', important), atMillis: 0 });
    replayer.replay({ type: 'decide', atMillis: 0 });
    replayer.replay({ type: 'node', node: node('a', small), atMillis: 20_000 });
    replayer.replay({ type: 'decide', atMillis: 20_000 });
    expect(replayer.replay({ type: 'chosen', pod: 'p', node: null })?.second?.node).toBeNull();
  });

  it('spares victims that still fit, most important first', () => {
    const world = new CoreDriver();
    world.node('a', { allocatable: { cpu: '3' } });
    for (const [name, priority] of [
      ['low', 1],
      ['high', 3],
      ['middle', 2],
    ] as const)
      world.pod(name, on('a', priority));
    world.pod('p', { ...important, requests: { cpu: '2', memory: '1Gi' } });
    expect(world.decide().slice(0, -1)).toEqual(['p evicts middle', 'p evicts low']);
  });

  const started = (second: number) => ({ startTime: `2026-11-23T00:00:0${second}Z` });
  const budget = { selector: { matchLabels: { app: 'db' } }, disruptionsAllowed: 0, disruptedPods: [] };

  /** Each case places pods on two nodes with two CPUs each. The victims are always on b. */
  it.each<{ criterion: string; a: readonly Victim[]; b: readonly Victim[] }>([
    { criterion: 'violates no disruption budget', a: [{ priority: 1, app: 'db' }], b: [{ priority: 50 }] },
    {
      criterion: 'has the lowest top victim priority',
      a: [{ priority: 1 }, { priority: 3 }],
      b: [{ priority: 2 }, { priority: 2 }],
    },
    {
      criterion: 'has the lowest sum of victim priorities',
      a: [{ priority: 3 }, { priority: 2 }],
      b: [{ priority: 3 }, { priority: 1 }],
    },
    {
      criterion: 'has the fewest victims',
      a: [{ priority: 3 }, { priority: -(2 ** 31) }],
      b: [{ priority: 3, cpu: '2' }],
    },
    {
      criterion: 'has the most recently started victims',
      a: [
        { priority: 3, second: 1 },
        { priority: 3, second: 9 },
      ],
      b: [
        { priority: 3, second: 2 },
        { priority: 3, second: 3 },
      ],
    },
  ])('selects the node that $criterion', ({ a, b }) => {
    const world = new CoreDriver();
    world.send({ type: 'object', kind: 'disruptionBudgets', name: 'default/db', value: budget });
    for (const [name, victims] of Object.entries({ a, b })) {
      world.node(name, { allocatable: { cpu: '2' } });
      for (const [
        i,
        { priority, app = 'web', cpu = victims.length === 1 ? '2' : '1', second = 5 },
      ] of victims.entries()) {
        const options = { ...on(name, priority), requests: { cpu } };
        world.pod(`${name}${i}`, options, { labels: { app } }, started(second));
      }
    }
    world.pod('p', { requests: { cpu: '2' }, priority: 100 });
    const evicted = world.decide().filter((line) => line.includes('evicts'));
    expect(evicted.toSorted()).toEqual(b.map((_, i) => `p evicts b${i}`));
  });

  it('applies a budget with an empty selector to all pods of its namespace', () => {
    const world = new CoreDriver();
    const value = { ...budget, selector: {}, disruptedPods: ['b0'] };
    world.send({ type: 'object', kind: 'disruptionBudgets', name: 'default/all', value });
    for (const [priority, name] of ['a', 'b'].entries()) {
      world.node(name, { allocatable: { cpu: '2' } });
      world.pod(`${name}0`, { ...on(name, priority), requests: { cpu: '2' } });
    }
    world.pod('p', { requests: { cpu: '2' }, priority: 100 });
    expect(world.decide()).toContain('p evicts b0');
  });
});

interface Victim {
  readonly priority: number;
  readonly app?: string;
  readonly cpu?: string;
  readonly second?: number;
}
