import { expect, it } from 'vitest';

import { terminateAllPods } from '../../../src/kubelet/node/shutdown.ts';
import { silent } from '../worlds.ts';

it.each([
  [undefined, ['web at 0 s for 20 s', 'critical at 20 s for 10 s']],
  [{ totalMillis: 180_000, criticalMillis: 60_000 }, ['web at 0 s for 120 s', 'critical at 120 s for 60 s']],
  [{ totalMillis: 0, criticalMillis: 0 }, []],
])('divides the grace period %j between ordinary and critical pods', async (grace, expected) => {
  let nowMillis = 0;
  const clock = { monotonicMillis: () => nowMillis, sleep: async (millis) => (nowMillis += millis) };
  const stops = [];
  const workers = Object.entries({ critical: 2_000_001_000, web: 0 }).map(([name, priority]) => ({
    pod: { metadata: { name }, spec: { priority } },
    isTerminated: false,
    fail: (_, millis) => stops.push(`${name} at ${nowMillis / 1000} s for ${millis / 1000} s`),
  }));
  await terminateAllPods({ clock, logger: silent }, { list: () => workers }, () => false, grace);
  expect(stops).toEqual(expected);
});
