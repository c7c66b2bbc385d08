import { expect, it } from 'vitest';

import { RandomStreams } from '../../../sim/engine/core/random-streams.ts';
import { FileSystem } from '../../../sim/engine/disk/file-system.ts';

it.each([
  [false, ['new', 'new old', 'old', 'old tmp']],
  [true, ['', 'new', 'new old', 'old', 'old tmp', 'tmp']],
])('with reordersDirectories %s, a power loss leaves one of %j', (reordersDirectories, expected) => {
  const random = new RandomStreams(1).stream('disk');
  const outcomes = Array.from({ length: 200 }, () => {
    const files = new FileSystem();
    files.create('/old');
    files.syncDirectory('/');
    files.create('/tmp');
    files.rename('/tmp', '/new');
    files.remove('/old');
    files.losePower(random, { keptProbability: 0.5, tornProbability: 0, reordersDirectories });
    return files.list('/').join(' ');
  });
  expect([...new Set(outcomes)].toSorted()).toEqual(expected);
});
