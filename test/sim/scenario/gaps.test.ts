import { expect, it } from 'vitest';

import { createGap } from '../../../sim/manifests/gap.ts';
import { scenarioThresholds, SweepOutcome, withOutcome } from '../../../sim/runner/run-outcome.ts';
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

const item = (kind, name, tookEffect) => ({ kind, name, line: 1, tookEffect, reason: 'it was late' });
const runOf = (effects, accept) => ({
  verdict: 'passed',
  violations: [],
  ...openGapFields([...itemGaps('s', effects).values()], accept),
});
const accept = ['service api had no effect', 'lost-requests was not exercised'];

it.each([
  [
    'failed',
    'its only client',
    [item('workload', 'service api', false), item('expectation', 'latency', true)],
  ],
  [
    'failed',
    'its only expectation',
    [item('workload', 'kv', true), item('expectation', 'lost-requests', false)],
  ],
  [
    'passed',
    'one of two clients',
    [item('workload', 'service api', false), item('workload', 'service db', true)],
  ],
])('a run has %s after accepting the gap of %s', (verdict, _, effects) => {
  for (const expected of [{ accept }, { complete: false }]) {
    const run = runOf(effects, expected.accept ?? []);
    const report = withOutcome(run, scenarioThresholds({}, { expect: expected }));
    expect([report.verdict, report.accept]).toEqual([verdict, undefined]);
  }
});

it.each([
  ['failed', [false, false]],
  ['passed', [false, true]],
])('a sweep has %s if its client took effect in %j', (verdict, results) => {
  const sweep = new SweepOutcome(scenarioThresholds({}, { expect: { complete: false } }));
  for (const [seed, result] of results.entries())
    sweep.add({ seed, ...runOf([item('workload', 'service api', result)], accept) });
  expect(sweep.result().verdict).toBe(verdict);
});
