import { expect, it } from 'vitest';

import { renewedMap } from '../../src/base/renewed-map.ts';

it('copies a small map now and then, in order, and never a large one', () => {
  const mapOf = (size: number) => new Map(Array.from({ length: size }, (_, i) => [size - i, i]));
  const [small, large] = [mapOf(3), mapOf(5000)];
  expect(renewedMap(small, 15)).toBe(small);
  expect(renewedMap(small, 16)).not.toBe(small);
  expect([...renewedMap(small, 16)]).toEqual([...small]);
  expect(renewedMap(large, 16)).toBe(large);
});
