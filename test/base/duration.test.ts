import { expect, it } from 'vitest';

import { isDuration, parseDurationMillis, parseDurationNanos } from '../../src/base/duration.ts';

it.each([
  ['0', 0n],
  ['-0', 0n],
  ['+5s', 5_000_000_000n],
  ['-1.5s', -1_500_000_000n],
  ['.5s', 500_000_000n],
  ['5.s', 5_000_000_000n],
  ['1h30m', 5_400_000_000_000n],
  ['1m1ms', 60_001_000_000n],
  ['1us2µs3μs4ns', 6004n],
  ['1.9ns', 1n],
  ['9223372036854775808ns', 2n ** 63n],
])('parses %s', (text, nanos) => {
  expect(isDuration(text)).toBe(true);
  expect(parseDurationNanos(text)).toBe(nanos);
});

it.each(['', '-', '5', '00', 's', '.s', '1d', '1h 30m', '1h-30m', '1s5', '1..5s', '1S', '1s\n'])(
  'rejects %j',
  (text) => {
    expect(isDuration(text)).toBe(false);
    expect(parseDurationNanos(text)).toBeUndefined();
    expect(parseDurationMillis(text)).toBeUndefined();
  },
);

it('keeps fractions of a millisecond', () => {
  expect(parseDurationMillis('1s500us')).toBe(1000.5);
});
