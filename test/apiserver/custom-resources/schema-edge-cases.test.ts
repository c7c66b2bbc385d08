import { beforeAll, expect, it } from 'vitest';

import { Harness } from '../harness.ts';
import type { Json } from '../harness.ts';
import { settle } from '../test-platform.ts';

const odds = '/apis/example.com/v1/odds';
const filled = { type: 'object', default: {}, properties: { a: { type: 'string', default: 'd' } } };
const properties = {
  list: { type: 'array', items: filled },
  map: { type: 'object', additionalProperties: filled },
  time: { type: 'string', format: 'duration' },
  twoDays: {
    type: 'string',
    format: 'duration',
    'x-kubernetes-validations': [{ rule: 'self == duration("48h")' }],
  },
  open: { type: 'object', additionalProperties: true, properties: { filled } },
  untyped: { 'x-kubernetes-preserve-unknown-fields': true, properties: { filled } },
  closed: { type: 'object', additionalProperties: false },
  listed: { type: 'string', nullable: true, enum: ['a', null] },
  combined: { type: 'string', nullable: true, anyOf: [{ enum: ['a'] }], not: { maxLength: 3 } },
};

let h: Harness;
beforeAll(async () => {
  h = await Harness.start();
  const version = {
    name: 'v1',
    served: true,
    storage: true,
    schema: { openAPIV3Schema: { type: 'object', properties: { spec: { type: 'object', properties } } } },
  };
  await h.must('POST', '/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'odds.example.com' },
    spec: {
      group: 'example.com',
      scope: 'Cluster',
      names: { plural: 'odds', kind: 'Odd' },
      versions: [version],
    },
  });
  await settle();
});

/** Returns the resulting spec, or the error message. */
async function outcomeOf(spec: Json): Promise<unknown> {
  const { json } = await h.call('POST', `${odds}?dryRun=All`, {
    apiVersion: 'example.com/v1',
    kind: 'Odd',
    metadata: { name: 'a' },
    spec,
  });
  return json['spec'] ?? json['message'];
}

it('gives a null item or map value its default', async () => {
  expect(await outcomeOf({ list: [null], map: { key: null } })).toEqual({
    list: [{ a: 'd' }],
    map: { key: { a: 'd' } },
  });
});

it('checks null against an enum, but not against anyOf or not', async () => {
  expect(await outcomeOf({ listed: null })).toContain(
    'spec.listed: Unsupported value: null: supported values: "a", "null"',
  );
  expect(await outcomeOf({ combined: null })).toEqual({ combined: null });
});

it('rejects what additionalProperties forbids', async () => {
  expect(await outcomeOf({ closed: { a: 1 } })).toContain(
    'spec.closed: Invalid value: "a": spec.closed.a in body is a forbidden property',
  );
});

it('parses durations as kube-apiserver does, also in rules', async () => {
  for (const time of ['0', '1.5d', '-1d', 'P1D', '1 hr', '1y 2d', '1 Weeks', '5 millis'])
    expect(await outcomeOf({ time })).toEqual({ time });
  for (const time of ['1', 'x1dx', '3 fortnights', '1mo', '99999999999999999999d'])
    expect(await outcomeOf({ time })).toContain('must be of type duration');
  for (const twoDays of ['2d', '2 days', '1d24h']) expect(await outcomeOf({ twoDays })).toEqual({ twoDays });
  expect(await outcomeOf({ twoDays: '1w' })).toContain('failed rule');
});

it.each(['open', 'untyped'])(
  'prunes and defaults the known properties of an %s object, and keeps the rest',
  async (name) => {
    expect(await outcomeOf({ [name]: { filled: { stray: 1 }, other: 1 } })).toEqual({
      [name]: { filled: { a: 'd' }, other: 1 },
    });
  },
);

it('accepts a non-object for a schema that has properties but no type', async () => {
  expect(await outcomeOf({ untyped: 5 })).toEqual({ untyped: 5 });
});
