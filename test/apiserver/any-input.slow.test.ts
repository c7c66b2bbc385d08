import * as fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';

import type { JsonMap } from '../../src/api/formats/json.ts';
import { encodeProtobuf, schemaTypeOfObject } from '../../src/api/formats/protobuf.ts';
import { apiVersionOf } from '../../src/api/meta/resource.ts';
import { builtinResources } from '../../src/api/meta/resources.ts';
import { concatBytes, encodeUtf8 } from '../../src/base/bytes.ts';
import { arbitraryObject } from '../api/schema/arbitrary-object.ts';
import type { HttpResponse } from '../../src/platform/http.ts';
import { isThorough } from '../thorough.ts';
import { configMap, Harness, pod, readText, type Json } from './harness.ts';

/**
 * Fuzzes the server. For any input it must respond promptly and keep serving, and errors must be 4xx and not
 * 5xx.
 */

const objects: readonly Json[] = [
  pod('p', {
    labels: { a: 'b' },
    spec: { containers: [{ name: 'c', image: 'i', env: [{ name: 'A', value: 'x' }] }] },
  }),
  configMap('m', { key: 'value' }),
  {
    apiVersion: 'v1',
    kind: 'Service',
    metadata: { name: 's' },
    spec: { ports: [{ port: 80 }], selector: { a: 'b' } },
  },
  {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'd' },
    spec: {
      replicas: 2,
      selector: { matchLabels: { a: 'b' } },
      template: { metadata: { labels: { a: 'b' } }, spec: { containers: [{ name: 'c', image: 'i' }] } },
    },
  },
];
const contentTypes = [
  'application/json',
  'application/yaml',
  'application/cbor',
  'application/vnd.kubernetes.protobuf',
  'application/merge-patch+json',
  'application/json-patch+json',
  'application/strategic-merge-patch+json',
  'application/apply-patch+yaml',
] as const;
/** These need a node, and there is none, so a 5xx is legitimate. */
const streamed: ReadonlySet<string> = new Set(['attach', 'exec', 'log', 'portforward', 'proxy']);
const accepted = [
  '*/*',
  'application/json',
  'application/yaml',
  'application/vnd.kubernetes.protobuf',
  'application/cbor',
  'application/json;as=Table;v=v1;g=meta.k8s.io',
  'application/vnd.kubernetes.protobuf;as=PartialObjectMetadata;v=v1;g=meta.k8s.io',
  'text/html;q=0.x,;;',
];
const paths = builtinResources.flatMap(({ group, version, resource, namespaced, subresources }) => {
  const root = group === '' ? `/api/${version}` : `/apis/${group}/${version}`;
  const collection = `${root}${namespaced ? '/namespaces/default' : ''}/${resource}`;
  const below = subresources.filter(({ name }) => !streamed.has(name)).map(({ name }) => `/p/${name}`);
  return ['', '/p', '/m', '/p/nothing', '/%', '/..', ...below].map((rest) => collection + rest);
});

/** Replaces a few bytes at a random position. */
const splice = fc
  .tuple(fc.double({ min: 0, max: 1, noNaN: true }), fc.nat(8), fc.uint8Array({ maxLength: 8 }))
  .map(([at, cut, put]) => (bytes: Uint8Array): Uint8Array => {
    const from = Math.floor(at * bytes.length);
    return concatBytes([bytes.subarray(0, from), put, bytes.subarray(from + cut)]);
  });
const body = fc
  .tuple(fc.constantFrom(...objects), fc.boolean(), fc.array(splice, { maxLength: 4 }))
  .map(([object, isProtobuf, splices]) => {
    const type = schemaTypeOfObject(object as never);
    const whole = isProtobuf ? encodeProtobuf(object as JsonMap, type) : encodeUtf8(JSON.stringify(object));
    return splices.reduce((bytes, change) => change(bytes), whole);
  });
const deep = fc
  .tuple(fc.constantFrom('[', '{"a":', '{"metadata":', '- '), fc.integer({ min: 100, max: 200_000 }))
  .map(([opening, times]) => encodeUtf8(opening.repeat(times)));
const query = fc.dictionary(
  fc.constantFrom(
    'dryRun',
    'fieldManager',
    'fieldValidation',
    'force',
    'limit',
    'continue',
    'resourceVersion',
    'labelSelector',
    'fieldSelector',
    'resourceVersionMatch',
    'timeoutSeconds',
  ),
  fc.oneof(
    fc.string(),
    fc.constantFrom('1', '-1', 'true', 'All', 'a=b', 'a in (b', 'Strict', '99999999999999999999'),
  ),
  { maxKeys: 3 },
);

/** kube-apiserver also returns 500 for these. */
const expected500 = /strconv\.ParseUint|resourceVersion should not be set on objects to be created/;

async function expectNoServerError({ status, body: responseBody }: HttpResponse): Promise<void> {
  if (status < 500) return;
  expect(await readText(responseBody)).toMatch(expected500);
}

let server: Harness;
beforeAll(async () => {
  server = await Harness.start();
  for (const object of objects.slice(0, 2))
    await server.must('POST', `/api/v1/namespaces/default/${object['kind'].toLowerCase()}s`, object);
});

it('never returns a server error for malformed input', async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom('GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'),
      fc.constantFrom(...paths),
      query,
      fc.record({ 'content-type': fc.constantFrom(...contentTypes), accept: fc.constantFrom(...accepted) }),
      fc.oneof(
        { weight: 8, arbitrary: body },
        { weight: 1, arbitrary: deep },
        { weight: 1, arbitrary: fc.uint8Array({ maxLength: 64 }) },
      ),
      async (method, path, parameters, headers, raw) => {
        const search = new URLSearchParams(parameters).toString();
        const response = await server.respond(method, `${path}?${search}`, undefined, { headers, raw });
        await expectNoServerError(response);
      },
    ),
    { numRuns: Number(process.env['DRYDOCK_INPUTS'] ?? 3000) },
  );
});

/** Generates objects with correct types and arbitrary values, together with the path of their collection. */
const odd = fc
  .constantFrom(...builtinResources.keys())
  .map((index) => builtinResources[index]!)
  .filter(({ verbs }) => verbs.includes('create'))
  .chain((resource) => {
    const { kind, resource: name, namespaced } = resource;
    const apiVersion = apiVersionOf(resource);
    const root = apiVersion.includes('/') ? `/apis/${apiVersion}` : `/api/${apiVersion}`;
    const path = `${root}${namespaced ? '/namespaces/default' : ''}/${name}`;
    return arbitraryObject(resource.schema).map((object) => {
      const metadata = { ...(object['metadata'] as JsonMap | undefined), name: 'odd' };
      return { path, object: { ...object, apiVersion, kind, metadata } };
    });
  });

it('handles creates and updates with arbitrary objects of every kind', async () => {
  await fc.assert(
    fc.property(odd, fc.constantFrom(...accepted), async ({ path, object }, accept) => {
      for (const [method, place] of [
        ['POST', path],
        ['PUT', `${path}/odd`],
        ['PUT', `${path}/odd/status`],
        ['GET', path],
      ] as const) {
        const sent = method === 'GET' ? undefined : object;
        const response = await server.respond(method, place, sent, { headers: { accept } });
        await expectNoServerError(response);
      }
    }),
    { numRuns: Number(process.env['DRYDOCK_INPUTS'] ?? (isThorough ? 2000 : 700)) },
  );
});
