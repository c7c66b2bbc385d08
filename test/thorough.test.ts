import { expect, it } from 'vitest';

import { findSampleNumber, seedsUpTo, selectSample } from './thorough.ts';

it.each([
  [1, 2],
  [3, 2],
  [7, 6],
  [42, 14],
  [5, 61],
])(
  'samples of %i cases with stride %i have one size, keep the order and cover all cases',
  (length, stride) => {
    const cases = seedsUpTo(length);
    const samples = seedsUpTo(stride).map((number) => selectSample(cases, stride, 1000 + number));
    for (const sample of samples) {
      expect(sample).toHaveLength(Math.ceil(length / stride));
      expect(sample).toEqual(sample.toSorted((a, b) => a - b));
    }
    expect(new Set(samples.flat())).toEqual(new Set(cases));
  },
);

it('DRYDOCK_SAMPLE overrides the sample number', () => {
  expect(findSampleNumber('0')).toBe(0);
  expect(() => findSampleNumber('-1')).toThrow('invalid DRYDOCK_SAMPLE "-1"');
});
