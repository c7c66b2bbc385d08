import { expect, it } from 'vitest';

import { createGap } from '../../../sim/manifests/gap.ts';
import { SweepOutcome } from '../../../sim/runner/run-outcome.ts';
import { acceptances, itemGaps, openGapFields } from '../../../sim/scenario/gaps.ts';

const gap = createGap({ location: 'a.yaml:3', subject: 'cut had no effect', cause: 'no luck; try again' });

it('keeps the location, the cause and the remedy out of an ID', () => {
  expect(gap).toEqual({
    id: 'cut had no effect',
    subject: 'cut had no effect',
    text: 'a.yaml:3: cut had no effect, because no luck; try again',
    remedy: 'try again',
  });
});

it('gives an item the same ID in another file and on another line', () => {
  const idOf = (file, line) =>
    [...itemGaps(file, [{ kind: 'step', name: 'cut', line, reason: `on line ${line}` }]).values()][0].id;
  expect([idOf('a.yaml', 3), idOf('/my tests/b.yml', 41)]).toEqual([gap.id, gap.id]);
});

it.each(['c', 'cut', 'no luck', gap.text])('does not accept a gap by %j, and reports the entry', (entry) => {
  expect(openGapFields([gap], [entry]).gaps).toEqual([gap]);
  expect(acceptances([gap], [entry])).toMatchObject([{ text: expect.stringContaining('matches no gap') }]);
});

it('reports an entry as unused in a sweep only if no seed has its gap', () => {
  const sweep = new SweepOutcome();
  for (const [seed, gaps] of [[], [gap], []].entries())
    sweep.add({ seed, verdict: 'passed', violations: [], differences: acceptances(gaps, [gap.id, 'other']) });
  expect(sweep.result().differences.map(({ text }) => text)).toEqual([
    `seed 1: accepted "${gap.id}": ${gap.text}`,
    expect.stringMatching(/^"other" in `accept` matches no gap/),
  ]);
});
