import { expect, it } from 'vitest';

import { byteStringOf } from '../../src/base/protobuf.ts';

it('decodes one code unit per byte, for every length across several parts', () => {
  const bytes = Buffer.from(Array.from({ length: 400 }, (_, i) => i * 167));
  for (let end = 3; end <= bytes.length; end++)
    expect(byteStringOf(bytes, 3, end)).toBe(bytes.toString('latin1', 3, end));
});
