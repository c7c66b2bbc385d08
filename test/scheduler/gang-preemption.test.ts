import { describe, expect, it } from 'vitest';

import { gangLabels } from '../../src/scheduler/cycle/gang.ts';
import { RecordingReplayer } from '../../src/scheduler/driver/recording.ts';
import { defaultPolicy } from '../../src/scheduler/policies/registry.ts';
import { CoreDriver } from './core-driver.ts';
import { node, pod, type PodOptions } from './objects.ts';

const oneCpu = { requests: { cpu: '1' } };
const high = { ...oneCpu, priority: 1000 };
const lowOn = (nodeName: string): PodOptions => ({ ...oneCpu, nodeName });
const member = (gang: string, min: number) => ({ labels: gangLabels(gang, min) });
const matching = (actions: readonly string[], word: string) =>
  actions.filter((action) => action.includes(word));
const victimsOf = (actions: readonly string[]) =>
  matching(actions, 'evicts')
    .map((action) => action.split(' ')[2])
    .toSorted();

/** Returns a cluster of one-CPU nodes. Each runs a low-priority pod that has the node's name. */
function fullCluster(names: readonly string[], metadata = {}): CoreDriver {
  const world = new CoreDriver();
  for (const name of names) {
    world.node(name, { allocatable: { cpu: '1' } });
    world.pod(name, lowOn(name), metadata);
  }
  return world;
}

describe('a gang that does not fit', () => {
  it('preempts on several nodes, and keeps the room from other pods until it starts', () => {
    const world = fullCluster(['a', 'b']);
    for (const name of ['p', 'q']) world.pod(name, high, member('high', 2));
    expect(victimsOf(world.decide())).toEqual(['a', 'b']);
    for (const name of ['a', 'b'])
      world.pod(name, lowOn(name), { deletionTimestamp: '2026-01-01T00:00:00Z' });
    world.gone('a');
    world.pod('intruder', oneCpu);
    const meanwhile = world.decide();
    expect([...matching(meanwhile, 'evicts'), ...matching(meanwhile, '→')]).toEqual([]);
    world.gone('b');
    expect(matching(world.decide(), '→').map((action) => action[0])).toEqual(['p', 'q']);
  });

  it('selects no further victims while the first ones terminate', () => {
    const world = fullCluster(['a', 'b', 'c', 'd']);
    for (const name of ['p', 'q']) world.pod(name, high, member('high', 2));
    const [first, second] = victimsOf(world.decide());
    world.gone(first!);
    expect(victimsOf(world.decide())).toEqual([second]);
  });

  it('evicts nothing unless all of it would fit', () => {
    const world = fullCluster(['a', 'b']);
    for (const name of ['p', 'q', 'r']) world.pod(name, high, member('high', 3));
    expect(victimsOf(world.decide())).toEqual([]);
    // The trial has left the cache as it was.
    world.pod('other', oneCpu);
    expect(world.decide()).toEqual(['other: 0/2 nodes are available: 2 Insufficient cpu.']);
  });

  it.each([undefined, 2])('reserves the free room in the replay of a recording of version %s', (version) => {
    const replayer = new RecordingReplayer({ profiles: new Map([['default-scheduler', defaultPolicy]]) });
    const add = (name: string, options: PodOptions, more = {}): void => {
      const base = pod(name, options);
      replayer.replay({
        type: 'pod',
        pod: { ...base, metadata: { ...base.metadata, ...more } },
        atMillis: 0,
      });
    };
    replayer.replay({ type: 'begun', seed: 1, ...(version && { version }) });
    replayer.replay({ type: 'node', node: node('a', { allocatable: { cpu: '2' } }), atMillis: 0 });
    add('low', lowOn('a'));
    for (const name of ['p', 'q']) add(name, high, member('high', 2));
    replayer.replay({ type: 'decide', atMillis: 0 });
    add('late', oneCpu);
    replayer.replay({ type: 'decide', atMillis: 0 });
    expect(replayer.replay({ type: 'chosen', pod: 'late', node: 'a' })).toMatchObject({
      first: { node: 'a' },
      second: { node: null },
    });
  });
});

describe('a running gang', () => {
  it('is preempted as a whole', () => {
    const world = fullCluster(['a', 'b', 'c'], member('low', 3));
    world.pod('p', high);
    expect(victimsOf(world.decide())).toEqual(['a', 'b', 'c']);
  });

  it('loses only the victim while it keeps its minimum size', () => {
    const world = fullCluster(['a', 'b', 'c'], member('low', 2));
    world.pod('p', high);
    expect(victimsOf(world.decide())).toHaveLength(1);
  });
});
