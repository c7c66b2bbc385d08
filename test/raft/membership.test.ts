import { describe, expect, it } from 'vitest';

import { applyToConfState, decodeConfChange, encodeConfChange } from '../../src/raft/conf-change.ts';
import { index, term } from '../../src/raft/types.ts';
import type { ConfChange, ConfState } from '../../src/raft/types.ts';
import { TestMember, TestNetwork, generator, id, ids } from './network.ts';

function bootstrapped(count: number): TestNetwork {
  return TestNetwork.of(count, { bootstrap: true, randomInteger: generator(count) });
}

describe('thesis §4.1: safety of membership changes', () => {
  it("allows one pending change, and none before the leader's first commit", () => {
    const network = bootstrapped(3);
    network.node(1).campaign();
    const change = { type: 'add-learner', member: id(4) } as const;
    network.collect();
    while (network.node(1).role !== 'leader') {
      for (const message of network.inFlight.splice(0)) network.deliver(message);
      if (network.node(1).role !== 'leader') network.collect();
    }
    expect(network.node(1).proposeConfChange(change)).toBe('dropped');
    network.settle();
    expect(network.node(1).proposeConfChange(change)).toBe('accepted');
    expect(network.node(1).proposeConfChange({ type: 'remove', member: id(3) })).toBe('dropped');
    network.settle();
    expect(network.node(1).proposeConfChange({ type: 'remove', member: id(3) })).toBe('accepted');
  });

  it('a new leader accepts no change until it has applied its log, which may contain one', () => {
    const network = bootstrapped(3);
    network.elect(1);
    // Only member 2 receives the change, and then the leader is isolated.
    network.node(1).proposeConfChange({ type: 'add-learner', member: id(4) });
    network.collect();
    for (const message of network.inFlight.splice(0)) if (message.to === id(2)) network.deliver(message);
    network.collect();
    network.inFlight = [];
    network.isolate(1);
    network.node(2).campaign();
    const change = { type: 'add-learner', member: id(5) } as const;
    while (network.node(2).role !== 'leader') {
      network.collect();
      for (const message of network.inFlight.splice(0)) network.deliver(message);
    }
    expect(network.node(2).proposeConfChange(change)).toBe('dropped');
    network.settle();
    expect(network.member(2).confState.learners).toEqual(ids(4));
    expect(network.node(2).proposeConfChange(change)).toBe('accepted');
    network.settle();
    expect(network.member(3).confState.learners).toEqual(ids(4, 5));
  });

  it('a change that was never committed does not block its leader after re-election', () => {
    const network = bootstrapped(3);
    network.elect(1);
    network.isolate(1);
    network.node(1).proposeConfChange({ type: 'add-learner', member: id(4) });
    network.settle();
    network.elect(2);
    network.heal();
    network.tickAll(3);
    network.elect(1);
    expect(network.member(1).confState.learners).toEqual([]);
    expect(network.node(1).proposeConfChange({ type: 'add-learner', member: id(5) })).toBe('accepted');
  });

  it('duplicate changes and changes that the driver rejects do not block the next one', () => {
    const network = bootstrapped(1);
    network.elect(1);
    const add = { type: 'add-learner', member: id(2) } as const;
    for (const change of [add, add, { type: 'add-learner', member: id(3) } as const]) {
      expect(network.node(1).proposeConfChange(change)).toBe('accepted');
      network.settle();
    }
    expect(network.member(1).confState).toEqual({ voters: ids(1), learners: ids(2, 3) });
    network.node(1).proposeConfChange({ type: 'remove', member: id(3) });
    const { node } = network.member(1);
    network.member(1).persist(node.ready());
    node.advance();
    expect(node.ready().committedEntries).toMatchObject([{ type: 'conf-change' }]);
    expect(node.applyConfChange('nothing').learners).toEqual(ids(2, 3));
    node.advance();
    expect(node.proposeConfChange(add)).toBe('accepted');
  });

  it('a member does not campaign while a committed conf change is unapplied', () => {
    const network = bootstrapped(3);
    network.elect(1);
    network.node(1).proposeConfChange({ type: 'remove', member: id(3) });
    network.settle();
    const { storage } = network.member(2);
    const stored = storage.entries(storage.firstIndex(), index(storage.lastIndex() + 1), Infinity);
    if (!stored.ok) throw new Error(stored.error);
    const late = new TestMember(id(2), { voters: ids(1, 2, 3), bootstrap: true });
    late.storage.append(stored.value);
    late.storage.setHardState(storage.initialState().hardState);
    late.restart();
    late.node.campaign();
    expect(late.node.role).toBe('follower');
    late.handleReady();
    expect(late.confState.voters).toEqual(ids(1, 2));
    late.node.campaign();
    expect(late.node.role).toBe('candidate');
  });

  it('removing a voter commits the entries that the smaller quorum has', () => {
    const network = bootstrapped(2);
    network.elect(1);
    network.node(1).proposeConfChange({ type: 'remove', member: id(2) });
    network.member(1).propose('a');
    network.settle();
    network.isolate(2);
    network.member(1).propose('b');
    network.settle();
    expect(network.member(1).applied.at(-1)).toMatch(/ b$/);
  });

  it('applyToConfState is pure and never removes the last voter', () => {
    const one: ConfState = { voters: ids(1), learners: ids(2) };
    expect(applyToConfState(one, { type: 'remove', member: id(1) })).toBe(one);
    expect(applyToConfState(one, { type: 'add-learner', member: id(1) })).toBe(one);
    expect(applyToConfState(one, { type: 'add-voter', member: id(2) })).toEqual({
      voters: ids(1, 2),
      learners: [],
    });
    expect(applyToConfState(one, { type: 'add-learner', member: id(16) }).learners).toEqual(ids(2, 16));
  });

  it('a conf change round-trips through its encoding', () => {
    const change = { type: 'add-voter', member: id(0xab) } as const;
    expect(decodeConfChange(encodeConfChange(change))).toEqual(change);
  });
});

describe('thesis §4.2.1: catching up new servers', () => {
  it('a joining member receives a snapshot and then counts toward the quorum', () => {
    const network = bootstrapped(1);
    network.elect(1);
    network.members.push(new TestMember(id(2)));
    expect(network.node(1).proposeConfChange({ type: 'add-voter', member: id(2) })).toBe('accepted');
    network.settle();
    network.tickAll(3);
    expect(network.member(2).confState).toEqual({ voters: ids(1, 2), learners: [] });
    network.isolate(2);
    network.member(1).propose('a');
    network.settle();
    expect(network.member(1).applied).not.toContain('4/1 a');
    network.heal();
    network.tickAll(3);
    expect(network.member(2).applied).toContain('4/1 a');
  });

  it('a learner receives entries but does not count toward the quorum until it is promoted', () => {
    const network = bootstrapped(1);
    network.elect(1);
    network.members.push(new TestMember(id(2)));
    network.node(1).proposeConfChange({ type: 'add-learner', member: id(2) });
    network.settle();
    network.tickAll(3);
    network.node(2).campaign();
    expect(network.node(2).role).toBe('follower');
    network.isolate(2);
    network.member(1).propose('a');
    network.settle();
    expect(network.member(1).applied).toContain('4/1 a');
    network.heal();
    network.node(1).proposeConfChange({ type: 'add-voter', member: id(2) });
    network.tickAll(3);
    expect(network.member(2).confState).toEqual({ voters: ids(1, 2), learners: [] });
  });

  it('a learner never campaigns, but votes because it may have been promoted without knowing', () => {
    const learner = new TestMember(id(2), { voters: ids(1), learners: ids(2) });
    for (let i = 0; i < 100; i++) learner.node.tick();
    expect(learner.node.role).toBe('follower');
    const request = { type: 'MsgVote', from: id(1), to: id(2), term: term(2), transfer: false } as const;
    learner.node.step({ ...request, index: index(11), logTerm: term(11) });
    expect(learner.handleReady()).toMatchObject([{ type: 'MsgVoteResp', to: id(1), reject: false }]);
  });

  it('a learner does not count toward elections, commits or CheckQuorum', () => {
    const network = TestNetwork.of(2, { voters: ids(1, 2), learners: ids(3), checkQuorum: true });
    network.members.push(new TestMember(id(3), { voters: ids(1, 2), learners: ids(3), checkQuorum: true }));
    network.isolate(2);
    network.node(1).campaign();
    network.settle();
    expect(network.node(1).role).toBe('candidate');
    network.heal();
    network.elect(1);
    network.isolate(2);
    network.member(1).propose('a');
    network.settle();
    expect(network.member(3).log(), 'the learner has the entry').toContain('2/2 a');
    expect(network.node(1).status().commit).toBe(1);
    for (let i = 0; i < 21; i++) {
      network.node(1).tick();
      network.settle();
    }
    expect(network.node(1).role, 'only the learner responds').not.toBe('leader');
  });

  it('a learner that was promoted can be elected', () => {
    const network = bootstrapped(1);
    network.elect(1);
    network.members.push(new TestMember(id(2)));
    for (const type of ['add-learner', 'add-voter'] as const) {
      network.node(1).proposeConfChange({ type, member: id(2) });
      network.settle();
      network.tickAll(3);
    }
    network.elect(2);
    expect(network.node(1).leader).toBe(id(2));
  });
});

describe.each([false, true])('a committed conf change in a vote request, preVote: %s', (preVote) => {
  /** Member 1 commits `change` and restarts. Member 2 has a longer log, but does not know of the commit. */
  function afterCrash(confState: ConfState, change: ConfChange): TestNetwork {
    const network = TestNetwork.of(3, { ...confState, preVote, randomInteger: generator(1) });
    const entry = { index: index(1), term: term(1), type: 'conf-change', data: encodeConfChange(change) };
    for (const member of network.members) {
      member.storage.append([entry]);
      if (member.id === id(2)) member.seed([1]);
      else member.seed([], { term: term(1), commit: index(1) });
    }
    network.isolate(3);
    network.settle();
    return network;
  }
  const promoted = () =>
    afterCrash({ voters: ids(1), learners: ids(2) }, { type: 'add-voter', member: id(2) });

  it('lets a promoted learner with the longest log campaign', () => {
    const network = promoted();
    network.tickAll(100);
    expect(network.node(2).status()).toMatchObject({ role: 'leader', confState: { voters: ids(1, 2) } });
  });

  it('lets a voter with the longest log request the vote of a new voter', () => {
    const network = afterCrash({ voters: ids(2, 3), learners: ids(1) }, { type: 'add-voter', member: id(1) });
    network.tickAll(100);
    expect(network.node(2).status()).toMatchObject({ role: 'leader', confState: { voters: ids(1, 2, 3) } });
  });

  const request = {
    type: preVote ? 'MsgPreVote' : 'MsgVote',
    from: id(1),
    to: id(2),
    term: term(2),
    index: index(1),
    logTerm: term(1),
    transfer: false,
  };

  it('stops a campaign that uses the previous configuration', () => {
    const network = afterCrash({ voters: ids(2, 3), learners: ids(1) }, { type: 'add-voter', member: id(1) });
    network.node(2).campaign();
    network.node(2).step({ ...request, commit: index(1), commitTerm: term(1) });
    expect(network.node(2).status()).toMatchObject({ role: 'follower', commit: 1 });
  });

  it.each([
    ['names no commit index', {}],
    ['names an entry of another term', { commit: index(1), commitTerm: term(2) }],
    ['names an entry beyond the log', { commit: index(3), commitTerm: term(1) }],
  ])('is not committed by a request that %s', (_, committed) => {
    const member = promoted().member(2);
    member.node.step({ ...request, ...committed });
    expect(member.handleReady()).toMatchObject([{ reject: true }]);
    expect(member.node.status().commit).toBe(0);
  });
});

describe('thesis §4.2.2: removing the current leader', () => {
  it('a removed leader steps down when the change is committed, and the others continue', () => {
    const network = bootstrapped(3);
    network.elect(1);
    network.node(1).proposeConfChange({ type: 'remove', member: id(1) });
    network.settle();
    expect(network.node(1).role).toBe('follower');
    network.tickAll(25);
    expect(network.node(1).role).toBe('follower');
    const leader = network.members.find((member) => member.node.role === 'leader');
    expect(leader?.confState).toEqual({ voters: ids(2, 3), learners: [] });
    leader?.propose('a');
    network.settle();
    expect(network.member(2).applied.at(-1)).toMatch(/ a$/);
    expect(network.member(3).applied).toEqual(network.member(2).applied);
  });

  it("a candidate learns of a committed removal from the removed member's vote rejection", () => {
    const network = bootstrapped(2);
    network.elect(1);
    network.node(1).proposeConfChange({ type: 'remove', member: id(1) });
    network.member(1).propose('only member 1 has this');
    // Member 2 receives the removal, but never learns that it is committed.
    const ready = network.node(1).ready();
    network.member(1).persist(ready);
    const [append] = ready.messagesBeforeSync;
    if (append?.type !== 'MsgApp') throw new Error('expected a MsgApp');
    network.node(2).step({ ...append, entries: append.entries.slice(0, 1) });
    network.node(1).advance();
    for (const message of network.member(2).handleReady()) network.node(1).step(message);
    network.member(1).handleReady();
    expect(network.node(1).role).toBe('follower');
    expect(network.node(2).status().commit).toBeLessThan(network.node(1).status().commit);
    network.tickAll(45);
    expect(network.node(2).role).toBe('leader');
    expect(network.member(2).confState.voters).toEqual(ids(2));
  });
});

describe('thesis §4.2.3: disruption by removed servers', () => {
  it('a member that missed its own removal does not disrupt an active leader', () => {
    for (const options of [{ checkQuorum: true }, { preVote: true, checkQuorum: true }]) {
      const network = TestNetwork.of(4, { bootstrap: true, randomInteger: generator(1), ...options });
      network.elect(1);
      network.isolate(4);
      network.node(1).proposeConfChange({ type: 'remove', member: id(4) });
      network.tickAll(2);
      for (let i = 0; i < 60; i++) network.node(4).tick();
      network.heal();
      network.tickAll(60);
      expect(network.node(1).status()).toMatchObject({ role: 'leader', term: 1 });
      network.member(1).propose('a');
      network.settle();
      expect(network.member(3).applied).toEqual(network.member(1).applied);
    }
  });
});
