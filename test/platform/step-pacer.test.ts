import { beforeEach, expect, it, vi } from 'vitest';

import { runInSlices, StepPacer } from '../../src/platform/step-pacer.ts';
import { ManualClock, settle } from '../apiserver/test-platform.ts';

/** A clock on which steps take the time that the test assigns to them. */
class BusyClock extends ManualClock {
  busyMillis = 0;
  preemptedMillis = 0;

  cpuMillis(): number {
    return this.busyMillis;
  }

  override monotonicMillis(): number {
    return super.monotonicMillis() + this.busyMillis + this.preemptedMillis;
  }
}

let clock: BusyClock;
let pacer: StepPacer;
let done: string[];
beforeEach(() => {
  clock = new BusyClock();
  pacer = new StepPacer(clock);
  done = [];
});

function run(flow: string, millis: number, count = 1): void {
  for (let i = 0; i < count; i++) {
    void pacer.runnerOf(flow)(() => {
      clock.busyMillis += millis;
      done.push(flow);
    });
  }
}

it('runs short steps at once until a slice is full, and the rest without a pause', async () => {
  run('a', 10, 9);
  expect(done).toHaveLength(3);
  await settle();
  expect(done).toHaveLength(9);
});

it('pauses a slow flow after each step, while other flows go on', async () => {
  run('slow', 200, 3);
  run('lease', 1);
  await clock.advance(99);
  run('lease', 1);
  expect(done).toEqual(['slow', 'lease', 'lease']);
  await clock.advance(1);
  expect(done).toEqual(['slow', 'lease', 'lease', 'slow']);
});

it('does not pause a flow whose step was long only because the process had to wait for a CPU', async () => {
  run('slow', 200, 2);
  await pacer.runnerOf('lease')(() => (clock.preemptedMillis += 200));
  run('lease', 1);
  await settle();
  expect(done).toEqual(['slow', 'lease']);
});

it('rarely reads the CPU time, however many pacers run short steps', () => {
  const readings = vi.spyOn(clock, 'cpuMillis');
  for (let i = 0; i < 100; i++) void new StepPacer(clock).runnerOf('a')(() => (clock.busyMillis += 3));
  expect(readings).toHaveBeenCalledTimes(3);
});

it('lets slow flows take turns, and forgets them when they are done', async () => {
  run('a', 200, 4);
  run('b', 200, 3);
  await clock.advance(1_000);
  expect(done.join('')).toBe('abababa');
  expect(pacer.runnerOf('a')(() => 1)).toBe(1);
});

it('rejects with the exception of a queued step, and runs the next one', async () => {
  run('a', 200);
  const failed = pacer.runnerOf('b')(() => JSON.parse('{'));
  run('b', 1);
  await expect(failed).rejects.toThrow(SyntaxError);
  expect(done).toEqual(['a', 'b']);
});

it('runs many short slices in each turn, also after a slow one', async () => {
  function* operation() {
    clock.busyMillis += 200;
    for (let i = 0; i < 1000; i++) {
      yield;
      clock.busyMillis += 0.1;
    }
    return 'result';
  }
  // As on a real event loop, promises settle between timers.
  const timers = vi.spyOn(clock, 'setTimer').mockImplementation((_, fire) => {
    const immediate = setImmediate(fire);
    return { cancel: () => clearImmediate(immediate) };
  });
  expect(await runInSlices(clock, 'list', operation())).toBe('result');
  expect(timers.mock.calls.length).toBeLessThan(20);
});
