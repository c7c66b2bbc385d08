import { expect, it } from 'vitest';

import { columnsOf } from '../../src/api/custom/columns.ts';

it.each([
  ['string', { z: '<', a: 1 }, String.raw`{"a":1,"z":"\u003c"}`],
  ['string', null, '<no value>'],
  ['integer', null, null],
  ['date', '', '<unknown>'],
])('renders a %s column with value %j as %s', (type, value, cell) => {
  const { cellsOf } = columnsOf([{ name: 'A', type, jsonPath: '.value' }]);
  expect(cellsOf({ value }, 0)[1]).toBe(cell);
});
