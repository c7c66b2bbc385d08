import { expect, it } from 'vitest';

import { gapOf } from '../../../sim/scenario/gaps.ts';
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

it.each([
  [
    'a.yaml:3: no part reads env A; state it',
    '/my tests/b.yml:41: no part reads env A; state it',
    'no part reads env A',
  ],
  ['scenario: the dump has no pods', '../x/dump: the dump has no pods', 'the dump has no pods'],
  [
    'Pod web-x7k2p on agent-1 took 1.5 s',
    'Pod web-bq94z on agent-12 took 20 s',
    'Pod web-* on agent-* took * s',
  ],
  [
    'A b (a.yaml:1) reads port 80, because x',
    'A b (c/a.yaml:9) reads port 80, because y',
    'A b reads port 80',
  ],
])('gives %j and %j one name', (first, second, name) => {
  expect([first, second].map((text) => gapOf(text, 'scenario').name)).toEqual([name, name]);
});
