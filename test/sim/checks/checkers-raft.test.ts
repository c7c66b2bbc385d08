import { describe, expect, it } from 'vitest';

import { DurableBeforeAck } from '../../../sim/checks/checkers/durable-before-ack.ts';
import { CommitRules } from '../../../sim/checks/checkers/raft/commit-rules.ts';
import { ReadIndexRules } from '../../../sim/checks/checkers/raft/read-index-rules.ts';
import { VoteRules } from '../../../sim/checks/checkers/raft/vote-rules.ts';
import type { Checker } from '../../../sim/cluster/observations.ts';
import { firstViolation, type Fact } from './checker-facts.ts';

const confState = { voters: ['a', 'b', 'c'], learners: ['d'] };
const entry = (index: number, term: number, type = 'normal') => ({
  index,
  term,
  type,
  data: new Uint8Array(),
});
const opens = (member: string, rest = {}) => ({
  type: 'log-opened',
  member,
  snapshot: { index: 0, term: 0, confState },
  entries: [],
  ...rest,
});
const saves = (member: string, ...entries: object[]) => ({ type: 'entries-saved', member, entries });
const syncs = (member: string, term: number, vote = '0') => ({
  type: 'hard-state-saved',
  member,
  hardState: { term, vote, commit: 0 },
});
const sends = (type: string, from: string, to: string, term: number, rest = {}) => ({
  type: 'message-sent',
  member: from,
  message: { type, from, to, term, reject: false, ...rest },
});
const appends = (commit: number, ...entries: object[]) =>
  sends('MsgApp', 'a', 'b', 2, { index: 1, logTerm: 1, entries, commit });
const acknowledges = (from: string, index: number) => sends('MsgAppResp', from, 'a', 2, { index });

function check(checker: Checker, ...facts: object[]): string | undefined {
  return firstViolation(checker, [...['a', 'b', 'c', 'd'].map((one) => opens(one)), ...facts] as Fact[]);
}

describe('durable-before-ack', () => {
  const durable = (...facts: object[]) => check(new DurableBeforeAck(), ...facts);
  const disk = (term: number, vote: string, lastIndex = 0) => ({
    type: 'disk-read',
    member: 'b',
    hardState: { term, vote, commit: 0 },
    lastIndex,
    lastTerm: 0,
  });

  it("requires a candidate's own vote on its disk", () => {
    expect(durable(syncs('a', 2, 'a'), sends('MsgVote', 'a', 'b', 2))).toBeUndefined();
    expect(durable(syncs('a', 1, 'a'), sends('MsgVote', 'a', 'b', 2))).toContain('a voted for a in term 2');
  });

  it('requires the acknowledged entry, not an older one at its index', () => {
    const stale = [saves('b', entry(1, 1), entry(2, 1)), appends(0, entry(2, 2))];
    expect(durable(...stale, saves('b', entry(2, 2)), acknowledges('b', 2))).toBeUndefined();
    expect(durable(...stale, acknowledges('b', 2))).toContain(
      'its disk has an entry of term 1 at that index',
    );
  });

  it('lets only a later term replace a vote', () => {
    expect(durable(syncs('b', 2), syncs('b', 2, 'a'), syncs('b', 3))).toBeUndefined();
    expect(durable(syncs('b', 2, 'a'), syncs('b', 2))).toContain('by term 2 with no vote');
  });

  it('lets only a conflict truncate the log', () => {
    const log = saves('b', entry(1, 1), entry(2, 1), entry(3, 1));
    expect(durable(log, saves('b', entry(2, 2)))).toBeUndefined();
    expect(durable(log, saves('b', entry(2, 1)))).toContain('without a conflict');
  });

  it('requires the state of a snapshot on the disk', () => {
    const compacts = { type: 'log-compacted', member: 'b', index: 9 };
    expect(durable({ ...compacts, durableApplied: 9 })).toBeUndefined();
    expect(durable({ ...compacts, durableApplied: 8 })).toContain('the state on its disk ends at entry 8');
  });

  it('requires the remaining segments to hold the vote and the log', () => {
    const voted = syncs('b', 2, 'a');
    const before = [voted, saves('b', entry(1, 1), entry(2, 1))];
    const removes = { type: 'segments-removed', member: 'b', hardState: voted.hardState, completeIndex: 2 };
    expect(durable(...before, removes)).toBeUndefined();
    expect(durable(...before, { ...removes, completeIndex: 1 })).toContain('lacks entry 2 of 2');
    expect(durable(...before, { ...removes, hardState: undefined })).toContain('its disk has no hard state');
  });

  it('requires a restart to recover what was durable', () => {
    const voted = syncs('b', 2, 'a');
    const { hardState } = voted;
    expect(durable(voted, disk(2, 'a'), opens('b', { hardState }))).toBeUndefined();
    expect(durable(voted, disk(1, 'a'))).toContain('after a restart its disk has term 1');
    expect(durable(voted, disk(2, 'a'), opens('b'))).toContain('started with no hard state');
    expect(durable(voted, disk(2, 'a', 4), opens('b', { hardState }))).toContain('ends with entry 4');
  });
});

describe('vote-rules', () => {
  const votes = (...facts: object[]) => check(new VoteRules(), ...facts);
  const preVote = sends('MsgPreVoteResp', 'b', 'a', 3);
  const request = sends('MsgVote', 'a', 'b', 3, { index: 2, logTerm: 1, transfer: false });
  const grant = (from: string, to = 'a') => sends('MsgVoteResp', from, to, 3);
  const leads = { type: 'role-changed', member: 'a', role: 'leader', term: 3 };

  it('requires a majority of the voters', () => {
    expect(votes(preVote, request, grant('b'), leads)).toBeUndefined();
    expect(votes(preVote, request, grant('d'), leads)).toContain('of 3 voters, only a voted for it');
  });

  it('requires a pre-vote, except for a transfer', () => {
    expect(votes(request)).toContain('without winning a pre-vote');
    expect(votes(sends('MsgVote', 'a', 'b', 3, { transfer: true }))).toBeUndefined();
  });

  it('allows one vote per term, also across a restart', () => {
    expect(votes(grant('b'), opens('b'), grant('b'))).toBeUndefined();
    expect(votes(grant('b'), opens('b'), grant('b', 'c'))).toBe('b voted twice in term 3: for a and for c');
  });

  it('rejects a vote for a longer log with an earlier last term', () => {
    const election = [preVote, request, syncs('b', 3, 'a'), grant('b')];
    expect(votes(saves('b', entry(1, 1)), ...election)).toBeUndefined();
    expect(votes(saves('b', entry(1, 2)), ...election)).toContain('its own ends with entry 1 of term 2');
  });
});

describe('commit-rules', () => {
  const elected = [syncs('a', 2, 'a'), saves('a', entry(1, 1), entry(2, 2)), appends(0, entry(2, 2))];
  const commits = (...facts: object[]) => check(new CommitRules(), ...elected, ...facts);
  const change = (index: number) => entry(index, 2, 'conf-change');

  it('requires a majority of the voters', () => {
    expect(commits(acknowledges('b', 2), appends(2))).toBeUndefined();
    expect(commits(acknowledges('d', 2), appends(2))).toContain('of 3 voters, only a had it on disk');
    expect(commits(acknowledges('b', 3), appends(3))).toContain('of 3 voters, only b had it on disk');
  });

  it('rejects committing an earlier term by counting', () => {
    expect(commits(acknowledges('b', 1), appends(1))).toContain('entry 1 of the earlier term 1');
  });

  it('allows one membership change at a time', () => {
    const first = [acknowledges('b', 2), appends(2, change(3)), appends(2, change(3))];
    expect(
      commits(...first, saves('a', change(3)), acknowledges('b', 3), appends(3, change(4))),
    ).toBeUndefined();
    expect(commits(...first, appends(2, change(4)))).toContain('the one at index 3 was not committed');
  });

  it("allows no membership change before the leader's first commit", () => {
    expect(commits(appends(0, change(3)))).toContain('before it had committed an entry of its own term');
  });
});

describe('read-index-rules', () => {
  const reads = (...facts: object[]) =>
    check(new ReadIndexRules(), saves('a', entry(1, 1), entry(2, 2)), ...facts);
  const request = sends('MsgReadIndex', 'b', 'a', 0, { context: 'r' });
  const confirms = sends('MsgHeartbeatResp', 'c', 'a', 2);
  const responds = (index: number) => sends('MsgReadIndexResp', 'a', 'b', 2, { context: 'r', index });

  it('requires a confirmation after the request', () => {
    expect(reads(request, confirms, responds(2))).toBeUndefined();
    expect(reads(confirms, request, responds(2))).toContain('without confirming its leadership');
  });

  it('requires an index that covers all committed entries', () => {
    expect(reads(appends(3), request, confirms, responds(2))).toContain('entry 3 was committed before');
    expect(reads(request, confirms, responds(1))).toContain(
      'before it had committed an entry of its own term',
    );
  });
});
