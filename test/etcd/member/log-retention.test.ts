import { expect, it } from 'vitest';

import { LogRetention } from '../../../src/etcd/member/log-retention.ts';

/** A log of empty entries, of which 10 are usually kept. The memory quota has room for 500. */
function start() {
  const now = { millis: 0, match: 0 };
  const log = {
    storage: { firstIndex: () => 1 },
    countFitting: (_last, count, bytesMax) => (bytesMax < 0 ? 0 : count),
  };
  const retention = new LogRetention(
    {
      options: { catchUpEntries: 10, memoryQuotaBytes: 200_000 },
      platform: { clock: { monotonicMillis: () => now.millis } },
    } as never,
    { log, confState: { voters: ['a', 'b'], learners: [] } } as never,
    { node: { status: () => ({ progress: [{ id: 'b', match: now.match }] }) } } as never,
  );
  retention.transferStarted('b' as never, 100);
  const keptAt = (seconds: number, match: number, applied = 300) => {
    Object.assign(now, { millis: seconds * 1000, match });
    return retention.entriesKept(applied);
  };
  return { keptAt, end: (isReceived: boolean) => retention.transferEnded('b' as never, isReceived) };
}

it('keeps the entries after a snapshot until the member has caught up', () => {
  const { keptAt, end } = start();
  expect(keptAt(0, 0)).toBe(200);
  end(true);
  expect([keptAt(100, 0), keptAt(110, 150), keptAt(111, 295), keptAt(112, 295, 400)]).toEqual([
    200, 150, 10, 10,
  ]);
});

it('releases them at the limit on memory, and after a failed transfer', () => {
  const { keptAt, end } = start();
  expect([keptAt(0, 0, 600), keptAt(0, 0, 601)]).toEqual([500, 10]);
  end(false);
  expect(keptAt(0, 0)).toBe(10);
});

it.each([
  [0, 121],
  [150, 11],
])('releases them if the member stays at index %d for %d s', (match, seconds) => {
  const { keptAt, end } = start();
  end(true);
  expect(keptAt(0, match)).toBeGreaterThan(10);
  expect(keptAt(seconds, match)).toBe(10);
});
