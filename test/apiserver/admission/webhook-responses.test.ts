import { describe, expect, it } from 'vitest';

import { configMap, configMaps, Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const group = '/apis/admissionregistration.k8s.io/v1';

/**
 * Starts a server with the ConfigMap `old`, and with a mutating and a validating webhook for ConfigMaps and
 * namespaces.
 */
async function start(
  response: Json,
): Promise<{ h: Harness; mutating: Json[]; validating: Json[]; texts: string[] }> {
  const reviews = { mutating: [] as Json[], validating: [] as Json[] };
  const texts: string[] = [];
  const platform = testPlatform(1, async (_, { path, body }) => {
    const { request, ...review } = JSON.parse(new TextDecoder().decode(body)) as Json;
    texts.push(new TextDecoder().decode(body));
    const mutates = path.startsWith('/mutating');
    reviews[mutates ? 'mutating' : 'validating'].push(request);
    const result = { ...review, response: { uid: request.uid, allowed: true, ...(mutates && response) } };
    return { status: 200, headers: {}, body: new TextEncoder().encode(JSON.stringify(result)) };
  });
  const h = await Harness.start({ platform });
  await h.must('POST', configMaps, configMap('old'));
  for (const kind of Object.keys(reviews)) {
    const webhook = {
      name: 'a.example.com',
      clientConfig: { url: `https://hooks.example.com/${kind}` },
      rules: [
        { apiGroups: [''], apiVersions: ['v1'], operations: ['*'], resources: ['configmaps', 'namespaces'] },
      ],
      admissionReviewVersions: ['v1'],
      sideEffects: 'None',
    };
    await h.must('POST', `${group}/${kind}webhookconfigurations`, {
      metadata: { name: 'w' },
      webhooks: [webhook],
    });
  }
  await settle();
  return { h, texts, ...reviews };
}

function setting(path: string, value: unknown): Json {
  const patch = Buffer.from(JSON.stringify([{ op: 'replace', path, value }])).toString('base64');
  return { patchType: 'JSONPatch', patch };
}

describe('the patch of a webhook', () => {
  it.each([
    ['/data', 5, 500],
    ['/metadata/labels', { a: 7 }, 500],
    ['/kind', 'Secret', 500],
    ['', [], 500],
    ['/metadata', null, 422],
    ['/metadata/namespace', 'kube-system', 400],
  ])('cannot set "%s" to %j', async (path, value, status) => {
    const { h } = await start(setting(path, value));
    expect((await h.call('POST', configMaps, configMap('a'))).status).toBe(status);
    expect((await h.patch(`${configMaps}/old`, { data: { a: 'b' } })).status).toBe(status);
  });

  it('cannot remove the metadata that the server sets', async () => {
    const given = { namespace: 'default', uid: expect.any(String), creationTimestamp: expect.any(String) };
    const { h } = await start(setting('/metadata', { name: 'old' }));
    expect((await h.patch(`${configMaps}/old`, { data: { a: 'b' } })).json['metadata']).toMatchObject(given);
    await h.must('DELETE', `${configMaps}/old`);
    expect((await h.must('POST', configMaps, configMap('old')))['metadata']).toMatchObject(given);
  });
});

describe('the response of a webhook', () => {
  it('cannot put an integer beyond 2^53 into a built-in field', async () => {
    const patch = btoa('[{"op": "add", "path": "/metadata/generation", "value": 9007199254740993}]');
    const { h } = await start({ patchType: 'JSONPatch', patch });
    const { status, json } = await h.call('POST', configMaps, configMap('a'));
    expect([status, json['message']]).toEqual([500, expect.stringContaining('9007199254740993')]);
  });

  it.each([
    { allowed: false, status: { code: 'x' } },
    { allowed: false, status: { code: 99_999 } },
    { allowed: false, status: { details: { retryAfterSeconds: '1\n' } } },
    { patchType: 'JSONPatch', patch: '!!' },
    { patchType: 'JSONPatch', patch: Buffer.from('{}').toString('base64') },
  ])('is invalid if it is %j', async (response) => {
    const { h } = await start(response);
    const { status, json } = await h.call('POST', configMaps, configMap('a'));
    expect([status, json['message']]).toEqual([500, expect.stringContaining('failed calling webhook')]);
  });
});

describe('a webhook receives', () => {
  it('the exact value of a stored integer beyond 2^53, in the new object and in the old one', async () => {
    const { h, texts } = await start({});
    const key = '/registry/configmaps/default/old';
    const field = '"generation":9007199254740993';
    const stored = new TextDecoder().decode((await h.etcd.range({ key })).kvs[0].value);
    const value = new TextEncoder().encode(stored.replace('"creationTimestamp"', `${field},$&`));
    await h.etcd.put({ key, value });
    await settle();
    expect((await h.patch(`${configMaps}/old`, { data: { a: 'b' } })).status).toBe(200);
    await h.must('DELETE', `${configMaps}/old`);
    expect(texts.map((text) => text.split(field).length - 1)).toEqual([2, 2, 1, 1]);
  });

  it('a Namespace with its own name as the namespace', async () => {
    const { h, validating } = await start({});
    await h.must('POST', '/api/v1/namespaces', { metadata: { name: 'n' } });
    expect(validating).toMatchObject([{ name: 'n', namespace: 'n' }]);
  });

  it('the options of a deletion', async () => {
    const { h, validating } = await start({});
    const { uid } = (await h.must('GET', `${configMaps}/old`))['metadata'];
    const options = { gracePeriodSeconds: 0, propagationPolicy: 'Background', preconditions: { uid } };
    await h.must('DELETE', `${configMaps}/old`, options);
    expect(validating[0]!['options']).toEqual({
      kind: 'DeleteOptions',
      apiVersion: 'meta.k8s.io/v1',
      ...options,
    });
  });

  it('the options as the client sent them', async () => {
    const { h, validating } = await start({});
    await h.must('POST', configMaps, configMap('a'));
    await h.patch(`${configMaps}/a?fieldManager=m&fieldValidation=Strict`, { data: { a: 'b' } });
    await h.must('DELETE', `${configMaps}/a`, { orphanDependents: false });
    const apiVersion = 'meta.k8s.io/v1';
    expect(validating.map(({ options }) => options)).toEqual([
      { kind: 'CreateOptions', apiVersion },
      { kind: 'UpdateOptions', apiVersion, fieldManager: 'm', fieldValidation: 'Strict' },
      { kind: 'DeleteOptions', apiVersion, orphanDependents: false },
    ]);
  });

  it('no server-generated metadata of a new object during mutation', async () => {
    const { h, mutating, validating } = await start(setting('/metadata', { generateName: 'a-' }));
    const { metadata } = await h.must('POST', configMaps, { metadata: { generateName: 'a-' } });
    expect(Object.keys(mutating[0]!['object'].metadata)).toEqual([
      'generateName',
      'namespace',
      'managedFields',
    ]);
    const { name, uid, creationTimestamp } = metadata;
    expect(validating[0]!['object'].metadata).toMatchObject({ name, uid, creationTimestamp });
  });

  it('the name that an earlier webhook set', async () => {
    const { h, validating } = await start(setting('/metadata/name', 'b'));
    await h.must('POST', configMaps, configMap('a'));
    expect(validating).toMatchObject([{ name: 'a', object: { metadata: { name: 'b' } } }]);
  });
});

describe('a webhook is called once', () => {
  it.each([
    ['an update that it denies', false, 'PUT', 400],
    ['a deletion that it denies', false, 'DELETE', 400],
    ['a no-op update', true, 'PUT', 200],
  ])('for %s', async (_, allowed, method, status) => {
    const { h, mutating } = await start({ allowed });
    const body = method === 'PUT' ? configMap('old') : undefined;
    expect((await h.call(method, `${configMaps}/old`, body)).status).toBe(status);
    expect(mutating).toHaveLength(1);
  });
});
