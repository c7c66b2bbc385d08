import { expect, it } from 'vitest';

import { Score } from '../../bench/mutants/blind/score.ts';

const failingWith =
  (...needed: string[]) =>
  async (bugs: readonly string[]) => ({
    reached: bugs,
    failure: needed.every((name) => bugs.includes(name)) ? 'lost write' : undefined,
  });

it('credits only the bug that causes the failure, and turns it off', async () => {
  const score = new Score(['a', 'b']);
  expect(await score.test(failingWith('b'))).toBe('found b: lost write');
  expect(await score.test(failingWith('b'))).toBeUndefined();
  expect([...score.remaining]).toEqual([['a', 2]]);
});

it.each([
  [[], 'fails without a planted bug: lost write'],
  [['a', 'b'], 'not attributed to one of a, b: lost write'],
])('credits no bug for a failure that needs %j', async (needed, result) => {
  const score = new Score(['a', 'b']);
  expect(await score.test(failingWith(...needed))).toBe(result);
  expect(score.remaining.size).toBe(2);
});

it('repeats a seed without bugs before it blames the product', async () => {
  const result = await new Score(['a']).test(async (bugs) => ({
    ...(await failingWith('a')(bugs)),
    reached: [],
  }));
  expect(result).toBe('passes when repeated, and no bug took effect: lost write');
});

it('turns off a bug that makes runs endless, so that it takes less than a tenth of the budget', async () => {
  let [now, lost] = [0, 0];
  const score = new Score(['endless', 'other'], () => now);
  const run = async (bugs) => {
    const isStopped = bugs.includes('endless');
    now += isStopped ? 20 : 1;
    lost += isStopped ? 20 : 0;
    return { isStopped, reached: bugs, failure: undefined };
  };
  for (let seed = 0; seed < 603; seed++) await score.test(run);
  expect([lost, now]).toEqual([60, 660]);
  expect(score.remaining.get('endless')).toBe(0);
});

it.each([
  ['credits a bug', (bugs) => bugs.includes('a'), 'found a in continuation 2: lost write'],
  ['credits no bug if it also fails without any', () => true, 'not attributed to one of a, b: lost write'],
])('a continuation with other timing %s', async (_, fails, result) => {
  const run = async (bugs, continuation) => ({
    reached: bugs,
    failure: bugs.length === 2 || (continuation === 2 && fails(bugs)) ? 'lost write' : undefined,
  });
  expect(await new Score(['a', 'b']).test(run)).toBe(result);
});
