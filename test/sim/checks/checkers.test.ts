import { describe, expect, it } from 'vitest';

import { encodeUtf8 } from '../../../src/base/bytes.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import { index, memberId, noMember, term, type Entry } from '../../../src/raft/types.ts';
import { DurableBeforeAck } from '../../../sim/checks/checkers/durable-before-ack.ts';
import { ElectionSafety } from '../../../sim/checks/checkers/election-safety.ts';
import { HashKvEqual } from '../../../sim/checks/checkers/hash-kv-equal.ts';
import { LeaderCompleteness } from '../../../sim/checks/checkers/leader-completeness.ts';
import { LogMatching } from '../../../sim/checks/checkers/log-matching.ts';
import { Monotonic } from '../../../sim/checks/checkers/monotonic.ts';
import { NoDoubleBind } from '../../../sim/checks/checkers/no-double-bind.ts';
import { NoHotLoop } from '../../../sim/checks/checkers/no-hot-loop.ts';
import { NoLostAck } from '../../../sim/checks/checkers/no-lost-ack.ts';
import { checkers } from '../../../sim/checks/checkers/registry.ts';
import { StateMachineSafety } from '../../../sim/checks/checkers/state-machine-safety.ts';
import { a, applied, b, put, remove, firstViolation, type Fact } from './checker-facts.ts';

function entry(at: number, inTerm: number, data = ''): Entry {
  return { index: index(at), term: term(inTerm), type: 'normal', data: encodeUtf8(data) };
}

const leads = (member: typeof a, inTerm: number): Fact => ({
  type: 'role-changed',
  member,
  role: 'leader',
  term: term(inTerm),
  leader: noMember,
});
const saves = (member: typeof a, ...entries: Entry[]): Fact => ({ type: 'entries-saved', member, entries });
const applies = (member: typeof a, what: Entry, at: number = what.index): Fact => ({
  type: 'entry-applied',
  member,
  entry: what,
  revision: at,
});
const hashes = (member: typeof a, at: number, hash: string): Fact => ({
  type: 'state-hashed',
  member,
  index: index(at),
  hash,
  revision: at,
});

describe('raft checkers', () => {
  it('election-safety: one leader per term', () => {
    expect(firstViolation(new ElectionSafety(), [leads(a, 1), leads(b, 2), leads(a, 1)])).toBeUndefined();
    expect(firstViolation(new ElectionSafety(), [leads(a, 1), leads(b, 1)])).toBe(
      'term 1 has two leaders: a and b',
    );
  });

  it('log-matching: entries with the same index and term have the same prefix', () => {
    const same = [saves(a, entry(1, 1), entry(2, 1)), saves(b, entry(1, 1)), saves(b, entry(2, 1))];
    expect(firstViolation(new LogMatching(), same)).toBeUndefined();
    expect(
      firstViolation(new LogMatching(), [saves(a, entry(1, 1, 'x')), saves(b, entry(1, 1, 'y'))]),
    ).toContain('differs');
    const conflict = [saves(a, entry(1, 1), entry(2, 2)), saves(b, entry(1, 2)), saves(b, entry(2, 2))];
    expect(firstViolation(new LogMatching(), conflict)).toContain('the preceding entries have terms 1 and 2');
    const overwritten = [
      saves(b, entry(1, 1), entry(2, 1)),
      saves(a, entry(1, 1), entry(2, 2)),
      saves(b, entry(2, 2)),
    ];
    expect(firstViolation(new LogMatching(), overwritten)).toBeUndefined();
  });

  it('state-machine-safety: the same entry and the same result at an index', () => {
    expect(
      firstViolation(new StateMachineSafety(), [applies(a, entry(1, 1)), applies(b, entry(1, 1))]),
    ).toBeUndefined();
    expect(
      firstViolation(new StateMachineSafety(), [applies(a, entry(1, 1)), applies(b, entry(1, 2))]),
    ).toContain('terms 1 and 2');
    const check = (...facts: Fact[]): string | undefined => firstViolation(new StateMachineSafety(), facts);
    expect(check(applies(a, entry(1, 1, 'x')), applies(b, entry(1, 1, 'y')))).toBe(
      'a and b applied different entries of term 1 at index 1',
    );
    expect(check(applies(a, entry(1, 1)), applies(b, entry(1, 1), 2))).toContain(
      'different results, revisions 1 and 2,',
    );
    expect(check(hashes(a, 16, 'x'), hashes(b, 16, 'x'))).toBeUndefined();
    expect(check(hashes(a, 16, 'x'), hashes(b, 16, 'y'))).toBe(
      'a and b have different state after the same 16 entries: x of revision 16 and y of revision 16',
    );
    const snapshot = (hash: string, at = 1): Fact => ({
      type: 'snapshot-installed',
      member: b,
      index: index(1),
      hash,
      revision: at,
    });
    expect(check(applies(a, entry(1, 1)), snapshot('x', 2))).toContain('revision 2, but a was at revision 1');
    expect(check(hashes(a, 1, 'x'), snapshot('y'))).toContain('different state');
  });

  it('state-machine-safety: each incarnation applies entries once and in order', () => {
    const check = (...facts: Fact[]): string | undefined => firstViolation(new StateMachineSafety(), facts);
    const three = [1, 2, 3].map((at) => applies(a, entry(at, 1)));
    const skipped = 'b applied entry 3 directly after entry 1; entries must be applied once, in order';
    expect(check(...three, applies(b, entry(1, 1)), applies(b, entry(3, 1)))).toBe(skipped);
    expect(check(...three, applies(a, entry(3, 1)))).toContain('entry 3 directly after entry 3');
    const metadata = { index: index(0), term: term(0), confState: { voters: [], learners: [] } };
    const restarted: Fact = { type: 'log-opened', member: a, snapshot: metadata, entries: [] };
    expect(check(...three, restarted, applies(a, entry(2, 1)), applies(a, entry(3, 1)))).toBeUndefined();
  });

  it('state-machine-safety: the hash chain identifies the applied entries', () => {
    const chainOf = (...facts: Fact[]): string => {
      const checker = new StateMachineSafety();
      firstViolation(checker, facts);
      return checker.head.chain;
    };
    const one = chainOf(applies(a, entry(1, 1, 'x')), applies(a, entry(2, 1, 'y')));
    expect(
      chainOf(applies(b, entry(1, 1, 'x')), applies(a, entry(1, 1, 'x')), applies(a, entry(2, 1, 'y'))),
    ).toBe(one);
    expect(chainOf(applies(a, entry(1, 1, 'x')), applies(a, entry(2, 1, 'z')))).not.toBe(one);
  });

  it('leader-completeness: a leader has all committed entries', () => {
    const prefix = [saves(a, entry(1, 1), entry(2, 1)), applies(a, entry(1, 1)), saves(b, entry(1, 1))];
    expect(firstViolation(new LeaderCompleteness(), [...prefix, leads(b, 2)])).toBeUndefined();
    expect(
      firstViolation(new LeaderCompleteness(), [...prefix, applies(a, entry(2, 1)), leads(b, 2)]),
    ).toContain('nothing at index 2');
    const metadata = { index: index(2), term: term(1), confState: { voters: [], learners: [] } };
    const installed: Fact = { type: 'snapshot-saved', member: b, metadata };
    expect(
      firstViolation(new LeaderCompleteness(), [...prefix, applies(a, entry(2, 1)), installed, leads(b, 2)]),
    ).toBeUndefined();
    // The member crashed during a write, so its disk has more entries than were observed. They count.
    const opened: Fact = { type: 'log-opened', member: b, snapshot: metadata, entries: [entry(3, 1)] };
    const onDisk = [...prefix, applies(a, entry(2, 1)), applies(a, entry(3, 1)), opened, leads(b, 2)];
    expect(firstViolation(new LeaderCompleteness(), onDisk)).toBeUndefined();
    const truncated = saves(b, entry(1, 2));
    expect(firstViolation(new LeaderCompleteness(), [...prefix, truncated, leads(b, 3)])).toContain(
      'an entry of term 2',
    );
    // A leader that is observed late because of its slow disk need not have the entries of later terms.
    const late = [leads(a, 3), ...prefix, applies(a, entry(2, 1)), leads(b, 2)];
    expect(firstViolation(new LeaderCompleteness(), late)).toBeUndefined();
  });
});

describe('durability', () => {
  const c = memberId('c');
  const confState = { voters: [a, b, c], learners: [] };
  const opened = (member: typeof a): Fact => ({
    type: 'log-opened',
    member,
    snapshot: { index: index(0), term: term(0), confState },
    entries: [],
  });
  const begin = [opened(a), opened(b), opened(c)];
  const check = (...facts: Fact[]): string | undefined =>
    firstViolation(new DurableBeforeAck(), [...begin, ...facts]);
  const acknowledges = (member: typeof a, upTo: number): Fact => ({
    type: 'message-sent',
    member,
    message: {
      type: 'MsgAppResp',
      from: member,
      to: a,
      term: term(1),
      index: index(upTo),
      reject: false,
      rejectHint: index(0),
      logTerm: term(0),
    },
  });
  const votes = (member: typeof a, to: typeof a, inTerm: number): Fact => ({
    type: 'message-sent',
    member,
    message: {
      type: 'MsgVoteResp',
      from: member,
      to,
      term: term(inTerm),
      reject: false,
      commit: index(0),
      commitTerm: term(0),
    },
  });
  const hard = (member: typeof a, inTerm: number, vote: typeof a, commit = 0): Fact => ({
    type: 'hard-state-saved',
    member,
    hardState: { term: term(inTerm), vote, commit: index(commit) },
  });

  it('durable-before-ack: acknowledged entries must be durable', () => {
    expect(check(saves(b, entry(1, 1), entry(2, 1)), acknowledges(b, 2))).toBeUndefined();
    expect(check(saves(b, entry(1, 1)), acknowledges(b, 2))).toBe(
      'b acknowledged entries up to 2 to a, but its durable log ends at 1',
    );
    expect(check(saves(b, entry(1, 1), entry(2, 1)), saves(b, entry(1, 2)), acknowledges(b, 2))).toContain(
      'ends at 1',
    );
  });

  it('durable-before-ack: a vote must be durable before it is granted', () => {
    expect(check(hard(b, 2, a), votes(b, a, 2))).toBeUndefined();
    expect(check(votes(b, a, 2))).toBe('b voted for a in term 2, but its disk has no hard state');
    expect(check(hard(b, 2, c), votes(b, a, 2))).toContain('term 2 with a vote for c');
    expect(check(hard(b, 1, a), votes(b, a, 2))).toContain('term 1 with a vote for a');
  });

  it('durable-before-ack: applied entries must be durable on a majority', () => {
    const two = [saves(a, entry(1, 1)), saves(b, entry(1, 1))];
    expect(check(...two, applies(a, entry(1, 1)))).toBeUndefined();
    expect(check(saves(a, entry(1, 1)), saves(b, entry(1, 2)), applies(a, entry(1, 1)))).toBe(
      'a applied entry 1 of term 1 without a durable majority: of 3 members, only a had it on disk',
    );
    expect(check(...two, applies(c, entry(1, 1)))).toBe(
      'c applied entry 1 of term 1, but its own disk has nothing at that index',
    );
    // After a membership change, a majority of the previous configuration also counts.
    const alone = { voters: [a], learners: [] };
    const change: Entry = { ...entry(2, 1), type: 'conf-change' };
    const left: Fact = { type: 'entry-applied', member: a, entry: change, revision: 1, confState: alone };
    const changing = [...two, applies(a, entry(1, 1)), saves(a, change), saves(b, change), left];
    expect(check(...changing, saves(a, entry(3, 1)), applies(a, entry(3, 1)))).toBeUndefined();
    const thirdAtC = [saves(c, entry(1, 1), change, entry(3, 1)), applies(c, entry(3, 1))];
    expect(check(...changing, ...thirdAtC)).toContain('without a durable majority');
  });

  it('monotonic: a member never goes backwards', () => {
    const forward = (...facts: Fact[]): string | undefined => firstViolation(new Monotonic(), facts);
    expect(forward(hard(a, 2, b, 5), hard(a, 3, b, 5))).toBeUndefined();
    expect(forward(hard(a, 2, b, 5), hard(a, 2, b, 4))).toBe(
      'a went backwards: its durable commit index fell from 5 to 4',
    );
    expect(forward(hard(a, 2, b, 5), hard(a, 1, b, 5))).toContain('its durable term fell from 2 to 1');
    expect(forward(applies(a, entry(1, 1), 7), applies(a, entry(2, 1), 6))).toContain(
      "its store's revision fell from 7 to 6",
    );
    expect(forward(applies(a, entry(2, 1)), applies(a, entry(1, 1)))).toContain(
      'its applied index fell from 2 to 1',
    );
    const wiped: Fact = { ...(opened(a) as Fact & { type: 'log-opened' }) };
    expect(forward(hard(a, 2, b, 5), wiped, hard(a, 1, b, 0))).toBeUndefined();
    const recovered = (applied: number): Fact => ({
      ...wiped,
      snapshot: { ...wiped.snapshot, index: applied },
      hardState: { term: 2, vote: b, commit: 5 },
    });
    expect(forward(recovered(5), hard(a, 2, b, 4))).toBeUndefined();
    expect(forward(recovered(3), hard(a, 2, b, 4))).toContain('commit index fell from 5 to 4');
  });

  it('hash-kv-equal: members with the same compact revision have the same hash', () => {
    const hashed = (member: typeof a, hash: number, compactRevision = -1): Fact => ({
      type: 'kv-hashed',
      member,
      revision: 9,
      compactRevision,
      hash,
    });
    expect(firstViolation(new HashKvEqual(), [hashed(a, 1), hashed(b, 1), hashed(c, 2, 5)])).toBeUndefined();
    expect(firstViolation(new HashKvEqual(), [hashed(a, 1), hashed(b, 2)])).toBe(
      'the histories of a and b differ: at revision 9, never compacted, HashKV is 1 and 2',
    );
  });
});

describe('store checkers', () => {
  it('no-lost-ack: an acknowledged write is in the history', () => {
    const call: Fact = { type: 'client-call', client: 'c', operation: { type: 'put', key: 'k', value: '1' } };
    const ack: Fact = { type: 'client-return', client: 'c', outcome: { type: 'put', revision: 2 } };
    expect(firstViolation(new NoLostAck(), [call, applied(2, put('k', '1', 2)), ack])).toBeUndefined();
    expect(firstViolation(new NoLostAck(), [call, ack])).toContain(
      'was acknowledged at revision 2, but that revision has no "1" in k',
    );
    expect(firstViolation(new NoLostAck(), [call, applied(2, put('k', '0', 2)), ack])).toContain(
      'but that revision has no',
    );
    const forked: Fact = { type: 'revision-applied', member: b, revision: 2, events: [remove('k', 2)] };
    expect(firstViolation(new NoLostAck(), [applied(2, put('k', '1', 2)), forked])).toContain(
      'b has the delete of k',
    );
  });
});

describe('pod checkers', () => {
  const pod = (name: string, change: Partial<Pod> = {}): Pod => ({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: 'default', uid: name, resourceVersion: '1', creationTimestamp: '' },
    spec: { containers: [] },
    ...change,
  });
  const seen = (object: Pod, change: 'ADDED' | 'MODIFIED' | 'DELETED' = 'MODIFIED'): Fact => ({
    type: 'object-changed',
    change,
    object,
    revision: 1,
  });
  const on = (nodeName: string): Partial<Pod> => ({ spec: { containers: [], nodeName } });

  it('no-double-bind: a bound pod never changes its node', () => {
    const stays = [seen(pod('p')), seen(pod('p', on('n1'))), seen(pod('p', on('n1')))];
    expect(firstViolation(new NoDoubleBind(), stays)).toBeUndefined();
    expect(firstViolation(new NoDoubleBind(), [...stays, seen(pod('p', on('n2')))])).toContain(
      'bound to n1 and is now on n2',
    );
    expect(firstViolation(new NoDoubleBind(), [...stays, seen(pod('p'))])).toContain('now on no node');
  });

  it('no-hot-loop: reports a controller that undoes its own work, but not a large scale-up', () => {
    const ofOwner = (name: string): Pod => {
      const owner = { apiVersion: 'v1', kind: 'ReplicationController', name: 'rc', uid: 'rc' };
      return pod(name, { metadata: { ...pod(name).metadata, ownerReferences: [owner] } });
    };
    const names = Array.from({ length: 500 }, (_, i) => `p${i}`);
    const scaleUp = names.flatMap((name) => Array.from({ length: 5 }, () => seen(ofOwner(name))));
    expect(firstViolation(new NoHotLoop(), scaleUp)).toBeUndefined();
    const churn = names.flatMap((name) => [seen(ofOwner(name), 'ADDED'), seen(ofOwner(name), 'DELETED')]);
    expect(firstViolation(new NoHotLoop(), churn)).toMatch(
      /changes in 5000 ms to the Pod objects of ReplicationController rc/,
    );
  });
});

it('each checker is registered under its own name', () => {
  for (const [name, make] of Object.entries(checkers)) expect(make().name).toBe(name);
});
