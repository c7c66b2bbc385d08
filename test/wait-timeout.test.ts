import { expect, it, vi } from 'vitest';

it("a wait for a condition outlasts vitest's own limit of 1 s", async () => {
  const start = performance.now();
  const isLate = () => performance.now() - start > 1200;
  await Promise.all([
    expect.poll(isLate).toBe(true),
    vi.waitFor(() => expect(isLate()).toBe(true), { interval: 20 }),
    vi.waitUntil(isLate),
  ]);
});
