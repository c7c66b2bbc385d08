import { expect, it } from 'vitest';

import type { Json } from './harness.ts';
import { causesOf, integer, serving, tried, version } from './odd-kind.ts';

async function faultsOf(schema: Json, value: unknown): Promise<readonly string[]> {
  return causesOf(await tried(await serving(version({ a: schema })), { a: value }));
}

const ofWhole = (sentence: string): string => `<nil>: Invalid value: "": ${sentence}`;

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
])('holds a number of %j to its range', async (schema, value, faults) => {
  expect(await faultsOf(schema, value)).toEqual(faults);
});
