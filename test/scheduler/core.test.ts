import { describe, expect, it } from 'vitest';

import type { Plugin } from '../../src/scheduler/framework.ts';
import { nodeResourcesFit } from '../../src/scheduler/plugins/node-resources-fit.ts';
import { defaultPolicy } from '../../src/scheduler/policies/registry.ts';
import { CoreDriver } from './core-driver.ts';
import type { NodeOptions, PodOptions } from './objects.ts';

const oneCpu: PodOptions = { requests: { cpu: '1', memory: '1Gi' } };
const small: NodeOptions = { allocatable: { cpu: '1' } };
const noCpu = (of: number): string => `0/${of} nodes are available: ${of} Insufficient cpu.`;

describe('gangs', () => {
  const member = (min: number) => ({
    labels: {
      'pod-group.scheduling.sigs.k8s.io/name': 'ring',
      'pod-group.scheduling.sigs.k8s.io/min-available': `${min}`,
    },
  });

  it('wait until they are complete, and are then placed together', () => {
    const world = new CoreDriver();
    for (const name of ['a', 'b', 'c']) world.node(name, small);
    world.pod('p', oneCpu, member(2));
    expect(world.decide()).toEqual(['p: group default/ring waits for 1 more of at least 2 pods']);
    world.pod('q', oneCpu, member(2));
    expect(world.decide()).toEqual(['q → a', 'p → b']);
    // The minimum is already running, so a later pod is scheduled alone.
    world.pod('r', oneCpu, member(2));
    expect(world.decide()).toEqual(['r → c']);
  });

  /** Returns the actions if an extender accepts every node that it receives. */
  function decideWithExtender(world: CoreDriver): string[] {
    const extender = { name: 'e', weight: 1, failed: {}, unresolvable: {}, scores: {} };
    const actions = [...world.decide()];
    while (actions.at(-1)?.endsWith('asks')) {
      world.send({ type: 'extended', answer: { nodes: world.askedNodes, extenders: [extender] } });
      actions.push(...world.decide());
    }
    return actions;
  }

  it('offer the extenders the nodes of their own nominations', () => {
    const world = new CoreDriver({ needsExtenders: () => true });
    world.node('a', { allocatable: { cpu: '2' } });
    world.pod('victim', { ...oneCpu, nodeName: 'a' });
    for (const name of ['p', 'q']) world.pod(name, { ...oneCpu, priority: 1 }, member(2));
    expect(decideWithExtender(world)).toContain('q evicts victim');
    world.node('b', small);
    world.now = 1000;
    expect(decideWithExtender(world).filter((action) => action.includes('→'))).toHaveLength(2);
  });

  it("apply the extenders' response only to the member that needs them", () => {
    const world = new CoreDriver({ needsExtenders: ({ name }) => name === 'q' });
    for (const name of ['a', 'b']) world.node(name, { labels: { name } });
    world.pod('p', { nodeSelector: { name: 'a' } }, member(2));
    world.pod('q', { nodeSelector: { name: 'b' } }, member(2));
    expect(decideWithExtender(world)).toEqual(['q asks', 'p → a', 'q → b']);
  });

  it('are retried when the first node arrives', () => {
    const world = new CoreDriver();
    for (const name of ['p', 'q']) world.pod(name, oneCpu, member(2));
    world.decide();
    world.node('a');
    expect(world.decide()).toEqual(['p → a', 'q → a']);
  });

  it('are retried when a bound member appears', () => {
    const world = new CoreDriver();
    world.node('a');
    world.pod('p', oneCpu, member(2));
    world.decide();
    world.pod('q', { nodeName: 'a' }, member(2));
    expect(world.decide()).toEqual(['p → a']);
  });

  it('reserve nothing unless all pods fit, and are placed once they do', () => {
    const world = new CoreDriver();
    world.node('a', small);
    for (const name of ['p', 'q']) world.pod(name, oneCpu, member(2));
    const reason = `only 1 of 2 pods of the group fit: ${noCpu(1)}`;
    expect(world.decide()).toEqual([`p: ${reason}`, `q: ${reason}`]);
    world.pod('alone', oneCpu);
    expect(world.decide()).toEqual(['alone → a']);
    for (const name of ['b', 'c']) world.node(name, small);
    world.now = 1000;
    expect(world.decide()).toEqual(['p → b', 'q → c']);
  });

  it('are not tried pod by pod again while the free resources cannot suffice', () => {
    let calls = 0;
    const world = new CoreDriver({}, { name: 'Counting', filter: () => void calls++ });
    world.node('a', small);
    for (const name of ['p', 'q', 'r']) world.pod(name, oneCpu, member(3));
    expect(world.decide()[0]).toBe(`p: only 1 of 3 pods of the group fit: ${noCpu(1)}`);
    world.node('b', small);
    [world.now, calls] = [60_000, 0];
    expect(world.decide()[0]).toBe(`p: at most 2 of 3 pods of the group fit: ${noCpu(1)}`);
    expect(calls).toBe(0);
    world.node('c', small);
    world.now = 120_000;
    expect(world.decide()).toEqual(['p → a', 'q → b', 'r → c']);
  });

  it('do not wait for a resource that the configuration ignores', () => {
    const plugins = defaultPolicy.plugins.map((each) =>
      each.plugin.name === 'NodeResourcesFit'
        ? { ...each, plugin: nodeResourcesFit({ ignoredResourceGroups: ['example.com'] }) }
        : each,
    );
    const world = new CoreDriver({
      profiles: new Map([['default-scheduler', { ...defaultPolicy, plugins }]]),
    });
    world.node('a', { allocatable: { cpu: '1', 'example.com/seat': '1' } });
    for (const name of ['p', 'q'])
      world.pod(name, { requests: { cpu: '1', 'example.com/seat': '2' } }, member(2));
    expect(world.decide()[0]).toContain('only 1 of 2');
    world.node('b', small);
    world.now = 60_000;
    expect(world.decide()).toEqual(['p → a', 'q → b']);
  });
});

it('a binding whose response precedes its event wakes pods with affinity', () => {
  const world = new CoreDriver();
  const labels = { app: 'db' };
  const term = { labelSelector: { matchLabels: labels }, topologyKey: 'zone' };
  world.node('a', { labels: { zone: 'a' } });
  world.pod('p', { affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } });
  world.pod('q', {}, { labels });
  world.decide();
  world.send({ type: 'bound', uid: 'uid-of-q' });
  world.pod('q', { nodeName: 'a' }, { labels });
  expect(world.decide()).toEqual(['p → a']);
});

it("an extender's error frees the room of a nominated pod", () => {
  const world = new CoreDriver({ needsExtenders: ({ name }) => name === 'p' });
  world.node('a', small);
  world.pod('victim', { ...oneCpu, nodeName: 'a' });
  world.pod('p', { ...oneCpu, priority: 1 });
  expect(world.decide()).toContain('p evicts victim');
  world.gone('victim');
  expect(world.decide()).toEqual(['p asks']);
  world.send({ type: 'extended', answer: { nodes: ['a'], extenders: [], error: 'refused' } });
  world.pod('q', oneCpu);
  expect(world.decide()).toEqual(['p: refused', 'q → a']);
});

describe('Permit', () => {
  /** A Permit plugin that admits pods in pairs. */
  const inPairs: Plugin = {
    name: 'InPairs',
    permit: (_, __, waiting) => (waiting.length > 0 ? undefined : { waitMillis: 5000 }),
  };

  it('holds the reservation while waiting, and is called again when other pods arrive', () => {
    const world = new CoreDriver({}, inPairs);
    world.node('a', small);
    world.node('b', small);
    world.pod('p', oneCpu);
    expect(world.decide()).toEqual(['p holds']);
    world.pod('q', oneCpu);
    expect(world.decide()).toEqual(['q → b', 'p → a']);
  });

  it('times out and releases the reservation', () => {
    const world = new CoreDriver({}, inPairs);
    world.node('a', small);
    world.pod('p', oneCpu);
    expect([world.decide(), world.nextWakeMillis]).toEqual([['p holds'], 5000]);
    world.now = 5000;
    expect(world.decide()).toEqual(['p: timed out waiting for permit plugin InPairs']);
    world.pod('q', oneCpu);
    expect(world.decide()).toEqual(['q holds']);
  });

  it('unreserves in reverse order on a rejection', () => {
    const calls: string[] = [];
    const reserver = (name: string, isFull: boolean): Plugin => ({
      name,
      reserve: () => {
        calls.push(`+${name}`);
        return isFull ? { reasons: [`${name} is full`], unresolvable: false } : undefined;
      },
      unreserve: () => void calls.push(`-${name}`),
    });
    const world = new CoreDriver({}, reserver('one', false), reserver('two', true), reserver('three', false));
    world.node('a');
    world.pod('p', oneCpu);
    expect(world.decide()).toEqual(['p: two is full']);
    expect(calls).toEqual(['+one', '+two', '-three', '-two', '-one']);
  });
});

it('repeats a failed eviction after a backoff, and after the other victims have left', () => {
  const host = new CoreDriver();
  const victim = { nodeName: 'a', requests: { cpu: '1' } };
  const evictions = () => {
    host.now += 10_000;
    return host.decide().filter((action) => action.includes('evicts'));
  };
  host.node('a', { allocatable: { cpu: '2', pods: '10' } });
  for (const name of ['x', 'y']) host.pod(name, victim);
  host.pod('p', { priority: 1, requests: { cpu: '2' } }, { uid: 'p' });
  expect(evictions()).toHaveLength(2);
  host.send({ type: 'eviction-failed', uid: 'p' });
  expect(evictions()).toHaveLength(2);
  host.pod('x', victim, { deletionTimestamp: '2026-01-01T00:00:00Z' });
  host.send({ type: 'eviction-failed', uid: 'p' });
  expect(evictions()).toEqual([]);
  host.gone('x', victim);
  expect(evictions()).toEqual(['p evicts y']);
});
