import { describe, expect, it } from 'vitest';

import { readRate } from '../../../../sim/checks/availability/client-rate.ts';

const read = (rate, text = '', runMillis = 60_000) => readRate(rate, runMillis, 1000, () => text);
const stepsOf = (...parts) =>
  read(...parts).value.demand.map(({ fromMillis, perSecond }) => [fromMillis, perSecond]);

describe('a rate', () => {
  const file = { file: 'rate.csv' };

  it('counts the rows of each second of a log', () => {
    const log =
      'TIMESTAMP,Tokens\r\n2023-11-16 18:17:03.9799600,1\r\n2023-11-16 18:17:04.03,1\r\n2023-11-16T19:17:06+01:00,1\r\n';
    expect(stepsOf({ ...file, column: 'none', scale: 10 }, log)).toEqual([
      [0, 20],
      [1000, 0],
      [2000, 10],
      [3000, 0],
    ]);
  });

  it('comes from the named column, and states its total and its peak', () => {
    const { value } = read({ ...file, column: 'hits' }, 'time,errors,hits\n0,1,20\n10,1,50\n30,1,10\n');
    expect(value.notice).toBe('rate.csv gives 1400 requests in 50 s, with a peak of 50 per second');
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
    ['a title', 'Requests, by minute\nDate,today\n\ntime,rate\n0,1.5\n60,2\n'],
    ['a line that names the delimiter', 'sep=;\ntime;rate\n0;1.5\n60;2\n'],
    ['decimal commas', 'time;rate\n0,0;1,5\n60,0;2\n'],
    ['a line of spaces', 'time,rate\n0,1.5\n  \n60,2\n'],
    ['slashes in dates', 'time\trate\n2024/05/10 12:00\t1.5\n2024/05/10 12:01\t2\n'],
  ])('is read from a table with %s', (_, text) => {
    expect(stepsOf(file, text, 120_000).join(' ')).toBe('0,1.5 60000,2 120000,0');
  });

  it.each([
    ['row 4: invalid time', file, 'time\n\n1\nnoon\n'],
    ['row 3: invalid time "time"', file, 'time\n1\ntime\n2\n'],
    ['row 2 has 3 cells', file, 'time,rate\n0,1,5\n'],
    ['invalid rate "1,200"', file, 'time;rate\n0;1,200\n'],
    ['both commas and points', file, 'time;rate\n0;1,5\n10;1.200\n'],
    ['rate.csv: Quote Not Closed', file, 'time\n"1\n'],
    ['the same time', file, 'time,rate\n0,1\n0,2\n'],
    ['no column is named `rate`', file, 'time,value\n0,500\n10,700\n20,600\n'],
    ['numbers in "hits"', file, 'time,hits\n0,500\n10,700\n30,600\n'],
    ['numbers in "load"', file, 'time,load\n0,1.2K\n7,900 req/s\n'],
    ['numbers in "hits"', file, 'hits\n5\n7\n'],
    ['no column has the times', file, 'rate\n5\n7\n'],
    ['"id", "when" could have the times', file, 'id,when,rate\n1,0,5\n2,30,7\n'],
    ['could each have the rate', file, 'time,rps,qps\n0,5,6\n'],
    ['no column "hit"', { ...file, column: 'hit' }, 'time,hits\n0,5\n'],
    ["a spreadsheet's days", file, 'time,rate\n45422.5,1\n45422.5007,2\n'],
    ['milliseconds since 1970', { ...file, for: '5s' }, 'time\n1700000000000\n1700000060000\n'],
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
