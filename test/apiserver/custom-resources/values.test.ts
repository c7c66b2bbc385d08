import { expect, it } from 'vitest';

import type { Json } from '../harness.ts';
import { causesOf, integer, object, serving, text, dryRunCreate, version } from './odd-kind.ts';

async function errorsOf(schema: Json, value: unknown): Promise<readonly string[]> {
  return causesOf(await dryRunCreate(await serving(version({ a: schema })), { a: value }));
}

const ofWhole = (message: string): string => `<nil>: Invalid value: "": ${message}`;

it.each([
  [{ ...integer, format: 'uint32' }, -1, []],
  [
    { ...integer, format: 'int32', maximum: 2 ** 32 - 1 },
    1,
    [ofWhole('Maximum boundary value must be of type integer with format int32 in spec.a')],
  ],
  [
    { type: 'number', format: 'float' },
    3.5e38,
    [ofWhole('Checked value must be of type number with format float in spec.a')],
  ],
  [
    { 'x-kubernetes-int-or-string': true },
    1e30,
    ['spec.a: Invalid value: "number": spec.a in body must be of type integer,string: "number"'],
  ],
  [
    { ...integer, multipleOf: -2 },
    4,
    ['spec.a: Invalid value: -2: factor MultipleOf declared for spec.a must be positive: -2'],
  ],
])('checks the range of a number with schema %j', async (schema, value, errors) => {
  expect(await errorsOf(schema, value)).toEqual(errors);
});

it.each([
  [{ ...text, maxLength: 1 }, 'ab', ['spec.a: Too long: may not be more than 1 byte']],
  [
    object({ b: text }, { minProperties: 1, required: ['b'] }),
    {},
    [
      'spec.a: Invalid value: 0: spec.a in body should have at least 1 properties',
      'spec.a.b: Required value',
    ],
  ],
  [
    object({ b: integer }, { anyOf: [{ required: ['c'] }, { properties: { b: { minimum: 5 } } }] }),
    { b: 1 },
    [
      ofWhole('"spec.a" must validate at least one schema (anyOf)'),
      'spec.a.b: Invalid value: 1: spec.a.b in body should be greater than or equal to 5',
    ],
  ],
])('returns the same causes as kube-apiserver for %j', async (schema, value, errors) => {
  expect(await errorsOf(schema, value)).toEqual(errors);
});
