import { describe, expect, it } from 'vitest';

import { parseCommand, replay } from './data-driven.ts';

describe('the grammar of data-driven tests', () => {
  it('parses words, single and list options, input lines and line continuations', () => {
    expect(parseCommand(['do 1 a=b \\', 'c=(1, 2,_) d=()', 'one', '', 'two'])).toEqual({
      name: 'do',
      words: ['1'],
      options: new Map([
        ['a', ['b']],
        ['c', ['1', '2', '_']],
        ['d', []],
      ]),
      input: ['one', '', 'two'],
    });
  });

  it('replaces only the recorded output', () => {
    const text = '# why\n\nsay a\n----\nold\nold\n\n# more\nsay b\nwith input\n----\n';
    expect(replay(text, ({ words }) => words)).toBe(
      '# why\n\nsay a\n----\na\n\n# more\nsay b\nwith input\n----\nb\n',
    );
    expect(replay('nothing\n----\n', () => [])).toBe('nothing\n----\nok\n');
  });

  it('uses double separators only around output that has blank lines', () => {
    const framed = 'say\n----\n----\na\n\nb\n----\n----\n\nsay\n----\nc\n';
    let count = 0;
    expect(replay(framed, () => (count++ === 0 ? ['a', '', 'b'] : ['c']))).toBe(framed);
    expect(replay(framed, () => ['c'])).toBe('say\n----\nc\n\nsay\n----\nc\n');
    expect(replay('say\n----\n', () => ['a', '', 'b'])).toBe('say\n----\n----\na\n\nb\n----\n----\n');
  });

  it('rejects a missing separator or an unterminated double separator', () => {
    expect(() => replay('say a\n', () => [])).toThrow('no ---- after say a');
    expect(() => replay('say\n----\n----\na\n', () => [])).toThrow('no ---- twice');
  });
});
