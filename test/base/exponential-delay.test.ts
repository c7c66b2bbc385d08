import { describe, expect, it } from 'vitest';
import { exponentialDelayMillis } from '../../src/base/exponential-delay.ts';

describe('exponentialDelayMillis', () => {
  it('doubles from the base up to the maximum', () => {
    const delays = [0, 1, 2, 3, 4].map((failures) => exponentialDelayMillis(200, 1000, failures));
    expect(delays).toEqual([200, 400, 800, 1000, 1000]);
  });

  it('stays finite after any number of failures', () => {
    expect(exponentialDelayMillis(200, 1000, 5000)).toBe(1000);
    expect(exponentialDelayMillis(0, 1000, 5000)).toBe(0);
  });
});
