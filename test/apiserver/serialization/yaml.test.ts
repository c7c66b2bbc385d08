import { expect, it } from 'vitest';

import { readYaml } from '../../../src/api/yaml/request-body.ts';
import { yaml } from '../../../src/apiserver/serialization/yaml.ts';
import { decodeUtf8 } from '../../../src/base/bytes.ts';

it('writes a shared value twice, without an alias', () => {
  const amounts = { cpu: '4' };
  const node = { status: { capacity: amounts, allocatable: amounts } };
  expect(decodeUtf8(yaml.encode(node))).toBe(
    'status:\n  allocatable:\n    cpu: "4"\n  capacity:\n    cpu: "4"\n',
  );
});

it.each([
  ['very many lines', '\n'.repeat(200_001), 'more than 200000 lines and escapes'],
  ['very many aliases', `[&a [${'1, '.repeat(1000)}]${', *a'.repeat(1000)}]`, 'excessive aliasing'],
  ['a long text many times', `[&a ${'a'.repeat(100_000)}${', *a'.repeat(90)}]`, 'excessive aliasing'],
  [
    'a long map merged many times',
    `[&a {a: ${'a'.repeat(100_000)}}${', {<<: *a}'.repeat(90)}]`,
    'excessive aliasing',
  ],
  ['very many values', `[${'1,'.repeat(200_000)}]`, 'more than 120000 keys and values'],
  ['very many large numbers', '- 1e18\n'.repeat(10_001), 'more than 10000 numeric keys'],
  ['very many escapes', `"${'\\n'.repeat(200_001)}"`, 'more than 200000 lines and escapes'],
  ['deep brackets', '['.repeat(100_000), 'exceeded max depth'],
  ['deep lists', '- '.repeat(100_000), 'exceeded max depth'],
  [
    'depth through aliases',
    `- &a ${'['.repeat(200)}${']'.repeat(200)}\n${'- '.repeat(200)}*a`,
    'exceeded max depth',
  ],
  ['an alias within its anchor', '&a [*a]', "anchor 'a'"],
  ['a second document', 'a: 1\n---\nb: 2', 'more than one document'],
  ['a key that is a map', '{{a: 1}: 1}', 'invalid map key'],
])('rejects %s', (_, text, expected) => {
  const read = readYaml(text);
  expect(read.ok ? 'read' : read.error).toContain(expected);
});

it('reads tagged values as their JSON equivalents', () => {
  const read = readYaml('[!!omap [a: 1], !!set {a}, !!binary aGk=, !!timestamp 2001-01-01, {<<: {a: 1}}]');
  expect(read.ok && read.value.value).toEqual([[{ a: 1 }], { a: null }, 'hi', '2001-01-01', { a: 1 }]);
});
