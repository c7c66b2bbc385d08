import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';

import { searchKv } from '../../../sim/checks/checkers/kv-search.ts';
import { Linearizable } from '../../../sim/checks/checkers/linearizable.ts';
import { NoTimeTravel } from '../../../sim/checks/checkers/no-time-travel.ts';
import { checkRevisions } from '../../../sim/checks/checkers/revision-order.ts';
import type { KvCall, KvOperation, KvOutcome } from '../../../sim/cluster/kv-history.ts';
import { performKvOperation } from '../../../sim/scenario/workloads/kv-operation.ts';
import type { EtcdClient, ResponseHeader } from '../../../src/etcd/client/client.ts';
import { Store } from '../../../src/mvcc/store.ts';
import { noMember, term } from '../../../src/raft/types.ts';
import { applied, put, firstViolation, type Fact } from './checker-facts.ts';

const stepsMax = 100_000;

/**
 * Builds a history from [operation, outcome, call time, return time]. Calls are sequential unless times are
 * given.
 */
function history(...calls: [KvOperation, KvOutcome, number?, number?][]): KvCall[] {
  return calls.map(([operation, outcome, callTime, returnTime], i) => ({
    client: `c${i}`,
    operation,
    outcome,
    callMillis: i,
    callTime: callTime ?? 2 * i,
    returnTime: outcome.type === 'unknown' ? Infinity : (returnTime ?? 2 * i + 1),
  }));
}

const write = (value: string): KvOperation => ({ type: 'put', key: 'k', value });
const read: KvOperation = { type: 'get', key: 'k' };
const cas = (from: string | undefined, to: string): KvOperation => ({ type: 'cas', key: 'k', from, to });
const erase: KvOperation = { type: 'delete', key: 'k' };
const wrote = (at: number): KvOutcome => ({ type: 'put', revision: at });
const got = (value: string | undefined, modRevision: number, at = modRevision): KvOutcome => ({
  type: 'got',
  value,
  modRevision,
  revision: at,
});
const swapped = (succeeded: boolean, at: number): KvOutcome => ({ type: 'cas', succeeded, revision: at });
const unknown: KvOutcome = { type: 'unknown' };

const good: Readonly<Record<string, KvCall[]>> = {
  'writes and reads in turn': history(
    [write('1'), wrote(2)],
    [read, got('1', 2)],
    [write('2'), wrote(3)],
    [read, got('2', 3)],
  ),
  'a read during a write sees the old value': history(
    [write('1'), wrote(2)],
    [write('2'), wrote(3), 10, 20],
    [read, got('1', 2, 2), 11, 12],
  ),
  'a read during a write sees the new value': history(
    [write('1'), wrote(2)],
    [write('2'), wrote(3), 10, 20],
    [read, got('2', 3), 11, 12],
  ),
  'an unknown write took effect later': history(
    [write('1'), wrote(2)],
    [write('2'), unknown],
    [read, got('1', 2)],
    [read, got('2', 3)],
  ),
  'an unknown write never took effect': history(
    [write('1'), wrote(2)],
    [write('2'), unknown],
    [read, got('1', 2)],
    [read, got('1', 2)],
  ),
  'compare and swap': history(
    [cas(undefined, '1'), swapped(true, 2)],
    [cas('0', '9'), swapped(false, 2)],
    [cas('1', '2'), swapped(true, 3)],
    [read, got('2', 3)],
  ),
  delete: history(
    [write('1'), wrote(2)],
    [erase, { type: 'deleted', count: 1, revision: 3 }],
    [read, got(undefined, 0, 3)],
    [erase, { type: 'deleted', count: 0, revision: 3 }],
  ),
};

const bad: Readonly<Record<string, KvCall[]>> = {
  'a stale read': history([write('1'), wrote(2)], [write('2'), wrote(3)], [read, got('1', 2, 2)]),
  'a lost write': history([write('1'), wrote(2)], [read, got(undefined, 0, 2)]),
  'reads that go back': history(
    [write('1'), wrote(2)],
    [write('2'), wrote(3), 10, 30],
    [read, got('2', 3), 11, 12],
    [read, got('1', 2, 2), 13, 14],
  ),
  'a value that was never written': history([write('1'), wrote(2)], [read, got('7', 2)]),
  'two swaps from one value': history(
    [write('1'), wrote(2)],
    [cas('1', '2'), swapped(true, 3), 10, 20],
    [cas('1', '3'), swapped(true, 4), 11, 21],
  ),
  'a delete that found a deleted key': history(
    [write('1'), wrote(2)],
    [erase, { type: 'deleted', count: 1, revision: 3 }],
    [erase, { type: 'deleted', count: 1, revision: 4 }],
  ),
};

/** Returns the outcome of a range request. */
const listed = (
  at: number,
  pairs: [string, string, number][],
  count = pairs.length,
  more = false,
): KvOutcome => ({
  type: 'ranged',
  revision: at,
  pairs: pairs.map(([key, value, modRevision]) => ({ key, value, modRevision })),
  count,
  more,
});
const list = (options: Partial<KvOperation & { type: 'range' }> = {}): KvOperation => ({
  type: 'range',
  key: 'k',
  rangeEnd: 'l',
  ...options,
});
const putOf = (key: string, value: string, lease?: bigint): KvOperation => ({
  type: 'put',
  key,
  value,
  ...(lease === undefined ? {} : { lease }),
});
/** Returns a transaction that moves a value from k1 to k2, if k1 has it. */
const move = (value: string, to: string): KvOperation => ({
  type: 'txn',
  compare: [{ key: 'k1', value }],
  success: [
    { type: 'delete', key: 'k1' },
    { type: 'put', key: 'k2', value: to },
    { type: 'get', key: 'k2' },
  ],
  failure: [{ type: 'get', key: 'k1' }],
});
const moved = (to: string, at: number): KvOutcome => ({
  type: 'txn',
  revision: at,
  succeeded: true,
  results: [{ type: 'deleted', count: 1 }, { type: 'put' }, { type: 'got', value: to, modRevision: at }],
});

const goodOfMany: Readonly<Record<string, KvCall[]>> = {
  'a range and a count': history(
    [putOf('k1', 'a'), wrote(2)],
    [putOf('k2', 'b'), wrote(3)],
    [list({ limit: 1 }), listed(3, [['k1', 'a', 2]], 2, true)],
    [list({ countOnly: true }), listed(3, [], 2)],
  ),
  'a transaction over two keys': history(
    [putOf('k1', 'a'), wrote(2)],
    [move('a', 'b'), moved('b', 3)],
    [list(), listed(3, [['k2', 'b', 3]])],
  ),
  'keys deleted with their lease': history(
    [putOf('k1', 'a', 7n), wrote(2)],
    [putOf('k2', 'b', 7n), wrote(3)],
    [list(), listed(4, [])],
  ),
};

const badOfMany: Readonly<Record<string, KvCall[]>> = {
  'half of a transaction': history(
    [putOf('k1', 'a'), wrote(2)],
    [move('a', 'b'), moved('b', 3)],
    [
      list(),
      listed(3, [
        ['k1', 'a', 2],
        ['k2', 'b', 3],
      ]),
    ],
  ),
  'a range that omits a key': history(
    [putOf('k1', 'a'), wrote(2)],
    [putOf('k2', 'b'), wrote(3)],
    [list(), listed(3, [['k2', 'b', 3]])],
  ),
  'a wrong count': history([putOf('k1', 'a'), wrote(2)], [list({ countOnly: true }), listed(2, [], 2)]),
  'a wrong more flag': history(
    [putOf('k1', 'a'), wrote(2)],
    [list({ limit: 1 }), listed(2, [['k1', 'a', 2]], 1, true)],
  ),
  'half of a lease': history(
    [putOf('k1', 'a', 7n), wrote(2)],
    [putOf('k2', 'b', 7n), wrote(3)],
    [list(), listed(4, [['k2', 'b', 3]])],
  ),
};

describe('linearizability', () => {
  for (const [name, calls] of [...Object.entries(good), ...Object.entries(goodOfMany)]) {
    it(`accepts: ${name}`, () => {
      expect(searchKv(calls, stepsMax)).toBeUndefined();
      // Without the store's history, the revision at which a lease ended is unknown.
      if (!name.includes('lease')) expect(checkRevisions(calls)).toBeUndefined();
    });
  }
  for (const [name, calls] of [...Object.entries(bad), ...Object.entries(badOfMany)]) {
    it(`rejects: ${name}`, () => {
      expect(searchKv(calls, stepsMax)?.message).toContain(`no order of the ${calls.length} calls on k`);
      expect(checkRevisions(calls)?.message).toBeTypeOf('string');
    });
  }

  it('explains a violation found by revision', () => {
    expect(checkRevisions(bad['a stale read']!)?.message).toBe(
      'the get of k by c2 at 2.000 ms has revision 2, although the put of k by c1 at 1.000 ms had returned with revision 3 before it began',
    );
    expect(checkRevisions(bad['a lost write']!)?.message).toBe(
      'the get of k by c1 at 1.000 ms read revision 2, but it returned nothing instead of "1" of revision 2',
    );
    expect(checkRevisions(badOfMany['a range that omits a key']!)?.message).toBe(
      'the range of [k, l) by c2 at 2.000 ms read revision 3, but it counted 1 keys instead of 2',
    );
    const twice = history([write('1'), wrote(2), 0, 9], [write('2'), wrote(2), 1, 8]);
    expect(checkRevisions(twice)?.message).toBe(
      'the put of k by c0 at 0.000 ms and the put of k by c1 at 1.000 ms both created revision 2',
    );
  });

  it('explains a violation found by search with the longest valid order', () => {
    expect(searchKv(bad['a stale read']!, stepsMax)?.message).toBe(
      'no order of the 3 calls on k explains their outcomes: the longest order has 2, ending with ' +
        'the put of k by c0 at 0.000 ms ("1"), then the put of k by c1 at 1.000 ms ("2"); after it k = "2", ' +
        'but the get of k by c2 at 2.000 ms returned "1" and cannot be placed there or earlier',
    );
  });

  it('detects an acknowledged write that is missing from the store history', () => {
    const calls = history([write('1'), wrote(2)]);
    const storeHistory = new Map([[2, [{ key: 'k', value: '0' }]]]);
    expect(checkRevisions(calls, storeHistory)?.message).toBe(
      'the put of k by c0 at 0.000 ms returned revision 2, which has "0" in k instead of "1" in k',
    );
    expect(checkRevisions(calls, new Map())?.message).toContain('changed none of the clients’ keys');
  });

  it('allows stale serializable reads, but requires every read to match its revision', () => {
    const stale: KvOperation = { type: 'get', key: 'k', serializable: true };
    const late = history([write('1'), wrote(2)], [write('2'), wrote(3)], [stale, got('1', 2, 2)]);
    expect(checkRevisions(late)).toBeUndefined();
    expect(searchKv(late, stepsMax)).toBeUndefined();
    const lie = history([write('1'), wrote(2)], [write('2'), wrote(3)], [stale, got('1', 2, 3)]);
    expect(checkRevisions(lie)?.message).toContain('the serializable get of k');
    const past: KvOperation = { type: 'get', key: 'k', revision: 2 };
    const two = history([write('1'), wrote(2)], [write('2'), wrote(3)], [past, got('1', 2, 3)]);
    expect(checkRevisions(two)).toBeUndefined();
    expect(searchKv(two, stepsMax)).toBeUndefined();
    const wrong = history([write('1'), wrote(2)], [write('2'), wrote(3)], [past, got('2', 3, 3)]);
    expect(checkRevisions(wrong)?.message).toContain('at revision 2');
  });

  it('no-time-travel: revisions never decrease on one connection', () => {
    const serializable: KvOperation = { type: 'get', key: 'k', serializable: true };
    const reads = (connection: string, at: number): Fact[] => [
      { type: 'client-call', client: 'c', operation: serializable, node: 'server-1', connection },
      { type: 'client-return', client: 'c', outcome: got('1', 2, at) },
    ];
    expect(
      firstViolation(new NoTimeTravel(), [...reads('1', 5), ...reads('1', 5), ...reads('2', 3)]),
    ).toBeUndefined();
    expect(firstViolation(new NoTimeTravel(), [...reads('1', 5), ...reads('1', 3)])).toBe(
      'the serializable get of k by c through server-1 at 0.000 ms returned revision 3, although the serializable get of k ' +
        'by c through server-1 at 0.000 ms had returned revision 5 on the same connection',
    );
  });

  it('reports no violation if the search reaches its step limit', () => {
    const calls = history(
      ...Array.from({ length: 24 }, (_, i): [KvOperation, KvOutcome, number, number] => [
        write(String(i)),
        wrote(i + 2),
        i,
        1000,
      ]),
      [read, got('no', 1), 2000, 2001],
    );
    expect(searchKv(calls, 1000)).toBeUndefined();
  });

  it('finishes once all returned calls are linearized, regardless of unknown ones', () => {
    const lost = Array.from({ length: 300 }, (_, i): [KvOperation, KvOutcome] => [
      write(`lost ${i}`),
      unknown,
    ]);
    const calls = history(...lost, [write('1'), wrote(2)], [read, got('1', 2)], [read, got('lost 7', 3)]);
    expect(searchKv(calls, 2000)).toBeUndefined();
  });

  it('needs the search, because revisions can be wrong in a consistent way', () => {
    // The store claims that the second write preceded the first, although it began after the first returned.
    const checker = new Linearizable();
    const facts: Fact[] = [
      { type: 'client-call', client: 'c', operation: write('1') },
      { type: 'client-return', client: 'c', outcome: wrote(2) },
      { type: 'client-call', client: 'c', operation: write('2') },
      { type: 'client-return', client: 'c', outcome: wrote(3) },
      { type: 'client-call', client: 'c', operation: read },
      { type: 'client-return', client: 'c', outcome: got('1', 4) },
      applied(2, put('k', '1', 2)),
      applied(3, put('k', '2', 3)),
      applied(4, put('k', '1', 4)),
    ];
    expect(firstViolation(checker, facts)).toContain('no order of the 3 calls');
  });

  it('accepts overlapping calls of all kinds on a real store, and detects any corrupted response', () =>
    fc.assert(
      fc.property(
        fc.array(fc.record({ client: fc.nat(3), sample: fc.nat(1_000_000) }), {
          minLength: 4,
          maxLength: 80,
        }),
        fc.nat(),
        async (schedule, victim) => {
          const calls = await runSchedule(schedule);
          expect(checkRevisions(calls)).toBeUndefined();
          expect(searchKv(calls, stepsMax)).toBeUndefined();
          const read = calls.filter(({ outcome }) => outcome.type === 'got' || outcome.type === 'ranged');
          const changed = read[victim % Math.max(1, read.length)];
          if (changed === undefined) return;
          changed.outcome = corrupted(changed.outcome);
          expect(checkRevisions(calls)?.message).toBeTypeOf('string');
          expect(searchKv(calls, stepsMax)?.message).toBeTypeOf('string');
        },
      ),
      { numRuns: 200 },
    ));
});

function corrupted(outcome: KvOutcome): KvOutcome {
  if (outcome.type === 'got') return { ...outcome, value: 'corrupt' };
  if (outcome.type !== 'ranged') return outcome;
  // Add more keys than exist, because a single extra key could come from a call that never returned.
  return { ...outcome, count: outcome.count + 3 };
}

/** Returns an operation on one of three keys. */
function operationOf(sample: number, value: string): KvOperation {
  const key = `k${sample % 3}`;
  const other = `k${(sample + 1) % 3}`;
  switch (Math.floor(sample / 3) % 8) {
    case 0:
    case 1:
      return { type: 'get', key };
    case 2:
      return { type: 'cas', key, from: undefined, to: value };
    case 3:
      return { type: 'delete', key };
    case 4:
      return list({ limit: sample % 4 });
    case 5:
      return {
        type: 'txn',
        compare: [{ key, value: undefined }],
        success: [
          { type: 'put', key, value },
          { type: 'delete', key: other },
        ],
        failure: [
          { type: 'delete', key },
          { type: 'get', key },
          { type: 'get', key: other },
          { type: 'put', key: other, value },
        ],
      };
    default:
      return { type: 'put', key, value };
  }
}

/**
 * Runs four clients with overlapping calls against a store that executes each at a random time during the
 * call.
 */
async function runSchedule(
  schedule: readonly { readonly client: number; readonly sample: number }[],
): Promise<KvCall[]> {
  const etcd = clientOf(new Store());
  const calls: KvCall[] = [];
  const open = new Map<number, KvCall>();
  let time = 0;
  for (const { client, sample } of schedule) {
    time++;
    const call = open.get(client);
    if (call === undefined) {
      const fresh: KvCall = {
        client: `c${client}`,
        operation: operationOf(sample, `v${time}`),
        callTime: time,
        callMillis: time,
        returnTime: Infinity,
        outcome: unknown,
      };
      calls.push(fresh);
      open.set(client, fresh);
    } else if (call.outcome.type === 'unknown') {
      call.outcome = await performKvOperation(etcd, call.operation);
    } else {
      call.returnTime = time;
      open.delete(client);
    }
  }
  for (const call of open.values()) if (call.outcome.type !== 'unknown') call.returnTime = ++time;
  return calls;
}

/** Wraps a bare MVCC store as an EtcdClient. */
function clientOf(store: Store): EtcdClient {
  const respond = <T>(result: { ok: true; value: T } | { ok: false }): T & { header: ResponseHeader } => {
    if (!result.ok) throw new Error('refused');
    const header = { clusterId: '', memberId: noMember, revision: store.revision, raftTerm: term(1) };
    return { ...result.value, header };
  };
  const calls: Partial<EtcdClient> = {
    range: (request) => Promise.resolve(respond(store.range(request))),
    put: (request) => Promise.resolve(respond(store.put(request))),
    deleteRange: (request) => Promise.resolve(respond(store.deleteRange(request))),
    txn: (request) => Promise.resolve(respond(store.txn(request))),
  };
  return calls as EtcdClient;
}
