import { expect, it } from 'vitest';

import { cgroupLimitBytes, oldGenerationBytes } from '../../src/platform/os/memory-limits.ts';

it.each([
  ['0::/a/b\n', { 'a/b/memory.max': 'max\n', 'a/memory.max': '5\n', 'memory.max': '7\n' }, 5],
  [
    '4:memory:/a\n0::/a\n',
    { 'memory/a/memory.limit_in_bytes': '9\n', 'memory/memory.limit_in_bytes': '3\n' },
    3,
  ],
  ['', {}, Infinity],
])('finds the lowest memory limit above the cgroup %j', (own, files, expected) => {
  const read = (path) =>
    path === '/proc/self/cgroup' ? own : (files[path.replace('/sys/fs/cgroup/', '')] ?? '');
  expect(cgroupLimitBytes(read)).toBe(expected);
});

it.each([
  ['--max-old-space-size=256', 352, 256],
  ['--max-old-space-size=64 --max_old_space_size=256', 352, 256],
  ['--max-semi-space-size=64', 4288, 4096],
  ['', 4192, 4096],
])('finds the old generation with the flags "%s"', (flags, heapLimit, expected) => {
  expect(oldGenerationBytes(heapLimit * 2 ** 20, flags) / 2 ** 20).toBe(expected);
});

it("finds the old generation of a thread that has its own young generation's limit", () => {
  expect(oldGenerationBytes(4120 * 2 ** 20, '', 24) / 2 ** 20).toBe(4096);
});
