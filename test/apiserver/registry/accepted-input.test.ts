/** Unusual input that Kubernetes accepts, and that manifests and tools therefore contain. */
import { beforeEach, describe, expect, it } from 'vitest';

import { specimenOf, specimens } from '../../api/specimens/specimens.ts';
import { causesOf } from '../custom-resources/odd-kind.ts';
import { Harness, pod, pods, testAdmission, type Json } from '../harness.ts';

let h: Harness;
beforeEach(async () => {
  h = await Harness.start({ admission: { ...testAdmission, enable: ['UnsupportedFields'] } });
});

const core = '/api/v1/namespaces/default';

/** Creates an object named `a` from the specimen of a kind, with some fields of its spec replaced. */
async function create(kind: string, spec: Json = {}) {
  const { object, collection } = specimenOf(
    specimens.find((each) => each.object['kind'] === kind).object,
    'a',
  );
  const response = await h.call('POST', collection, { ...object, spec: { ...object['spec'], ...spec } });
  return { ...response, path: `${collection}/a` };
}

describe.each([
  ['Secret', 'secrets', 'data'],
  ['ConfigMap', 'configmaps', 'binaryData'],
])('wrapped base64 in a %s', (kind, plural, field) => {
  const wrapped = 'YWJ\njZA=\r\n=\n';
  const object = {
    apiVersion: 'v1',
    kind,
    metadata: { name: 'a' },
    immutable: true,
    [field]: { a: wrapped },
  };
  const path = `${core}/${plural}/a`;

  it('is stored without line breaks, so that writing it again changes nothing', async () => {
    const created = await h.must('POST', `${core}/${plural}`, object);
    expect(created[field]).toEqual({ a: 'YWJjZA==' });
    expect(await h.must('PUT', path, object)).toEqual(created);
    for (const type of ['merge-patch', 'strategic-merge-patch'])
      expect((await h.patch(path, object, type)).json).toEqual(created);
    const operation = { op: 'replace', path: `/${field}/a`, value: wrapped };
    expect((await h.patch(path, [operation], 'json-patch')).json).toEqual(created);
  });

  it('can be applied repeatedly', async () => {
    const headers = { 'content-type': 'application/apply-patch+yaml' };
    const apply = () => h.must('PATCH', `${path}?fieldManager=flux`, object, { headers });
    const created = await apply();
    expect(created[field]).toEqual({ a: 'YWJjZA==' });
    await h.platform.clock.advance(2000);
    expect(await apply()).toEqual(created);
  });

  it('is rejected with the offset of any other character', async () => {
    const { json } = await h.call('POST', `${core}/${plural}`, { ...object, [field]: { a: 'YW\r\n j' } });
    expect(json['message']).toContain('illegal base64 data at input byte 4');
  });
});

describe('a field whose feature gate is off in Kubernetes', () => {
  const container = (name: string, stopSignal?: string) => ({ name, image: 'a', lifecycle: { stopSignal } });

  it('is dropped with a warning from an init container, but not from a sidecar', async () => {
    const initContainers = [
      container('a', 'SIGINT'),
      { ...container('b', 'SIGINT'), restartPolicy: 'Always' },
    ];
    const { json, headers } = await h.call('POST', pods, pod('a', { spec: { initContainers } }));
    expect(json['spec'].initContainers.map(({ lifecycle }) => lifecycle)).toEqual([
      undefined,
      { stopSignal: 'SIGINT' },
    ]);
    expect(headers['warning']).toContain('spec.initContainers[0].lifecycle.stopSignal: dropped');
  });

  it.each([
    [undefined, 'SIGINT'],
    ['SIGINT', undefined],
  ])("keeps a pod's stop signal %s if an update has %s", async (before, after) => {
    const { spec } = await h.must('POST', pods, pod('a', { spec: { containers: [container('a', before)] } }));
    const containers = [{ ...spec.containers[0], ...container('a', after) }];
    const { json, headers } = await h.patch(`${pods}/a`, { spec: { containers } });
    expect(json['spec']).toEqual(spec);
    expect(headers['warning']).toContain('the change is ignored');
  });

  it.each([
    [0, undefined],
    ['1', undefined],
    ['101%', undefined],
    [101, 101],
    ['100%', '100%'],
  ])("stores a StatefulSet's maxUnavailable %j as %j", async (maxUnavailable, stored) => {
    const { json, headers } = await create('StatefulSet', {
      updateStrategy: { rollingUpdate: { maxUnavailable } },
    });
    expect(json['spec'].updateStrategy.rollingUpdate.maxUnavailable).toBe(stored);
    expect(String(headers['warning']).includes('maxUnavailable: dropped')).toBe(stored === undefined);
  });

  const dataSource = { apiGroup: null, kind: 'PersistentVolumeClaim', name: 'b' };
  const dataSourceRef = { ...dataSource, namespace: 'other' };

  it('drops a source in another namespace from an existing claim', async () => {
    const { json, path } = await create('PersistentVolumeClaim');
    expect((await h.patch(path, { spec: { dataSourceRef } })).json['spec']).toEqual(json['spec']);
  });

  it.each([
    [{ dataSourceRef }, dataSourceRef],
    [{ dataSource, dataSourceRef }, dataSource],
  ])('leaves a new claim one source of %j', async (spec, expected) => {
    expect((await create('PersistentVolumeClaim', spec)).json['spec'].dataSourceRef).toEqual(expected);
  });
});

it.each([
  ['CSINode', { drivers: [{ name: 'a', nodeID: 'a', topologyKeys: [] }] }],
  [
    'Pod',
    {
      volumes: [{ name: 'a', projected: { sources: [] } }],
      containers: [{ name: 'a', image: 'a' }],
      initContainers: [],
    },
  ],
])('accepts the same empty list again in an immutable field of a %s', async (kind, spec) => {
  const { path } = await create(kind, spec);
  const { status, text } = await h.patch(path, { spec }, 'strategic-merge-patch');
  expect(status, text).toBe(200);
});

it('still rejects an empty list in an update where Kubernetes does', async () => {
  const { path } = await create('ResourceClaimTemplate');
  const response = await h.patch(path, { spec: { metadata: { finalizers: [] } } });
  expect(causesOf(response)).toEqual([expect.stringContaining('field is immutable')]);
});

it("compares a quota's scopes as sets", async () => {
  const { path } = await create('ResourceQuota', { hard: { pods: '1' }, scopes: ['Terminating'] });
  expect((await h.patch(path, { spec: { scopes: ['Terminating', 'Terminating'] } })).status).toBe(200);
});

it('names a LimitRange that has no name', async () => {
  const { metadata } = await h.must('POST', `${core}/limitranges`, { apiVersion: 'v1', kind: 'LimitRange' });
  expect((await h.get(`${core}/limitranges/${metadata.name}`)).json['metadata']).toEqual(metadata);
});
