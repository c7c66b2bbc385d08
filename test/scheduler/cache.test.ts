import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { SchedulerCache } from '../../src/scheduler/state/cache.ts';
import type { NodeView } from '../../src/scheduler/state/node-view.ts';
import type { PodView } from '../../src/scheduler/state/pod-view.ts';
import { node, view, type PodOptions } from './objects.ts';
import type { PodIndex } from '../../src/scheduler/state/node-snapshot.ts';

const requests = { cpu: '1', memory: '1Gi' };
const bound = (name: string, nodeName: string, options: PodOptions = {}) =>
  view(name, { requests, nodeName, ...options });

function cpuOf(cache: SchedulerCache, nodeName: string): number | undefined {
  return cache.snapshot().nodes.find(({ name }) => name === nodeName)?.requested.milliCpu;
}

function cacheWith(...names: string[]): SchedulerCache {
  const cache = new SchedulerCache();
  for (const name of names) cache.setNode(node(name));
  return cache;
}

/** A PodIndex that counts pods by node, as plugins do. */
class PodsByNode implements PodIndex {
  readonly counts = new Map<string, number>();

  podMoved(_: PodView, { name }: NodeView, by: 1 | -1): void {
    this.counts.set(name, (this.counts.get(name) ?? 0) + by);
  }
}
const podsByNode = (): PodsByNode => new PodsByNode();

describe('the scheduler cache', () => {
  it('lists nodes in name order, regardless of arrival', () => {
    const cache = cacheWith('c', 'a', 'b');
    expect(cache.snapshot().nodes.map(({ name }) => name)).toEqual(['a', 'b', 'c']);
  });

  it('counts an assumed pod immediately, and not again when it is confirmed', () => {
    const cache = cacheWith('a');
    cache.assume(view('p', { requests }), 'a');
    expect(cpuOf(cache, 'a')).toBe(1000);
    cache.confirm(bound('p', 'a'));
    cache.confirm(bound('p', 'a'));
    expect(cpuOf(cache, 'a')).toBe(1000);
  });

  it('forgets assumed pods, but not confirmed ones', () => {
    const cache = cacheWith('a');
    cache.assume(view('p', { requests }), 'a');
    cache.forget('uid-of-p');
    expect(cpuOf(cache, 'a')).toBe(0);
    expect(cache.has('uid-of-p')).toBe(false);
    cache.assume(view('p', { requests }), 'a');
    cache.confirm(bound('p', 'a'));
    cache.forget('uid-of-p');
    expect(cpuOf(cache, 'a')).toBe(1000);
  });

  it('follows the API when it shows an assumed pod on another node', () => {
    const cache = cacheWith('a', 'b');
    cache.assume(view('p', { requests }), 'a');
    expect(cache.nodeOf('uid-of-p')).toBe('a');
    cache.confirm(bound('p', 'b'));
    expect([cpuOf(cache, 'a'), cpuOf(cache, 'b'), cache.nodeOf('uid-of-p')]).toEqual([0, 1000, 'b']);
  });

  it('subtracts what it added, even if the pod has changed since', () => {
    const cache = cacheWith('a');
    cache.confirm(bound('p', 'a', { requests: { cpu: '3', 'example.com/gpu': '2' } }));
    cache.confirm(bound('p', 'a'));
    cache.remove('uid-of-p');
    expect(cache.snapshot().nodes[0]).toMatchObject({
      requested: { milliCpu: 0, memoryBytes: 0, others: { 'example.com/gpu': 0 } },
      pods: new Map(),
    });
  });

  it('never expires an assumed pod', () => {
    const cache = cacheWith('a');
    cache.assume(view('p', { requests }), 'a');
    for (let i = 0; i < 100; i++) cache.setNode(node('a'));
    expect(cpuOf(cache, 'a')).toBe(1000);
  });

  it('rejects assuming a pod twice', () => {
    const cache = cacheWith('a');
    cache.assume(view('p'), 'a');
    expect(() => cache.assume(view('p'), 'a')).toThrow('is already on a node');
  });

  it('counts pods that are observed before their node', () => {
    const cache = new SchedulerCache();
    cache.confirm(bound('p', 'a'));
    expect(cache.snapshot().nodes).toEqual([]);
    cache.setNode(node('a'));
    expect(cpuOf(cache, 'a')).toBe(1000);
  });

  it('retains the pods of a node that is removed and added again', () => {
    const cache = cacheWith('a', 'b');
    cache.confirm(bound('p', 'a'));
    cache.removeNode('a');
    expect(cache.snapshot().nodes.map(({ name }) => name)).toEqual(['b']);
    cache.setNode(node('a'));
    expect(cpuOf(cache, 'a')).toBe(1000);
    cache.removeNode('a');
    cache.remove('uid-of-p');
    cache.setNode(node('a'));
    expect(cpuOf(cache, 'a')).toBe(0);
  });

  it('rebuilds an index that has fallen behind the move buffer', () => {
    const cache = cacheWith('a');
    expect(cache.snapshot().index(podsByNode).counts).toEqual(new Map());
    const pods = Array.from({ length: 5000 }, (_, i) => view(`p${i}`));
    for (const pod of pods) cache.assume(pod, 'a');
    expect(cache.snapshot().index(podsByNode).counts).toEqual(new Map([['a', 5000]]));
    for (const { uid } of pods.slice(0, 1000)) cache.forget(uid);
    expect(cache.snapshot().index(podsByNode).counts).toEqual(new Map([['a', 4000]]));
  });

  it('equals a cache built from the final state, after any history', async () => {
    const name = fc.constantFrom('a', 'b', 'c');
    const uid = fc.constantFrom('p', 'q', 'r', 's');
    const step = fc.tuple(
      fc.constantFrom('setNode', 'removeNode', 'assume', 'confirm', 'forget', 'remove'),
      name,
      uid,
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const cache = new SchedulerCache();
        const nodes = new Set<string>();
        const pods = new Map<string, { on: string; assumed: boolean }>();
        for (const [operation, on, pod] of steps) {
          const id = `uid-of-${pod}`;
          if (operation === 'setNode') {
            cache.setNode(node(on));
            nodes.add(on);
          } else if (operation === 'removeNode') {
            cache.removeNode(on);
            nodes.delete(on);
          } else if (operation === 'assume' && !pods.has(pod)) {
            cache.assume(view(pod, { requests }), on);
            pods.set(pod, { on, assumed: true });
          } else if (operation === 'confirm') {
            cache.confirm(bound(pod, on));
            pods.set(pod, { on, assumed: false });
          } else if (operation === 'forget') {
            cache.forget(id);
            if (pods.get(pod)?.assumed === true) pods.delete(pod);
          } else if (operation === 'remove') {
            cache.remove(id);
            pods.delete(pod);
          }
          const seen = cache.snapshot().nodes.map((each) => [each.name, each.requested.milliCpu]);
          const expected = [...nodes]
            .toSorted()
            .map((each) => [each, [...pods.values()].filter(({ on }) => on === each).length * 1000]);
          expect(seen).toEqual(expected);
          const { counts } = cache.snapshot().index(podsByNode);
          expect([...nodes].toSorted().map((each) => [each, (counts.get(each) ?? 0) * 1000])).toEqual(
            expected,
          );
        }
      }),
    );
  });
});
