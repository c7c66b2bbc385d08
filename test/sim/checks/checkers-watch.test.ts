import { describe, expect, it } from 'vitest';

import { WatchGuarantees } from '../../../sim/checks/checkers/watch-guarantees.ts';
import { index } from '../../../src/raft/types.ts';
import { revision, type Event } from '../../../src/mvcc/types.ts';
import { a, applied, put, remove, firstViolation, type Fact } from './checker-facts.ts';

const history = [
  applied(2, put('k', '1', 2)),
  applied(3, put('x', '1', 3)),
  applied(4, again(put('k', '2', 4), 2, put('k', '1', 2)), put('k2', '3', 4)),
  applied(5, { ...remove('k', 5), prevKv: again(put('k', '2', 4), 2).kv }),
];

/** Rewrites an event as an update of a key that was created earlier. */
function again(event: Event, createdAt: number, before?: Event): Event {
  const kv = { ...event.kv, createRevision: revision(createdAt), version: 2 };
  return { ...event, kv, ...(before === undefined ? {} : { prevKv: before.kv }) };
}

const two = again(put('k', '2', 4), 2);
const three = put('k2', '3', 4);

function started(options: Partial<Fact & { type: 'watch-started' }> = {}): Fact {
  return {
    type: 'watch-started',
    watch: 'w',
    range: { key: 'k', rangeEnd: 'l' },
    afterRevision: 1,
    ...options,
  };
}
const got = (at: number, ...events: Event[]): Fact => ({
  type: 'watch-events',
  watch: 'w',
  events,
  revision: at,
});
const progress = (at: number): Fact => ({ type: 'watch-progress', watch: 'w', revision: at });

function check(first: Fact, ...facts: Fact[]): string | undefined {
  return firstViolation(new WatchGuarantees(), [...history, first, ...facts]);
}

describe('watch-guarantees', () => {
  it('accepts every change delivered once, in order and atomically, in any batching', () => {
    expect(
      check(started(), got(2, put('k', '1', 2)), got(4, two, three), got(5, remove('k', 5))),
    ).toBeUndefined();
    expect(check(started(), got(5, put('k', '1', 2), two, three, remove('k', 5)))).toBeUndefined();
    expect(check(started(), got(2, put('k', '1', 2)), progress(3), got(4, two, three))).toBeUndefined();
    expect(check(started({ afterRevision: 4 }), got(5, remove('k', 5)), progress(9))).toBeUndefined();
  });

  it('filter: reports events that the watch did not request', () => {
    const other =
      'watch w delivered the put of x at 3, but it watches k to l; filter: a watch delivers only changes that match its range and filters';
    expect(check(started(), got(2, put('k', '1', 2)), got(3, put('x', '1', 3)))).toBe(other);
    const noDelete = started({ filters: ['no-delete'] });
    expect(check(noDelete, got(4, put('k', '1', 2), two, three), progress(5))).toBeUndefined();
    expect(check(noDelete, got(4, put('k', '1', 2), two, three), got(5, remove('k', 5)))).toContain(
      'no-delete; filter',
    );
    expect(check(started(), got(2, put('k', 'never', 2)))).toBe(
      'watch w delivered the put of k at 2 as "never", but revision 2 contains the put of k at 2 as "1"; filter: a watch delivers only changes that match its range and filters',
    );
    expect(check(started(), got(9, put('k', '9', 9)))).toContain('which no member has applied');
  });

  it('ordered: reports events out of revision order', () => {
    expect(check(started(), got(5, put('k', '1', 2), remove('k', 5), two, three))).toBe(
      'watch w delivered the delete of k at 5, but the put of k at 4 precedes it and was delivered after it; ordered: a watch delivers changes in revision order',
    );
    expect(check(started(), got(4, put('k', '1', 2), three, two))).toContain('ordered');
    expect(check(started(), got(4, put('k', '1', 2), two, three, put('k', '1', 2)))).toContain('unique');
  });

  it('unique: reports a repeated event', () => {
    expect(check(started(), got(2, put('k', '1', 2)), got(2, put('k', '1', 2)))).toBe(
      'watch w delivered the put of k at 2, but it had already delivered all changes up to 2; unique: a watch delivers no change twice',
    );
  });

  it('atomic: reports a partly delivered revision', () => {
    expect(check(started(), got(2, put('k', '1', 2)), got(4, two))).toBe(
      'watch w advanced past revision 2, but the put of k2 at 4 was not delivered; atomic: a watch delivers all changes of a revision in one response',
    );
  });

  it('bookmarkable: reports progress past an undelivered change', () => {
    expect(check(started(), progress(4))).toBe(
      'watch w reported progress to revision 4, but the put of k at 2 was not delivered; bookmarkable: a progress notification follows all changes up to its revision',
    );
    expect(check(started(), got(2, put('k', '1', 2)), progress(3), got(3, put('k', '1', 2)))).toContain(
      'bookmarkable',
    );
  });

  it('resumable: reports a watch that misses its first change', () => {
    expect(check(started(), got(4, two, three))).toBe(
      'watch w advanced past revision 1, but the put of k at 2 was not delivered; resumable: a watch starts with the first change at or after its start revision',
    );
    expect(check(started({ afterRevision: 2 }), got(4, two, three))).toBeUndefined();
  });

  it('reliable: reports a skipped change', () => {
    expect(check(started(), got(2, put('k', '1', 2)), got(5, remove('k', 5)))).toBe(
      'watch w advanced past revision 2, but the put of k at 4 was not delivered; reliable: a watch skips no change',
    );
  });

  it('isCreate: reports an update that is delivered as a creation', () => {
    const first = got(2, put('k', '1', 2));
    expect(check(started(), first, got(4, put('k', '2', 4), three))).toBe(
      'watch w delivered the put of k at 4 as version 1 of a key created at 4, but it is version 2 of one created at 2; isCreate: an event correctly reports whether it created its key',
    );
  });

  it('prevKv: requires the previous value unless it was compacted', () => {
    const withPrevious = started({ prevKv: true });
    const first = got(2, put('k', '1', 2));
    const right = got(4, { ...two, prevKv: put('k', '1', 2).kv }, three);
    expect(check(withPrevious, first, right)).toBeUndefined();
    expect(check(withPrevious, first, got(4, two, three))).toContain(
      'with the previous value nothing, but it was "1" of revision 2; prevKv',
    );
    expect(check(withPrevious, first, got(4, { ...two, prevKv: put('k', '0', 2).kv }, three))).toContain(
      'with the previous value "0" of revision 2',
    );
    const compacted: Fact = {
      type: 'request-applied',
      member: a,
      index: index(9),
      request: { type: 'compact', revision: 4 },
      auth: undefined,
      events: [],
      revision: 5,
    };
    expect(check(withPrevious, first, compacted, got(4, two, three))).toBeUndefined();
  });

  it('reports a response after the watch ended', () => {
    expect(check(started(), { type: 'watch-ended', watch: 'w' }, got(2, put('k', '1', 2)))).toContain(
      'watch w delivered a response after it ended',
    );
  });
});
