import { expect, it } from 'vitest';

import { median, quantile, standardDeviation } from '../../bench/scheduling/statistics/summary.ts';

it('computes the median of an odd and an even number of values', () => {
  expect([median([10, 1, 2]), median([10, 1, 2, 4])]).toEqual([2, 3]);
});

it('computes nearest-rank quantiles', () => {
  expect([0, 0.25, 0.5, 0.51, 1].map((share) => quantile([10, 1, 2, 4], share))).toEqual([1, 1, 2, 4, 10]);
});

it('computes the sample standard deviation', () => {
  expect([standardDeviation([7]), standardDeviation([2, 4, 6])]).toEqual([0, 2]);
});
