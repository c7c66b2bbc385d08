import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';

import { jsonOfValue, valueOfJson } from '../../../src/api/cel/json-values.ts';
import { stringifyJson } from '../../../src/api/formats/large-integers.ts';
import { parseManifests } from '../../../src/api/manifests/manifest.ts';
import { decodeProtobuf, decodeProtobufObject, encodeProtobuf } from '../../../src/api/formats/protobuf.ts';
import { parseExactJson } from '../../../src/api/schema/json-reader.ts';
import { ValueCodec } from '../../../src/apiserver/storage/stored-value.ts';
import { decodeUtf8, encodeUtf8 } from '../../../src/base/bytes.ts';
import { Harness, pod, pods } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const counters = '/apis/example.com/v1/counters';
const int64Max = 2n ** 63n - 1n;
const int64Min = -(2n ** 63n);
/** The smallest positive integer that a JavaScript number cannot represent. */
const odd = 2n ** 53n + 1n;

const integer = { type: 'integer' };
const properties = {
  bounded: { ...integer, minimum: int64Min, maximum: 10n ** 18n },
  even: { ...integer, multipleOf: 2 },
  small: { ...integer, format: 'int32' },
  text: { type: 'string' },
  listed: { ...integer, enum: [odd] },
  checked: { ...integer, 'x-kubernetes-validations': [{ rule: `self == ${odd}` }] },
  defaults: { type: 'object', properties: { limit: { ...integer, default: int64Max } } },
  set: { type: 'array', items: integer, 'x-kubernetes-list-type': 'set' },
  map: {
    type: 'array',
    items: { type: 'object', required: ['id'], properties: { id: integer, size: integer } },
    'x-kubernetes-list-type': 'map',
    'x-kubernetes-list-map-keys': ['id'],
  },
  count: integer,
};
const version = (name) => ({
  name,
  served: true,
  storage: name === 'v1',
  schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true, properties } },
  additionalPrinterColumns: [{ name: 'Count', type: 'integer', jsonPath: '.count' }],
  selectableFields: [{ jsonPath: '.count' }],
});
const definition = (more = {}) => ({
  apiVersion: 'apiextensions.k8s.io/v1',
  kind: 'CustomResourceDefinition',
  metadata: { name: 'counters.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Cluster',
    names: { plural: 'counters', kind: 'Counter' },
    versions: [version('v1'), version('v2')],
    ...more,
  },
});
const counter = (name, fields) => ({
  apiVersion: 'example.com/v1',
  kind: 'Counter',
  metadata: { name },
  ...fields,
});

/** Sends `body`, which is text or a value with bigints, and returns the response with its integers exact. */
async function send(server, method, path, body?, type = 'json') {
  const raw = encodeUtf8(typeof body === 'string' ? body : body === undefined ? '' : stringifyJson(body));
  const headers = { 'content-type': `application/${type}` };
  const { status, text } = await server.call(method, path, undefined, { headers, raw });
  return { status, text, value: parseExactJson(text) };
}

async function start(options = {}, more = {}) {
  const server = await Harness.start(options);
  expect((await send(server, 'POST', definitions, definition(more))).status).toBe(201);
  for (let round = 0; round < 5; round++) await settle();
  return server;
}

let harness: Harness;

beforeAll(async () => {
  harness = await start();
  await send(harness, 'POST', counters, counter('a', { count: int64Max }));
});

describe.each([
  ['POST', '', 'json', (value) => stringifyJson(counter('b', { any: '?' })).replace('"?"', value)],
  [
    'POST',
    '',
    'yaml',
    (value) => `apiVersion: example.com/v1\nkind: Counter\nmetadata: {name: b}\nany: ${value}`,
  ],
  ['PATCH', '/a', 'merge-patch+json', (value) => `{"any": ${value}}`],
  ['PATCH', '/a', 'json-patch+json', (value) => `[{"op": "add", "path": "/any", "value": ${value}}]`],
  [
    'PATCH',
    '/b',
    'apply-patch+yaml',
    (value) => `apiVersion: example.com/v1\nkind: Counter\nmetadata: {name: b}\nany: ${value}`,
  ],
])('%s%s of a custom resource as %s', (method, name, type, bodyOf) => {
  it('keeps every int64, and reads other numbers as floats', async () => {
    for (const [sent, shown = sent] of [
      [`${odd}`],
      [`${int64Max}`],
      [`${int64Min}`],
      ['1700000000000000000'],
      ['1e18', '1000000000000000000'],
      ['1e300', '1e+300'],
      ['9007199254740993.0', '9007199254740992'],
      ['9223372036854775808', '9223372036854776000'],
    ]) {
      const path = `${counters}${name}?dryRun=All&fieldManager=m`;
      const { text } = await send(harness, method, path, bodyOf(sent), type);
      expect(/"any":([^,}]*)/.exec(text)?.[1]).toBe(shown);
    }
  });
});

describe('a stored custom resource', () => {
  it.each([
    ['/v1/counters/a', 'application/json', `"count":${int64Max}`],
    ['/v2/counters/a', 'application/json', `"count":${int64Max}`],
    ['/v1/counters', 'application/json', `"count":${int64Max}`],
    ['/v1/counters?pretty=true', 'application/json', `\n      "count": ${int64Max}`],
    ['/v1/counters/a', 'application/yaml', `count: ${int64Max}\n`],
    ['/v1/counters', 'application/yaml', `count: ${int64Max}\n`],
    ['/v1/counters', 'application/json;as=Table;v=v1;g=meta.k8s.io', `"cells":["a",${int64Max}]`],
    [`/v1/counters?fieldSelector=count=${int64Max}`, 'application/json', '"name":"a"'],
    [`/v1/counters?fieldSelector=count=${int64Max - 1n}`, 'application/json', '"items":[]'],
  ])('is exact in GET %s as %s', async (path, accept, expected) => {
    expect((await harness.get(`/apis/example.com${path}`, { accept })).text).toContain(expected);
  });

  it('is exact in a watch and after updates through another server', async () => {
    const first = await start();
    const created = await send(first, 'POST', counters, counter('a', { count: int64Max }));
    const second = await Harness.start({ etcd: first.etcd });
    for (let round = 0; round < 5; round++) await settle();
    const path = `${counters}/a`;
    expect((await send(second, 'PUT', path, created.value)).value).toEqual(created.value);
    const updated = await send(second, 'PUT', path, { ...created.value, count: int64Max - 1n });
    expect(updated.value).toMatchObject({ count: int64Max - 1n, metadata: { generation: 2 } });
    const copy = (expected) => [
      { op: 'test', path: '/count', value: expected },
      { op: 'copy', from: '/count', path: '/copy' },
    ];
    expect((await send(first, 'PATCH', path, copy(int64Max), 'json-patch+json')).status).toBe(422);
    expect((await send(first, 'PATCH', path, copy(int64Max - 1n), 'json-patch+json')).status).toBe(200);
    await settle();
    const { body } = await second.respond('GET', `${counters}?watch=1`);
    const events = body[Symbol.asyncIterator]();
    const event = parseExactJson(decodeUtf8((await events.next()).value));
    await events.return();
    expect(event.object).toMatchObject({ count: int64Max - 1n, copy: int64Max - 1n });
  });

  it('has list items whose keys differ only beyond 53 bits', async () => {
    const apply = (manager, id, size) => {
      const body = counter('lists', { set: [id], map: [{ id, size }] });
      return send(harness, 'PATCH', `${counters}/lists?fieldManager=${manager}`, body, 'apply-patch+yaml');
    };
    await apply('one', odd, 1);
    expect((await apply('two', odd - 1n, 2)).value).toMatchObject({
      set: [odd, odd - 1n],
      map: [{ id: odd }, { id: odd - 1n }],
    });
    expect((await apply('two', odd, 2)).value.message).toContain(`.map[id=${odd}].size`);
  });
});

it.each([
  ['bounded', 10n ** 18n, 10n ** 18n + 1n],
  ['even', odd + 1n, odd],
  ['small', 1, odd],
  ['text', '', odd],
  ['listed', odd, odd - 1n],
  ['checked', odd, odd - 1n],
  ['count', int64Max, int64Max + 1n],
  ['set', [odd, odd - 1n], [odd, odd]],
])('validates the field %s exactly', async (field, valid, invalid) => {
  const statusOf = async (value) =>
    (await send(harness, 'POST', `${counters}?dryRun=All`, counter('b', { [field]: value }))).status;
  expect([await statusOf(valid), await statusOf(invalid)]).toEqual([201, 422]);
});

it.each(['application/json', 'application/vnd.kubernetes.protobuf'])(
  'applies and publishes an int64 default of a definition that is stored as %s',
  async (storageMediaType) => {
    const { etcd } = await start({ storageMediaType });
    const server = await Harness.start({ etcd });
    for (let round = 0; round < 5; round++) await settle();
    const created = await send(server, 'POST', counters, counter('b', { defaults: {} }));
    expect(created.value.defaults).toEqual({ limit: int64Max });
    expect((await send(server, 'POST', counters, counter('c', { bounded: int64Max }))).status).toBe(422);
    expect((await server.get('/openapi/v3/apis/example.com/v1')).text).toContain(`"default":${int64Max}`);
  },
);

it('sends and receives exact integers in admission and conversion webhooks', async () => {
  const platform = testPlatform(1, async (_, { path, body }) => {
    const { request, ...review } = parseExactJson(decodeUtf8(body));
    const patch = () => [{ op: 'add', path: '/next', value: request.object.count + 1n }];
    const response = path.startsWith('/convert')
      ? {
          result: { status: 'Success' },
          convertedObjects: request.objects.map((one) => ({ ...one, apiVersion: request.desiredAPIVersion })),
        }
      : { allowed: true, patchType: 'JSONPatch', patch: btoa(stringifyJson(patch())) };
    const text = stringifyJson({ ...review, response: { uid: request.uid, ...response } });
    return { status: 200, headers: {}, body: encodeUtf8(text) };
  });
  const clientConfig = (name) => ({ url: `https://hooks.example.com/${name}` });
  const webhook = { conversionReviewVersions: ['v1'], clientConfig: clientConfig('convert') };
  const server = await start({ platform }, { conversion: { strategy: 'Webhook', webhook } });
  await server.must('POST', '/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations', {
    metadata: { name: 'w' },
    webhooks: [
      {
        name: 'a.example.com',
        clientConfig: clientConfig('mutate'),
        rules: [{ apiGroups: ['example.com'], apiVersions: ['*'], operations: ['CREATE'], resources: ['*'] }],
        admissionReviewVersions: ['v1'],
        sideEffects: 'None',
      },
    ],
  });
  await settle();
  await send(server, 'POST', counters, counter('a', { count: int64Max - 1n }));
  const { value } = await send(server, 'GET', '/apis/example.com/v2/counters/a');
  expect(value).toMatchObject({ apiVersion: 'example.com/v2', count: int64Max - 1n, next: int64Max });
});

describe('admission', () => {
  const group = '/apis/admissionregistration.k8s.io/v1';
  const scalers = '/apis/autoscaling/v1/namespaces/default/horizontalpodautoscalers';
  const rulesFor = (apiGroup, apiVersion, resource) => [
    { apiGroups: [apiGroup], apiVersions: [apiVersion], operations: ['UPDATE'], resources: [resource] },
  ];
  // Requests use v1, so their objects are converted for these rules.
  const rules = rulesFor('autoscaling', 'v2', 'horizontalpodautoscalers');

  /** Creates an autoscaler `a`. It and its namespace have a generation that only kube-apiserver can store. */
  async function startWithScaler(options) {
    const server = await start(options);
    const spec = { scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'a' }, maxReplicas: 3 };
    await server.must('POST', scalers, { metadata: { name: 'a' }, spec });
    for (const key of ['/registry/horizontalpodautoscalers/default/a', '/registry/namespaces/default']) {
      const stored = JSON.parse(decodeUtf8((await server.etcd.range({ key })).kvs[0].value));
      stored.metadata.generation = odd;
      await server.etcd.put({ key, value: encodeUtf8(stringifyJson(stored)) });
    }
    await settle();
    return server;
  }

  async function bind(server, kind, spec, bindingSpec) {
    await server.must('POST', `${group}/${kind}admissionpolicies`, { metadata: { name: 'p' }, spec });
    await server.must('POST', `${group}/${kind}admissionpolicybindings`, {
      metadata: { name: 'p' },
      spec: { policyName: 'p', paramRef: { name: 'a', parameterNotFoundAction: 'Deny' }, ...bindingSpec },
    });
    await settle();
  }

  const annotate = (server, path) =>
    send(server, 'PATCH', path, { metadata: { annotations: { a: 'b' } } }, 'merge-patch+json');

  it('gives policies exact stored integers, in params, namespaces and other versions', async () => {
    const server = await startWithScaler({});
    const paramKind = { apiVersion: 'autoscaling/v2', kind: 'HorizontalPodAutoscaler' };
    const shared = { paramKind, matchConstraints: { resourceRules: rules } };
    const validations = ['params', 'object', 'oldObject', 'namespaceObject'].map((name) => ({
      expression: `${name}.metadata.generation == ${odd}`,
    }));
    await bind(server, 'validating', { ...shared, validations }, { validationActions: ['Deny'] });
    const expression = `[
      JSONPatch{op: 'test', path: '/metadata/generation', value: params.metadata.generation},
      JSONPatch{op: 'add', path: '/metadata/labels', value: {'seen': string(params.metadata.generation)}}]`;
    const mutations = [{ patchType: 'JSONPatch', jsonPatch: { expression } }];
    await bind(server, 'mutating', { ...shared, mutations, reinvocationPolicy: 'Never' });
    const { value } = await annotate(server, `${scalers}/a`);
    expect(value).toMatchObject({ metadata: { generation: odd, labels: { seen: `${odd}` } } });
  });

  it('lets policies copy exact integers from custom params', async () => {
    const server = await start();
    await send(server, 'POST', counters, counter('a', { count: odd }));
    const shared = {
      paramKind: { apiVersion: 'example.com/v2', kind: 'Counter' },
      matchConstraints: { resourceRules: rulesFor('example.com', 'v1', 'counters') },
    };
    const validations = [{ expression: `params.count == ${odd} && object.next == ${odd + 2n}` }];
    await bind(server, 'validating', { ...shared, validations }, { validationActions: ['Deny'] });
    const applyConfiguration = { expression: 'Object{next: params.count + 2}' };
    const mutations = [{ patchType: 'ApplyConfiguration', applyConfiguration }];
    await bind(server, 'mutating', { ...shared, mutations, reinvocationPolicy: 'Never' });
    expect((await annotate(server, `${counters}/a`)).value).toMatchObject({ next: odd + 2n });
  });

  it("applies a webhook's patch to exact stored integers", async () => {
    const platform = testPlatform(1, async (_, { body }) => {
      const { request, ...review } = parseExactJson(decodeUtf8(body));
      const [now, before] = [request.object, request.oldObject].map(({ metadata }) => metadata.generation);
      const patch = [
        { op: 'test', path: '/metadata/generation', value: now },
        { op: 'add', path: '/metadata/labels', value: { seen: `${now}-${before}` } },
      ];
      const response = { allowed: true, patchType: 'JSONPatch', patch: btoa(stringifyJson(patch)) };
      const text = stringifyJson({ ...review, response: { uid: request.uid, ...response } });
      return { status: 200, headers: {}, body: encodeUtf8(text) };
    });
    const server = await startWithScaler({ platform });
    const webhook = { name: 'a.example.com', clientConfig: { url: 'https://hooks.example.com/' }, rules };
    await server.must('POST', `${group}/mutatingwebhookconfigurations`, {
      metadata: { name: 'w' },
      webhooks: [{ ...webhook, admissionReviewVersions: ['v1'], sideEffects: 'None' }],
    });
    await settle();
    const { value } = await annotate(server, `${scalers}/a`);
    expect(value).toMatchObject({ metadata: { generation: odd, labels: { seen: `${odd}-${odd}` } } });
  });
});

describe('built-in kinds', () => {
  const revisions = '/apis/apps/v1/namespaces/default/controllerrevisions';
  const revision = { kind: 'ControllerRevision', apiVersion: 'apps/v1', metadata: {}, revision: 1 };

  it('reject an int64 field beyond 2^53 instead of rounding it', async () => {
    const expectedError = expect.stringContaining('beyond 2^53');
    const created = await send(harness, 'POST', pods, pod('p', { spec: { activeDeadlineSeconds: odd } }));
    expect([created.status, created.value.message]).toEqual([400, expectedError]);
    await harness.must('POST', pods, pod('p'));
    const patch = { spec: { activeDeadlineSeconds: odd } };
    const patched = await send(harness, 'PATCH', `${pods}/p`, patch, 'strategic-merge-patch+json');
    expect([patched.status, patched.value.message]).toEqual([422, expectedError]);
  });

  it('reject such a field in protobuf, unless it is stored already', () => {
    const type = 'apps/v1.ControllerRevision';
    const bytes = encodeProtobuf({ ...revision, revision: 2 ** 60 }, type);
    expect(decodeProtobuf(bytes, type)).toMatchObject({
      error: { message: expect.stringContaining('2^53') },
    });
    expect(decodeProtobufObject(bytes).kind).toBe('ControllerRevision');
  });

  const protobuf = 'application/vnd.kubernetes.protobuf';
  it.each([
    ['application/json', 'application/json'],
    ['application/json', protobuf],
    [protobuf, 'application/json'],
    [protobuf, protobuf],
  ])(
    'keep such a field that was stored as %s, on a server that writes %s',
    async (found, storageMediaType) => {
      const server = await Harness.start({ storageMediaType });
      const tolerations = [{ key: 'a', operator: 'Exists', effect: 'NoExecute', tolerationSeconds: 1 }];
      const created = await server.must('POST', pods, pod('p', { spec: { tolerations } }));
      const { resourceVersion: _, ...metadata } = created.metadata;
      const stored = structuredClone({ ...created, metadata });
      stored.spec.tolerations[0].tolerationSeconds = int64Max;
      const value = found === protobuf ? encodeProtobuf(stored, 'v1.Pod') : encodeUtf8(stringifyJson(stored));
      await server.etcd.put({ key: '/registry/pods/default/p', value });
      await settle();
      const expectExact = async () => {
        for (const path of [pods, `${pods}/p`, `${pods}/p?pretty=true`])
          expect((await server.get(path)).text).toContain(`${int64Max}`);
        expect((await server.get(`${pods}/p`, { accept: 'application/yaml' })).text).toContain(`${int64Max}`);
        const { body: bytes } = await server.respond('GET', `${pods}/p`, undefined, {
          headers: { accept: protobuf },
        });
        const { spec } = decodeProtobufObject(bytes, undefined, (integer) => integer);
        expect(spec.tolerations[0].tolerationSeconds).toBe(int64Max);
      };
      await expectExact();

      const labelled = await send(
        server,
        'PATCH',
        `${pods}/p`,
        { metadata: { labels: { a: 'b' } } },
        'merge-patch+json',
      );
      expect([labelled.status, labelled.text]).toEqual([200, expect.stringContaining(`${int64Max}`)]);
      await expectExact();
      expect((await send(server, 'PUT', `${pods}/p`, labelled.value)).value.message).toContain('beyond 2^53');
      expect((await send(server, 'DELETE', `${pods}/p`)).text).toContain(`${int64Max}`);
    },
  );

  it('do not write a rounded integer of a stored object to another field', () => {
    const codec = new ValueCodec({}, protobuf);
    const stored = { ...revision, metadata: { name: 'r' }, revision: odd };
    const previous = codec.decode(codec.encode(stored), 1);
    const copied = { ...previous, metadata: { name: 'r', generation: previous.revision } };
    expect(() => codec.rewrite(copied, previous)).toThrow('would round a stored integer');
    expect(codec.decode(codec.rewrite({ ...previous, revision: 2 }, previous).value, 2).revision).toBe(2);
  });

  it.each(['application/json', 'application/vnd.kubernetes.protobuf'])(
    'return raw data stored as %s with exact integers and the escapes of Go',
    async (storageMediaType) => {
      const server = await Harness.start({ storageMediaType });
      const data = { command: 'a && b > c', id: odd };
      await send(server, 'POST', revisions, { ...revision, metadata: { name: 'r' }, data });
      await server.patch(`${revisions}/r`, { revision: 2 });
      for (const accept of ['application/json', 'application/vnd.kubernetes.protobuf']) {
        expect((await server.get(revisions, { accept })).text).toContain(
          `{"command":"a \\u0026\\u0026 b \\u003e c","id":${odd}}`,
        );
      }
    },
  );
});

it('converts CEL integers to JSON exactly', () => {
  expect(jsonOfValue(valueOfJson(int64Max))).toBe(int64Max);
  expect(jsonOfValue(valueOfJson(1e300))).toBe(1e300);
});

it('writes a value with a bigint as JSON.stringify writes the rest', async () => {
  const property = fc.property(fc.jsonValue(), fc.constantFrom(undefined, 2), (rest, indent) => {
    const expected = JSON.stringify({ a: 0, rest, absent: undefined }, null, indent).replace('0', `${odd}`);
    expect(stringifyJson({ a: odd, rest, absent: undefined }, indent)).toBe(expected);
  });
  await fc.assert(property, { seed: 1 });
});

it('rounds nothing in a manifest before the server sees it', () => {
  const bounds = { ...definition({ versions: [] }), maximum: int64Max };
  expect(parseManifests(stringifyJson(bounds), 'a.yaml').ok).toBe(true);
  expect(parseManifests(stringifyJson(counter('a', { count: int64Max })), 'a.yaml')).toMatchObject({
    error: expect.stringContaining(`a.yaml:1: the integer ${int64Max} is beyond 2^53`),
  });
});
