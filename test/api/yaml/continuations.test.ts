import { describe, expect, it } from 'vitest';

import { parseManifests } from '../../../src/api/manifests/manifest.ts';

const manifest = (data) => `apiVersion: v1\nkind: Example\nmetadata: {name: a}\ndata:\n${data}\n`;

describe.each(['\n', '\r\n'])('continuation lines that Helm leaves unindented, with %j', (newline) => {
  const parse = (text) => parseManifests(text.replaceAll('\n', newline), 'chart.yaml');

  it.each([
    [
      'a list',
      '  - command: [ "sh",\n    "-c",\n  run ]\n    next: 1',
      [{ command: ['sh', '-c', 'run'], next: 1 }],
    ],
    ['a map', '  a: {b: [1,\n2], # ]\nc: "}"} # end\n  d: 3', { a: { b: [1, 2], c: '}' }, d: 3 }],
    ['a string', '  a: "\n  -Dx=y\n\nz\\\n  !"\n  b: 1', { a: ' -Dx=y\nz!', b: 1 }],
    ['two strings', "  a: 'it''s\nso'\n  b: 'and\nso'", { a: "it's so", b: 'and so' }],
    [
      'a list after a block scalar',
      '  a: |\n    ["x\n    y"]\n  b: [1,\n  2]',
      { a: '["x\ny"]\n', b: [1, 2] },
    ],
    ['a list before a block scalar', '  a: [1,\n  2]\n  b: |\n    "x\n    y"', { a: [1, 2], b: '"x\ny"\n' }],
  ])('are read in %s', (_, yaml, data) => {
    const { value, error } = parse(`${manifest(yaml)}---\n${manifest(yaml)}`);
    expect(error ?? value.map((object) => object.data)).toEqual([data, data]);
  });

  it.each([
    ['"', '  b: "x\n  c: "y"'],
    ['[', '  b: [x\n  c: y'],
  ])('do not hide an unclosed %s further on', (open, yaml) => {
    const { error } = parse(manifest(`  a: [1,\n  2]\n${yaml}`));
    expect(error).toMatch(/^chart\.yaml:[78]: /);
    expect(error).toContain(`unclosed ${open}`);
  });
});
