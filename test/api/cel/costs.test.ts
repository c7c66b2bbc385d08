import { describe, expect, it } from 'vitest';

import { compile, environmentOf } from '../../../src/api/cel/cel.ts';
import { declarationOf } from '../../../src/api/cel/declarations.ts';
import type { Declaration } from '../../../src/api/cel/environment.ts';
import { valueOfJson } from '../../../src/api/cel/json-values.ts';
import { bool, int, listOf, mapOf, string, timestamp } from '../../../src/api/cel/types.ts';
import type { Type } from '../../../src/api/cel/types.ts';
import { compileRule } from '../../../src/api/custom/rule.ts';

const list = (element: Declaration, maxSize = 0): Declaration => ({
  type: listOf(element.type),
  element,
  maxSize,
});
const map = (element: Declaration, maxSize = 0, keySize = 0): Declaration => ({
  type: mapOf(string, element.type),
  element,
  key: { type: string, maxSize: keySize },
  maxSize,
});
const text = (maxSize = 0): Declaration => ({ type: string, maxSize });
const plain = (type: Type): Declaration => ({ type });

/** Expected values are cel-go's estimated maximum cost and actual cost for the same expressions. */
describe('costs', () => {
  const a500 = 'a'.repeat(500);
  it.each<[source: string, variables: Record<string, [Declaration, unknown]>, max: number, actual: number]>([
    ["'Hello World!'", {}, 0, 0],
    ['a', { a: [list(plain(int)), [1, 2]] }, 1, 1],
    ["a['key']", { a: [map(text()), { key: 'v' }] }, 2, 2],
    ['a[0]', { a: [list(text()), ['v']] }, 2, 2],
    ['has(a.b)', { a: [map(text()), { b: '' }] }, 1, 1],
    ['has(a.b.c)', { a: [map(map(text())), { b: { c: '' } }] }, 2, 2],
    ['[1, 2, 3]', {}, 10, 10],
    ["{'a': 1, 'b': 2, 'c': 3}", {}, 30, 30],
    ['a.all(x, true)', { a: [list(plain(int), 100), []] }, 302, 2],
    ['a.all(x, x.all(y, true))', { a: [list(list(plain(int), 10), 50), []] }, 1752, 2],
    ['[1, 2, 3].all(x, true)', {}, 20, 20],
    ["a.matches('[0-9]')", { a: [text(500), a500] }, 103, 103],
    ["'123'.matches('[0-9]')", {}, 2, 2],
    ['true || false', {}, 0, 0],
    ['a || a || a || a', { a: [plain(bool), false] }, 4, 4],
    ['1 < 2', {}, 1, 1],
    ['2 in [1, 2, 3]', {}, 13, 13],
    ['1 + 1', {}, 1, 1],
    ['true ? 1 : 2', {}, 0, 0],
    ["size('123')", {}, 1, 1],
    ["'12345678901234567890' == '123456789012345678901234567890'", {}, 2, 2],
    ['bytes(a)', { a: [text(500), a500] }, 51, 51],
    ['bytes(a) == bytes(a)', { a: [text(500), a500] }, 302, 152],
    ['string(1)', {}, 1, 1],
    ['a.contains(b)', { a: [text(500), a500], b: [text(500), a500] }, 2502, 2502],
    ['a.startsWith(b)', { a: [text(), 'idc'], b: [text(500), a500] }, 52, 3],
    ['a.size()', { a: [text(), '500'] }, 2, 2],
    ['a.all(k, a[k].contains(k))', { a: [map(text(10), 5, 10), {}] }, 42, 2],
    ['(a + b).all(x, true)', { a: [list(plain(int), 10), []], b: [list(plain(int), 10), []] }, 64, 4],
    ["'abcdefg'.contains(a + b)", { a: [text(10), 'val1'], b: [text(10), 'val2222222'] }, 6, 6],
    [
      'a == b',
      { a: [plain(timestamp), '2024-01-01T00:00:00Z'], b: [plain(timestamp), '2024-01-01T00:00:00Z'] },
      2,
      3,
    ],
    ['((5 != 6) == (1 == 2)) == ((3 <= 4) == (9 != 9))', {}, 7, 7],
    ['[1, 2, 3, 4, 5].sum()', {}, 15, 15],
    ["'ABCDEFGHIJ abcdefghij'.lowerAscii()", {}, 3, 3],
    ["'abc 123 def 123'.replace('123', '456')", {}, 3, 3],
    ["'abc 123 def 123'.split(' ')", {}, 3, 3],
    ["'abc 123 def 123'.find('123')", {}, 2, 2],
    ["url('https:://kubernetes.io/').getHost()", {}, 4, 4],
  ])('of %s', (source, variables, max, actual) => {
    const declared = Object.fromEntries(Object.entries(variables).map(([name, [one]]) => [name, one]));
    const program = compile(source, environmentOf(declared));
    if (!program.ok) throw new Error(program.error);
    expect(program.value.maxCost).toBe(max);
    const { cost } = program.value.run((name) => valueOfJson(variables[name]![1], variables[name]![0]));
    expect(cost).toBe(actual);
  });

  it('are unbounded for a string of unknown length', () => {
    // The result of string(int) has an unknown length, but the result of format() does not.
    const cost = (source: string): number => {
      const program = compile(source, environmentOf({ a: { type: int } }));
      return program.ok ? program.value.maxCost : Number.NaN;
    };
    expect(cost("'a is ' + string(a) + '!'")).toBe(Infinity);
    expect(cost("'a is %d!'.format([a])")).toBeLessThan(100);
  });
});

/** Expected values come from the validation errors of a real kube-apiserver. */
describe('cost estimates of validation rules', () => {
  const schema = {
    type: 'object',
    properties: {
      s: { type: 'string', maxLength: 50 },
      t: { type: 'string', maxLength: 10 },
      l: { type: 'array', maxItems: 10, items: { type: 'string', maxLength: 25 } },
      port: { 'x-kubernetes-int-or-string': true },
      short: { 'x-kubernetes-int-or-string': true, maxLength: 20 },
    },
  };
  it.each([
    ['type(self.port) == string', 4],
    ["self.short.matches('a')", 11],
    ["self.s.split('/')[0].matches('a')", 44],
    ["self.s.split('/').all(x, x.matches('a'))", 1043],
    ["self.s.split('/', 2).all(x, x.size() > 0)", 55],
    ['(self.l + self.l).all(x, x.contains(x))', 106],
    ['self.l.filter(x, true).all(y, y.contains(y))', 194],
    ["matches(self.s, '^[a-z]+$')", 3],
    ['ip(self.s) == ip(self.t)', 29],
    ['cidr(self.s) == cidr(self.s).masked()', 46],
    ['url(self.s) == url(self.t)', 32],
    ['quantity(self.s) == quantity(self.t)', 29],
    ['semver(self.s) == semver(self.t)', 29],
    ['format.dns1123Label().validate(self.s).hasValue()', 644],
    ["'%s'.format([self.s]) == self.s", 35],
  ])('%s', (rule, cost) => {
    expect(compileRule({ rule }, declarationOf(schema, false)!, schema).program?.maxCost).toBe(cost);
  });
});
