import { beforeAll, expect, it } from 'vitest';

import { Harness } from './harness.ts';
import type { Json } from './harness.ts';
import { settle } from './test-platform.ts';

const odds = '/apis/example.com/v1/odds';
const filled = { type: 'object', default: {}, properties: { a: { type: 'string', default: 'd' } } };
const properties = {
  list: { type: 'array', items: filled },
  map: { type: 'object', additionalProperties: filled },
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

/** What becomes of it, or why it is refused. */
async function outcomeOf(spec: Json): Promise<unknown> {
  const { json } = await h.call('POST', `${odds}?dryRun=All`, { kind: 'Odd', metadata: { name: 'a' }, spec });
  return json['spec'] ?? json['message'];
}

it('gives a null item or map value its default', async () => {
  expect(await outcomeOf({ list: [null], map: { key: null } })).toEqual({
    list: [{ a: 'd' }],
    map: { key: { a: 'd' } },
  });
});

it('holds null to an enum, and to no combination', async () => {
  expect(await outcomeOf({ listed: null })).toContain(
    'spec.listed: Unsupported value: null: supported values: "a", "null"',
  );
  expect(await outcomeOf({ combined: null })).toEqual({ combined: null });
});

it('refuses what additionalProperties forbids', async () => {
  expect(await outcomeOf({ closed: { a: 1 } })).toContain(
    'spec.closed: Invalid value: "a": spec.closed.a in body is a forbidden property',
  );
});
