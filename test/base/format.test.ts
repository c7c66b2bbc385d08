import { describe, expect, it } from 'vitest';

import { Format } from '../../src/base/format.ts';

const format = new Format<string>('list format', 2, [(data) => `${data} 3`, (data) => `${data} 4`]);

describe('Format', () => {
  it('applies the migrations after the version of the data, in order', () => {
    expect(format.version).toBe(4);
    expect([2, 3, 4].map((version) => format.migrate(version, 'file', 'x'))).toEqual(['x 3 4', 'x 4', 'x']);
  });

  it.each([
    [
      5,
      'file has list format version 5, from a newer release of drydock. This release reads up to version 4',
    ],
    [1, 'file has list format version 1. This release reads version 2 and later'],
    [2.5, 'file has no valid list format version'],
    ['3', 'file has no valid list format version'],
  ])('rejects version %j', (version, message) => {
    expect(() => format.migrate(version, 'file', 'x')).toThrow(message);
  });
});
