import { readFileSync } from 'node:fs';

import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';

import { scenarioSchema } from '../../../sim/scenario/scenario-schema.ts';
import { compileOnDemand } from '../../../sim/scenario/scenario-validator.ts';
import { compileSchema } from '../../../sim/scenario/schema-errors.ts';

/** Yields copies of a value in which one part is replaced, removed or has an unknown key. */
function* variantsOf(value) {
  yield* [null, -1, 'x', [], {}];
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) {
    for (const [i, item] of value.entries()) for (const one of variantsOf(item)) yield value.with(i, one);
    return;
  }
  yield { ...value, unknown: 1 };
  for (const key of Object.keys(value)) {
    const { [key]: inner, ...others } = value;
    yield others;
    for (const one of variantsOf(inner)) yield { ...value, [key]: one };
  }
}

describe('a schema that is compiled on demand', () => {
  it('accepts the same scenarios as the whole schema', () => {
    const [onDemand, whole] = [compileOnDemand(scenarioSchema), compileSchema(scenarioSchema)];
    for (const name of ['agent-loss', 'byzantine-switch', 'zone-outage', 'pairs/load-retry-storm']) {
      const scenario = parse(readFileSync(`scenarios/${name}.yaml`, 'utf8'));
      expect(onDemand(scenario)).toBe(true);
      expect([...variantsOf(scenario)].filter((one) => onDemand(one) !== whole(one))).toEqual([]);
    }
  });

  it('compiles only the properties that a value has', () => {
    const isValid = compileOnDemand({ properties: { a: { type: 'string' }, b: { type: 'invalid' } } });
    expect(isValid({ a: 'x' })).toBe(true);
    expect(() => isValid({ b: 1 })).toThrow('type must be');
  });

  it('resolves references within a part that has an identifier', () => {
    const definitions = { count: { type: 'integer' } };
    const part = { $id: 'part', definitions, properties: { count: { $ref: '#/definitions/count' } } };
    const isValid = compileOnDemand({ properties: { part } });
    expect([1, 'x'].map((count) => isValid({ part: { count } }))).toEqual([true, false]);
  });
});
