import * as fc from 'fast-check';
import { afterEach, beforeAll, describe, expect, it, vi } from 'vitest';

import { encodeProtobuf } from '../../../src/api/formats/protobuf.ts';
import { measureJson, countValues } from '../../../src/api/schema/value-count.ts';
import { userOf } from '../../../src/apiserver/authentication/user.ts';
import { LargeRequests } from '../../../src/apiserver/limits/large-requests.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { StepPacer } from '../../../src/platform/step-pacer.ts';
import { Harness, configMap, configMaps, pod, pods } from '../harness.ts';
import type { Json, TestResponse } from '../harness.ts';
import { settle } from '../test-platform.ts';

const reviews = '/apis/authentication.k8s.io/v1/selfsubjectreviews';
const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const small = `${configMaps}/small`;
const mebibyte = 1024 * 1024;

const many = <T>(length: number, item: (index: number) => T): T[] =>
  Array.from({ length }, (_, index) => item(index));
const keys = (length: number, value: unknown = ''): Json =>
  Object.fromEntries(many(length, (index) => [`k${index}`, value]));

let h: Harness;
beforeAll(async () => {
  h = await Harness.start();
  await h.must('POST', configMaps, configMap('small'));
});
afterEach(() => void vi.restoreAllMocks());

function send(method: string, path: string, type: string, body: unknown): Promise<TestResponse> {
  const raw =
    body instanceof Uint8Array ? body : encodeUtf8(typeof body === 'string' ? body : JSON.stringify(body));
  return h.call(method, path, undefined, { raw, headers: { 'content-type': `application/${type}` } });
}

function definitionOf(kind: string, spec: Json): Json {
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
  const versions = [{ name: 'v1', served: true, storage: true, schema }];
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.a.test` },
    spec: { group: 'a.test', scope: 'Cluster', names: { kind, plural }, versions },
  };
}

it('counts the same values in JSON text as in its decoded form', async () => {
  await fc.assert(
    fc.property(fc.jsonValue(), fc.nat(2), (value, indent) => {
      expect(measureJson(encodeUtf8(JSON.stringify(value, null, indent))).count).toBe(countValues(value));
    }),
  );
});

describe('limits', () => {
  const wide = configMap('small', keys(36_000));
  const managed = configMap('a', {}, { managedFields: [{ fieldsV1: wide['data'] }] });

  it.each([
    ['POST', configMaps, 'json', wide],
    ['POST', configMaps, 'yaml', `data: ${JSON.stringify(wide['data'])}`],
    ['POST', configMaps, 'yaml', `a: &a [${'1,'.repeat(1_000)}]\nb: [${'*a ,'.repeat(40)}]`],
    ['POST', configMaps, 'vnd.kubernetes.protobuf', encodeProtobuf(wide, 'v1.ConfigMap')],
    ['POST', configMaps, 'vnd.kubernetes.protobuf', encodeProtobuf(managed, 'v1.ConfigMap')],
    ['PUT', small, 'json', wide],
    ['PATCH', small, 'merge-patch+json', wide],
    ['PATCH', small, 'strategic-merge-patch+json', wide],
    ['PATCH', small, 'json-patch+json', [{ op: 'add', path: '/a', value: many(50_000, () => 1) }]],
    ['PATCH', `${small}?fieldManager=a`, 'apply-patch+yaml', wide],
    ['DELETE', small, 'json', keys(10_001)],
    ['POST', reviews, 'json', keys(10_001)],
    ['POST', `${pods}/a/eviction`, 'json', keys(10_001)],
  ])('rejects too many values in %s %s as %s before the handler runs', async (method, path, type, body) => {
    const { json } = await send(method, path, type, body);
    expect(json).toMatchObject({ code: 413, message: expect.stringContaining('the body of this request') });
  });

  it.each([
    ['limit is 262144', reviews, { a: 'a'.repeat(300_000) }],
    ['kind ConfigMap may have at most 25000', configMaps, configMap('a', keys(25_000))],
    ['metadata.labels may have at most 2000', configMaps, configMap('a', {}, { labels: keys(2_001) })],
    ['kind Pod may have at most 10000', pods, pod('a', { annotations: keys(10_000) })],
    ['at most 500 containers', pods, pod('a', { spec: { initContainers: many(500, () => ({})) } })],
    ['at most 1024 characters', pods, pod('a', { spec: { overhead: { cpu: '1'.repeat(1_025) } } })],
  ])('reports "%s"', async (message, path, body) => {
    expect((await h.call('POST', path, body)).json['message']).toContain(message);
  });

  it('limits the paths and copies of a JSON patch', async () => {
    expect((await h.patch(small, [{ op: 'add', path: '/'.repeat(100_001) }], 'json-patch')).status).toBe(413);
    const copies = many(31, () => ({ op: 'copy', from: '/a', path: '/b' }));
    const patch = [{ op: 'add', path: '/a', value: keys(1_000) }, ...copies];
    expect((await h.patch(small, patch, 'json-patch')).status).toBe(422);
    expect((await h.patch(small, patch.slice(0, -1), 'json-patch')).status).toBe(200);
  });

  it('limits the terms of a selector', async () => {
    expect((await h.get(`${pods}?labelSelector=${many(1_000, () => 'a').join()}`)).status).toBe(200);
    expect((await h.get(`${pods}?labelSelector=${many(1_001, () => 'a').join()}`)).status).toBe(400);
  });
});

describe('large objects', () => {
  it('accepts a Secret of 1 MiB, and a ConfigMap of 1 MiB of JSON applied as YAML', async () => {
    const text = '[{},{}],'.repeat(mebibyte / 8 - 1);
    const secret = { metadata: { name: 'a' }, stringData: { a: text } };
    expect((await h.call('POST', '/api/v1/namespaces/default/secrets', secret)).status).toBe(201);
    const yaml = `apiVersion: v1\nkind: ConfigMap\nmetadata: {name: big}\ndata:\n  a: |\n    ${text}\n`;
    expect((await send('PATCH', `${configMaps}/big?fieldManager=a`, 'apply-patch+yaml', yaml)).status).toBe(
      201,
    );
  });

  it('accepts a definition of 1.4 MB applied as YAML', async () => {
    const field = { type: 'string', description: 'a'.repeat(50) };
    const spec = { type: 'object', properties: keys(160, { type: 'object', properties: keys(100, field) }) };
    const yaml = `---\n${JSON.stringify(definitionOf('Big', spec))}`;
    const path = `${definitions}/bigs.a.test?fieldManager=a&dryRun=All`;
    expect((await send('PATCH', path, 'apply-patch+yaml', yaml)).status).toBe(201);
  });

  it('lets a stored object beyond the limits be replaced, labelled and deleted, but not grow further', async () => {
    const path = `${configMaps}/old`;
    const created = await h.must('POST', configMaps, configMap('old'));
    delete created['metadata'].resourceVersion;
    const value = encodeUtf8(JSON.stringify({ ...created, data: keys(36_000) }));
    const put = { type: 'put', request: { key: '/registry/configmaps/default/old', value } } as const;
    await h.etcd.txn({ compare: [], success: [put], failure: [] });
    await settle();
    expect((await h.call('PUT', path, await h.must('GET', path))).status).toBe(200);
    expect((await h.patch(path, { metadata: { labels: { a: 'b' } } })).status).toBe(200);
    expect((await h.patch(path, { metadata: { labels: keys(1_000) } })).status).toBe(413);
    expect((await h.call('DELETE', path)).status).toBe(200);
  });
});

describe('steps', () => {
  async function countSteps(request: () => Promise<unknown>): Promise<number> {
    const runStep = vi.fn((step) => step());
    vi.spyOn(StepPacer.prototype, 'runnerOf').mockReturnValue(runStep);
    await request();
    return runStep.mock.calls.length;
  }

  it('runs each CEL rule of a custom resource in a step of its own', async () => {
    const items = { type: 'integer', 'x-kubernetes-validations': [{ rule: 'self > 0' }] };
    await h.must('POST', definitions, definitionOf('Rule', { type: 'array', maxItems: 100, items }));
    await settle();
    const head = { apiVersion: 'a.test/v1', kind: 'Rule', metadata: { generateName: 'a' } };
    const stepsFor = (length: number) =>
      countSteps(() => h.must('POST', '/apis/a.test/v1/rules', { ...head, spec: many(length, () => 1) }));
    expect((await stepsFor(51)) - (await stepsFor(1))).toBe(50);
  });

  it('matches a selector against each large object in a step of its own', async () => {
    const path = '/api/v1/namespaces/kube-node-lease/configmaps';
    const list = () => h.must('GET', `${path}?labelSelector=a`);
    const before = await countSteps(list);
    for (const name of 'abc') await h.must('POST', path, configMap(name, { a: 'a'.repeat(300_000) }));
    expect(await countSteps(list)).toBe(before + 3);
  });
});

describe('many large requests', () => {
  it('executes three large writes of a tenant at once, and serves others meanwhile', async () => {
    const stalled = Promise.withResolvers<void>();
    const txn = h.etcd.txn.bind(h.etcd);
    const spy = vi
      .spyOn(h.etcd, 'txn')
      .mockImplementation((request) => stalled.promise.then(() => txn(request)));
    const data = { a: 'a'.repeat(100_000) };
    const writes = many(8, (index) => h.must('POST', configMaps, configMap(`c${index}`, data)));
    await settle();
    expect(spy).toHaveBeenCalledTimes(3);
    const identity = { user: 'other', groups: [] };
    expect((await h.call('POST', reviews, data, { identity })).status).toBe(201);
    stalled.resolve();
    await Promise.all(writes);
  });

  it('bounds the bodies of all service accounts of a namespace together', async () => {
    const raw = new Uint8Array(3 * mebibyte);
    const review = async (index: number): Promise<number> => {
      const identity = { user: `system:serviceaccount:team:a${index}`, groups: ['system:serviceaccounts'] };
      return (await h.call('POST', reviews, undefined, { raw, identity })).status;
    };
    expect(await Promise.all(many(10, review))).toEqual([...many(8, () => 413), 429, 429]);
    expect(await review(0)).toBe(413);
  });

  it('leaves room for further tenants', () => {
    const requests = new LargeRequests(h.platform.clock, 1_000);
    const held = many(
      4,
      (index) => many(30, () => requests.holdBody(userOf(`u${index}`, []), mebibyte)).filter(Boolean).length,
    );
    expect(held).toEqual([24, 20, 10, 5]);
  });
});
