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
    leases: [],
    webhookServices: [],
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

const replica = (name, nodeName, claimName) => ({
  metadata: {
    name,
    namespace: 'n',
    labels: { app: 'db' },
    ownerReferences: [{ kind: claimName ? 'Cluster' : 'ReplicaSet', uid: 'u', controller: true }],
  },
  spec: { nodeName, volumes: claimName && [{ persistentVolumeClaim: { claimName } }] },
  status: { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] },
});

it('does not advise a restore while another replica is ready', () => {
  const volume = { nodeAffinity: { required: { nodeSelectorTerms: [onlyA] } } };
  const lost = replica('db-1', 'a', 'data');
  expect(report({ volume, pods: [lost] })).toContain('restore the data');
  const text = report({ volume, pods: [lost, replica('db-2', 'b', 'data-2')] });
  expect(text).toContain('copies it from n/db-2');
  expect(text).not.toContain('restore');
});

it('names a lost pod that holds a Lease or alone serves a webhook, with the command that replaces it', () => {
  const leases = [{ metadata: { namespace: 'n', name: 'lock' }, spec: { holderIdentity: 'op_1234' } }];
  const webhookServices = [{ metadata: { namespace: 'n', name: 'hook' }, spec: { selector: { app: 'db' } } }];
  const pods = [replica('op', 'a')];
  expect(report({ pods, leases, webhookServices })).toMatch(
    /n\/op holds the Lease n\/lock and serves the webhook n\/hook: .*`kubectl delete pod -n n op /,
  );
  expect(report({ pods: [...pods, replica('other', 'b')], webhookServices })).toBe('');
});
