import { expect } from 'vitest';

import { id, ids, TestMember, type MemberOptions } from '../../sim/swarm/component/raft/member.ts';
import type { Message } from '../../src/raft/messages.ts';
import type { RawNode } from '../../src/raft/raw-node.ts';
import type { Index } from '../../src/raft/types.ts';

export * from '../../sim/swarm/component/raft/member.ts';

/** A deterministic network of members, which it processes in id order. Cut links drop messages. */
export class TestNetwork {
  readonly members: TestMember[];
  inFlight: Message[] = [];
  readonly #cut = new Set<string>();

  constructor(members: readonly TestMember[]) {
    this.members = [...members];
  }

  /** Creates a cluster of `count` voters, with ids starting at 1. */
  static of(count: number, options: MemberOptions = {}): TestNetwork {
    const voters = ids(...Array.from({ length: count }, (_, i) => i + 1));
    return new TestNetwork(voters.map((voter) => new TestMember(voter, { voters, ...options })));
  }

  member(number: number): TestMember {
    const found = this.members.find((member) => member.id === id(number));
    if (found === undefined) throw new Error(`no member ${number}`);
    return found;
  }

  node(number: number): RawNode {
    return this.member(number).node;
  }

  isolate(number: number): void {
    for (const { id: other } of this.members) {
      this.#cut.add(`${id(number)}>${other}`).add(`${other}>${id(number)}`);
    }
  }

  heal(): void {
    this.#cut.clear();
  }

  collect(): void {
    for (const member of this.members) {
      while (member.node.hasReady()) this.inFlight.push(...member.handleReady());
      member.node.checkInvariants();
    }
  }

  deliver(message: Message): void {
    if (this.#cut.has(`${message.from}>${message.to}`)) return;
    this.members.find((member) => member.id === message.to)?.node.step(message);
  }

  /** Handles Readys and delivers messages until no work remains. */
  settle(): void {
    for (let round = 0; round < 10_000; round++) {
      this.collect();
      if (this.inFlight.length === 0) return;
      for (const message of this.inFlight.splice(0)) this.deliver(message);
    }
    throw new Error('the network did not settle');
  }

  tickAll(count = 1): void {
    for (let i = 0; i < count; i++) {
      for (const member of this.members) member.node.tick();
      this.settle();
    }
  }

  elect(number: number): void {
    this.node(number).campaign();
    this.settle();
    expect(this.node(number).status().role).toBe('leader');
  }

  commits(): Index[] {
    return this.members.map((member) => member.node.status().commit);
  }
}
