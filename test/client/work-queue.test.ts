import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { AssertionError } from '../../src/base/assert.ts';
import { Metrics } from '../../src/base/metrics.ts';
import { WorkQueueMetrics } from '../../src/client/client-metrics.ts';
import { WorkQueue } from '../../src/client/work-queue.ts';
import { propertyRuns } from '../thorough.ts';
import { FakeClock, settle } from './fake-platform.ts';

describe('WorkQueue', () => {
  it('returns each key once, in insertion order', async () => {
    const queue = new WorkQueue(new FakeClock());
    for (const key of ['a', 'b', 'a', 'c', 'b']) queue.add(key);
    expect([await queue.get(), await queue.get(), await queue.get()]).toEqual(['a', 'b', 'c']);
    expect(queue.length).toBe(0);
  });

  it('holds a key back while a worker is processing it', async () => {
    const queue = new WorkQueue(new FakeClock());
    queue.add('a');
    expect(await queue.get()).toBe('a');
    queue.add('a');
    queue.add('a');
    expect(queue.length).toBe(0);
    queue.done('a');
    expect(await queue.get()).toBe('a');
    queue.done('a');
    expect(queue.length).toBe(0);
  });

  it('measures waiting and working times', async () => {
    const [clock, metrics] = [new FakeClock(), new Metrics()];
    const queue = new WorkQueue(clock, { meter: metrics.group(WorkQueueMetrics).createMeter('q', clock) });
    const valueOf = (name) =>
      Number(new RegExp(`^workqueue_${name}{name="q"} (.*)`, 'm').exec(metrics.text())[1]);
    for (const key of ['a', 'b', 'a']) queue.add(key);
    await clock.advance(2000);
    await queue.get();
    queue.add('a');
    await clock.advance(3000);
    const names = ['adds_total', 'depth', 'queue_duration_seconds_sum', 'longest_running_processor_seconds'];
    expect(names.map(valueOf)).toEqual([3, 2, 2, 3]);
    queue.addRateLimited('a');
    queue.done('a');
    expect([...names, 'work_duration_seconds_sum', 'retries_total'].map(valueOf)).toEqual([3, 2, 2, 0, 3, 1]);
    queue.shutDown();
    expect(valueOf('depth')).toBe(0);
  });

  it('wakes a waiting worker', async () => {
    const queue = new WorkQueue(new FakeClock());
    const taken = queue.get();
    queue.add('a');
    expect(await taken).toBe('a');
  });

  it('adds a delayed key at the earliest of its scheduled times', async () => {
    const clock = new FakeClock();
    const queue = new WorkQueue(clock);
    queue.addAfter('a', 100);
    queue.addAfter('a', 50);
    queue.addAfter('a', 70);
    await clock.advance(49);
    expect(queue.length).toBe(0);
    await clock.advance(1);
    expect(queue.length).toBe(1);
    await queue.get();
    queue.done('a');
    await clock.advance(1_000);
    expect(queue.length).toBe(0);
  });

  it.each([0, -5])('waits for a timer even with a delay of %i', async (delayMillis) => {
    const clock = new FakeClock();
    const queue = new WorkQueue(clock);
    queue.addAfter('a', delayMillis);
    expect(queue.length).toBe(0);
    await clock.advance(1);
    expect(queue.length).toBe(1);
  });

  it('doubles the delay of a failing key up to the maximum, until it is forgotten', async () => {
    const clock = new FakeClock();
    const queue = new WorkQueue(clock, { baseDelayMillis: 5, maxDelayMillis: 30 });
    const delays: number[] = [];
    for (let failure = 0; failure < 5; failure++) {
      const from = clock.monotonicMillis();
      queue.addRateLimited('a');
      while (queue.length === 0) await clock.advance(1);
      delays.push(clock.monotonicMillis() - from);
      await queue.get();
      queue.done('a');
    }
    expect(delays).toEqual([5, 10, 20, 30, 30]);
    expect(queue.failures('a')).toBe(5);
    queue.forget('a');
    expect(queue.failures('a')).toBe(0);
  });

  it('retries a key within a minute, however often it has failed', async () => {
    const clock = new FakeClock();
    const queue = new WorkQueue(clock);
    for (let failures = 0; failures < 20; failures++) {
      queue.addRateLimited('a');
      await clock.advance(60_000);
      expect(queue.length).toBe(1);
      queue.done(await queue.get());
    }
  });

  it('releases waiting workers at shutdown', async () => {
    const queue = new WorkQueue(new FakeClock());
    const waiting = queue.get();
    queue.shutDown();
    queue.add('a');
    expect(await waiting).toBeUndefined();
    expect(await queue.get()).toBeUndefined();
  });

  it('throws if done is called for a key that is not being processed', () => {
    expect(() => new WorkQueue(new FakeClock()).done('a')).toThrow(AssertionError);
  });

  it('never gives a key to two workers or loses an add, for any history', async () => {
    const step = fc.oneof(
      fc.record({ do: fc.constant('add' as const), key: fc.constantFrom('a', 'b', 'c') }),
      fc.record({ do: fc.constant('later' as const), key: fc.constantFrom('a', 'b', 'c') }),
      fc.record({ do: fc.constant('get' as const) }),
      fc.record({ do: fc.constant('done' as const) }),
      fc.record({ do: fc.constant('advance' as const) }),
    );
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 40 }), async (steps) => {
        const clock = new FakeClock();
        const queue = new WorkQueue(clock);
        const held: string[] = [];
        const owed = new Set<string>();
        const take = (key: string | undefined): void => {
          if (key === undefined) return;
          expect(held).not.toContain(key);
          held.push(key);
          owed.delete(key);
        };
        for (const each of steps) {
          if (each.do === 'add') owed.add(each.key);
          if (each.do === 'add') queue.add(each.key);
          if (each.do === 'later') owed.add(each.key);
          if (each.do === 'later') queue.addAfter(each.key, 3);
          if (each.do === 'get' && queue.length > 0) take(await queue.get());
          if (each.do === 'done' && held.length > 0) queue.done(held.shift()!);
          if (each.do === 'advance') await clock.advance(2);
        }
        await clock.advance(10);
        while (held.length > 0 || queue.length > 0) {
          if (held.length > 0) queue.done(held.shift()!);
          if (queue.length > 0) take(await queue.get());
        }
        expect([...owed]).toEqual([]);
      }),
      { numRuns: propertyRuns(100) },
    );
    await settle();
  });
});
