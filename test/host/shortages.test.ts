import { expect, it } from 'vitest';

import { statusText } from '../../src/cli/output/status-text.ts';
import { hasFailed } from '../../src/host/admin/cluster-status.ts';
import { DiskError, ProcessError, shortageCodeOf, shortageRemedyOf } from '../../src/platform/errors.ts';

it('chooses the remedy of a shortage by the code of any cause, and never by the message', () => {
  const remedyOf = (cause) => shortageRemedyOf(shortageCodeOf(new Error('failed', { cause })));
  expect(remedyOf(new DiskError('ENOSPC', '/a', ''))).toContain('free space');
  expect(remedyOf(new ProcessError('EAGAIN', ''))).toContain('PIDs');
  expect(remedyOf(new DiskError('EIO', '/ENOSPC', 'the disk is full: ENOSPC'))).toBeUndefined();
});

it.each([
  ['disk', false],
  ['startup', false],
  ['server', true],
])('with a lost quorum and a problem of the kind %s, offers a recovery: %s', (what, isOffered) => {
  const problems = [{ what, verdict: 'lacking', found: '', remedy: '' }];
  const text = statusText({
    servers: [],
    unavailable: 'the quorum is lost',
    lostQuorum: { voters: 3, reachable: 1 },
    problems,
  });
  expect(text.includes('server recover')).toBe(isOffered);
});

it('fails whenever the status says that the API is unavailable, even if no problem was found', () => {
  const status = { servers: [], unavailable: 'its requests fail: timed out', problems: [] };
  expect(statusText(status)).toContain('The API is unavailable, because its requests fail: timed out.');
  expect(hasFailed(status)).toBe(true);
});
