import { describe, expect, it } from 'vitest';

import { expectationExpiryMillis, Expectations } from '../../src/controllers/expectations.ts';
import type { Clock } from '../../src/platform/clock.ts';

describe('Expectations', () => {
  it('still waits for a deletion after a creation of the same reconcile has failed, unless it has expired', () => {
    let nowMillis = 0;
    const expectations = new Expectations({ monotonicMillis: () => nowMillis } as Clock);
    const failCreation = (): void => {
      expectations.expectCreations('set', 1);
      expectations.creationObserved('set');
    };
    expectations.expectDeletions('set', ['old']);
    failCreation();
    expect(expectations.satisfied('set')).toBe(false);
    nowMillis = expectationExpiryMillis;
    failCreation();
    expect(expectations.satisfied('set')).toBe(true);
  });
});
