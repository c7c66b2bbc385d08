import { describe, expect, it } from 'vitest';

import { index, term } from '../../src/raft/types.ts';
import { TestMember, TestNetwork, id, ids } from './network.ts';

/** Returns a cluster whose leader is transferring leadership to the isolated member 3. */
function transferring(): TestNetwork {
  const network = TestNetwork.of(3);
  network.elect(1);
  network.isolate(3);
  network.node(1).transferLeader(id(3));
  network.settle();
  return network;
}

describe('thesis §3.10: leadership transfer', () => {
  it('transfers immediately to an up-to-date member, bypassing pre-vote and leader stickiness', () => {
    const network = TestNetwork.of(3, { preVote: true, checkQuorum: true });
    network.elect(1);
    network.node(1).transferLeader(id(3));
    network.settle();
    expect(network.members.map((member) => member.node.leader)).toEqual(ids(3, 3, 3));
  });

  it('a follower forwards the request, and a lagging target catches up first', () => {
    const network = TestNetwork.of(3);
    network.elect(1);
    network.isolate(3);
    network.member(1).propose('a');
    network.settle();
    network.heal();
    network.node(2).transferLeader(id(3));
    network.settle();
    network.tickAll(1);
    expect(network.node(3).role).toBe('leader');
    expect(network.member(3).applied).toContain('2/1 a');
  });

  it('drops proposals during a transfer, and aborts it after an election timeout', () => {
    const network = TestNetwork.of(3);
    network.elect(1);
    network.isolate(3);
    network.node(1).transferLeader(id(3));
    network.settle();
    expect(network.member(1).propose('a')).toBe('dropped');
    for (let i = 0; i < 10; i++) network.node(1).tick();
    expect(network.member(1).propose('a')).toBe('accepted');
  });

  it('ignores a transfer to an unknown member or to the leader itself', () => {
    const network = TestNetwork.of(3);
    network.elect(1);
    for (const to of ids(1, 9)) network.node(1).transferLeader(to);
    expect(network.member(1).propose('a')).toBe('accepted');
  });

  it('transfers leadership away and back', () => {
    const network = TestNetwork.of(3);
    network.elect(1);
    for (const to of [3, 1]) {
      network
        .node(network.members.findIndex(({ node }) => node.role === 'leader') + 1)
        .transferLeader(id(to));
      network.settle();
      expect(network.members.map(({ node }) => node.leader)).toEqual(ids(to, to, to));
    }
  });

  it('sends a snapshot first if the target needs one', () => {
    const network = TestNetwork.of(3);
    network.elect(1);
    network.isolate(3);
    for (const text of ['a', 'b', 'c']) network.member(1).propose(text);
    network.settle();
    network.member(1).compact();
    network.heal();
    network.node(1).transferLeader(id(3));
    network.tickAll(4);
    expect(network.node(3).role).toBe('leader');
    expect(network.member(3).applied.slice(0, 4)).toEqual(['1/1', '2/1 a', '3/1 b', '4/1 c']);
  });

  it('repeating the request does not extend the timeout', () => {
    const network = transferring();
    for (let i = 0; i < 9; i++) network.node(1).tick();
    network.node(1).transferLeader(id(3));
    network.node(1).tick();
    expect(network.member(1).propose('a')).toBe('accepted');
  });

  it('a request for another target replaces the pending transfer', () => {
    const network = transferring();
    network.node(1).transferLeader(id(2));
    network.settle();
    expect(network.node(2).role).toBe('leader');
  });

  it('a request for the leader itself does not affect a pending transfer', () => {
    const network = transferring();
    network.node(1).transferLeader(id(1));
    expect(network.member(1).propose('a')).toBe('dropped');
  });

  it('aborts the transfer when its target is removed or demoted', () => {
    for (const type of ['remove', 'add-learner'] as const) {
      const network = TestNetwork.of(3, { bootstrap: true });
      network.elect(1);
      network.node(1).proposeConfChange({ type, member: id(3) });
      network.isolate(3);
      network.node(1).transferLeader(id(3));
      expect(network.member(1).propose('a')).toBe('dropped');
      network.settle();
      expect(network.member(1).propose('a')).toBe('accepted');
    }
  });

  it('aborts the transfer when another member starts a new term', () => {
    const network = transferring();
    const request = { type: 'MsgVote', from: id(2), to: id(1), term: term(2), transfer: false } as const;
    network.node(1).step({ ...request, index: index(1), logTerm: term(1) });
    expect(network.node(1).status()).toMatchObject({ role: 'follower', term: 2 });
    network.elect(1);
    expect(network.member(1).propose('a')).toBe('accepted');
  });

  it('only a follower that is a voter campaigns on MsgTimeoutNow', () => {
    const now = { type: 'MsgTimeoutNow', from: id(1), to: id(2), term: term(1) } as const;
    const learner = new TestMember(id(2), { voters: ids(1), learners: ids(2) });
    learner.node.step(now);
    expect(learner.node.role).toBe('follower');
    const voter = new TestMember(id(2), { voters: ids(1, 2), preVote: true });
    voter.node.step(now);
    expect(voter.node.status(), 'skips the pre-vote').toMatchObject({ role: 'candidate', term: 2 });
    voter.node.step({ ...now, term: term(2) });
    expect(voter.node.term, 'a candidate is already campaigning').toBe(2);
  });
});
