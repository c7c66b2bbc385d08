import { expect, it } from 'vitest';

import { endOfLifeWarning } from '../../src/tools/release/node-support.js';

it.each([
  ['26.1.0', '2029-04-30'],
  ['27.0.0', '2030-04-30'],
])('warns about a release with Node.js %s after %s', (version, end) => {
  expect(endOfLifeWarning(version, new Date(end))).toBeUndefined();
  expect(endOfLifeWarning(version, new Date(Date.parse(end) + 86_400_000))).toContain(`ended on ${end}`);
});
