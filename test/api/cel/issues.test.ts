import { describe, expect, it } from 'vitest';

import { ExpressionRules } from '../../../src/api/admission/expressions.ts';
import { compile, environmentOf } from '../../../src/api/cel/cel.ts';
import { declarationOf } from '../../../src/api/cel/declarations.ts';
import { string } from '../../../src/api/cel/types.ts';
import { FieldErrors } from '../../../src/api/validation/field-errors.ts';

const self = declarationOf(
  {
    type: 'object',
    properties: {
      size: { type: 'integer' },
      name: { type: 'string' },
      tags: { type: 'array', items: { type: 'string' } },
      labels: { type: 'object', additionalProperties: { type: 'string' } },
      port: { 'x-kubernetes-int-or-string': true },
      'a-b': { type: 'string' },
      namespace: { type: 'string' },
      var: { type: 'string' },
    },
  },
  false,
)!;

/** Returns the first compile error with its line and column, or '' if there is none. */
function compileError(source: string, isStrict = false): string {
  const program = compile(source, environmentOf({ self }, { isStrict }));
  return program.ok ? '' : program.error.split('\n')[0]!.replace('ERROR: <input>:', '');
}

describe('compile errors', () => {
  it.each([
    ['self.foo == 1', "1:5: undefined field 'foo'"],
    ['other == 1', "1:1: undeclared reference to 'other' (in container '')"],
    ['nope(self)', "1:5: undeclared reference to 'nope' (in container '')"],
    ['self.size == "a"', "1:11: found no matching overload for '_==_' applied to '(int, string)'"],
    ['self.size && true', "1:11: found no matching overload for '_&&_' applied to '(int, bool)'"],
    [
      'self.name.all(x, x)',
      "1:5: expression of type 'string' cannot be range of a comprehension (must be list, map, or dynamic)",
    ],
    ['[1, []]', "1:5: expected type 'int' but found 'list(dyn)'"],
    ['self.size.foo', "1:10: type 'int' does not support field selection"],
    [
      'self.name.startsWith(1)',
      "1:21: found no matching overload for 'startsWith' applied to 'string.(int)'",
    ],
    [
      'self.tags == [1]',
      "1:11: found no matching overload for '_==_' applied to '(list(string), list(int))'",
    ],
    ['[1, "a"]', "1:5: expected type 'int' but found 'string'"],
    ["self.labels['a'] > 1", "1:18: found no matching overload for '_>_' applied to '(string, int)'"],
    [
      'self.size ==',
      "1:13: Syntax error: mismatched input '<EOF>' expecting {'[', '{', '(', '.', '-', '!', 'true', 'false', 'null', NUM_FLOAT, NUM_INT, NUM_UINT, STRING, BYTES, IDENTIFIER}",
    ],
    ['self self', "1:6: Syntax error: extraneous input 'self' expecting <EOF>"],
    ['self.size @ 1', "1:11: Syntax error: token recognition error at: '@'"],
    ['self.tags.all(1, true)', '1:15: argument must be a simple name'],
    ['self.tags.all(i, i, true)', '1:18: duplicate variable name: i'],
    ['self.tags.existsOne(1, true)', "1:20: undeclared reference to 'existsOne' (in container '')"],
    ["rb'a'", "1:3: Syntax error: extraneous input ''a'' expecting <EOF>"],
    ['has(self)', '1:4: invalid argument to has() macro'],
    ["self.name.matches('(')", '1:19: invalid matches argument'],
    ["duration('1 hour') == duration('1h')", '1:10: invalid duration argument'],
    ['self.size ==\n  self.nope', "2:7: undefined field 'nope'"],
  ])('%s', (source, message) => {
    expect(compileError(source)).toBe(message);
  });

  it('accepts dynamically typed fields and escaped field names', () => {
    for (const source of [
      'self.port == 1 || self.port == "a"',
      "self.a__dash__b == ''",
      "self.__namespace__ == ''",
      'self.__var__ == self.var',
    ]) {
      expect(compileError(source)).toBe('');
    }
  });

  it('marks the position of each error', () => {
    const program = compile('self.foo == 1 || self.bar', environmentOf({ self }));
    expect(program.ok ? '' : program.error).toBe(
      [
        "ERROR: <input>:1:5: undefined field 'foo'",
        ' | self.foo == 1 || self.bar',
        ' | ....^',
        "ERROR: <input>:1:22: undefined field 'bar'",
        ' | self.foo == 1 || self.bar',
        ' | .....................^',
      ].join('\n'),
    );
  });
});

it('type-checks the fields of a policy’s namespaceObject', () => {
  const errors = new FieldErrors();
  const rules = new ExpressionRules(false, errors);
  rules.check("namespaceObject.metadata.labels['a']", 'right', [string]);
  rules.check('namespaceObject.metadata.nope', 'wrong', []);
  expect(errors.list.map(({ field }) => field)).toEqual(['wrong']);
});

it('uses the declared kind, apiVersion and metadata only if the schema declares all of them', () => {
  const text = { type: 'string', maxLength: 10 };
  const metadata = { type: 'object', properties: { name: text, generateName: text } };
  const kindSize = (properties: object): number | undefined =>
    declarationOf({ type: 'object', properties }, true)?.fields?.get('kind')?.maxSize;
  expect(kindSize({ kind: text, apiVersion: text, metadata })).toBe(40);
  expect(kindSize({ kind: text, metadata })).toBeGreaterThan(3_000_000);
});

describe('errors that only strict mode reports', () => {
  it.each([
    [
      "'%d'.format([self.name])",
      '1:18: error during formatting: decimal clause can only be used on integers, was given string',
    ],
    [
      "'%s'.format([[url('/a')]])",
      expect.stringMatching(/^1:18: .* string clause .*, was given kubernetes.URL$/),
    ],
    ['[1, self.port]', "1:9: expected type 'int' but found 'dyn'"],
    ["{'a': [self.port], 'b': [1]}", "1:25: expected type 'list(dyn)' but found 'list(int)'"],
    ['[[], [1], ?optional.of([2])]', ''],
    ["'%d %d'.format([1])", '1:15: index 1 out of range'],
    ["'%d'.format([1, 2])", '1:12: too many arguments supplied to string.format (expected 1, got 2)'],
    ["'%5d'.format([1])", '1:13: could not parse formatting clause: unrecognized formatting clause "5"'],
    ["'%'.format([1])", '1:11: unexpected end of string'],
    ["'%% %d %.1f %s'.format([self.port, 1.0, [1, self.port]])", ''],
  ])('%s', (source, expected) => {
    expect([compileError(source, true), compileError(source)]).toEqual([expected, '']);
  });
});

it.each([
  ["int(string('a'))", "type conversion error from 'string' to 'int'"],
  ["object.name.find('(')", 'error parsing regexp: missing closing ): `(`'],
  ["matches('a', '(')", 'error parsing regexp: missing closing ): `(`'],
])('evaluates the constant in %s when a policy is validated', (source, problem) => {
  const errors = new FieldErrors();
  new ExpressionRules(false, errors).check(source, 'a', []);
  expect(errors.list).toMatchObject([
    { type: 'Internal', detail: `program instantiation failed: ${problem}` },
  ]);
});
