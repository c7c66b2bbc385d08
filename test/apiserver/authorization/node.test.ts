import { describe, expect, it } from 'vitest';

import { configMap, configMaps, Harness, pod, pods } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const identity = { user: 'system:node:n1', groups: ['system:nodes'] };
const secrets = '/api/v1/namespaces/default/secrets';
const tokenVolume = (audience: string): Json => ({
  name: 'token',
  projected: { sources: [{ serviceAccountToken: { audience, path: 'token' } }] },
});

async function withPods(): Promise<Harness> {
  const h = await Harness.start({ admission: { enable: ['NodeRestriction'], disable: ['ServiceAccount'] } });
  const secret = (name: string): Json => ({ apiVersion: 'v1', kind: 'Secret', metadata: { name } });
  for (const name of ['mine', 'pull', 'theirs', 'nobodys']) await h.must('POST', secrets, secret(name));
  await h.must('POST', configMaps, configMap('projected'));
  const env = [{ name: 'A', valueFrom: { secretKeyRef: { name: 'mine', key: 'a' } } }];
  const volumes = [
    { name: 'v', projected: { sources: [{ configMap: { name: 'projected' } }] } },
    { name: 'w', persistentVolumeClaim: { claimName: 'claim' } },
  ];
  const containers = [{ name: 'c', image: 'busybox', env }];
  const spec = { nodeName: 'n1', containers, volumes, imagePullSecrets: [{ name: 'pull' }] };
  await h.must('POST', pods, pod('here', { spec }));
  const theirs = [{ name: 'v', secret: { secretName: 'theirs' } }];
  await h.must('POST', pods, pod('there', { spec: { nodeName: 'n2', volumes: theirs } }));
  await settle();
  return h;
}

describe('a node', () => {
  it('can read what its pods reference while those pods exist', async () => {
    const h = await withPods();
    const status = async (path: string) => (await h.call('GET', path, undefined, { identity })).status;
    for (const name of ['mine', 'pull']) expect(await status(`${secrets}/${name}`), name).toBe(200);
    expect(await status(`${configMaps}/projected`)).toBe(200);
    expect(await status(`${secrets}?fieldSelector=metadata.name%3Dmine`)).toBe(200);
    for (const name of ['theirs', 'nobodys']) expect(await status(`${secrets}/${name}`), name).toBe(403);
    const list = await h.call('GET', secrets, undefined, { identity });
    expect(list.json['message']).toContain('in the namespace "default": No Object name found');
    await h.must('DELETE', `${pods}/here?gracePeriodSeconds=0`);
    await settle();
    expect((await h.call('GET', `${secrets}/mine`, undefined, { identity })).json['message']).toBe(
      'secrets "mine" is forbidden: User "system:node:n1" cannot get resource "secrets" in API group "" in the namespace "default": no relationship found between node \'n1\' and this object',
    );
  });

  it('can read only its own pods, node and lease', async () => {
    const h = await withPods();
    const cases: readonly (readonly [method: string, path: string, status: number])[] = [
      ['GET', `${pods}/here`, 200],
      ['GET', `${pods}/there`, 403],
      ['GET', pods, 403],
      ['GET', '/api/v1/pods?fieldSelector=spec.nodeName%3Dn1', 200],
      ['GET', '/api/v1/pods?fieldSelector=spec.nodeName%3Dn2', 403],
      ['GET', '/api/v1/nodes/n1', 404],
      ['GET', '/api/v1/nodes/n2', 403],
      ['GET', '/api/v1/nodes', 403],
      ['GET', '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/n1', 404],
      ['GET', '/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases/n2', 403],
      ['GET', '/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/n1', 403],
      ['GET', '/api/v1/services', 200],
      ['DELETE', '/api/v1/nodes/n1', 403],
    ];
    for (const [method, path, status] of cases) {
      const response = await h.call(method, path, undefined, { identity });
      expect(response.status, `${method} ${path}`).toBe(status);
    }
  });

  it('can read the secret of an ephemeral container', async () => {
    const h = await withPods();
    const ephemeralContainers = [
      { name: 'd', image: 'busybox', envFrom: [{ secretRef: { name: 'nobodys' } }] },
    ];
    await h.patch(`${pods}/here/ephemeralcontainers`, { spec: { ephemeralContainers } });
    await settle();
    expect((await h.call('GET', `${secrets}/nobodys`, undefined, { identity })).status).toBe(200);
  });

  it('gets only tokens that are bound to its own pods', async () => {
    const h = await withPods();
    const accounts = '/api/v1/namespaces/default/serviceaccounts';
    await h.must('POST', accounts, { metadata: { name: 'robot' } });
    const boundOn = async (nodeName: string): Promise<Json> => {
      const { metadata } = await h.must(
        'POST',
        pods,
        pod(nodeName, { spec: { nodeName, serviceAccountName: 'robot', volumes: [tokenVolume('')] } }),
      );
      return { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name: nodeName, uid: metadata.uid } };
    };
    const specs = [await boundOn('n1'), await boundOn('n2'), {}];
    await settle();
    const responses = await Promise.all(
      specs.map((spec) => h.call('POST', `${accounts}/robot/token`, { spec }, { identity })),
    );
    expect(responses.map(({ status }) => status)).toEqual([201, 403, 403]);
  });

  it('needs both the user name and the group', async () => {
    const h = await withPods();
    const alone = { user: 'system:node:n1', groups: [] };
    expect((await h.call('GET', `${secrets}/mine`, undefined, { identity: alone })).status).toBe(403);
  });
});

it('issues tokens to a node only for the audiences of its pod and those granted by RBAC', async () => {
  const h = await withPods();
  const accounts = '/api/v1/namespaces/default/serviceaccounts';
  await h.must('POST', accounts, { metadata: { name: 'robot' } });
  for (const name of ['inline', 'claimed', 'unused']) {
    const spec = { tokenRequests: [{ audience: name }] };
    await h.must('POST', '/apis/storage.k8s.io/v1/csidrivers', { metadata: { name }, spec });
  }
  const [accessModes, size] = [['ReadWriteOnce'], { storage: '1Gi' }];
  await h.must('POST', '/api/v1/persistentvolumes', {
    metadata: { name: 'disk' },
    spec: { accessModes, capacity: size, csi: { driver: 'claimed', volumeHandle: 'h' } },
  });
  await h.must('POST', '/api/v1/namespaces/default/persistentvolumeclaims', {
    metadata: { name: 'claim' },
    spec: { accessModes, resources: { requests: size }, volumeName: 'disk' },
  });
  const rbac = '/apis/rbac.authorization.k8s.io/v1/namespaces/default';
  const verbs = ['request-serviceaccounts-token-audience'];
  const rules = [{ verbs, apiGroups: [''], resources: ['registry'], resourceNames: ['robot'] }];
  await h.must('POST', `${rbac}/roles`, { metadata: { name: 'pull' }, rules });
  await h.must('POST', `${rbac}/rolebindings`, {
    metadata: { name: 'pull' },
    roleRef: { kind: 'Role', name: 'pull' },
    subjects: [{ kind: 'Group', name: 'system:nodes' }],
  });
  const volumes = [
    tokenVolume('vault'),
    { name: 'a', csi: { driver: 'inline' } },
    { name: 'b', persistentVolumeClaim: { claimName: 'claim' } },
    { name: 'c', persistentVolumeClaim: { claimName: 'missing' } },
  ];
  const { metadata } = await h.must(
    'POST',
    pods,
    pod('p', { spec: { nodeName: 'n1', serviceAccountName: 'robot', volumes } }),
  );
  await settle();
  const boundObjectRef = { apiVersion: 'v1', kind: 'Pod', name: 'p', uid: metadata.uid };
  const requestToken = (...audiences: string[]) =>
    h.call('POST', `${accounts}/robot/token`, { spec: { audiences, boundObjectRef } }, { identity });
  for (const audience of ['vault', 'inline', 'claimed', 'registry'])
    expect((await requestToken(audience)).status, audience).toBe(201);
  expect((await requestToken('unused')).json['message']).toBe(
    'serviceaccounts "robot" is forbidden: audience "unused" not found in pod spec volume, system:node:n1 is not authorized to request tokens for this audience',
  );
  expect((await requestToken()).status).toBe(403);
  expect((await requestToken('vault', 'unused')).json['message']).toContain(
    'node may only request 0 or 1 audiences',
  );
});

it('accepts from a node only mirror pods that it controls and that reference no objects', async () => {
  const h = await withPods();
  const { metadata } = await h.must('POST', '/api/v1/nodes', { metadata: { name: 'n1' } });
  const owner = { apiVersion: 'v1', kind: 'Node', name: 'n1', uid: metadata.uid, controller: true };
  const errorMessageOf = async (spec: Json, ownerChange: Json = {}): Promise<unknown> => {
    const mirror = pod('m', {
      annotations: { 'kubernetes.io/config.mirror': 'x' },
      ownerReferences: [{ ...owner, ...ownerChange }],
      spec: { nodeName: 'n1', ...spec },
    });
    return (await h.call('POST', `${pods}?dryRun=All`, mirror, { identity })).json['message'] ?? '';
  };
  const volume = (source: Json): Json => ({ volumes: [{ name: 'v', ...source }] });
  const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  const references: readonly (readonly [Json, string])[] = [
    [{ serviceAccountName: 'x' }, 'serviceaccounts'],
    [{ resourceClaims: [{ name: 'r', resourceClaimTemplateName: 'x' }] }, 'resourceclaims'],
    [{ containers: [{ name: 'c', image: 'i', envFrom: [{ configMapRef: { name: 'x' } }] }] }, 'configmaps'],
    [volume({ projected: { sources: [{ configMap: { name: 'x' } }] } }), 'configmaps'],
    [volume({ cephfs: { monitors: ['m'], secretRef: { name: 'x' } } }), 'secrets'],
    [volume({ csi: { driver: 'x' } }), 'csidrivers (via CSI volumes)'],
    [volume({ glusterfs: { endpoints: 'x', path: 'p' } }), 'endpoints (via glusterFS volumes)'],
    [volume({ persistentVolumeClaim: { claimName: 'x' } }), 'persistentvolumeclaims'],
    [
      volume({ ephemeral: { volumeClaimTemplate: { spec: claim } } }),
      'persistentvolumeclaims (via ephemeral volumes)',
    ],
  ];
  for (const [spec, what] of references)
    expect
      .soft(await errorMessageOf(spec))
      .toBe(`pods "m" is forbidden: node "n1" can not create pods that reference ${what}`);
  expect(await errorMessageOf(volume({ projected: { sources: [{ downwardAPI: {} }] } }))).toBe('');
  expect(await errorMessageOf({}, { uid: '9' })).toContain('node n1 UID mismatch');
  expect(await errorMessageOf({}, { apiVersion: 'other/v1' })).toContain('an owner reference set to itself');
  expect(await errorMessageOf({}, { controller: false })).toContain('a controller owner reference');
  expect(await errorMessageOf({}, { blockOwnerDeletion: true })).toContain('must not set blockOwnerDeletion');
});

const patching = { identity, headers: { 'content-type': 'application/merge-patch+json' } };

/**
 * Creates a pod on `n1` with a templated claim and an extended resource, and returns statuses that name their
 * claims.
 */
async function withClaimingPod(): Promise<{ h: Harness; statuses: readonly [Json, Json] }> {
  const h = await withPods();
  const containers = [{ name: 'c', image: 'i', resources: { limits: { 'example.com/gpu': '1' } } }];
  const resourceClaims = [{ name: 'r', resourceClaimTemplateName: 't' }];
  await h.must('POST', pods, pod('p', { spec: { nodeName: 'n1', containers, resourceClaims } }));
  const requestMappings = [{ containerName: 'c', resourceName: 'example.com/gpu', requestName: 'r' }];
  const statuses = [
    { resourceClaimStatuses: [{ name: 'r', resourceClaimName: 'made' }] },
    { extendedResourceClaimStatus: { resourceClaimName: 'extended', requestMappings } },
  ] as const;
  return { h, statuses };
}

it('does not let a node set the resource claims in a pod status', async () => {
  const { h, statuses } = await withClaimingPod();
  const write = async (status: Json) =>
    (await h.call('PATCH', `${pods}/p/status`, { status }, patching)).status;
  for (const status of statuses) {
    expect(await write(status)).toBe(403);
    await h.patch(`${pods}/p/status`, { status });
  }
  expect(await write({ phase: 'Running' })).toBe(200);
});

it('lets a node read the claim for the extended resources of its pod', async () => {
  const { h, statuses } = await withClaimingPod();
  await h.patch(`${pods}/p/status`, { status: statuses[1] });
  await settle();
  const claim = '/apis/resource.k8s.io/v1/namespaces/default/resourceclaims/extended';
  expect((await h.call('GET', claim, undefined, { identity })).status).toBe(404);
});

it('lets a node update only the volume expansion fields of a claim status', async () => {
  const h = await withPods();
  const claims = '/api/v1/namespaces/default/persistentvolumeclaims';
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  await h.must('POST', claims, { metadata: { name: 'claim' }, spec });
  const write = async (patch: Json) =>
    (await h.call('PATCH', `${claims}/claim/status`, patch, patching)).status;
  const status = {
    capacity: { storage: '2Gi' },
    conditions: [{ type: 'Resizing', status: 'True' }],
    allocatedResources: { storage: '2Gi' },
    allocatedResourceStatuses: { storage: 'NodeResizePending' },
  };
  expect(await write({ status })).toBe(200);
  expect(await write({ status: { phase: 'Lost' } })).toBe(403);
  expect(await write({ metadata: { finalizers: null } })).toBe(403);
});
