import { expect, it } from 'vitest';

import { decideOutcome, gapLevels, thresholdsOf } from '../../../sim/search/fail-on.ts';

const results = [
  [[], { hasGap: false }],
  [[], { hasGap: true }],
  [[], { hasGap: true, hasMajorGap: true }],
  [['warning'], { hasGap: false }],
  [['error'], { hasGap: false }],
];
const exitCodes = (flags) =>
  results.map(([severities, gaps]) =>
    Number(decideOutcome(severities, gaps, thresholdsOf(flags)).verdict === 'failed'),
  );

it.each([
  [undefined, [0, 1, 1, 0, 1]],
  ['error', [0, 1, 1, 0, 1]],
  ['warning', [0, 1, 1, 1, 1]],
  ['incomplete', [0, 1, 1, 1, 1]],
])('fails for every gap with --fail-on %s', (failOn, codes) => {
  expect(exitCodes({ failOn })).toEqual(codes);
});

it.each(gapLevels)('with --fail-on-gaps %s, --fail-on warning only adds a failure', (failOnGaps) => {
  expect(exitCodes({ failOnGaps, failOn: 'warning' })).toEqual(exitCodes({ failOnGaps }).with(3, 1));
});

it.each(gapLevels)('with --fail-on-gaps %s, a test that only has gaps is incomplete', (failOnGaps) => {
  expect(decideOutcome([], { hasGap: true }, thresholdsOf({ failOnGaps })).outcome).toBe('incomplete');
});
