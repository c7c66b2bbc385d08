import { expect, it } from 'vitest';

import { isCleanedBySystem } from '../../src/host/admin/local-problems.ts';
import { withHugePages } from '../../src/host/machine.ts';

it.each([
  [{}, 0, {}],
  [{ cpu: '1' }, 2_097_152, { cpu: '1', memory: '2Gi' }],
  [{ memory: '100Mi' }, 4096, { memory: '104Mi' }],
])('reserves %j and %i KiB of huge pages', (reserved, kilobytes, expected) => {
  expect(withHugePages(reserved, `Hugepagesize: 2048 kB\nHugetlb:   ${kilobytes} kB\n`)).toEqual(expected);
});

it('recognizes the directories that the system cleans up', () => {
  const cleaned = ['/tmp/a', '/var/tmp', '/dev/shm/a', '/run/user/1000/a', '/var/cache/a'];
  expect([...cleaned, '/var/lib/drydock', '/tmp-disk/a', '/srv/tmp'].filter(isCleanedBySystem)).toEqual(
    cleaned,
  );
});
