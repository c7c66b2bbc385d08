import { expect, it } from 'vitest';

import { statusText } from '../../src/cli/output/status-text.ts';
import { findStrandedPods, withStuckRollouts } from '../../src/host/admin/stranded-pods.ts';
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
  const text = statusText({ servers: [], lostQuorum: { voters: 3, reachable: 1 }, problems });
  expect(text.includes('server recover')).toBe(isOffered);
});

it('counts the pods of a lost node apart, and their StatefulSets as stuck', () => {
  const node = (name, status) => ({
    metadata: { name },
    status: { conditions: [{ type: 'Ready', status }] },
  });
  const pod = (name, nodeName, phase) => ({
    metadata: { namespace: 'a', ownerReferences: [{ kind: 'StatefulSet', name, controller: true }] },
    spec: { nodeName },
    status: { phase },
  });
  const pods = [pod('lost', 'h1', 'Running'), pod('done', 'h1', 'Succeeded'), pod('new', 'h2', 'Pending')];
  const stranded = findStrandedPods([node('h1', 'Unknown'), node('h2', 'True')], pods);
  expect([...stranded]).toEqual([pods[0]]);
  const rollouts = ['lost', 'new'].map((name) => ({
    kind: 'StatefulSet',
    namespace: 'a',
    name,
    state: 'moving',
  }));
  expect(withStuckRollouts(rollouts, stranded).map(({ state }) => state)).toEqual(['stuck', 'moving']);
});
