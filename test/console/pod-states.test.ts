import { expect, it } from 'vitest';

import { needsAttention } from '../../src/console/pod-states.ts';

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
