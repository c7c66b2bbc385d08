import { describe, expect, it } from 'vitest';

import { deferred } from '../../src/base/deferred.ts';
import { Semaphore } from '../../src/base/semaphore.ts';

describe('Semaphore', () => {
  it('limits concurrency, and starts the next task when one finishes or fails', async () => {
    const slots = new Semaphore(2);
    const begun: number[] = [];
    const works = Array.from({ length: 5 }, () => deferred<void>());
    const results = works.map(({ promise }, i) =>
      slots.run(async () => {
        begun.push(i);
        await promise;
        return i;
      }),
    );
    expect(begun).toEqual([0, 1]);
    works[1]!.resolve();
    expect(await results[1]).toBe(1);
    expect(begun).toEqual([0, 1, 2]);
    works[0]!.reject(new Error('lost'));
    await expect(results[0]).rejects.toThrow('lost');
    expect(begun).toEqual([0, 1, 2, 3]);
    for (const { resolve } of works) resolve();
    expect(await Promise.all(results.slice(1))).toEqual([1, 2, 3, 4]);
    expect(begun).toEqual([0, 1, 2, 3, 4]);
  });
});
