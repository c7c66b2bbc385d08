import { beforeAll, describe, expect, it } from 'vitest';

import { columnsOf } from '../../../src/api/custom/columns.ts';
import { encodeUtf8 } from '../../../src/base/bytes.ts';
import { Harness } from '../harness.ts';
import type { TestResponse, Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const odds = '/apis/example.com/v1/odds';
const properties = {
  closed: { type: 'object', additionalProperties: { type: 'object', properties: { a: { type: 'string' } } } },
  open: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
};

let h: Harness;
beforeAll(async () => {
  h = await Harness.start();
  const schema = { openAPIV3Schema: { type: 'object', properties } };
  await h.must('POST', definitions, {
    metadata: { name: 'odds.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'odds', kind: 'Odd' },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  });
  await settle();
});

function odd(name: string, content: Json): Json {
  return { apiVersion: 'example.com/v1', kind: 'Odd', metadata: { name }, ...content };
}

describe('a long key above many errors is not repeated for each of them', () => {
  const long = 'a'.repeat(20_000);
  const below = (value: number): Json => ({
    [long]: Object.fromEntries(Array.from({ length: 500 }, (_, index) => [`k${index}`, value])),
  });
  const strictly = '?fieldValidation=Strict';
  const apply = (object: Json, manager: string): Promise<TestResponse> =>
    h.call('PATCH', `${odds}/a?fieldManager=${manager}`, object, {
      headers: { 'content-type': 'application/apply-patch+yaml' },
    });

  it.each<[string, () => Promise<TestResponse>]>([
    [
      'duplicate field',
      () => {
        const raw = encodeUtf8(
          `{"apiVersion": "example.com/v1", "kind": "Odd", "${long}": {${'"a": 1, '.repeat(500)}"a": 1}}`,
        );
        return h.call('POST', odds + strictly, undefined, { raw });
      },
    ],
    ['unknown field', () => h.call('POST', odds + strictly, odd('a', { closed: below(1) }))],
    [
      'unknown field',
      () => {
        const versions = [{ schema: { openAPIV3Schema: { properties: below(1) } } }];
        return h.call('POST', definitions + strictly, { spec: { versions } });
      },
    ],
    ['failed to create typed patch', () => apply(odd('a', { closed: below(1) }), 'first')],
    [
      'failed with 500 conflicts',
      async () => {
        await apply(odd('a', { open: below(1) }), 'first');
        return apply(odd('a', { open: below(2) }), 'second');
      },
    ],
  ])('%s', async (expected, send) => {
    const message = String((await send()).json['message']);
    expect(message.slice(0, 300)).toContain(expected);
    expect(message.length).toBeLessThan(1_100_000);
  });
});

it('responds with compact JSON if indentation would multiply the size', async () => {
  let deep: unknown = Array.from({ length: 50_000 }, () => []);
  for (let level = 0; level < 200; level++) deep = [deep];
  await h.must('POST', odds, odd('deep', { open: { deep } }));
  for (const path of [`${odds}/deep?`, `${odds}?fieldSelector=metadata.name=deep&`]) {
    const { text } = await h.get(path);
    expect((await h.get(`${path}pretty=true`)).text.length).toBe(text.length);
    expect((await h.get(path, { accept: 'application/yaml' })).text.length).toBe(text.length);
  }
});

it('limits the number and the length of Table cells', () => {
  const { cellsOf } = columnsOf(Array.from({ length: 1000 }, () => ({ type: 'string', jsonPath: '.a' })));
  const [, ...cells] = cellsOf({ a: 'a'.repeat(20_000) }, 0);
  expect(cells.map((cell) => String(cell).length)).toEqual(Array.from({ length: 100 }, () => 16_384));
});
