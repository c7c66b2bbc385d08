import { describe, expect, it } from 'vitest';

import type { Message } from '../../src/raft/messages.ts';
import { index, noMember, term } from '../../src/raft/types.ts';
import { TestMember, TestNetwork, generator, id, ids } from './network.ts';

const voters = ids(1, 2, 3);

function vote(
  from: number,
  at: number,
  last: readonly [index: number, term: number],
  transfer = false,
): Message {
  const position = { index: index(last[0]), logTerm: term(last[1]) };
  return { type: 'MsgVote', from: id(from), to: id(1), term: term(at), ...position, transfer };
}

function heartbeat(from: number, at: number): Message {
  return { type: 'MsgHeartbeat', from: id(from), to: id(1), term: term(at), commit: index(0), context: '' };
}

describe('Raft §5.1: terms', () => {
  it.each(['follower', 'candidate', 'leader'] as const)(
    'a %s of an older term becomes a follower',
    (role) => {
      const network = TestNetwork.of(3);
      const { node } = network.member(1);
      if (role === 'leader') network.elect(1);
      else if (role === 'candidate') node.campaign();
      expect(node.role).toBe(role);
      node.step(heartbeat(2, 7));
      expect(node.status()).toMatchObject({ role: 'follower', term: 7, leader: id(2), vote: noMember });
    },
  );

  it('a member in any role becomes a follower when it sees a higher term', () => {
    const network = TestNetwork.of(3);
    network.elect(1);
    network.node(1).step(heartbeat(2, 5));
    expect(network.node(1).status()).toMatchObject({ role: 'follower', term: 5, leader: id(2) });
  });

  it("a stale leader's message changes nothing and is answered with the current term", () => {
    const member = new TestMember(id(1), { voters });
    member.seed([3]);
    member.node.step(heartbeat(2, 2));
    expect(member.node.status()).toMatchObject({ role: 'follower', term: 3, leader: noMember });
    expect(member.handleReady()).toMatchObject([{ type: 'MsgAppResp', to: id(2), term: 3 }]);
  });

  it('ignores misaddressed messages and messages from unknown members', () => {
    const network = TestNetwork.of(3);
    network.elect(1);
    network.node(1).step({ ...heartbeat(2, 9), to: id(3) });
    network.node(1).step({ type: 'MsgHeartbeatResp', from: id(9), to: id(1), term: term(1), context: '' });
    expect(network.node(1).status()).toMatchObject({ role: 'leader', term: 1 });
  });
});

describe('Raft §5.2: leader election', () => {
  it('starts as a follower, regardless of its previous role', () => {
    const network = TestNetwork.of(3);
    expect(network.node(1).role).toBe('follower');
    network.elect(1);
    network.member(1).restart();
    expect(network.node(1).status()).toMatchObject({ role: 'follower', term: 1, leader: noMember });
  });

  it('a leader broadcasts a heartbeat every heartbeatTicks', () => {
    const network = TestNetwork.of(3, { heartbeatTicks: 2 });
    network.elect(1);
    const tickAndCollect = (): string[] => {
      network.node(1).tick();
      if (!network.node(1).hasReady()) return [];
      return network
        .member(1)
        .handleReady()
        .map(({ type, to }) => `${type} ${to}`);
    };
    expect([tickAndCollect(), tickAndCollect(), tickAndCollect(), tickAndCollect()]).toEqual([
      [],
      ['MsgHeartbeat 2', 'MsgHeartbeat 3'],
      [],
      ['MsgHeartbeat 2', 'MsgHeartbeat 3'],
    ]);
  });

  it.each([
    [1, [], 'leader'],
    [3, [true, true], 'leader'],
    [3, [true], 'leader'],
    [3, [], 'candidate'],
    [3, [false, false], 'follower'],
    [5, [true, true], 'leader'],
    [5, [true, true, false, false], 'leader'],
    [5, [true], 'candidate'],
    [5, [true, false, false], 'candidate'],
    [5, [false, false, false], 'follower'],
    [5, [false, false, false, true], 'follower'],
    [7, [true, true, true, false, false, false], 'leader'],
    [7, [true, true, false, false, false, false], 'follower'],
  ] as const)(
    'a candidate among %i members that receives the votes %j becomes a %s',
    (count, responses, role) => {
      const allVoters = ids(...Array.from({ length: count }, (_, i) => i + 1));
      const { node } = new TestMember(id(1), { voters: allVoters });
      node.campaign();
      for (const [i, granted] of responses.entries()) {
        const noCommit = { commit: index(0), commitTerm: term(0) };
        const from = id(i + 2);
        node.step({ type: 'MsgVoteResp', from, to: id(1), term: term(1), reject: !granted, ...noCommit });
      }
      expect(node.status()).toMatchObject({ role, term: 1 });
    },
  );

  it('a candidate picks a new random timeout for each election', () => {
    const seen = new Set<number>();
    const { node } = new TestMember(id(1), { voters, randomInteger: generator(1) });
    let ticks = 0;
    for (let at = 0; at < 3000; at++) {
      const before = node.term;
      node.tick();
      ticks++;
      if (node.term === before) continue;
      if (before > 0) seen.add(ticks);
      ticks = 0;
    }
    expect([...seen].toSorted((a, b) => a - b)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]);
  });

  it('randomized timeouts usually let one member campaign before the others', () => {
    let conflicts = 0;
    const rounds = 500;
    for (let seed = 0; seed < rounds; seed++) {
      const network = TestNetwork.of(5, { randomInteger: generator(seed) });
      const campaigning = (): number =>
        network.members.filter(({ node }) => node.role === 'candidate').length;
      while (campaigning() === 0) for (const { node } of network.members) node.tick();
      if (campaigning() > 1) conflicts++;
    }
    expect(conflicts / rounds).toBeLessThan(0.45);
  });

  it('a split vote is resolved in a later term', () => {
    const network = TestNetwork.of(4, { randomInteger: generator(2) });
    network.node(1).campaign();
    network.node(2).campaign();
    network.collect();
    // Each candidate gets two votes, so neither has the three that it needs.
    for (const message of network.inFlight.splice(0)) {
      if ((message.from === id(1)) === (message.to === id(3))) network.deliver(message);
    }
    network.settle();
    expect(network.members.some(({ node }) => node.role === 'leader')).toBe(false);
    network.tickAll(40);
    expect(network.members.filter(({ node }) => node.role === 'leader')).toHaveLength(1);
    expect(network.node(1).term).toBeGreaterThan(1);
  });

  it('picks its election timeout from [electionTicks, 2 × electionTicks)', () => {
    const seen = new Set<number>();
    for (let seed = 0; seed < 200; seed++) {
      const member = new TestMember(id(1), { voters, randomInteger: generator(seed) });
      let ticks = 0;
      while (member.node.status().role === 'follower') {
        member.node.tick();
        ticks++;
      }
      seen.add(ticks);
    }
    expect([...seen].toSorted((a, b) => a - b)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19]);
  });

  it('wins with a majority, and announces itself with its first append', () => {
    const network = TestNetwork.of(5);
    network.isolate(4);
    network.isolate(5);
    network.elect(1);
    expect(network.node(2).status()).toMatchObject({ role: 'follower', term: 1, leader: id(1) });
  });

  it('without a majority, stays a candidate and retries in the next term', () => {
    const network = TestNetwork.of(3);
    network.isolate(1);
    for (let i = 0; i < 25; i++) network.node(1).tick();
    expect(network.node(1).status()).toMatchObject({ role: 'candidate', term: 2 });
  });

  it('becomes a follower when a majority rejects it', () => {
    const member = new TestMember(id(1), { voters });
    member.node.campaign();
    const noCommit = { commit: index(0), commitTerm: term(0) };
    const rejection = { type: 'MsgVoteResp', to: id(1), term: term(1), reject: true, ...noCommit } as const;
    for (const from of ids(2, 3)) {
      member.node.step({ ...rejection, from });
    }
    expect(member.node.status()).toMatchObject({ role: 'follower', term: 1 });
  });

  it('grants one vote per term to the first candidate, even across a crash', () => {
    const member = new TestMember(id(1), { voters });
    const respond = (message: Message): unknown => {
      member.node.step(message);
      return member.handleReady();
    };
    expect(respond(vote(2, 1, [0, 0]))).toMatchObject([{ type: 'MsgVoteResp', to: id(2), reject: false }]);
    expect(respond(vote(3, 1, [0, 0]))).toMatchObject([{ type: 'MsgVoteResp', to: id(3), reject: true }]);
    member.restart();
    expect(respond(vote(3, 1, [0, 0]))).toMatchObject([{ to: id(3), reject: true }]);
    expect(respond(vote(2, 1, [0, 0]))).toMatchObject([{ to: id(2), reject: false }]);
  });

  it('a candidate becomes a follower on a message from the leader of its term', () => {
    const member = new TestMember(id(1), { voters });
    member.node.campaign();
    member.node.step(heartbeat(2, 1));
    expect(member.node.status()).toMatchObject({ role: 'follower', term: 1, leader: id(2) });
  });

  it('a sole voter becomes leader immediately, but contacts learners only once its term is durable', () => {
    const member = new TestMember(id(1), { voters: ids(1), learners: ids(2) });
    member.node.campaign();
    const ready = member.node.ready();
    expect(member.node.status().role).toBe('leader');
    expect(ready.messagesBeforeSync).toEqual([]);
    expect(ready.messages).toMatchObject([{ type: 'MsgApp', to: id(2), term: 1 }]);
  });
});

describe('Raft §5.4.1: election restriction', () => {
  it('a candidate sends its new term, its last entry and its commit index to every voter', () => {
    const member = new TestMember(id(1), { voters });
    member.seed([1, 2, 2], { commit: index(2) });
    member.node.campaign();
    expect(member.handleReady()).toEqual(
      ids(2, 3).map((to) => ({
        type: 'MsgVote',
        from: id(1),
        to,
        term: 3,
        index: 3,
        logTerm: 2,
        commit: 2,
        commitTerm: 2,
        transfer: false,
      })),
    );
  });

  it('a member with a newer log wins over one that campaigned first', () => {
    const network = TestNetwork.of(3);
    network.member(1).seed([1]);
    network.member(2).seed([1, 2]);
    network.member(3).seed([1, 2]);
    network.node(1).campaign();
    network.settle();
    expect(network.node(1).role).not.toBe('leader');
    network.elect(2);
    expect(network.member(1).log()).toEqual(network.member(2).log());
  });

  it.each([
    ['grants a vote for a higher last term', [1, 3], true],
    ['rejects a lower last term, even with a longer log', [9, 1], false],
    ['grants a vote for the same term and a longer log', [3, 2], true],
    ['grants a vote for an identical log', [2, 2], true],
    ['rejects the same term with a shorter log', [1, 2], false],
  ] as const)('%s', (_, last, granted) => {
    const member = new TestMember(id(1), { voters });
    member.seed([1, 2]);
    member.node.step(vote(2, 7, last));
    expect(member.handleReady()).toMatchObject([{ type: 'MsgVoteResp', term: 7, reject: !granted }]);
  });
});

describe('thesis §9.6: pre-vote', () => {
  it.each(['follower', 'pre-candidate', 'candidate', 'leader'] as const)(
    'a %s handles a pre-vote without changing its term or vote',
    (role) => {
      const network = TestNetwork.of(3, { preVote: role === 'pre-candidate' });
      const member = network.member(1);
      if (role === 'leader') network.elect(1);
      else if (role !== 'follower') member.node.campaign();
      while (member.node.hasReady()) member.handleReady();
      const { term: ours, vote: voted } = member.node.status();
      const request = { type: 'MsgPreVote', from: id(2), to: id(1), term: term(ours + 1) } as const;
      member.node.step({ ...request, index: index(9), logTerm: term(9) });
      expect(member.node.status()).toMatchObject({ role, term: ours, vote: voted });
      const responses = member.node.hasReady() ? member.handleReady() : [];
      // A leader is always within its own lease.
      expect(responses.filter(({ type }) => type === 'MsgPreVoteResp')).toMatchObject(
        role === 'leader' ? [] : [{ to: id(2), term: ours + 1, reject: false }],
      );
    },
  );

  it('a majority of rejections ends the campaign without changing the term', () => {
    const { node } = new TestMember(id(1), { voters, preVote: true });
    node.campaign();
    const noCommit = { commit: index(0), commitTerm: term(0) };
    for (const from of ids(2, 3)) {
      node.step({ type: 'MsgPreVoteResp', from, to: id(1), term: term(0), reject: true, ...noCommit });
    }
    expect(node.status()).toMatchObject({ role: 'follower', term: 0 });
  });

  it('adopts the higher term of a rejection', () => {
    const { node } = new TestMember(id(1), { voters, preVote: true });
    node.campaign();
    const noCommit = { commit: index(0), commitTerm: term(0) };
    node.step({ type: 'MsgPreVoteResp', from: id(2), to: id(1), term: term(4), reject: true, ...noCommit });
    expect(node.status()).toMatchObject({ role: 'follower', term: 4 });
  });

  it('members with and without pre-vote elect a leader together during a migration', () => {
    const options = { checkQuorum: true, randomInteger: generator(5) };
    const network = new TestNetwork(
      voters.map((voter, i) => new TestMember(voter, { voters, ...options, preVote: i > 0 })),
    );
    network.elect(2);
    network.isolate(2);
    network.tickAll(80);
    expect([1, 3].filter((one) => network.node(one).role === 'leader')).toHaveLength(1);
    network.heal();
    network.tickAll(30);
    expect(new Set(network.members.map(({ node }) => node.leader)).size).toBe(1);
  });

  it('an isolated member does not increase its term, and does not disrupt the cluster when it returns', () => {
    const network = TestNetwork.of(3, { preVote: true, checkQuorum: true });
    network.elect(1);
    network.isolate(3);
    network.tickAll(50);
    expect(network.node(3).status()).toMatchObject({ role: 'pre-candidate', term: 1 });
    network.heal();
    network.tickAll(3);
    expect(network.members.map((member) => member.node.status().leader)).toEqual(ids(1, 1, 1));
    expect(network.node(3).status().term).toBe(1);
  });

  it('still elects a new leader when the old one is gone', () => {
    const network = TestNetwork.of(3, { preVote: true, checkQuorum: true, randomInteger: generator(1) });
    network.elect(1);
    network.isolate(1);
    network.tickAll(60);
    expect(network.members.slice(1).some((member) => member.node.status().role === 'leader')).toBe(true);
  });

  it('ignores a grant from an earlier campaign', () => {
    const member = new TestMember(id(1), { voters, preVote: true });
    member.seed([1]);
    member.node.campaign();
    const grant = {
      type: 'MsgPreVoteResp',
      from: id(2),
      to: id(1),
      reject: false,
      commit: index(0),
      commitTerm: term(0),
    } as const;
    member.node.step({ ...grant, term: term(1) });
    expect(member.node.status().role).toBe('pre-candidate');
    member.node.step({ ...grant, term: term(2) });
    expect(member.node.status()).toMatchObject({ role: 'candidate', term: 2 });
  });
});

describe('thesis §6.2: CheckQuorum', () => {
  it('a leader without a majority steps down within two election timeouts', () => {
    const network = TestNetwork.of(3, { checkQuorum: true });
    network.elect(1);
    network.isolate(1);
    for (let i = 0; i < 20; i++) network.node(1).tick();
    expect(network.node(1).status()).toMatchObject({ leader: noMember });
    expect(network.node(1).role).not.toBe('leader');
  });

  it('a leader stays in power while any majority responds', () => {
    const network = TestNetwork.of(5, { checkQuorum: true });
    network.elect(1);
    network.isolate(4);
    network.isolate(5);
    network.tickAll(60);
    expect(network.node(1).status()).toMatchObject({ role: 'leader', term: 1 });
  });
});

describe('thesis §4.2.3: disruptive servers', () => {
  it('a follower with an active leader ignores vote requests, except for a leadership transfer', () => {
    const member = new TestMember(id(1), { voters, checkQuorum: true });
    member.node.step(heartbeat(2, 1));
    member.handleReady();
    member.node.step(vote(3, 5, [9, 1]));
    expect(member.node.term).toBe(1);
    member.node.step(vote(3, 5, [9, 1], true));
    expect(member.node.term).toBe(5);
    expect(member.handleReady()).toMatchObject([{ type: 'MsgVoteResp', to: id(3), reject: false }]);
  });

  it('a member whose higher term the others ignore makes the leader adopt that term', () => {
    const network = TestNetwork.of(3, { checkQuorum: true, randomInteger: generator(3) });
    network.elect(1);
    network.isolate(3);
    for (let i = 0; i < 40; i++) network.node(3).tick();
    network.heal();
    network.tickAll(60);
    const statuses = network.members.map((member) => member.node.status());
    expect(statuses.filter(({ role }) => role === 'leader')).toHaveLength(1);
    expect(new Set(statuses.map(({ term }) => term)).size).toBe(1);
  });
});
