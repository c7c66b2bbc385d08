import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { must } from '../../src/base/assert.ts';
import type { ClusterEvent, QueuedPod } from '../../src/scheduler/framework.ts';
import { SchedulingQueue, type QueueRules } from '../../src/scheduler/queue.ts';
import { prioritySort } from '../../src/scheduler/plugins/priority-sort.ts';
import { schedulingGates } from '../../src/scheduler/plugins/scheduling-gates.ts';
import { view } from './objects.ts';

const start = 1_000_000;

/** Removing a node helps the pods that were rejected by the plugin with the same name. */
const gone = (name: string): ClusterEvent => ({ type: 'node-gone', name });
const rules: QueueRules = {
  less: (a, b) => prioritySort.less!(a, b),
  preEnqueue: (pod) => schedulingGates.preEnqueue!(pod),
  helps: (event, _, rejectors) => event.type === 'node-gone' && rejectors.has(event.name),
};
const taints = new Set(['Taints']);

function popNames(queue: SchedulingQueue, nowMillis: number): string[] {
  const names: string[] = [];
  for (let entry = queue.pop(nowMillis); entry !== undefined; entry = queue.pop(nowMillis)) {
    names.push(entry.pod.name);
  }
  return names;
}

function queueWith(...names: string[]): SchedulingQueue {
  const queue = new SchedulingQueue(rules);
  for (const name of names) queue.add(view(name), start);
  return queue;
}

describe('the scheduling queue', () => {
  it('pops the highest priority first, and then the oldest', () => {
    const queue = new SchedulingQueue(rules);
    queue.add(view('low', { priority: -5 }), start);
    queue.add(view('late'), start + 2);
    queue.add(view('early'), start + 1);
    queue.add(view('early-too'), start + 1);
    queue.add(view('high', { priority: 1000 }), start + 3);
    expect(popNames(queue, start + 3)).toEqual(['high', 'early', 'early-too', 'late', 'low']);
    expect(queue.size).toBe(0);
  });

  it('backs off 1 s, 2 s, 4 s, 8 s, then 10 s each time', () => {
    const queue = queueWith('p');
    let now = start;
    for (const [i, backoffMillis] of [1000, 2000, 4000, 8000, 10_000, 10_000].entries()) {
      const entry = must(queue.pop(now));
      expect(entry.attempts).toBe(i + 1);
      queue.returnFailed(entry, now);
      expect(queue.nextWakeMillis()).toBe(now + backoffMillis);
      expect(queue.pop(now + backoffMillis - 1)).toBeUndefined();
      now += backoffMillis;
    }
    expect(queue.pop(now)).toMatchObject({ queuedAtMillis: start, attempts: 7 });
  });

  it('holds an unschedulable pod until an event helps with the plugin that rejected it', () => {
    const queue = queueWith('p');
    queue.add(view('q', { nodeSelector: { zone: 'a' } }), start);
    queue.returnUnschedulable(must(queue.pop(start)), start, taints);
    queue.returnUnschedulable(must(queue.pop(start)), start);
    queue.onEvent(gone('Ports'), start + 60_000);
    // No plugin rejected q, because there were no nodes.
    expect(popNames(queue, start + 60_000)).toEqual(['q']);
    queue.onEvent(gone('Taints'), start + 60_000);
    expect(popNames(queue, start + 60_000)).toEqual(['p']);
  });

  it('pops from backoff early when no pod is active, but not after an error', () => {
    const queue = queueWith('p', 'q', 'r');
    queue.returnFailed(must(queue.pop(start)), start);
    queue.returnUnschedulable(must(queue.pop(start)), start, taints);
    queue.onEvent(gone('Taints'), start);
    expect(popNames(queue, start + 10)).toEqual(['r', 'q']);
    expect(popNames(queue, start + 999)).toEqual([]);
    expect(popNames(queue, start + 1000)).toEqual(['p']);
  });

  it('considers events that occur while a pod is in flight', () => {
    const queue = queueWith('p', 'q');
    const [p, q] = [must(queue.pop(start)), must(queue.pop(start))];
    for (const entry of [p, q]) queue.markInFlight(entry);
    queue.onEvent(gone('Taints'), start);
    queue.returnUnschedulable(p, start, taints);
    queue.returnUnschedulable(q, start, new Set(['Ports']));
    expect(popNames(queue, start)).toEqual(['p']);
    // A pod that is returned immediately has missed no events.
    queue.add(view('r'), start);
    queue.returnUnschedulable(must(queue.pop(start)), start, taints);
    expect(popNames(queue, start)).toEqual([]);
  });

  it('holds a gated pod until it changes', () => {
    const queue = new SchedulingQueue(rules);
    queue.add(view('p', { schedulingGates: [{ name: 'quota' }] }), start);
    expect([queue.size, queue.take('uid-of-p'), popNames(queue, start + 600_000)]).toEqual([
      1,
      undefined,
      [],
    ]);
    queue.add(view('p'), start + 600_000);
    expect(queue.pop(start + 600_000)).toMatchObject({ queuedAtMillis: start, attempts: 1 });
  });

  it('retries a pod after five minutes without events', () => {
    const queue = queueWith('p', 'q');
    queue.returnUnschedulable(must(queue.pop(start)), start);
    queue.returnUnschedulable(must(queue.pop(start)), start + 10);
    expect(queue.nextWakeMillis()).toBe(start + 300_000);
    expect(popNames(queue, start + 299_999)).toEqual([]);
    expect(popNames(queue, start + 300_000)).toEqual(['p']);
    expect(queue.nextWakeMillis()).toBe(start + 300_010);
  });

  it('activates an updated pod immediately, at its old position', () => {
    const queue = queueWith('p', 'q');
    queue.returnUnschedulable(must(queue.pop(start)), start);
    expect(queue.hasSameShape(view('p'))).toBe(true);
    const changed = view('p', { nodeSelector: { zone: 'a' } });
    expect(queue.hasSameShape(changed)).toBe(false);
    queue.add(view('r'), start + 5);
    queue.add(changed, start + 5);
    expect(popNames(queue, start + 5)).toEqual(['q', 'p', 'r']);
  });

  it('drops a pod that is removed, wherever it is', () => {
    const queue = queueWith('active', 'backoff', 'unschedulable');
    const [active, backoff, unschedulable] = [1, 2, 3].map(() => must(queue.pop(start)));
    queue.add(must(active).pod, start);
    queue.returnFailed(must(backoff), start);
    queue.returnUnschedulable(must(unschedulable), start);
    for (const name of ['active', 'backoff', 'unschedulable']) queue.remove(`uid-of-${name}`);
    queue.onEvent(gone('Taints'), start);
    expect([queue.size, queue.nextWakeMillis()]).toEqual([0, undefined]);
    expect(popNames(queue, start + 600_000)).toEqual([]);
  });

  it('never loses or duplicates a pod, for any sequence of operations', async () => {
    const uid = fc.constantFrom('p', 'q', 'r', 's');
    const step = fc.tuple(
      fc.constantFrom('add', 'remove', 'pop', 'fail', 'reject', 'move'),
      uid,
      fc.nat(4000),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 80 }), (steps) => {
        const queue = new SchedulingQueue(rules);
        const waiting = new Set<string>();
        const taken = new Map<string, QueuedPod>();
        let now = start;
        for (const [operation, name, elapsed] of steps) {
          now += elapsed;
          const held = taken.get(name);
          if (operation === 'add' && held === undefined) {
            queue.add(view(name), now);
            waiting.add(name);
          } else if (operation === 'remove') {
            queue.remove(`uid-of-${name}`);
            waiting.delete(name);
          } else if (operation === 'pop') {
            const entry = queue.pop(now);
            if (entry === undefined) continue;
            expect(waiting.delete(entry.pod.name)).toBe(true);
            taken.set(entry.pod.name, entry);
          } else if ((operation === 'fail' || operation === 'reject') && held !== undefined) {
            if (operation === 'fail') queue.returnFailed(held, now);
            else queue.returnUnschedulable(held, now, elapsed % 2 === 0 ? taints : undefined);
            taken.delete(name);
            waiting.add(name);
          } else if (operation === 'move') {
            queue.onEvent(gone('Taints'), now);
          }
          expect(queue.size).toBe(waiting.size);
        }
        expect(popNames(queue, now + 300_000).toSorted()).toEqual([...waiting].toSorted());
      }),
    );
  });
});
