import { describe, expect, it } from 'vitest';

import { compile, environmentOf } from '../../../src/api/cel/cel.ts';
import { declarationOf } from '../../../src/api/cel/declarations.ts';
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
