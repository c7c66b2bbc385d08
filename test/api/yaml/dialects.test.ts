import { describe, expect, it } from 'vitest';

import { parseManifests } from '../../../src/api/manifests/manifest.ts';
import { parseYaml } from '../../../src/api/yaml/document.ts';
import { readYaml } from '../../../src/api/yaml/request-body.ts';

describe('requests and manifests', () => {
  // These follow sigs.k8s.io/yaml 1.6.
  it.each([
    [
      '[0400, -0644, 0o17, 0x1F, 0b11, 1_000, 089, 1e3, .5, +1]',
      [256, -420, 15, 31, 3, 1000, 89, 1000, 0.5, 1],
    ],
    [
      '[yes, No, ON, off, y, N, yEs, "yes", !!str no]',
      [true, false, true, false, true, false, 'yEs', 'yes', 'no'],
    ],
    ['[1:30, 2001-01-01, 1.2.3, 1e999, 0x, ~]', ['1:30', '2001-01-01', '1.2.3', '1e999', '0x', null]],
    ['{on: a, 010: b, 1.10: c, 1e7: d}', { true: 'a', 8: 'b', 1.1: 'c', '1e+07': 'd' }],
    ['{a: 0, <<: [{a: 1, b: 1}, {b: 2, c: 2}], c: 3, "<<": 4}', { a: 1, b: 1, c: 3, '<<': 4 }],
    ['a: "x\nz"\nb: [1,\n2]#note', { a: 'x z', b: [1, 2] }],
    ['a: &x\n- &x 1\nb: *x', { a: [1], b: 1 }],
    ['? a\n: - b\n  - c: d\n    e:\n', { a: ['b', { c: 'd', e: null }] }],
    ['- >\n  a\n  b\n\n   c\n- |+\n d\n\n- |1-\n  e\n- f\n\n  g', ['a b\n\n c\n', 'd\n\n', ' e', 'f\ng']],
    ['\ufeff%YAML 1.1\r\n---\r\na: |\r\n  b\r\n---\r\n', { a: 'b\n' }],
    ['__proto__: {a: 1}', JSON.parse('{"__proto__": {"a": 1}}')],
  ])('read %j as Kubernetes does', (text, value) => {
    expect(readYaml(text).value).toEqual({ value, duplicates: [] });
    expect(parseYaml(text, 'kubernetes')).toEqual(value);
  });

  it.each([
    ['a: 1\nb: c: d', 'yaml: line 2: mapping values are not allowed in this context'],
    ['a: [1', "yaml: line 1: did not find expected ',' or ']'"],
    ['a: *b', "yaml: unknown anchor 'b' referenced"],
    ['<<: 1', 'yaml: map merge requires map or sequence of maps as the value'],
    ['a: !!int b', 'yaml: cannot decode !!str `b` as a !!int'],
  ])('reject %j', (text, error) => {
    expect(readYaml(text).error).toBe(error);
    expect(() => parseYaml(text, 'kubernetes')).toThrow(/at line \d$/);
  });
});

it('reads a request with 45,000 keys', () => {
  const text = Array.from({ length: 45_000 }, (_, i) => `k${i}: v\n`).join('');
  expect(Object.keys(readYaml(text).value.value)).toHaveLength(45_000);
});

it('keeps unquoted words in the string fields of a manifest', () => {
  const text = 'apiVersion: v1\nkind: ConfigMap\nmetadata: {name: n}\nimmutable: yes\ndata: {a: yes, b: 1_0}';
  expect(parseManifests(text, 'a.yaml').value).toMatchObject([
    { metadata: { name: 'n' }, immutable: true, data: { a: 'yes', b: '1_0' } },
  ]);
});

it.each([
  ['core', 644],
  ['scenario', 0o644],
])('reads the %s dialect with the words and merges of YAML 1.2', (dialect, mode) => {
  expect(parseYaml('{on: yes, n: 1_0, mode: 0644, <<: {on: 1, a: 2}}', dialect)).toEqual({
    on: 'yes',
    n: '1_0',
    mode,
    a: 2,
  });
});
