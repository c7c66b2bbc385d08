import { describe, expect, it } from 'vitest';

import { Semaphore } from '../../src/base/semaphore.ts';

describe('Semaphore', () => {
  it('limits concurrency, and starts the next task when one finishes or fails', async () => {
    const semaphore = new Semaphore(2);
    const started: number[] = [];
    const tasks = Array.from({ length: 5 }, () => Promise.withResolvers<void>());
    const results = tasks.map(({ promise }, i) =>
      semaphore.run(async () => {
        started.push(i);
        await promise;
        return i;
      }),
    );
    expect(started).toEqual([0, 1]);
    tasks[1]!.resolve();
    expect(await results[1]).toBe(1);
    expect(started).toEqual([0, 1, 2]);
    tasks[0]!.reject(new Error('lost'));
    await expect(results[0]).rejects.toThrow('lost');
    expect(started).toEqual([0, 1, 2, 3]);
    for (const { resolve } of tasks) resolve();
    expect(await Promise.all(results.slice(1))).toEqual([1, 2, 3, 4]);
    expect(started).toEqual([0, 1, 2, 3, 4]);
  });
});
