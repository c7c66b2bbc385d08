import { describe, expect, it } from 'vitest';

import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const things = '/apis/example.com/v1/things';
const anything = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };

function definition(
  properties: Json = { spec: anything },
  version: Json = {},
  name = 'things.example.com',
): Json {
  const [plural, ...group] = name.split('.');
  const schema = { openAPIV3Schema: { type: 'object', properties } };
  return {
    metadata: { name, annotations: { 'api-approved.kubernetes.io': 'unapproved' } },
    spec: {
      group: group.join('.'),
      scope: 'Cluster',
      names: { plural, kind: 'Thing' },
      versions: [{ name: 'v1', served: true, storage: true, schema, ...version }],
    },
  };
}

function thing(spec: unknown, metadata: Json = {}): Json {
  return { apiVersion: 'example.com/v1', kind: 'Thing', metadata: { name: 'a', ...metadata }, spec };
}

async function defining(...options: Parameters<typeof definition>): Promise<Harness> {
  const h = await Harness.start();
  await h.must('POST', definitions, definition(...options));
  await settle();
  return h;
}

describe('a server that has not yet seen a definition', () => {
  it('catches up instead of reporting that an object does not exist', async () => {
    const first = await Harness.start();
    const lagging = await Harness.start({ etcd: first.etcd });
    // The second server watches again only after a delay on its own clock.
    first.etcd.breakWatches();
    await first.platform.clock.advance(5000);
    await first.must('POST', definitions, definition());
    await settle();
    await first.must('POST', things, thing({}));
    const response = lagging.get(`${things}/a`);
    await settle();
    await lagging.platform.clock.advance(2000);
    expect((await response).status).toBe(200);
    expect((await lagging.get('/apis/example.com/v1/others/a')).status).toBe(404);
  });
});

describe('a definition that shadows a built-in resource', () => {
  it('does not replace the built-in kind', async () => {
    const name = 'ingresses.networking.k8s.io';
    const h = await defining(undefined, {}, name);
    expect((await h.must('GET', `${definitions}/${name}`))['status'].acceptedNames.kind).toBe('Thing');
    expect((await h.must('GET', '/apis/networking.k8s.io/v1/ingresses'))['kind']).toBe('IngressList');
  });

  it('does not delete built-in objects when it is deleted', async () => {
    const name = 'customresourcedefinitions.apiextensions.k8s.io';
    const h = await defining(undefined, { name: 'v2' }, name);
    await h.must('POST', definitions, definition());
    await settle();
    await h.must('POST', things, thing({}));
    await h.must('DELETE', `${definitions}/${name}`);
    await h.platform.clock.advance(2_000);
    expect((await h.must('GET', definitions))['items']).toMatchObject([
      { metadata: { name: 'things.example.com' } },
    ]);
  });
});

describe('a definition that is deleted', () => {
  const path = `${definitions}/things.example.com`;

  it('deletes its objects even if no version is served', async () => {
    const h = await defining();
    await h.must('POST', things, thing({}));
    await h.patch(path, definition(undefined, { served: false }));
    await h.must('DELETE', path);
    await h.platform.clock.advance(2_000);
    await h.must('POST', definitions, definition());
    await settle();
    expect((await h.must('GET', things))['items']).toEqual([]);
  });

  it('leaves a new definition and its objects alone if it was created during a slow cleanup', async () => {
    const h = await defining();
    await h.must('POST', things, thing({}));
    const resume = Promise.withResolvers<void>();
    h.etcd.beforeTxn = ({ success: [first] }) => {
      if (first.type !== 'delete-range' || !first.request.key.endsWith('/things/a')) return undefined;
      h.etcd.beforeTxn = undefined;
      return resume.promise;
    };
    await h.must('DELETE', path);
    await settle();
    // Another server completes the cleanup.
    await Harness.start({ etcd: h.etcd });
    await h.must('POST', definitions, definition());
    await settle();
    const created = [await h.must('GET', path), await h.must('POST', things, thing({}))];
    resume.resolve();
    await h.platform.clock.advance(2_000);
    expect([(await h.get(path)).json, (await h.get(`${things}/a`)).json]).toEqual(created);
  });

  it('does not delete the objects of a new definition with the same name', async () => {
    const h = await defining();
    await h.must('POST', things, thing({}, { finalizers: ['example.com/stuck'] }));
    await h.must('DELETE', path);
    await h.platform.clock.advance(100);
    await h.patch(path, { metadata: { finalizers: null } });
    await h.must('POST', definitions, definition());
    await settle();
    await h.must('POST', things, thing({}, { name: 'b' }));
    await h.platform.clock.advance(2_000);
    expect((await h.get(`${things}/b`)).status).toBe(200);
  });
});

describe('input that could take superlinear time', () => {
  const cpuMillisMax = 3_000;
  const noDuration = `${'11s'.repeat(30)}!`;
  const ruled = (rule: string): Json => ({ type: 'string', 'x-kubernetes-validations': [{ rule }] });

  async function statusOf(h: Harness, ...request: Parameters<Harness['call']>): Promise<number> {
    // Measure CPU time, because other tests run concurrently.
    const start = process.cpuUsage();
    const { status } = await h.call(...request);
    expect(process.cpuUsage(start).user / 1000).toBeLessThan(cpuMillisMax);
    return status;
  }

  it.each([
    ['a format', { type: 'string', format: 'duration' }, `${'1'.repeat(100_000)}!`],
    ['duration()', ruled("duration(self) > duration('1s')"), noDuration],
    ['double()', ruled('double(self) > 1.0'), `${'1'.repeat(100_000)}!`],
  ])('is rejected quickly by %s', async (_, spec, value) => {
    expect(await statusOf(await defining({ spec }), 'POST', things, thing(value))).toBe(422);
  });

  it('is accepted quickly by a format that ignores trailing text', async () => {
    const h = await defining({ spec: { type: 'string', format: 'duration' } });
    expect(await statusOf(h, 'POST', things, thing(noDuration))).toBe(201);
  });

  it.each(['map', 'set'])('is compared quickly with its old value as a long %s', async (type) => {
    const keyed = { type: 'object', required: ['k'], properties: { k: { type: 'integer' } } };
    const list = {
      type: 'array',
      'x-kubernetes-list-type': type,
      ...(type === 'map'
        ? { 'x-kubernetes-list-map-keys': ['k'], items: keyed }
        : { items: { type: 'integer' } }),
      'x-kubernetes-validations': [{ rule: 'self == oldSelf' }],
    };
    // The object is atomic, so that field ownership is not tracked per item.
    const h = await defining({
      spec: { type: 'object', 'x-kubernetes-map-type': 'atomic', properties: { list } },
    });
    const items = Array.from({ length: 20_000 }, (_, k) => (type === 'map' ? { k } : k));
    const created = await h.must('POST', things, thing({ list: items }));
    const put = (next: unknown): Promise<number> =>
      statusOf(h, 'PUT', `${things}/a`, { ...created, spec: { list: next } });
    expect(await put(items.with(0, type === 'map' ? { k: -1 } : -1))).toBe(422);
    expect(await put(items.toReversed())).toBe(200);
  });

  it('is rejected quickly as a schedule', async () => {
    const template = { spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'i' }] } };
    const spec = { schedule: `@every ${noDuration}`, jobTemplate: { spec: { template } } };
    const path = '/apis/batch/v1/namespaces/default/cronjobs';
    expect(await statusOf(await Harness.start(), 'POST', path, { metadata: { name: 'a' }, spec })).toBe(422);
  });
});

describe('a custom object', () => {
  it('is rejected for a date-time that its rule cannot parse', async () => {
    const [format, value] = ['date-time', '2020-01-01t00:00:00z'];
    const rules = [{ rule: 'self == self' }];
    const h = await defining({ spec: { type: 'string', format, 'x-kubernetes-validations': rules } });
    const { status, json } = await h.call('POST', things, thing(value));
    expect([status, json['message']]).toEqual([422, expect.stringContaining('evaluating rule')]);
  });

  it('is rejected with a message that can test for an old value', async () => {
    const messageExpression = "oldSelf.hasValue() ? 'changed' : 'new'";
    const rules = [{ rule: 'oldSelf.hasValue()', optionalOldSelf: true, messageExpression }];
    const h = await defining({ spec: { type: 'string', 'x-kubernetes-validations': rules } });
    expect((await h.call('POST', things, thing('a'))).json['message']).toMatch(/: new$/);
  });

  it('exposes fields with reserved names to rules, and hides null fields', async () => {
    const properties = { namespace: { type: 'string' }, none: { type: 'string', nullable: true } };
    const rule = "self.namespace == 'a' && self.__namespace__ == 'a' && !has(self.none)";
    const h = await defining({
      spec: { type: 'object', properties, 'x-kubernetes-validations': [{ rule }] },
    });
    expect((await h.call('POST', things, thing({ namespace: 'b' }))).status).toBe(422);
    expect((await h.call('POST', things, thing({ namespace: 'a', none: null }))).status).toBe(201);
  });

  it('keeps unknown fields in the items of a list that preserves them', async () => {
    const h = await defining({ spec: { ...anything, type: 'array', items: { type: 'object' } } });
    expect((await h.must('POST', things, thing([{ a: 1 }])))['spec']).toEqual([{ a: 1 }]);
  });

  it.each(['', '/status'])('is unchanged by an update%s that only reorders keys', async (below) => {
    const h = await defining({ spec: anything, status: anything }, { subresources: { status: {} } });
    await h.must('POST', things, thing({ a: 1, b: 2 }));
    const { json: before } = await h.patch(`${things}/a/status`, { status: { a: 1, b: 2 } });
    const reordered = { ...before, spec: { b: 2, a: 1 }, status: { b: 2, a: 1 } };
    const after = await h.must('PUT', `${things}/a${below}`, reordered);
    expect(after['metadata'].resourceVersion).toBe(before['metadata'].resourceVersion);
  });

  it('rejects a status with duplicate keys or negative replicas', async () => {
    const conditions = {
      type: 'array',
      'x-kubernetes-list-type': 'map',
      'x-kubernetes-list-map-keys': ['type'],
      items: { type: 'object', required: ['type'], properties: { type: { type: 'string' } } },
    };
    const status = { type: 'object', properties: { conditions, replicas: { type: 'integer' } } };
    const scale = { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' };
    const h = await defining({ spec: anything, status }, { subresources: { status: {}, scale } });
    await h.must('POST', things, thing({}));
    const errorMessageOf = async (next: Json): Promise<string> =>
      (await h.patch(`${things}/a/status`, { status: next })).json['message'];
    expect(await errorMessageOf({ conditions: [{ type: 'a' }, { type: 'a' }] })).toBe(
      'Thing.example.com "a" is invalid: status.conditions[1]: Duplicate value: {"type":"a"}',
    );
    expect(await errorMessageOf({ replicas: -1 })).toBe(
      'Thing.example.com "a" is invalid: .status.replicas: Invalid value: -1: should be a non-negative integer',
    );
  });
});

it('has no scale for an object without replicas until they are set', async () => {
  const scale = { specReplicasPath: '.spec.count', statusReplicasPath: '.status.count' };
  const h = await defining(undefined, { subresources: { scale } });
  await h.must('POST', things, thing({}));
  const path = `${things}/a/scale`;
  const field = 'the spec replicas field ".spec.count"';
  expect((await h.get(path)).json['message']).toBe(`Internal error occurred: ${field} does not exist`);
  expect((await h.patch(path, {})).json['message']).toBe(`${field} cannot be empty`);
  await h.patch(path, { spec: { replicas: 0 } });
  expect((await h.must('GET', `${things}/a`))['spec']).toEqual({ count: 0 });
  expect((await h.must('GET', path))['spec']).toEqual({});
});

it('serves a definition only with a valid conversion CA bundle, which then cannot be made invalid', async () => {
  const h = await Harness.start();
  const path = `${definitions}/things.example.com`;
  const trusting = (pem: string): Json => {
    const webhook = {
      conversionReviewVersions: ['v1'],
      clientConfig: { url: 'https://a/b', caBundle: btoa(pem) },
    };
    return {
      ...definition(),
      spec: { ...definition()['spec'], conversion: { strategy: 'Webhook', webhook } },
    };
  };
  await h.must('POST', definitions, trusting('\n'));
  await settle();
  expect((await h.must('GET', path))['status'].conditions[1]).toMatchObject({
    type: 'Established',
    status: 'False',
    reason: 'InvalidCABundle',
  });
  expect((await h.get(things)).status).toBe(404);
  await h.patch(path, trusting('-----BEGIN CERTIFICATE-----\nMAA=\n-----END CERTIFICATE-----\n'));
  await settle();
  expect((await h.get(things)).status).toBe(200);
  expect((await h.patch(path, trusting('\n'))).json['message']).toContain(
    'caBundle: Invalid value: "Cg==": unable to load root certificates: unable to parse bytes as PEM block',
  );
});
