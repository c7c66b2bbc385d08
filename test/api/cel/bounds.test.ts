import { describe, expect, it } from 'vitest';

import { compile, environmentOf, jsonOfResult } from '../../../src/api/cel/cel.ts';
import type { Run } from '../../../src/api/cel/cel.ts';
import { declarationOf } from '../../../src/api/cel/declarations.ts';
import { valueOfJson } from '../../../src/api/cel/json-values.ts';
import { compileRegex, regexProblem } from '../../../src/api/cel/regex.ts';
import { dyn } from '../../../src/api/cel/types.ts';

const environment = environmentOf({ x: { type: dyn } });

function complaint(source: string): string {
  const program = compile(source, environment);
  return program.ok ? '' : program.error;
}

describe('compiling', () => {
  it.each([
    ['a tree that doubles', `x.?a${'.optMap(a, a)'.repeat(14)}`],
    ['a type that doubles', `[1]${'.map(a, {a: a})'.repeat(16)}`],
    [
      'a type that is deeper than the stack',
      `[1]${`.map(a, ${'['.repeat(100)}a${']'.repeat(100)})`.repeat(150)}`,
    ],
  ])('refuses %s', (_, source) => {
    expect(complaint(source)).toMatch(/^ERROR: <input>:1:1: expression is too complex/);
  });

  it('refuses a source that is too long', () => {
    expect(complaint(`'${'a'.repeat(100_000)}'`)).toContain('exceeds limit: size: 100002, limit 100000');
  });

  it('takes what is merely large', () => {
    expect(complaint(`x.?a${'.optMap(a, a)'.repeat(6)}`)).toBe('');
    expect(complaint(`${'['.repeat(200)}${']'.repeat(200)}`)).toBe('');
    expect(complaint(`[${'x == x, '.repeat(3000)}]`)).toBe('');
  });

  it('does not repeat a long source for each of its mistakes', () => {
    const lines = complaint(`[${'nope,               '.repeat(1000)}]`).split('\n');
    expect(lines).toHaveLength(101);
    expect(lines.at(-1)).toBe('900 more errors were truncated');
  });

  it('reads an enum of any length', () => {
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

describe('a run that costs little and does much', () => {
  const doubled = (times: number): string => `[x]${'.map(a, dyn([a, a]))'.repeat(times)}`;
  const text = 'a'.repeat(2000);
  const many = Array.from({ length: 500 }, (_, i) => i);
  it.each<[string, string, unknown]>([
    ['doubles a list', `[[1]]${'.map(a, a + a)'.repeat(18)}`, null],
    ['compares one part many times', `${doubled(18)} == ${doubled(18)}`, 1],
    ['flattens it', `${doubled(18)}.flatten(99)`, 1],
    ['writes it out', `'%s'.format(${doubled(18)})`, 1],
    ['multiplies a text', "x.replace('', x)", text],
    ['makes ranges', '[1, 2].map(i, lists.range(40000))', null],
    ['looks for duplicates', 'x.distinct()', many],
    ['measures a text again and again', 'lists.range(500).all(i, size(x) > 0)', text],
    ['takes steps that are free', `x.all(i, [${'1, '.repeat(2000)}] != [])`, many],
    ['matches a short pattern that is a long program', "x.matches('(a?){1000}b')", text],
    ['reads the rest for each match', "x.findAll('a*b|a')", text],
    ['searches for a long part', "x.lastIndexOf(x.substring(10000) + 'b')", text.repeat(10)],
    ['reads a long duration', 'duration(x)', '1s'.repeat(50_000)],
    ['folds the case of wide ranges', "'a'.matches(x)", String.raw`(?i)[a-\x{10ffff}b-\x{10ffff}]`],
    ['asks for time zones', "x.all(i, timestamp(i).getHours('Europe/Paris') > 0)", many],
  ])('ends when it %s', (_, source, x) => {
    const { result, charge } = run(source, x);
    expect(result.ok ? 'ran' : result.error.message).toBe('operation cancelled: actual cost limit exceeded');
    expect(charge).toBe(10_000);
  });

  it('is charged for what it did', () => {
    const { cost, charge } = run('lists.range(10000).size()');
    expect([cost, charge]).toEqual([2, 2000]);
  });

  it('fails when its values are deeper than the stack', () => {
    const deep = `[x]${`.map(a, dyn(${'['.repeat(100)}a${']'.repeat(100)}))`.repeat(150)}`;
    const program = compile(`${deep} == ${deep}`, environment);
    expect(program.ok && program.value.run(() => null).result).toMatchObject({
      error: { message: 'evaluation nests too deeply' },
    });
  });

  it('is not written out beyond all bounds', () => {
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
  ])('takes no square of its length: %s', (source, x) => {
    const program = compile(source, environment);
    expect(program.ok && program.value.run(() => valueOfJson(x)).result).toEqual({ ok: true, value: true });
  });
});

it.each([
  ['many Unicode classes in one', `[${String.raw`\pL`.repeat(1000)}]`],
  ['many ranges whose case is folded', `(?i)[${'B-ÿ'.repeat(12_000)}]`],
  ['many named classes that never end', `[${'[:'.repeat(6000)}`],
])('refuses a short program that is slow to compile: %s', (_, pattern) => {
  expect(regexProblem(pattern)).toBe('error parsing regexp: expression too large');
});

it('compiles an anchored chain of choices before a large class', () => {
  const characters = (from: number, length: number): string[] =>
    Array.from({ length }, (_, i) => String.fromCodePoint(from + 2 * i));
  const regex = compileRegex(`^${characters(0x100, 490).join('?')}[${characters(0x1000, 20_000).join('')}]$`);
  expect([regex.test('\u04d2\u1000'), regex.test('a\u04d2\u1000')]).toEqual([true, false]);
  expect(regexProblem('*a')).toBe('error parsing regexp: missing argument to repetition operator: `*`');
});

it('refuses a pattern whose program would be huge, before it is compiled', () => {
  expect(regexProblem('(?:ab[)]){1000}'.repeat(20))).toBe('error parsing regexp: expression too large');
  expect(regexProblem(`(${'a'.repeat(60)})(?i){1000}`)).toBe('error parsing regexp: expression too large');
  expect(regexProblem(String.raw`^([a-z]{1,63}\.){1,15}\x{1000}[{1000}]$`)).toBeUndefined();
});
