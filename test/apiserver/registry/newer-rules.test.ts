/** The rules of Kubernetes that drydock 0.3.0 did not enforce, and the objects that it may therefore have stored. */
import { beforeEach, describe, expect, it } from 'vitest';

import { storageKey } from '../../../src/api/meta/resource.ts';
import { checkStaticPod } from '../../../src/kubelet/pod/static-pod-validation.ts';
import { mutated } from '../../api/specimens/mutations.ts';
import { specimenOf, specimens } from '../../api/specimens/specimens.ts';
import { causesOf, odd, odds, serving, text, version } from '../custom-resources/odd-kind.ts';
import { Harness, pod, pods, type Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

let h: Harness;
beforeEach(async () => void (h = await Harness.start()));

const specimen = (kind: string) =>
  specimenOf(specimens.findLast(({ object }) => object['kind'] === kind).object, 'a');

/** Returns a copy with values set at dotted paths. */
function changed(object: Json, changes: Json): Json {
  return Object.entries(changes).reduce((result, [field, value]) => {
    const path = field.split('.').map((step) => (/^\d$/.test(step) ? Number(step) : step));
    return mutated(result, { path, value }) as Json;
  }, object);
}

/** Writes to the store directly, so that no validation runs. */
async function store(key: string, object: Json): Promise<void> {
  const stored = changed(object, {
    'metadata.resourceVersion': undefined,
    'metadata.finalizers': ['example.com/a'],
  });
  await h.etcd.put({ key, value: new TextEncoder().encode(JSON.stringify(stored)) });
  await settle();
}

async function expectUsable(path: string, subresources: readonly string[]): Promise<void> {
  expect(causesOf(await h.patch(path, { metadata: { labels: { new: 'label' } } }))).toEqual([]);
  for (const url of [path, ...subresources.map((name) => `${path}/${name}`)])
    expect(causesOf(await h.call('PUT', url, await h.must('GET', url)))).toEqual([]);
  await h.must('DELETE', `${path}?gracePeriodSeconds=0`);
  expect(causesOf(await h.patch(path, { metadata: { finalizers: null } }))).toEqual([]);
  expect((await h.get(path)).status).toBe(404);
}

const mountOption = { securityContext: { seLinuxChangePolicy: 'MountOption' } };
const resizePolicy = [{ resourceName: 'cpu', restartPolicy: 'RestartContainer' }];
const owner = (apiVersion: string, kind: string) => ({ apiVersion, kind, name: 'o', uid: kind });
const source = (name: string, value: Json) => ({
  'spec.csi': undefined,
  'spec.hostPath': undefined,
  [`spec.${name}`]: value,
});

describe.each<[string, string, Json]>([
  ['Pod', 'seLinuxChangePolicy', { 'spec.securityContext': mountOption.securityContext }],
  [
    'Deployment',
    'seLinuxChangePolicy',
    { 'spec.template.spec.securityContext': mountOption.securityContext },
  ],
  [
    'DaemonSet',
    'resizePolicy',
    { 'spec.template.spec.initContainers': [{ name: 'init', image: 'i', resizePolicy }] },
  ],
  ['ConfigMap', 'generateName', { 'metadata.generateName': 'B_ c' }],
  ['Job', 'ownerReferences', { 'metadata.ownerReferences': [owner('a/b/c', 'A')] }],
  ['Secret', 'ownerReferences', { 'metadata.ownerReferences': [owner('v1', 'Event')] }],
  ['StorageClass', 'allowedTopologies', { allowedTopologies: [{}] }],
  ['Node', 'declaredFeatures', { 'status.declaredFeatures': ['lower'] }],
  ['Node', 'sorted', { 'status.declaredFeatures': ['B', 'A'] }],
  ['PersistentVolume', 'secretRef.namespace', source('cinder', { volumeID: 'v', secretRef: { name: 's' } })],
  [
    'PersistentVolume',
    'secretNamespace',
    source('azureFile', { secretName: 's', shareName: 's', secretNamespace: '' }),
  ],
  [
    'PersistentVolume',
    'endpointsNamespace',
    source('glusterfs', { endpoints: 'e', path: 'p', endpointsNamespace: '*' }),
  ],
  ['ResourceSlice', 'attributes', { 'spec.devices.0.attributes': { a: { ints: [1] } } }],
])('a %s that violates the rule for %s', (kind, cause, changes) => {
  const { object, collection, resource } = specimen(kind);
  const path = `${collection}/a`;

  it('cannot be created, or result from an update', async () => {
    expect(causesOf(await h.call('POST', collection, changed(object, changes)))).toEqual([
      expect.stringContaining(cause),
    ]);
    const next = changed(await h.must('POST', collection, object), changes);
    expect(causesOf(await h.call('PUT', kind === 'Node' ? `${path}/status` : path, next))).toContainEqual(
      expect.stringContaining(cause),
    );
  });

  it('can be read, updated and deleted if it is already stored', async () => {
    const old = resource.strategy.applyDefaults(changed(await h.must('POST', collection, object), changes));
    await store(storageKey(resource, 'default', 'a'), old);
    const writable = resource.subresources.filter(
      ({ name, verbs }) => name !== 'proxy' && verbs.includes('update'),
    );
    await expectUsable(
      path,
      writable.map(({ name }) => name),
    );
  });
});

it('lets an update move a stored invalid item, but not add another', async () => {
  const stored = owner('a/', 'A');
  await store(
    '/registry/pods/default/a',
    changed(await h.must('POST', pods, pod('a')), { 'metadata.ownerReferences': [stored] }),
  );
  const prepend = (added: Json) => h.patch(`${pods}/a`, { metadata: { ownerReferences: [added, stored] } });
  expect((await prepend(owner('v1', 'B'))).status).toBe(200);
  expect((await prepend(owner('b/', 'B'))).status).toBe(422);
});

it('exempts the pods of built-in controllers from the newer rules only', async () => {
  const identity = { user: 'system:kube-controller-manager', groups: ['system:masters'] };
  const create = (name: string) => h.call('POST', pods, pod(name, { spec: mountOption }), { identity });
  expect((await create('a')).status).toBe(201);
  expect(causesOf(await create('B_'))).toEqual([expect.stringContaining('metadata.name')]);
});

it('exempts static pods from the newer rules', () => {
  expect(checkStaticPod(pod('a', { spec: mountOption })).ok).toBe(true);
});

it('keeps a custom resource usable whose manager has a removed version', async () => {
  h = await serving(version({ a: text }, { subresources: { status: {} } }));
  const changes = {
    'metadata.managedFields.0.apiVersion': 'example.com/v0',
    'metadata.ownerReferences': [owner('a/', 'A')],
  };
  await store('/registry/example.com/odds/a', changed(await h.must('POST', odds, odd({ a: '1' })), changes));
  expect((await h.patch(`${odds}/a/status`, { status: { a: '1' } })).json['status']).toEqual({ a: '1' });
  await expectUsable(`${odds}/a`, ['status']);
});

it('does not validate the generateName of a Deployment on update', async () => {
  const { object, collection } = specimen('Deployment');
  await h.must('POST', collection, object);
  expect((await h.patch(`${collection}/a`, { metadata: { generateName: 'B_ c' } })).status).toBe(200);
});

describe('an empty list', () => {
  it.each<[string, string, Json?]>([
    ['HorizontalPodAutoscaler', 'spec.behavior.scaleUp.policies', { apiVersion: 'autoscaling/v2' }],
    ['Deployment', 'spec.template.spec.resources.claims'],
    [
      'Deployment',
      'spec.template.spec.securityContext.supplementalGroups',
      { 'spec.template.spec.os.name': 'windows' },
    ],
    ['ResourceClaimTemplate', 'spec.metadata.finalizers'],
  ])('is rejected in a %s at %s', async (kind, field, more) => {
    const { object, collection } = specimenOf(changed(specimen(kind).object, { ...more, [field]: [] }), 'a');
    expect(causesOf(await h.call('POST', collection, object))).toEqual([expect.stringContaining(field)]);
  });

  it('changes nothing where it is valid', async () => {
    const created = await h.must('POST', pods, pod('a'));
    const lists = { 'spec.securityContext.supplementalGroups': [], 'spec.containers.0.resources.claims': [] };
    expect(await h.must('PUT', `${pods}/a`, changed(created, lists))).toEqual(created);
  });
});

it.each([
  ['ResourceClaim', 'status', 406],
  ['Pod', 'resize', 406],
  ['Pod', 'status', 200],
])('responds to a request for a Table of %s/%s with %i', async (kind, subresource, status) => {
  const { object, collection } = specimen(kind);
  await h.must('POST', collection, object);
  const accept = 'application/json;as=Table;v=v1;g=meta.k8s.io';
  expect((await h.get(`${collection}/a/${subresource}`, { accept })).status).toBe(status);
  expect(
    (await h.get(`${collection}/a/${subresource}`, { accept: `${accept},application/json` })).status,
  ).toBe(200);
});
