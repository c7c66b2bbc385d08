import { describe, expect, it } from 'vitest';

import { readRate } from '../../../../sim/checks/availability/client-rate.ts';

const read = (rate, text = '', runMillis = 60_000) => readRate(rate, runMillis, 1000, () => text);
const stepsOf = (...parts) =>
  read(...parts).value.demand.map(({ fromMillis, perSecond }) => [fromMillis, perSecond]);

describe('a rate', () => {
  const file = { file: 'rate.csv' };

  it('counts the rows of each second of a log', () => {
    const log =
      '\uFEFFTIMESTAMP,Tokens\r\n2023-11-16 18:17:03.9799600,1\r\n2023-11-16 18:17:04.03,1\r\n2023-11-16T19:17:06+01:00,1\r\n';
    expect(stepsOf({ ...file, scale: 10 }, log)).toEqual([
      [0, 20],
      [1000, 0],
      [2000, 10],
      [3000, 0],
    ]);
  });

  it('uses a part of a table of rates', () => {
    expect(stepsOf({ ...file, from: '5s', for: '20s' }, 'rps;time\n1;100\n2;110\n3;120\n')).toEqual([
      [0, 1],
      [5000, 2],
      [15_000, 3],
      [20_000, 0],
    ]);
  });

  it.each([
    ['is always 0', 0],
    ['needs an `at`', [{ 'per-second': 1 }, { 'per-second': 2 }]],
    ["begins after the run's `duration`", [{ 'per-second': 1 }, { at: '2m', 'per-second': 2 }]],
    ['expected at most 100000000', 50_000, '', 3_600_000],
    ['expected at most 50000', { ...file, scale: 1e6 }, 'time\n1\n'],
    ['expected a header', file, '1\n2\n'],
    ['row 3: invalid time "noon"', file, 'time\n1\nnoon\n'],
    ['row 2: invalid rate "-1"', file, 'time,rate\n1,-1\n'],
    ['more than a week', file, 'time\n1700000000000\n1700001000000\n'],
    ['longer than the run', file, 'time\n0\n100\n'],
    ['ends after 2s', { ...file, from: '5s' }, 'time\n0\n1\n'],
  ])('is rejected: %s', (error, ...parts) => {
    expect(read(...parts).error).toContain(error);
  });
});
