import { expect, it } from 'vitest';

import { needsAttention, notRunningReason, startProblemOf } from '../../src/diagnosis/pod-states.ts';

it.each([
  ['Terminated', 'ReplicaSet', false],
  ['NodeShutdown', 'ReplicaSet', false],
  ['Evicted', 'ReplicaSet', true],
  ['Terminated', 'Job', true],
  ['Terminated', undefined, true],
])('a pod that failed as %s, with the owner %s, needs attention: %s', (reason, kind, expected) => {
  const metadata = { ownerReferences: kind && [{ kind, controller: true }] };
  expect(needsAttention({ metadata, spec: {}, status: { phase: 'Failed', reason } })).toBe(expected);
});

it('reports a pod whose mount keeps failing, but not one that has only begun to start', () => {
  const metadata = { creationTimestamp: '2026-01-01T00:00:00Z' };
  const pod = { metadata, spec: { nodeName: 'a' }, status: { phase: 'Pending' } };
  const warning = { reason: 'FailedMount', message: 'secret "tls" not found' };
  const after = (seconds) => ({
    ...pod,
    startProblem: startProblemOf(pod, warning, Date.parse(metadata.creationTimestamp) + seconds * 1000),
  });
  expect(needsAttention(after(5))).toBe(false);
  expect(needsAttention(after(240))).toBe(true);
  expect(notRunningReason(after(240))).toBe('it has not been ready for 4m: secret "tls" not found');
});
