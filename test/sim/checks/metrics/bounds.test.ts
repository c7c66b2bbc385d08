import { describe, expect, it } from 'vitest';

import { checkBounds, scenarioLimits } from '../../../../sim/checks/metrics/check-bounds.ts';
import { MetricDistributions } from '../../../../sim/checks/metrics/distribution.ts';
import { RunMeters } from '../../../../sim/checks/metrics/run-meters.ts';
import { ObservationBus } from '../../../../sim/cluster/observations.ts';

/** A number sets the time. The run and its clients end at the last one. */
function measure(bounds, facts, { hasEndedEarly = false, kvUntilMillis = Infinity } = {}) {
  let nowMillis = 0;
  const meters = new RunMeters();
  const bus = new ObservationBus(() => nowMillis, meters.observers);
  for (const fact of facts.flat())
    if (typeof fact === 'number') nowMillis = fact;
    else bus.emit({ ...fact });
  const run = { nowMillis, hasEndedEarly };
  const { readings, fields } = meters.measure({ ...run, kvUntilMillis, raft: 'observed', nameOf: String });
  return { ...fields, ...checkBounds(scenarioLimits(bounds, []), readings, run) };
}

/** Returns the message of a violation, or else the outcome. */
function check(bounds, ...facts) {
  const { violations, results } = measure(bounds, facts);
  return violations[0]?.message ?? results[0].outcome;
}

const role = (member, term, name = 'leader') => ({ type: 'role-changed', member, term, role: name });
const stops = (member) => ({ type: 'member-stopped', member });
const call = { type: 'client-call', client: 'c', operation: { type: 'put' } };
const returns = (outcome) => [call, { type: 'client-return', client: 'c', outcome }];
const wrote = returns({ type: 'put', revision: 2 });

describe('store-lists', () => {
  it('limits the lists within ten seconds', () => {
    const lists = { type: 'store-listed', server: 'server-1' };
    expect(check({ 'store-lists': 2 }, lists, lists, 10_001, lists)).toBe('held');
    expect(check({ 'store-lists': 2 }, lists, lists, 9_999, lists)).toBe(
      'API servers listed from the store 3 times within 10 s; the limit is 2',
    );
  });
});

describe('leader-changes', () => {
  it('limits the elections after the first', () => {
    expect(check({ 'leader-changes': 1 }, role('a', 1), role('b', 2))).toBe('held');
    expect(check({ 'leader-changes': 1 }, role('a', 1), role('b', 2), role('a', 3))).toContain(
      'leader change 2',
    );
  });

  it.each([role('a', 1, 'follower'), stops('a')])(
    'counts a leader that is lost without a successor: %j',
    (loss) => {
      expect(check({ 'leader-changes': 0 }, role('a', 1), { ...loss, member: 'b' })).toBe('held');
      expect(check({ 'leader-changes': 0 }, role('a', 1), loss)).toContain('no member succeeded it');
      expect(check({ 'leader-changes': 1 }, role('a', 1), loss, role('b', 2))).toBe('held');
    },
  );

  it('does not hold without any leader', () => {
    expect(check({ 'leader-changes': 0 }, 5000)).toBe('not-exercised');
  });
});

describe('write-gap', () => {
  const bound = { 'write-gap': '1s' };

  it('limits the time between acknowledged writes', () => {
    expect(check(bound, 5000, wrote, 5900, wrote, 6800, wrote)).toBe('held');
    expect(check(bound, 5000, wrote, 6001, wrote)).toContain(
      'no write was acknowledged for 1001 ms, since 5.000 s',
    );
  });

  it('includes a gap that ends with the run', () => {
    expect(check(bound, wrote, call, 1001)).toContain('for 1001 ms');
    expect(check(bound, wrote, call, 900)).toBe('not-exercised');
  });

  it('ignores the writes that change nothing, which a full store still accepts', () => {
    const idle = returns({ type: 'deleted', count: 0, revision: 2 });
    expect(check(bound, wrote, 600, idle, 1200, wrote)).toContain('for 1200 ms');
  });

  it('covers only the time that ran', () => {
    const { metrics } = measure({}, [wrote, 1000, wrote, 2000], {
      hasEndedEarly: true,
      kvUntilMillis: 40_000,
    });
    expect(metrics).toMatchObject({ 'write-gap': 1000, 'write-throughput': 1 });
  });
});

describe('a bound on any metric', () => {
  const failover = [role('a', 1), 1000, stops('a'), 2500, role('b', 2)];

  it('is a maximum, or a minimum if more is better', () => {
    expect(check({ 'failover-time': '1.5s' }, ...failover)).toBe('held');
    expect(check({ 'failover-time': '1.4s' }, ...failover)).toBe('failover-time 1500 ms (at most 1400 ms)');
    expect(check({ 'write-throughput': 2 }, wrote, 1000, wrote)).toBe('held');
    expect(check({ 'write-throughput': 2.5 }, wrote, 1000, wrote)).toBe(
      'write-throughput 2/s (at least 2.5/s)',
    );
  });

  it('does not hold for a metric that was not measured, or in a run that ended early', () => {
    expect(check({ 'failover-time': '1s' }, role('a', 1))).toBe('not-exercised');
    const { results } = measure({ 'failover-time': '2s' }, failover, { hasEndedEarly: true });
    expect(results).toMatchObject([{ outcome: 'not-exercised', reason: 'the run ended early' }]);
  });

  it('marks an election without a winner, and leaves it out of a mean', () => {
    const open = measure({ 'failover-time': '20s' }, [role('a', 1), stops('a'), 17_000]);
    expect(open.cutShort).toEqual(['election-time', 'election-time-max', 'failover-time', 'leaderless-time']);
    expect(open.results).toMatchObject([{ value: 17_000, outcome: 'not-exercised' }]);
    const distributions = new MetricDistributions();
    for (const run of [open, measure({}, failover)]) distributions.add(run);
    expect(distributions.report()['failover-time']).toMatchObject({ runs: 1, cutShort: 1, mean: 1500 });
  });
});
