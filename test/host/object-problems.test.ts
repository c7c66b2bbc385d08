import { expect, it } from 'vitest';

import { ApiError } from '../../src/api/meta/status.ts';
import { examineObjects } from '../../src/host/admin/examine-objects.ts';

const [past, future] = ['2020-01-01T00:00:00Z', '2999-01-01T00:00:00Z'];
const object = (spec, status, more) => ({
  metadata: { name: 'x', namespace: 'n', uid: 'u', creationTimestamp: past, ...more },
  spec,
  status,
});
const condition = (type, status, message) => ({ conditions: [{ type, status, message, reason: message }] });
const warning = (reason) => ({
  events: [{ ...object(), involvedObject: { uid: 'u' }, reason, message: reason }],
});
const storageclasses = [
  {
    metadata: { name: 'local' },
    provisioner: 'drydock.dev/local-path',
    volumeBindingMode: 'WaitForFirstConsumer',
  },
  { metadata: { name: 'csi' }, provisioner: 'csi.test', volumeBindingMode: 'Immediate' },
];
const claim = (spec, phase = 'Pending') => ({
  persistentvolumeclaims: [object({ storageClassName: 'local', ...spec }, { phase })],
});
const balancer = (status, more) => ({ services: [object({ type: 'LoadBalancer' }, status, more)] });
const autoscaler = (reason) => ({
  horizontalpodautoscalers: [object({}, condition('ScalingActive', 'False', reason))],
});
const deleted = (deletionTimestamp) => ({
  widgets: [object({}, {}, { deletionTimestamp, finalizers: ['a/b'] })],
});
const ownerReferences = [{ kind: 'CronJob', uid: 'c' }];
const failedJob = object({}, condition('Failed', 'True', 'too late'), { ownerReferences });
const configmaps = [object({}, {}, { namespace: 'kube-system', name: 'coredns-custom' })];
const shared = claim({ accessModes: ['ReadWriteMany'] });

/** Examines a cluster whose responses are given by resource. */
function examine(given) {
  const respond = async (name) => {
    const response = { storageclasses, ...given }[name] ?? [];
    if (response instanceof Error) throw response;
    return response;
  };
  const resources = [
    { resource: 'widgets', responseKind: { kind: 'Widget' }, verbs: ['list', 'delete'] },
    { resource: 'configmaps', responseKind: { kind: 'ConfigMap' }, verbs: ['list', 'delete'] },
  ];
  const client = {
    resource: ({ resource }) => ({ list: async () => ({ items: await respond(resource) }) }),
    read: async (path) =>
      path.endsWith('/localvolumes') ? respond('directories') : { items: [{ versions: [{ resources }] }] },
  };
  return examineObjects(client, [object(given.node ?? {}, condition('Ready', 'True'))], given.pods ?? []);
}

it.each([
  [
    'pending: port 80 is used',
    balancer(condition('drydock.dev/LoadBalancerReady', 'False', 'port 80 is used')),
  ],
  ['no controller has given it an address', balancer({})],
  ['ReadWriteMany is not supported', shared],
  ['the StorageClass typo does not exist', claim({ storageClassName: 'typo' })],
  ['it has no StorageClass', claim({ storageClassName: '' })],
  ['the provisioner csi.test has created none', claim({ storageClassName: 'csi' })],
  [
    'pending: ProvisioningFailed',
    { ...claim({ storageClassName: 'csi' }), ...warning('ProvisioningFailed') },
  ],
  ['its volume v is missing', claim({ volumeName: 'v' })],
  ['lost its volume v', claim({ volumeName: 'v' }, 'Lost')],
  ['cannot be reclaimed', { persistentvolumes: [object({}, { phase: 'Failed' })] }],
  ['it has failed: too late', { jobs: [failedJob] }],
  ['cannot scale: NoMetrics', autoscaler('NoMetrics')],
  ['for the finalizers a/b', deleted(past)],
  ['FailedMount', { pods: [object({ nodeName: 'x' }, { phase: 'Pending' })], ...warning('FailedMount') }],
  ['still marked out of service', { node: { taints: [{ key: 'node.kubernetes.io/out-of-service' }] } }],
  ['coredns-custom: it is unused', { configmaps }],
  ['/v/pvc-1 has no PersistentVolume', { directories: ['/v/pvc-1'] }],
  [
    'not examined: widgets: denied',
    { widgets: new ApiError({ code: 403, reason: 'Forbidden', message: 'denied' }) },
  ],
])('warns: %s', async (found, given) => {
  expect((await examine(given)).problems).toMatchObject([
    { verdict: 'lacking', found: expect.stringContaining(found) },
  ]);
});

it.each([
  ['a load balancer with an address', balancer({ loadBalancer: { ingress: [{ ip: '192.0.2.1' }] } })],
  ['a new load balancer', balancer({}, { creationTimestamp: future })],
  [
    'the settings of an installed CoreDNS',
    { configmaps, pods: [object({ containers: [{ image: 'coredns/coredns' }] }, {})] },
  ],
  ['a claim without a pod', claim({})],
  ['a bound claim with an old event', { ...claim({}, 'Bound'), ...warning('ProvisioningFailed') }],
  [
    'an earlier run of a CronJob',
    { jobs: [object({}, {}, { ownerReferences, creationTimestamp: future }), failedJob] },
  ],
  ['an autoscaler without replicas', autoscaler('ScalingDisabled')],
  ['a deletion in its grace period', deleted(future)],
  [
    'a known directory',
    { directories: ['/v/pvc-1'], persistentvolumes: [object({ local: { path: '/v//pvc-1/' } })] },
  ],
  [
    'a kubelet that does not list its volumes',
    { directories: new ApiError({ code: 404, reason: 'NotFound', message: '' }) },
  ],
])('does not warn of %s', async (_, given) => {
  expect((await examine(given)).problems).toEqual([]);
});

it('names the claim or the scheduler that an unscheduled pod waits for', async () => {
  const { causes } = await examine(shared);
  const volumes = [{ name: 'data', persistentVolumeClaim: { claimName: 'x' } }];
  expect(causes.ofPod(object({ volumes }))).toMatch(/^its claim x is pending: .*ReadWriteMany/);
  expect(causes.ofPod(object({ schedulerName: 'typo' }))).toBe('the scheduler typo has not placed it yet');
});
