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
    Number(decideOutcome(severities, gaps, thresholdsOf(flags, 'major')).verdict === 'failed'),
  );

it.each([
  [undefined, [0, 0, 1, 0, 1]],
  ['error', [0, 0, 0, 0, 1]],
  ['warning', [0, 0, 0, 1, 1]],
  ['incomplete', [0, 1, 1, 1, 1]],
])('keeps the released exit codes of --fail-on %s', (failOn, codes) => {
  expect(exitCodes({ failOn })).toEqual(codes);
});

it.each(gapLevels)('with --fail-on-gaps %s, --fail-on warning only adds a failure', (failOnGaps) => {
  expect(exitCodes({ failOnGaps, failOn: 'warning' })).toEqual(exitCodes({ failOnGaps }).with(3, 1));
});
