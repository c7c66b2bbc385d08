import { expect, it } from 'vitest';

import { oldGenerationBytes } from '../../src/platform/os/memory-limits.ts';

it.each([
  [20, '--max-old-space-size=256', 304, 256],
  [24, '--max-old-space-size=256', 448, 256],
  [26, '--max-old-space-size=64 --max_old_space_size=256', 352, 256],
  [20, '--max-semi-space-size=64', 4288, 4096],
  [20, '', 4144, 4096],
  [24, '', 4288, 4096],
])('finds the old generation of Node %i with the flags "%s"', (major, flags, heapLimit, expected) => {
  expect(oldGenerationBytes(heapLimit * 2 ** 20, flags, major) / 2 ** 20).toBe(expected);
});
