import { beforeEach, describe, expect, it } from 'vitest';

import { Harness, type Json } from './harness.ts';
import { settle } from './test-platform.ts';

/**
 * Regression tests for differences that the comparison with kube-apiserver (test/kubernetes) found. They run
 * without it.
 */

let api: Harness;
beforeEach(async () => void (api = await Harness.start()));

const core = '/api/v1/namespaces/default';
const metadata = { name: 'a', labels: { track: 'new' } };
const podSpec = (more: object = {}, resources: object = {}): object => ({
  containers: [{ name: 'a', image: 'i', resources }],
  ...more,
});
const createPod = (spec: object): Promise<Json> => api.must('POST', `${core}/pods`, { metadata, spec });

it.each([
  [
    'a Job without a name',
    '/apis/batch/v1/namespaces/default/jobs',
    { spec: { template: { spec: podSpec() } } },
    422,
  ],
  [
    'huge pages without a size',
    `${core}/pods`,
    { metadata, spec: podSpec({}, { limits: { cpu: '1', 'hugepages-a': '1' } }) },
    422,
  ],
  ['a Secret of the type constructor', `${core}/secrets`, { metadata, type: 'constructor' }, 201],
  [
    'a quota with the scope constructor',
    `${core}/resourcequotas`,
    { metadata, spec: { hard: { pods: '1' }, scopes: ['constructor'] } },
    422,
  ],
  ['a namespace on a node', '/api/v1/nodes', { metadata: { name: 'a', namespace: 'default' } }, 201],
  [
    'a selector that no pod can match',
    `${core}/replicationcontrollers`,
    { metadata, spec: { selector: { a: '*' }, template: { spec: podSpec() } } },
    422,
  ],
])('responds correctly to %s', async (_, path, object, status) => {
  expect((await api.call('POST', path, object)).status).toBe(status);
});

it('never calls a webhook that has no rules', async () => {
  const clientConfig = { service: { namespace: 'default', name: 'nobody' } };
  const webhooks = [
    { name: 'a.example.com', clientConfig, sideEffects: 'None', admissionReviewVersions: ['v1'] },
  ];
  await api.must('POST', '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations', {
    metadata,
    webhooks,
  });
  await settle();
  expect((await api.call('POST', `${core}/configmaps`, { metadata })).status).toBe(201);
});

it('allows admin access to devices only in a labelled namespace', async () => {
  const requests = [{ name: 'a', exactly: { deviceClassName: 'c', adminAccess: true } }];
  const claim = () =>
    api.call('POST', '/apis/resource.k8s.io/v1/namespaces/default/resourceclaims', {
      metadata,
      spec: { devices: { requests } },
    });
  expect((await claim()).text).toContain('adminAccess: Forbidden');
  await api.patch(core, { metadata: { labels: { 'resource.kubernetes.io/admin-access': 'true' } } });
  await settle();
  expect((await claim()).status).toBe(201);
});

describe('a new pod', () => {
  it('has its label keys merged into its affinity selectors', async () => {
    const term = { topologyKey: 'zone', labelSelector: {}, mismatchLabelKeys: ['track', 'none'] };
    const { spec } = await createPod(
      podSpec({ affinity: { podAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [term] } } }),
    );
    expect(spec.affinity.podAffinity.requiredDuringSchedulingIgnoredDuringExecution[0].labelSelector).toEqual(
      {
        matchExpressions: [{ key: 'track', operator: 'NotIn', values: ['new'] }],
      },
    );
  });

  it('reports that it has a scheduling gate', async () => {
    const { status } = await createPod(podSpec({ schedulingGates: [{ name: 'a' }] }));
    expect(status.conditions).toMatchObject([{ type: 'PodScheduled', reason: 'SchedulingGated' }]);
  });

  it('has its requests rounded up to thousandths, and may set pod-level requests for one resource', async () => {
    const { spec } = await createPod(
      podSpec({ resources: { requests: { cpu: '1' } } }, { requests: { cpu: '0.0015', memory: '1Gi' } }),
    );
    expect(spec.containers[0].resources.requests.cpu).toBe('2m');
  });
});

it('marks an evicted pod, unless a precondition fails or it is a dry run', async () => {
  await createPod(podSpec({ nodeName: 'n1' }));
  const evict = async (deleteOptions: object): Promise<readonly [number, boolean]> => {
    const eviction = { apiVersion: 'policy/v1', kind: 'Eviction', metadata, deleteOptions };
    const { status } = await api.call('POST', `${core}/pods/a/eviction`, eviction);
    return [status, (await api.call('GET', `${core}/pods/a`)).text.includes('EvictionByEvictionAPI')];
  };
  expect(await evict({ preconditions: { uid: 'another' } })).toEqual([409, false]);
  expect(await evict({ dryRun: ['All'] })).toEqual([201, false]);
  expect(await evict({})).toEqual([201, true]);
});
