import { expect, it } from 'vitest';

import { Causes } from '../../src/diagnosis/causes.ts';
import { findLostQuorum } from '../../src/diagnosis/quorum.ts';
import { deploymentRollout } from '../../src/diagnosis/rollout.ts';

const node = (name, status) => ({ metadata: { name }, status: { conditions: [{ type: 'Ready', status }] } });
const pod = (name, nodeName, phase, creationTimestamp = '2026-01-01T00:00:00Z') => ({
  metadata: {
    namespace: 'a',
    creationTimestamp,
    ownerReferences: [{ kind: 'StatefulSet', name, controller: true }],
  },
  spec: { nodeName },
  status: { phase },
});
const rollout = (name) => ({
  kind: 'StatefulSet',
  namespace: 'a',
  name,
  state: 'moving',
  updated: 1,
  wanted: 2,
});
const causesOf = (evidence) =>
  new Causes({ nodes: [], pods: [], claims: [], classes: [], warnings: [], ...evidence }, 0);

it('counts the pods of a lost node apart, and their StatefulSets as stuck', () => {
  const pods = [pod('lost', 'h1', 'Running'), pod('done', 'h1', 'Succeeded'), pod('new', 'h2', 'Pending')];
  const causes = causesOf({ nodes: [node('h1', 'Unknown'), node('h2', 'True')], pods });
  expect([...causes.stranded]).toEqual([pods[0]]);
  expect(['lost', 'new'].map((name) => causes.explainRollout(rollout(name)).state)).toEqual([
    'stuck',
    'moving',
  ]);
});

it.each([
  ['2026-01-01T00:00:00Z', 'exceeded quota'],
  ['2026-01-01T00:02:00Z', undefined],
])('explains a StatefulSet that failed to create a pod, and whose last pod is from %s', (created, cause) => {
  const involvedObject = { kind: 'StatefulSet', namespace: 'a', name: 'db' };
  const event = {
    involvedObject,
    reason: 'FailedCreate',
    message: 'exceeded quota',
    lastTimestamp: '2026-01-01T00:01:00Z',
  };
  const causes = causesOf({ pods: [pod('db', 'h1', 'Running', created)], warnings: [event] });
  expect(causes.explainRollout(rollout('db')).cause).toBe(cause);
});

it('explains a Deployment that cannot create pods', () => {
  const conditions = [{ type: 'ReplicaFailure', status: 'True', message: 'exceeded quota' }];
  expect(deploymentRollout({ metadata: {}, spec: {}, status: { conditions } })).toMatchObject({
    state: 'stuck',
    cause: 'exceeded quota',
  });
});

it.each([
  [['leader', 'follower', 'silent'], undefined],
  [['follower', 'silent', 'silent'], { voters: 3, reachable: 1 }],
  [['follower', 'silent'], { voters: 2, reachable: 1 }],
])('finds out whether %j have lost their quorum', (roles, expected) => {
  expect(findLostQuorum(roles.map((role) => ({ role })))).toEqual(expected);
});
