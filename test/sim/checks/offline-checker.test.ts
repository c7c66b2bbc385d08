import { describe, expect, it } from 'vitest';

import type { EtcdClient, WatchEvents, WatchRequest } from '../../../src/etcd/client/client.ts';
import { revision, type Event, type LeaseId } from '../../../src/mvcc/types.ts';
import { LeaseRules } from '../../../sim/checks/checkers/lease-rules.ts';
import { MutualExclusion } from '../../../sim/checks/checkers/mutual-exclusion.ts';
import { NoLostAck } from '../../../sim/checks/checkers/no-lost-ack.ts';
import type { Checker, Fact, Observation } from '../../../sim/cluster/observations.ts';
import { OfflineChecker } from '../../../sim/checks/checkers/offline/offline-checker.ts';
import { checkersForRealRun } from '../../../sim/checks/checkers/offline/supported-checkers.ts';
import { HistoryCollector } from '../../../sim/checks/checkers/offline/history-collector.ts';
import { applied, put, remove } from './checker-facts.ts';

const puts = (client: string, value: string): Fact => ({
  type: 'client-call',
  client,
  operation: { type: 'put', key: 'k', value },
});
const acknowledged = (client: string, at: number): Fact => ({
  type: 'client-return',
  client,
  outcome: { type: 'put', revision: at },
});

/** Records the facts at times 1, 2 and so on. */
function recorded(...facts: readonly Fact[]): OfflineChecker {
  let now = 0;
  const checker = new OfflineChecker(() => ++now);
  for (const fact of facts) checker.emit(fact);
  return checker;
}

function seenBy(
  checker: OfflineChecker,
  history: ReadonlyMap<number, readonly Event[]>,
): readonly Observation[] {
  const seen: Observation[] = [];
  const all: Checker = {
    name: 'all',
    observe: (one) => void seen.push(one),
    finish: () => undefined,
  };
  checker.check([all], history);
  return seen;
}

describe('OfflineChecker', () => {
  const history = new Map([
    [3, [put('k', 'b', 3)]],
    [2, [put('k', 'a', 2)]],
    [4, [remove('k', 4)]],
  ]);

  it('replays each revision once, in order, before the responses that contain it', () => {
    const seen = seenBy(
      recorded(puts('x', 'a'), acknowledged('x', 2), puts('y', 'b'), acknowledged('y', 3)),
      history,
    );
    const order = seen.map((one) => (one.type === 'revision-applied' ? one.revision : one.type));
    expect(order).toEqual(['client-call', 2, 'client-return', 'client-call', 3, 'client-return', 4]);
    expect(seen.map(({ atMillis }) => atMillis)).toEqual([1, 2, 2, 3, 4, 4, 4]);
  });

  it('replays a noted revision before later facts', () => {
    const checker = recorded();
    checker.noteRevision(3);
    checker.emit({ type: 'lock-acquired', lock: '/lock/l/', holder: 'h', key: '/lock/l/h', fence: 2 });
    expect(seenBy(checker, history).map(({ type }) => type)).toEqual([
      'revision-applied',
      'revision-applied',
      'lock-acquired',
      'revision-applied',
    ]);
  });

  it('adds the previous value to each change', () => {
    const befores = seenBy(recorded(), history).map((one) =>
      one.type === 'revision-applied' ? one.events[0]!.prevKv?.modRevision : undefined,
    );
    expect(befores).toEqual([undefined, 2, 3]);
  });

  it('reports revisions that could not be read', () => {
    const checker = recorded(puts('x', 'a'), acknowledged('x', 4));
    expect(checker.missing(history)).toBeUndefined();
    expect(checker.missing(new Map([...history].filter(([at]) => at !== 3)))).toBe(3);
    expect(checker.missing(new Map())).toBe(2);
  });

  it('detects an acknowledged write that is not in the history', () => {
    const [found] = recorded(puts('x', 'lost'), acknowledged('x', 3)).check([new NoLostAck()], history);
    expect(found).toMatchObject({ checker: 'no-lost-ack', where: 'x', atMillis: 2 });
  });

  it('ignores facts after it is closed', () => {
    const checker = recorded(puts('x', 'lost'));
    checker.close();
    checker.emit(acknowledged('x', 3));
    checker.noteRevision(4);
    expect(checker.count).toBe(1);
    expect(checker.missing(new Map())).toBeUndefined();
  });

  it('detects two concurrent holders of a lock', () => {
    const lockHistory = new Map([
      [2, [put('/lock/l/a', 'a', 2)]],
      [3, [put('/lock/l/b', 'b', 3)]],
    ]);
    const acquired = (holder: string, fence: number): Fact => ({
      type: 'lock-acquired',
      lock: '/lock/l/',
      holder,
      key: `/lock/l/${holder}`,
      fence,
    });
    const found = recorded(acquired('a', 2), acquired('b', 3)).check([new MutualExclusion()], lockHistory);
    expect(found[0]?.message).toContain('b acquired /lock/l/');
  });
});

describe('checkers for real runs', () => {
  it('include those that need only client-visible facts, and list the others', () => {
    const { checkers: supported, skippedCheckers } = checkersForRealRun([
      'linearizable',
      'log-matching',
      'no-lost-ack',
      'monotonic',
    ]);
    expect(supported.map(({ name }) => name)).toEqual(['linearizable', 'no-lost-ack']);
    expect(skippedCheckers).toEqual(['log-matching', 'monotonic']);
  });

  describe('linearizable with a history that no client has read', () => {
    const lease = 7n as LeaseId;
    const write = (key: string, value: string) => ({ type: 'put', key, value });
    const both = { type: 'txn', compare: [], success: [write('a', '1'), write('b', '2')], failure: [] };
    const erase = { type: 'delete', key: 'a' };
    const [a, b] = [put('a', '1', 2), put('b', '2', 2)];
    const leased = [put('a', '1', 2, lease), put('b', '2', 2, lease)];
    const overwritten = (value: string, version: number, createRevision: number) => ({
      type: 'put',
      kv: { ...put('a', value, 3).kv, version, createRevision },
    });

    function check(operations, revisions, outcome = 'unknown'): string | undefined {
      const facts = operations.flatMap((operation, i) => [
        { type: 'client-call', client: `c${i}`, operation },
        { type: 'client-return', client: `c${i}`, outcome: { type: outcome } },
      ]);
      const history = new Map(revisions.map((events, i) => [i + 2, events]));
      return recorded(...facts).check(checkersForRealRun(['linearizable']).checkers, history)[0]?.message;
    }

    it.each([
      ['a call that has no effect', [both], []],
      ['a whole transaction and a deletion', [both, erase], [[a, b], [remove('a', 3)]]],
      ['the end of a lease', [both], [leased, [remove('a', 3), remove('b', 3)]]],
      ['the next version', [both, write('a', '3')], [[a, b], [overwritten('3', 2, 2)]]],
      ['a key that no client writes', [both], [[put('other', '1', 2)]]],
    ])('accepts %s', (_, operations, revisions) => {
      expect(check(operations, revisions)).toBeUndefined();
    });

    it.each([
      ['half a transaction', [both], [[a]], 'explains the put of a at 2'],
      ['a write that is applied twice', [write('a', '1')], [[a], [overwritten('1', 2, 2)]], 'put of a at 3'],
      ['an invented value', [write('a', '0')], [[a]], 'explains the put of a at 2'],
      ['an unrequested deletion', [both], [[a, b], [remove('a', 3)]], 'explains the delete of a at 3'],
      [
        'a deletion that is applied twice',
        [write('a', '1'), write('a', '3'), erase],
        [[a], [remove('a', 3)], [put('a', '3', 4)], [remove('a', 5)]],
        'explains the delete of a at 5',
      ],
      ['a lease that ends in part', [both], [leased, [remove('a', 3)]], 'explains the delete of a at 3'],
      ['a wrong version', [both, write('a', '3')], [[a, b], [overwritten('3', 1, 2)]], 'instead of 2 and 2'],
      ['a wrong creation', [both, write('a', '3')], [[a, b], [overwritten('3', 2, 3)]], 'instead of 2 and 2'],
    ])('detects %s', (_, operations, revisions, message) => {
      expect(check(operations, revisions)).toContain(message);
    });

    it('detects a write that was rejected but applied', () => {
      expect(check([write('a', '1')], [[a]], 'refused')).toContain('explains the put of a at 2');
    });
  });

  describe('lease-rules without observed expiry', () => {
    const id = 7n as LeaseId;
    const call = (what: 'grant' | 'keep-alive' | 'revoke'): Fact => ({
      type: 'lease-call',
      client: 'c',
      call: what,
      lease: id,
    });
    const returns = (outcome: (Fact & { type: 'lease-return' })['outcome']): Fact => ({
      type: 'lease-return',
      client: 'c',
      outcome,
    });
    const granted = [call('grant'), returns({ type: 'granted', lease: id, ttlSeconds: 6 })] as const;
    const gone = [call('keep-alive'), returns({ type: 'renewed', ttlSeconds: 0 })] as const;
    const renewed = [call('keep-alive'), returns({ type: 'renewed', ttlSeconds: 6 })] as const;

    function check(...facts: readonly (Fact | number)[]): string | undefined {
      const rules = new LeaseRules({ ends: 'reported' });
      let atMillis = 0;
      for (const one of facts) {
        if (typeof one === 'number') atMillis += one;
        else {
          const found = rules.observe({ ...one, atMillis });
          if (found !== undefined) return found.message;
        }
      }
      return rules.finish(atMillis)?.message;
    }

    it('accepts normal lease lifecycles', () => {
      expect(check(...granted, applied(2, put('k', 'v', 2, id)), 1000, ...renewed)).toBeUndefined();
      expect(check(...granted, 7000, ...gone)).toBeUndefined();
      expect(check(...granted, call('revoke'), returns({ type: 'revoked' }), ...gone)).toBeUndefined();
      const dies = [applied(2, put('k', 'v', 2, id)), 7000, ...gone, applied(3, remove('k', 3))];
      expect(check(...granted, ...dies)).toBeUndefined();
    });

    it('detects a lease or a key that outlives an acknowledged revocation', () => {
      const revoked = [call('revoke'), returns({ type: 'revoked' })];
      expect(check(...granted, ...revoked, 10, ...renewed)).toContain('but it had already ended');
      expect(check(...granted, applied(2, put('k', 'v', 2, id)), ...revoked)).toContain('k still exists');
    });

    it('detects an early expiry', () => {
      expect(check(...granted, 3000, ...gone)).toContain('must not expire before 5994 ms');
    });

    it('detects a renewal of an ended lease', () => {
      expect(check(...granted, 7000, ...gone, 10, ...renewed)).toContain('but it had already ended');
    });

    it('detects a key that outlives its lease', () => {
      const facts = [...granted, applied(2, put('k', 'v', 2, id)), 7000, ...gone];
      expect(check(...facts)).toBe('lease 7 was reported gone at 7000 ms, but its key k still exists');
    });
  });
});

describe('HistoryCollector', () => {
  /** Returns a fake member whose watches the test drives. */
  function member() {
    const watches: { readonly request: WatchRequest; readonly events: WatchEvents }[] = [];
    const etcd = {
      watch: (request: WatchRequest, events: WatchEvents) => {
        watches.push({ request, events });
        return { cancel: () => {}, pause: () => {}, resume: () => {}, requestProgress: () => {} };
      },
    } as unknown as EtcdClient;
    return { etcd, watches };
  }

  const now = {
    wallMillis: () => 0,
    monotonicMillis: () => 0,
    sleep: async () => true,
    setTimer: (_delay: number, fire: () => void) => {
      fire();
      return { cancel: () => {} };
    },
  };

  it('merges the revisions of all members, resumes after a compaction and reports mismatches', () => {
    const found: string[] = [];
    const history = new HistoryCollector(now, (message) => found.push(message));
    const [one, other] = [member(), member()];
    history.follow('one', one.etcd);
    history.follow('other', other.etcd);
    expect(one.watches[0]!.request.startRevision).toBe(1);
    one.watches[0]!.events.events([put('k', 'a', 2), put('l', 'a', 2), put('k', 'b', 3)], revision(3));
    one.watches[0]!.events.closed({ compactRevision: revision(6), reason: 'compacted' });
    expect(one.watches[1]!.request.startRevision).toBe(6);
    other.watches[0]!.events.events([put('k', 'a', 2), put('l', 'a', 2)], revision(2));
    other.watches[0]!.events.closed({ reason: 'gone' });
    expect(other.watches[1]!.request.startRevision).toBe(3);
    other.watches[1]!.events.events([put('k', 'b', 3), put('k', 'c', 4)], revision(4));
    expect([...history.revisions.keys()]).toEqual([2, 3, 4]);
    expect(history.revisions.get(2)).toHaveLength(2);
    expect(found).toEqual([]);
    other.watches[1]!.events.events([put('k', 'd', 5)], revision(5));
    one.watches[1]!.events.events([put('other', 'd', 5)], revision(5));
    expect(found).toEqual(['one has the put of other at 5 instead of the put of k at 5 in revision 5']);
  });
});
