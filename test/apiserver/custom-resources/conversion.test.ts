import { describe, expect, it } from 'vitest';

import type { HttpResponse } from '../../../src/platform/http.ts';
import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle, testPlatform } from '../test-platform.ts';

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const [old, present] = ['v1', 'v2'].map((version) => `/apis/example.com/${version}/namespaces/default/hosts`);

function versionOf(name: string, properties: Json, storage: boolean): Json {
  const schema = { openAPIV3Schema: { type: 'object', properties } };
  return { name, served: true, storage, schema };
}

const text = { type: 'string' };
const definition = {
  metadata: { name: 'hosts.example.com' },
  spec: {
    group: 'example.com',
    scope: 'Namespaced',
    names: { plural: 'hosts', kind: 'Host' },
    versions: [versionOf('v1', { hostPort: text }, true), versionOf('v2', { host: text, port: text }, false)],
    conversion: {
      strategy: 'Webhook',
      webhook: {
        conversionReviewVersions: ['v1'],
        clientConfig: { url: 'https://converter.example.com/convert' },
      },
    },
  },
};

/** Converts between `hostPort: a:1` and `host: a, port: 1`. */
function converted({ hostPort, host, port, ...rest }: Json, apiVersion: string): Json {
  if (apiVersion === 'example.com/v1') return { ...rest, apiVersion, hostPort: `${host}:${port}` };
  const [name, number] = (hostPort as string).split(':');
  return { ...rest, apiVersion, host: name, port: number };
}

function conversionResponse({ uid, desiredAPIVersion, objects }: Json): Json {
  const convertedObjects = (objects as Json[]).map((one) => converted(one, desiredAPIVersion as string));
  return { uid, result: { status: 'Success' }, convertedObjects };
}

/** Yields the bytes in chunks, as a socket does. */
async function* inPieces(bytes: Uint8Array): AsyncIterable<Uint8Array> {
  const pieceBytes = 65_536;
  for (let at = 0; at < bytes.length; at += pieceBytes) yield bytes.subarray(at, at + pieceBytes);
}

async function start(respond: (request: Json) => Json): Promise<Harness> {
  const webhook = async (_: unknown, { body }: { readonly body: Uint8Array }): Promise<HttpResponse> => {
    const review = JSON.parse(new TextDecoder().decode(body)) as Json;
    const response = { ...review, request: undefined, response: respond(review['request'] as Json) };
    const sent = JSON.stringify(response);
    return { status: 200, headers: {}, body: inPieces(new TextEncoder().encode(sent)) };
  };
  const harness = await Harness.start({ platform: testPlatform(1, webhook) });
  await harness.must('POST', definitions, definition);
  for (let round = 0; round < 5; round++) await settle();
  return harness;
}

describe('versions with a conversion webhook', () => {
  it('show the same objects', async () => {
    const harness = await start(conversionResponse);
    const watch = await harness.watch(`${old}?watch=true`);
    const created = await harness.must('POST', present!, {
      apiVersion: 'example.com/v2',
      kind: 'Host',
      metadata: { name: 'a' },
      host: 'a.example.com',
      port: '80',
    });
    expect(created).toMatchObject({ apiVersion: 'example.com/v2', host: 'a.example.com', port: '80' });
    expect(await harness.must('GET', `${old}/a`)).toMatchObject({
      apiVersion: 'example.com/v1',
      hostPort: 'a.example.com:80',
      metadata: { uid: created['metadata'].uid as string },
    });
    const change = await harness.patch(`${old}/a`, { hostPort: 'b.example.com:443' });
    expect(change.json).toMatchObject({ hostPort: 'b.example.com:443' });
    const { items } = await harness.must('GET', present!);
    expect(items).toMatchObject([{ host: 'b.example.com', port: '443' }]);
    await settle();
    expect(watch.events.map(({ object }) => object['hostPort'] as string)).toEqual([
      'a.example.com:80',
      'b.example.com:443',
    ]);
  });

  it('can be listed when they exceed one conversion request', async () => {
    const harness = await start(conversionResponse);
    const hostPort = `${'x'.repeat(900_000)}:1`;
    for (const name of 'abcde')
      await harness.must('POST', old!, {
        apiVersion: 'example.com/v1',
        kind: 'Host',
        metadata: { name },
        hostPort,
      });
    const { resourceVersion } = (await harness.must('GET', `${old}/e`))['metadata'];
    const list = await harness.must(
      'GET',
      `${present}?resourceVersionMatch=Exact&resourceVersion=${resourceVersion}`,
    );
    expect(list['items'].map(({ metadata, port }: Json) => metadata.name + port).join()).toBe(
      'a1,b1,c1,d1,e1',
    );
  });

  it.each([old!, present!])(
    'move to a new storage version when they are written back to %s',
    async (path) => {
      const harness = await start(conversionResponse);
      await harness.must('POST', old!, {
        apiVersion: 'example.com/v1',
        kind: 'Host',
        metadata: { name: 'a' },
        hostPort: 'a:1',
      });
      const versions = definition.spec.versions.map((one) => ({ ...one, storage: one['name'] === 'v2' }));
      await harness.patch(`${definitions}/hosts.example.com`, { spec: { versions } });
      await settle();
      await harness.must('PUT', `${path}/a`, await harness.must('GET', `${path}/a`));
      const { kvs } = await harness.etcd.range({ key: '/registry/example.com/hosts/default/a' });
      expect(JSON.parse(new TextDecoder().decode(kvs[0]!.value))).toMatchObject({
        apiVersion: 'example.com/v2',
      });
    },
  );

  it('detect apply conflicts across versions', async () => {
    const harness = await start(conversionResponse);
    const apply = async (path: string, version: string, spec: Json, manager: string): Promise<Json> => {
      const host = { apiVersion: `example.com/${version}`, kind: 'Host', metadata: { name: 'a' }, ...spec };
      const headers = { 'content-type': 'application/apply-patch+yaml' };
      return (await harness.call('PATCH', `${path}/a?fieldManager=${manager}`, host, { headers })).json;
    };
    await apply(present!, 'v2', { host: 'a.example.com', port: '80' }, 'new');
    const rejected = await apply(old!, 'v1', { hostPort: 'a.example.com:443' }, 'old');
    expect(rejected['message']).toBe('Apply failed with 1 conflict: conflict with "new": .port');
  });

  it('reject a conversion that returns invalid metadata', async () => {
    const harness = await start((request) => {
      const response = conversionResponse(request);
      for (const { metadata } of response['convertedObjects']) metadata.labels = { a: 1 };
      return response;
    });
    const response = await harness.call('POST', present!, {
      apiVersion: 'example.com/v2',
      kind: 'Host',
      metadata: { name: 'a' },
      host: 'a',
      port: '1',
    });
    expect(response.json['message']).toContain('returned invalid converted object at index 0');
  });

  it('report the failure message of the webhook', async () => {
    const harness = await start(({ uid }) => ({ uid, result: { status: 'Failure', message: 'no idea' } }));
    const host = {
      apiVersion: 'example.com/v2',
      kind: 'Host',
      metadata: { name: 'a' },
      host: 'a',
      port: '1',
    };
    const response = await harness.call('POST', present!, host);
    expect(response).toMatchObject({
      status: 500,
      json: { message: 'conversion webhook for example.com/v2, Kind=Host failed: no idea' },
    });
  });
});

describe('a definition whose webhook fails', () => {
  it('can be deleted', async () => {
    const harness = await start(({ uid }) => ({ uid, result: { status: 'Failure' } }));
    const path = `${definitions}/hosts.example.com`;
    await harness.patch(path, { spec: { versions: definition.spec.versions.toReversed() } });
    await settle();
    await harness.must('POST', old!, {
      apiVersion: 'example.com/v1',
      kind: 'Host',
      metadata: { name: 'a' },
      hostPort: 'a:1',
    });
    await harness.must('DELETE', path);
    await harness.platform.clock.advance(5_000);
    expect((await harness.get(path)).status).toBe(404);
  });
});
