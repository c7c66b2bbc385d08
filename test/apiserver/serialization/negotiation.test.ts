import { beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';

import { decodeProtobuf, decodeProtobufObject } from '../../../src/api/formats/protobuf.ts';
import { readUnknown } from '../../../src/api/schema/protobuf-envelope.ts';
import { ProtoReader } from '../../../src/base/protobuf.ts';
import { configMap, configMaps, Harness, pod, pods } from '../harness.ts';
import { settle } from '../test-platform.ts';

const protobuf = 'application/vnd.kubernetes.protobuf';
const openApiProtobuf = 'application/com.github.proto-openapi.spec.v2.v1.0+protobuf';
const serviceAccounts = '/api/v1/namespaces/default/serviceaccounts';
const table = (version) => `application/json;as=Table;v=${version};g=meta.k8s.io`;

let harness: Harness;

beforeAll(async () => {
  harness = await Harness.start();
});

describe('discovery', () => {
  it.each([
    ['/api', 'APIVersions'],
    ['/api/v1', 'APIResourceList'],
    ['/apis', 'APIGroupList'],
    ['/apis/apps', 'APIGroup'],
    ['/apis/apps/v1', 'APIResourceList'],
  ])('serves %s as protobuf', async (path, kind) => {
    const { json } = await harness.get(path);
    const response = await harness.respond('GET', path, undefined, {
      headers: { accept: `${protobuf}, */*` },
    });
    expect(response.headers['content-type']).toBe(protobuf);
    expect(decodeProtobuf(response.body, `meta/v1.${kind}`)).toMatchObject({ value: { object: json } });
  });
});

describe('aggregated discovery', () => {
  const parameters = ';g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList';

  it.each(['/api', '/apis'])('serves the same %s as JSON, YAML and protobuf', async (path) => {
    const { json } = await harness.get(path, { accept: `application/json${parameters}` });
    const yaml = await harness.get(path, { accept: `application/yaml${parameters}` });
    expect(yaml.headers['content-type']).toBe(`application/yaml${parameters}`);
    expect(parse(yaml.text)).toEqual(json);
    const headers = { accept: protobuf + parameters };
    const response = await harness.respond('GET', path, undefined, { headers });
    expect(response.headers['content-type']).toBe(protobuf + parameters);
    expect(decodeProtobufObject(response.body)).toEqual(json);
  });

  it('exists only at the two roots', async () => {
    const accept = `application/json${parameters}`;
    expect((await harness.get('/api/v1', { accept })).status).toBe(406);
    const fallback = await harness.get('/api/v1', { accept: `${accept},application/json` });
    expect(fallback.json['kind']).toBe('APIResourceList');
  });
});

it.each([
  ['/api', 'application/yaml', 200, 'application/yaml'],
  ['/apis/apps/v1', 'application/yaml', 200, 'application/yaml'],
  ['/apis', 'text/html', 406, 'application/json'],
  ['/apis', 'text/html,*/*;q=0.8', 200, 'application/json'],
  ['/api/v1', table('v1'), 406, 'application/json'],
  ['/version', protobuf, 406, protobuf],
  ['/version', `${protobuf}, */*`, 200, 'application/json'],
  ['/version', 'application/yaml', 406, 'application/yaml'],
  ['/openapi/v2', 'application/yaml', 406, 'application/yaml'],
  ['/openapi/v2', openApiProtobuf, 200, openApiProtobuf],
  ['/openapi/v2', `application/json, ${openApiProtobuf};q=0.5`, 200, 'application/json'],
  ['/openapi/v3/apis/apps/v1', 'text/html', 406, 'application/json'],
  ['/.well-known/openid-configuration', 'text/html', 406, 'application/json'],
  ['/openid/v1/jwks', 'application/json', 200, 'application/jwk-set+json'],
  ['/openid/v1/jwks', 'application/yaml', 406, 'application/yaml'],
  ['/healthz', protobuf, 200, 'text/plain; charset=utf-8'],
])('GET %s with Accept: %s returns %d as %s', async (path, accept, status, type) => {
  const response = await harness.get(path, { accept });
  expect([response.status, response.headers['content-type']]).toEqual([status, type]);
});

describe('Tables and metadata', () => {
  beforeAll(async () => {
    for (const name of ['a', 'b']) await harness.must('POST', configMaps, configMap(name));
    await harness.must('POST', pods, pod('p'));
    await harness.must('POST', serviceAccounts, { metadata: { name: 's' } });
  });

  it.each([configMaps, `${configMaps}/a`])('serves %s as the same Table in v1beta1 and v1', async (path) => {
    const stable = await harness.get(path, { accept: table('v1') });
    const beta = await harness.get(path, { accept: table('v1beta1') });
    expect(beta.json['rows'][0].object.apiVersion).toBe('meta.k8s.io/v1beta1');
    expect(beta.json).toEqual(JSON.parse(stable.text.replaceAll('meta.k8s.io/v1', 'meta.k8s.io/v1beta1')));
  });

  it('puts the items of a v1beta1 metadata list into protobuf field 1', async () => {
    const accept = `${protobuf};as=PartialObjectMetadataList;v=v1beta1;g=meta.k8s.io`;
    const { body } = await harness.respond('GET', configMaps, undefined, { headers: { accept } });
    expect(decodeProtobufObject(body)).toMatchObject({
      apiVersion: 'meta.k8s.io/v1beta1',
      items: [{ metadata: { name: 'a' } }, { metadata: { name: 'b' } }],
    });
    expect(new ProtoReader(readUnknown(body).raw).tag()).toBe(1);
  });

  it('skips a protobuf Table in favour of the next media type', async () => {
    const accept = `${protobuf};as=Table;v=v1;g=meta.k8s.io`;
    expect((await harness.get(configMaps, { accept })).status).toBe(406);
    const fallback = await harness.get(configMaps, { accept: `${accept},application/json` });
    expect(fallback.json['kind']).toBe('ConfigMapList');
  });

  it.each([
    [
      '/apis/authorization.k8s.io/v1/selfsubjectaccessreviews',
      { spec: { nonResourceAttributes: { path: '/', verb: 'get' } } },
    ],
    [`${serviceAccounts}/s/token`, { spec: {} }],
    [`${pods}/p/binding?dryRun=All`, { metadata: { name: 'p' }, target: { name: 'n' } }],
    [`${pods}/p/eviction?dryRun=All`, { metadata: { name: 'p' } }],
  ])('has no Table for POST %s', async (path, body) => {
    const post = (accept) => harness.call('POST', path, body, { headers: { accept } });
    expect((await post(table('v1'))).json).toMatchObject({ kind: 'Status', code: 406 });
    expect((await post(`${table('v1')},application/json`)).status).toBe(201);
  });

  it('sends column definitions in the first event of a streaming list only', async () => {
    const query = 'watch=1&sendInitialEvents=true&resourceVersionMatch=NotOlderThan&allowWatchBookmarks=true';
    const watch = await harness.watch(`${configMaps}?${query}&includeObject=None`, { accept: table('v1') });
    await settle();
    await watch.close();
    expect(watch.events.map(({ type, object }) => [type, object['columnDefinitions']?.length])).toEqual([
      ['ADDED', 3],
      ['ADDED', undefined],
      ['BOOKMARK', undefined],
    ]);
    const [first, , end] = watch.events.map(({ object }) => object['rows'][0].object);
    expect(first).toBeNull();
    expect(end.metadata.annotations).toEqual({ 'k8s.io/initial-events-end': 'true' });
  });
});

it.each([
  ['GET', '/api/v2', 404],
  ['GET', '/api/v2/pods', 404],
  ['GET', '/apis/apps/v9', 404],
  ['POST', '/apis/apps/v9/deployments', 404],
  ['POST', '/api/v1', 405],
  ['DELETE', '/version', 405],
])('%s %s returns a Status with code %d', async (method, path, code) => {
  const { status, json } = await harness.call(method, path);
  expect([status, json]).toMatchObject([code, { kind: 'Status', code }]);
});
