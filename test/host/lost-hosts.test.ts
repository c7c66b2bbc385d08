import { expect, it } from 'vitest';

import { findLostHostProblems } from '../../src/host/admin/lost-hosts.ts';

const key = 'node.kubernetes.io/out-of-service';
const node = (name, status, effect) => ({
  metadata: { name },
  spec: { taints: effect && [{ key, effect }] },
  status: { conditions: [{ type: 'Ready', status }] },
});
const pod = (kind, spec, phase = 'Running') => ({
  metadata: { name: 'db', namespace: 'n', ownerReferences: [{ kind, controller: true }] },
  spec: { nodeName: 'a', volumes: [{ persistentVolumeClaim: { claimName: 'data' } }], ...spec },
  status: { phase },
});
const attachments = [{ spec: { nodeName: 'a', source: { persistentVolumeName: 'v' } } }];
const onlyA = { matchFields: [{ key: 'metadata.name', operator: 'In', values: ['a'] }] };
const shared = { accessModes: ['ReadWriteMany'] };

function report({ ready = 'Unknown', effect, volume, ...objects }) {
  const spec = { accessModes: ['ReadWriteOnce'], claimRef: { namespace: 'n', name: 'data' }, ...volume };
  return findLostHostProblems({
    nodes: [node('a', ready, effect), node('b', 'True')],
    pods: [pod('StatefulSet')],
    volumes: [{ metadata: { name: 'v' }, spec, status: { phase: 'Bound' } }],
    attachments: [],
    ...objects,
  })
    .map(({ found, remedy }) => `${found}: ${remedy}`)
    .join('\n');
}

it.each([
  [
    'a volume without an attachment',
    {},
    /pod n\/db and the volume of n\/data .* powered off.*`kubectl taint node a \S+=nodeshutdown:NoExecute`$/,
  ],
  ["a StatefulSet's pod", { volume: shared }, /keeps the pod n\/db from/],
  ["a Deployment's volume", { pods: [pod('ReplicaSet')] }, /the volume of n\/data/],
  ['an attachment without a pod', { pods: [], attachments }, /keeps the volume of n\/data from/],
  [
    'a pod that tolerates the taint',
    { pods: [pod('StatefulSet', { tolerations: [{ operator: 'Exists' }] })] },
    /NoExecute && kubectl delete pod -n n db`/,
  ],
  [
    'a local volume',
    { volume: { nodeAffinity: { required: { nodeSelectorTerms: [onlyA] } } } },
    /^no other node can use the volumes of n\/db: [^`]*$/,
  ],
  ['a taint that evicts nothing', { effect: 'NoSchedule' }, /:NoExecute`/],
  ['a release in progress', { effect: 'NoExecute' }, /wait for the release.*\n.*when it has booted/],
  ['a host that has returned', { effect: 'NoExecute', ready: 'True' }, /^it is Ready.*out-of-service-`$/],
])('reports %s', (_, given, expected) => expect(report(given)).toMatch(expected));

it.each([
  ['a Ready node', { ready: 'True', attachments }],
  ['a kubelet that still reports', { ready: 'False' }],
  ['a shared volume', { pods: [pod('ReplicaSet')], volume: shared, attachments }],
  ['pods that do not move', { pods: [pod('DaemonSet'), pod('Job', {}, 'Succeeded')] }],
])('does not report %s', (_, given) => expect(report(given)).toBe(''));
