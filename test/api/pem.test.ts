import { expect, it } from 'vitest';

import { pemBlocks } from '../../src/api/formats/pem.ts';

it('finds a block after many unterminated BEGIN lines', () => {
  const text = `${'-----BEGIN A-----\n'.repeat(100_000)}-----BEGIN B-----\nAQ==\n-----END B-----\n`;
  expect(pemBlocks(text)).toEqual([{ type: 'B', hasHeaders: false, bytes: Uint8Array.of(1) }]);
});
