import { describe, expect, it } from 'vitest';

import { compile, environmentOf, jsonOfResult } from '../../../src/api/cel/cel.ts';
import type { Run } from '../../../src/api/cel/cel.ts';
import { declarationOf } from '../../../src/api/cel/declarations.ts';
import { valueOfJson } from '../../../src/api/cel/json-values.ts';
import { compileRegex, regexProblem } from '../../../src/api/cel/regex.ts';
import { dyn } from '../../../src/api/cel/types.ts';

const environment = environmentOf({ x: { type: dyn } });

function compileError(source: string): string {
  const program = compile(source, environment);
  return program.ok ? '' : program.error;
}

describe('compiling', () => {
  it.each([
    ['a syntax tree that grows exponentially', `x.?a${'.optMap(a, a)'.repeat(14)}`],
    ['a type that grows exponentially', `[1]${'.map(a, {a: a})'.repeat(16)}`],
    [
      'a type nested deeply enough to overflow the stack',
      `[1]${`.map(a, ${'['.repeat(100)}a${']'.repeat(100)})`.repeat(150)}`,
    ],
  ])('rejects %s', (_, source) => {
    expect(compileError(source)).toMatch(/^ERROR: <input>:1:1: expression is too complex/);
  });

  it('rejects an expression that is too long', () => {
    expect(compileError(`'${'a'.repeat(100_000)}'`)).toContain('exceeds limit: size: 100002, limit 100000');
  });

  it('accepts expressions that are large but within the limits', () => {
    expect(compileError(`x.?a${'.optMap(a, a)'.repeat(6)}`)).toBe('');
    expect(compileError(`${'['.repeat(200)}${']'.repeat(200)}`)).toBe('');
    expect(compileError(`[${'x == x, '.repeat(3000)}]`)).toBe('');
  });

  it('does not repeat a long expression in each of its errors', () => {
    const lines = compileError(`[${'nope,               '.repeat(1000)}]`).split('\n');
    expect(lines).toHaveLength(101);
    expect(lines.at(-1)).toBe('900 more errors were truncated');
  });

  it('builds the declaration of a very long enum', () => {
    const values = Array.from({ length: 200_000 }, () => 'ab');
    expect(declarationOf({ type: 'string', enum: values }, false)?.maxSize).toBe(2);
  });
});

/** Evaluates with 1% of the usual cost limit, so that the test finishes quickly. */
function run(source: string, x: unknown = null): Run {
  const program = compile(source, environment);
  if (!program.ok) throw new Error(program.error);
  return program.value.run(() => valueOfJson(x), 10_000);
}

describe('an evaluation with a low CEL cost that does a lot of work', () => {
  const doubled = (times: number): string => `[x]${'.map(a, dyn([a, a]))'.repeat(times)}`;
  const text = 'a'.repeat(2000);
  const many = Array.from({ length: 500 }, (_, i) => i);
  it.each<[string, string, unknown]>([
    ['doubles a list', `[[1]]${'.map(a, a + a)'.repeat(18)}`, null],
    ['compares a shared sublist many times', `${doubled(18)} == ${doubled(18)}`, 1],
    ['flattens an exponentially large list', `${doubled(18)}.flatten(99)`, 1],
    ['formats an exponentially large list', `'%s'.format(${doubled(18)})`, 1],
    ['grows a string quadratically', "x.replace('', x)", text],
    ['creates large ranges', '[1, 2].map(i, lists.range(40000))', null],
    ['removes duplicates', 'x.distinct()', many],
    ['computes the size of a string repeatedly', 'lists.range(500).all(i, size(x) > 0)', text],
    ['runs steps that have no cost', `x.all(i, [${'1, '.repeat(2000)}] != [])`, many],
    ['matches a short pattern that compiles to a long program', "x.matches('(a?){1000}b')", text],
    ['rescans the remaining input for each match', "x.findAll('a*b|a')", text],
    ['searches for a long substring', "x.lastIndexOf(x.substring(10000) + 'b')", text.repeat(10)],
    ['parses a long duration', 'duration(x)', '1s'.repeat(50_000)],
    ['folds the case of wide ranges', "'a'.matches(x)", String.raw`(?i)[a-\x{10ffff}b-\x{10ffff}]`],
    ['loads time zones repeatedly', "x.all(i, timestamp(i).getHours('Europe/Paris') > 0)", many],
  ])('is cancelled when it %s', (_, source, x) => {
    const { result, charge } = run(source, x);
    expect(result.ok ? 'ran' : result.error.message).toBe('operation cancelled: actual cost limit exceeded');
    expect(charge).toBe(10_000);
  });

  it('is charged for the work that it did', () => {
    const { cost, charge } = run('lists.range(10000).size()');
    expect([cost, charge]).toEqual([2, 2000]);
  });

  it('fails when its values are nested deeply enough to overflow the stack', () => {
    // Optimized code has small frames, and can compare 15,000 levels.
    const deepen = `.map(a, dyn(${'['.repeat(100)}a${']'.repeat(100)}))`.repeat(130);
    const pairs = `[[x, x]]${`.map(pair, pair${deepen})`.repeat(3)}`;
    const program = compile(`${pairs}.all(pair, pair[0] == pair[1])`, environment);
    expect(program.ok && program.value.run(() => null).result).toMatchObject({
      error: { message: 'evaluation nests too deeply' },
    });
  });

  it('fails to convert an oversized result to JSON', () => {
    const { result } = run(doubled(30), text);
    expect(result.ok && jsonOfResult(result.value)).toMatchObject({ ok: false });
  });
});

describe('long input to ordinary rules', () => {
  it.each<[string, unknown]>([
    ['x.trim() == x', `a${' '.repeat(200_000)}a`],
    ['url(x).getQuery().a.size() == 50000', `/?${'a&'.repeat(50_000)}`],
    ['lists.range(20).all(i, int(x) == 1 || !isSemver(x + ".0.0"))', '1'.repeat(200_000)],
    ['x.transformMap(i, v, v).size() == 10000', Array.from({ length: 10_000 }, () => 1)],
  ])('does not take quadratic time: %s', (source, x) => {
    const program = compile(source, environment);
    expect(program.ok && program.value.run(() => valueOfJson(x)).result).toEqual({ ok: true, value: true });
  });
});

it.each([
  ['many Unicode classes in one character class', `[${String.raw`\pL`.repeat(1000)}]`],
  ['many case-folded ranges', `(?i)[${'B-ÿ'.repeat(12_000)}]`],
  ['many unterminated named classes', `[${'[:'.repeat(6000)}`],
])('rejects a small program that is slow to compile: %s', (_, pattern) => {
  expect(regexProblem(pattern)).toBe('error parsing regexp: expression too large');
});

it('compiles an anchored chain of optional characters followed by a large class', () => {
  const characters = (from: number, length: number): string[] =>
    Array.from({ length }, (_, i) => String.fromCodePoint(from + 2 * i));
  const regex = compileRegex(`^${characters(0x100, 490).join('?')}[${characters(0x1000, 20_000).join('')}]$`);
  expect([regex.test('\u04d2\u1000'), regex.test('a\u04d2\u1000')]).toEqual([true, false]);
  expect(regexProblem('*a')).toBe('error parsing regexp: missing argument to repetition operator: `*`');
});

it('rejects a pattern whose program would be huge without compiling it', () => {
  expect(regexProblem('(?:ab[)]){1000}'.repeat(20))).toBe('error parsing regexp: expression too large');
  expect(regexProblem(`(${'a'.repeat(60)})(?i){1000}`)).toBe('error parsing regexp: expression too large');
  expect(regexProblem(String.raw`^([a-z]{1,63}\.){1,15}\x{1000}[{1000}]$`)).toBeUndefined();
});
