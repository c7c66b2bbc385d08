import { describe, expect, it } from 'vitest';

import { Format } from '../../src/migrations/format.ts';

const format = new Format('list format', 4, 2);

describe('Format', () => {
  it.each([2, 3, 4])('accepts version %i', (version) => {
    expect(format.problemWith(version, 'file')).toBeUndefined();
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
    expect(() => format.check(version, 'file')).toThrow(message);
  });
});
