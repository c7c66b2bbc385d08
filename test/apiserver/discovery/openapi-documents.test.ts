import { beforeEach, describe, expect, it } from 'vitest';

import { resourceOf } from '../../../src/api/custom/custom-resource.ts';
import type { ServedResource } from '../../../src/api/meta/resource.ts';
import { openApiV2 } from '../../../src/api/openapi/openapi.ts';
import { openApiV2ProtobufType } from '../../../src/api/openapi/protobuf.ts';
import { OpenApiDocuments } from '../../../src/apiserver/discovery/openapi-documents.ts';
import { PartCache } from '../../../src/apiserver/discovery/part-cache.ts';
import { decodeUtf8, emptyBytes, readAllBytes } from '../../../src/base/bytes.ts';
import type { StepRunner } from '../../../src/platform/step-pacer.ts';
import { entriesOf } from '../../api/openapi-outline.ts';

/** For each step, the kinds whose schemas it read. */
let steps: string[][];
beforeEach(() => {
  steps = [[]];
});

const runStep: StepRunner = async (step) => {
  await Promise.resolve();
  steps.push([]);
  return step();
};

function custom(kind: string, description = 'original', group = 'example.com'): ServedResource {
  const spec = { group, names: { plural: `${kind.toLowerCase()}s`, kind }, versions: [{ name: 'v1' }] };
  return {
    ...resourceOf({ spec }, 'v1'),
    get publishedSchema() {
      steps.at(-1)!.push(kind);
      return { type: 'object', description };
    },
  };
}

function serving(...resources: ServedResource[]): OpenApiDocuments {
  const documents = new OpenApiDocuments();
  documents.update(resources, 0);
  return documents;
}

const [a, b, c] = [custom('A'), custom('B'), custom('C')];
const noExtensions = [];

describe.each([
  ['v2', 'application/json'],
  ['v2', openApiV2ProtobufType],
  ['v3', 'application/json'],
  ['v3/apis/example.com/v1', 'application/json'],
])('/openapi/%s as %s', (path, accept) => {
  function respond(documents: OpenApiDocuments, headers = {}, run = runStep) {
    const request = { method: 'GET', path, headers: { accept, ...headers }, body: emptyBytes };
    return path === 'v2'
      ? documents.handleV2(request, noExtensions, run)
      : documents.handle(request, path, new URLSearchParams(), 0, run);
  }

  async function get(...given: Parameters<typeof respond>) {
    const { headers, body } = (await respond(...given))!;
    const bytes = await readAllBytes(body);
    if (!(body instanceof Uint8Array)) expect(headers['content-length']).toBe(String(bytes.length));
    return { etag: headers['etag'], text: decodeUtf8(bytes) };
  }

  it('encodes one definition per step, once for all requests', async () => {
    const documents = serving(a, b, c);
    const [first, second] = await Promise.all([get(documents), get(documents)]);
    expect([second, await get(documents)]).toEqual([first, first]);
    expect(steps.filter((kinds) => kinds.length > 0)).toEqual([['A'], ['B'], ['C']]);
  });

  it('encodes only a changed definition again, and agrees with a new server', async () => {
    const documents = serving(a, b, c);
    const condition = { 'if-none-match': (await get(documents)).etag };
    expect(await respond(documents, condition)).toMatchObject({ status: 304 });
    const changed = custom('A', 'changed');
    steps = [[]];
    documents.update([b, changed], 0);
    const after = await get(documents, condition);
    expect(steps.flat()).toEqual(['A']);
    expect(after).toEqual(await get(serving(changed, b)));
  });

  it('sends one version whole, in whichever step a definition changes', async () => {
    const changed = [custom('A', 'changed'), b];
    const before = await get(serving(a, b));
    const stepCount = steps.length - 1;
    const after = await get(serving(...changed));
    for (let at = 0; at < stepCount; at++) {
      const documents = serving(a, b);
      let count = 0;
      const interrupted = await get(documents, {}, async (step) => {
        if (count++ === at) {
          documents.update(changed, 0);
          expect(await get(documents)).toEqual(after);
        }
        return step();
      });
      expect([before, after]).toContainEqual(interrupted);
      expect(await get(documents)).toEqual(after);
    }
  });
});

it('publishes each name once, if a custom kind shares it with a built-in type or an extension server', () => {
  const document = {
    paths: { '/apis/other.io/v1/pots': { $ref: '#/definitions/com.example.v1.A' } },
    definitions: { 'com.example.v1.A': { description: 'foreign' } },
  };
  const status = custom('Status', 'shadow', 'meta.apis.pkg.apimachinery.k8s.io');
  const { schemas } = openApiV2([a, status], [{ group: 'other.io', version: 'v1', document }]);
  expect(schemas.flatMap((part) => Object.keys(part.build()))).toEqual(Object.keys(entriesOf(schemas)));
  expect(entriesOf(schemas)).toMatchObject({
    'com.example.v1.A': { description: 'original' },
    'com.example.v1.A_v2': { description: 'foreign' },
    'io.k8s.apimachinery.pkg.apis.meta.v1.Status': { properties: { code: {} } },
  });
});

it('caches as much of a document as fits, at the expense of other documents', () => {
  const cache = new PartCache(30);
  let encoded = 0;
  const encode = (): Uint8Array => {
    encoded++;
    return new Uint8Array(10);
  };
  const [large, small] = [5, 1].map((length) => Array.from({ length }, () => ({ encode })));
  const misses = [large, large, small, small, large, large].map((document) => {
    encoded = 0;
    for (const part of document) cache.read(document, part);
    return encoded;
  });
  expect(misses).toEqual([5, 2, 1, 0, 3, 2]);
});
