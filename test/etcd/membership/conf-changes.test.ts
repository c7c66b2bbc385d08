import { expect, it } from 'vitest';

import { ConfChanges } from '../../../src/etcd/membership/conf-changes.ts';
import { ManualClock } from '../../apiserver/test-platform.ts';

it('completes a membership change that a second caller proposes again while it is pending', async () => {
  const verdicts = ['accepted', 'dropped'];
  const changes = new ConfChanges({
    clock: new ManualClock(),
    timeoutMillis: 1000,
    hasLeader: () => true,
    propose: () => verdicts.shift(),
  });
  const change = { type: 'remove', member: 'a1' };
  const first = changes.propose(change).then(() => 'applied');
  await expect(changes.propose(change)).rejects.toThrow('etcdserver: too many requests');
  changes.applied(change);
  const stillPending = new Promise((resolve) => setImmediate(resolve, 'pending'));
  expect(await Promise.race([first, stillPending])).toBe('applied');
});
