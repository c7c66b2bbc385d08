import { expect, it, vi } from 'vitest';

import { StallMonitor } from '../../src/platform/os/stall-monitor.ts';
import { StepPacer } from '../../src/platform/step-pacer.ts';

it('logs each stall of over a second once, with its longest step if that is known', () => {
  let now = 5000;
  const clock = {
    monotonicMillis: () => now,
    cpuMillis: () => now / 2,
    setTimer: () => ({ cancel() {} }),
    reportLongStep: (name: string, millis: number) => monitor.recordStep(name, millis),
  };
  const monitor = new StallMonitor(clock);
  const logger = { warn: vi.fn() };
  const run = (name: string, millis: number) =>
    void new StepPacer(clock).runnerOf('flow', () => name)(() => (now += millis));

  monitor.check(logger);
  run('tolerated', 1000);
  monitor.check(logger);
  run('GET /slow', 900);
  run('GET /quick', 200);
  monitor.check(logger);
  now += 2000;
  monitor.check(logger);
  monitor.check(logger);
  expect(logger.warn.mock.calls).toEqual([
    ['event loop was blocked', { millis: 1100, cpuMillis: 550, step: 'GET /slow', stepMillis: 900 }],
    ['event loop was blocked', { millis: 2000, cpuMillis: 1000, step: 'unknown' }],
  ]);
});
