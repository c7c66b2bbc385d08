import { expect, it } from 'vitest';

import { TimedCache } from '../../src/apiserver/timed-cache.ts';
import { testPlatform } from './test-platform.ts';

it('does not cache under an oversized key', () => {
  const cache = new TimedCache<number>(testPlatform().clock);
  const keys = ['short', 'x'.repeat(100_000)];
  for (const key of keys) cache.set(key, 1, 1_000);
  expect(keys.map((key) => cache.get(key))).toEqual([1, undefined]);
});
