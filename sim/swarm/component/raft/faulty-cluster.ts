import { leaveJointChange } from '../../../../src/raft/conf-change.ts';
import type { Message, MsgStorageAppend, MsgStorageApply } from '../../../../src/raft/messages.ts';
import type { Ready } from '../../../../src/raft/ready.ts';
import type { ConfChange, ConfChangeV2, ConfState, MemberId } from '../../../../src/raft/types.ts';
import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { TestMember, generator, ids } from './member.ts';
import { SafetyChecker } from './safety-checker.ts';

/**
 * Reports whether a member votes in either majority. A leader that an explicit joint change removes stays
 * leader until the joint configuration is left.
 */
function isVoter({ voters, votersOutgoing = [] }: ConfState, member: MemberId): boolean {
  return voters.includes(member) || votersOutgoing.includes(member);
}

function queueOf<T>(queues: Map<MemberId, T[]>, member: MemberId): T[] {
  const queue = queues.get(member) ?? [];
  queues.set(member, queue);
  return queue;
}

/** The weight of each move, out of 1000. */
const moves = [
  ['deliver', 400],
  ['beginWrite', 150],
  ['endWrite', 160],
  ['tick', 110],
  ['propose', 58],
  ['read', 30],
  ['setAside', 12],
  ['bringBack', 12],
  ['proposeConfChange', 7],
  ['crash', 5],
  ['isolate', 2],
  ['transfer', 8],
  ['reportUnreachable', 10],
  ['reportSnapshot', 10],
  ['forgetLeader', 3],
  ['campaign', 3],
  ['compact', 20],
] as const;

type Move = (typeof moves)[number][0];

function moveOf(roll: number): Move {
  let left = roll;
  for (const [move, weight] of moves) {
    if (left < weight) return move;
    left -= weight;
  }
  throw new Error('move weights must sum to 1000');
}

/**
 * A cluster under random faults: slow disks, links that drop, duplicate and reorder, very late messages,
 * crashes during writes, partitions and conf changes. Each step has its own seed, so that a run stays similar
 * when shrinking removes steps.
 */
export class FaultyCluster {
  #random: (bound: number) => number;
  readonly checker: SafetyChecker;
  readonly #members: TestMember[];
  /** The Readys whose disk write is in progress. */
  readonly #writing = new Map<MemberId, Ready>();
  /** The queues of each member's append and apply threads, with asynchronous storage writes. */
  readonly #appends = new Map<MemberId, MsgStorageAppend[]>();
  readonly #applies = new Map<MemberId, MsgStorageApply[]>();
  readonly #async: boolean;
  #inFlight: Message[] = [];
  /** Messages that are held back and delivered much later. */
  readonly #delayed: Message[] = [];
  #isolated: MemberId | undefined;
  #count = 0;
  /** The run's parameters: disk speed, clock speed, and whether conf changes are frequent. */
  readonly #stepsPerWrite: number;
  readonly #ticksPerTick: number;
  readonly #hasFrequentConfChanges: boolean;
  /** New leaders whose writes are still in progress. */
  readonly #leading = new Set<MemberId>();

  constructor(seed: number) {
    this.#random = generator(seed);
    this.#async = this.#chance(2);
    this.#stepsPerWrite = this.#pick([1, 1, 4, 10]);
    this.#ticksPerTick = this.#pick([1, 1, 2, 5]);
    this.#hasFrequentConfChanges = this.#chance(3);
    const initialVoters = ids(...this.#pick([[1], [1, 2], [1, 2, 3], [1, 2, 3], [1, 2, 3, 4, 5]]));
    const maxSize = this.#chance(2) ? 60 : 1 << 20;
    const options = {
      electionTicks: 5,
      preVote: this.#chance(2),
      checkQuorum: this.#chance(2),
      ...(initialVoters.length === 5 && { roundTicksMax: 5 }),
      maxSizePerMessageBytes: maxSize,
      inflightMessagesMax: this.#chance(2) ? 2 : 64,
      ...(this.#chance(3) && { inflightBytesMax: maxSize + 40 }),
      ...(this.#chance(3) && { committedBytesMax: 40 }),
      ...(this.#chance(3) && { uncommittedBytesMax: 20 }),
      stepDownOnRemoval: !this.#chance(4),
      disableProposalForwarding: this.#chance(5),
      asyncStorageWrites: this.#async,
      randomInteger: generator(seed + 1),
    };
    this.#members = ids(1, 2, 3, 4, 5, 6).map((member) =>
      initialVoters.includes(member)
        ? new TestMember(member, { ...options, voters: initialVoters, bootstrap: true })
        : new TestMember(member, options),
    );
    this.checker = new SafetyChecker(this.#members);
  }

  #chance(oneIn: number): boolean {
    return this.#random(oneIn) === 0;
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random(values.length)]!;
  }

  step(roll: number): void {
    this.#random = generator(roll);
    this.#count++;
    const member = this.#pick(this.#members);
    this.#move(moveOf(this.#random(1000)), member);
    this.checker.checkMember(member);
  }

  #move(move: Move, member: TestMember): void {
    const { node } = member;
    switch (move) {
      case 'deliver':
        return this.#deliverOne();
      case 'beginWrite':
        return this.#beginWrite(member);
      case 'endWrite':
        if (this.#chance(this.#stepsPerWrite)) this.#endWrite(member);
        return;
      case 'tick':
        for (let i = 0; i < this.#ticksPerTick; i++) node.tick();
        return;
      case 'propose':
        if (this.#hasFrequentConfChanges && this.#chance(4)) this.#proposeConfChange(member);
        if (this.#chance(8)) node.proposeAll([encodeUtf8(`p${this.#count}`), encodeUtf8('and another')]);
        else member.propose(`p${this.#count}`);
        return;
      case 'read':
        this.checker.recordRead(`r${this.#count}`);
        node.readIndex(`r${this.#count}`);
        return;
      case 'setAside':
        if (this.#inFlight.length > 0) this.#delayed.push(...this.#takeOne());
        return;
      case 'bringBack':
        if (this.#delayed.length > 0) this.#inFlight.unshift(this.#pick(this.#delayed));
        return;
      case 'proposeConfChange':
        return this.#proposeConfChange(member);
      case 'crash':
        return this.#crash(member);
      case 'isolate':
        this.#isolated = this.#chance(2) ? undefined : member.id;
        return;
      case 'transfer':
        return node.transferLeader(this.#pick(this.#members).id);
      case 'reportUnreachable':
        return node.reportUnreachable(this.#pick(this.#members).id);
      case 'reportSnapshot':
        return node.reportSnapshot(this.#pick(this.#members).id, this.#chance(2));
      case 'forgetLeader':
        return node.forgetLeader();
      case 'campaign':
        return node.campaign();
      case 'compact':
        if (this.#chance(2) && !this.#isWriting(member)) member.compact(this.#random(4));
        return;
    }
  }

  #isWriting({ id }: TestMember): boolean {
    return this.#writing.has(id) || queueOf(this.#appends, id).length > 0;
  }

  #takeOne(): Message[] {
    return this.#inFlight.splice(this.#random(Math.min(this.#inFlight.length, 8)), 1);
  }

  #deliverOne(): void {
    const [message] = this.#inFlight.length > 0 ? this.#takeOne() : [];
    if (message === undefined) return;
    // Duplicate one message in ten by leaving it in flight.
    if (this.#chance(10)) this.#inFlight.push(message);
    if (this.#chance(10) || message.from === this.#isolated || message.to === this.#isolated) return;
    this.#deliver(message);
  }

  #deliver(message: Message): void {
    const member = this.#members.find(({ id }) => id === message.to);
    if (member === undefined) return;
    member.node.step(message);
    this.checker.checkMember(member);
  }

  #beginWrite(member: TestMember): void {
    if (!member.node.hasReady()) return;
    const ready = member.node.ready();
    this.#inFlight.push(...ready.messagesBeforeSync);
    if (this.#async) {
      if (ready.append !== undefined) queueOf(this.#appends, member.id).push(ready.append);
      if (ready.apply !== undefined) queueOf(this.#applies, member.id).push(ready.apply);
      if (ready.softState?.role === 'leader') this.#leading.add(member.id);
      this.checker.checkReads(ready);
      return;
    }
    this.#writing.set(member.id, ready);
  }

  /** Runs one step of either storage thread. */
  #advanceThread(member: TestMember): void {
    const appends = queueOf(this.#appends, member.id);
    const applies = queueOf(this.#applies, member.id);
    // A snapshot replaces the state machine, so older entries must be applied before it.
    const applyFirst = appends[0]?.snapshot !== undefined || this.#chance(2);
    if (applies.length > 0 && (applyFirst || appends.length === 0)) {
      const apply = applies.shift()!;
      this.checker.checkApply(member, apply.entries);
      member.applyAsync(apply);
      return;
    }
    const append = appends.shift();
    if (append === undefined) return;
    this.checker.checkAppend(member, append);
    this.#inFlight.push(...member.write(append));
    this.checker.checkSingleConfChange(member);
    if (appends.length === 0 && this.#leading.delete(member.id)) this.checker.checkLeaderCompleteness(member);
  }

  #endWrite(member: TestMember): void {
    this.checker.checkMember(member);
    if (this.#async) return this.#advanceThread(member);
    const ready = this.#writing.get(member.id);
    if (ready === undefined) return;
    this.#writing.delete(member.id);
    this.checker.checkAppend(member, ready);
    member.persist(ready);
    this.checker.checkSingleConfChange(member);
    if (ready.softState?.role === 'leader') this.checker.checkLeaderCompleteness(member);
    this.#inFlight.push(...ready.messages);
    this.checker.checkApply(member, ready.committedEntries);
    member.apply(ready);
    member.node.advance();
    this.checker.checkReads(ready);
  }

  #proposeConfChange(member: TestMember): void {
    const type = this.#pick<ConfChange['type']>(['add-voter', 'add-voter', 'add-learner', 'remove']);
    const step = { type, member: this.#pick(this.#members).id };
    if (this.#chance(2)) {
      member.node.proposeConfChange(step);
      return;
    }
    const transition = this.#pick<ConfChangeV2['transition']>(['auto', 'joint-implicit', 'joint-explicit']);
    const other = { type: this.#pick<ConfChange['type']>(['add-voter', 'add-learner', 'remove']) };
    const changes = [step, { ...other, member: this.#pick(this.#members).id }];
    member.node.proposeConfChange(this.#chance(3) ? leaveJointChange : { transition, changes });
  }

  /**
   * Crashes a member. Pending writes are lost, except that the first may be durable without being
   * acknowledged.
   */
  #crash(member: TestMember): void {
    const { id } = member;
    const write = this.#async ? queueOf(this.#appends, id)[0] : this.#writing.get(id);
    const written = write !== undefined && this.#chance(2);
    if (written) {
      this.checker.checkAppend(member, write);
      member.persist(write);
    }
    this.#writing.delete(id);
    this.#appends.delete(id);
    this.#applies.delete(id);
    this.#leading.delete(id);
    const replaced = written && write.snapshot !== undefined;
    if (!replaced && this.#chance(2)) member.restart();
    else member.restartFromSnapshot();
    this.checker.checkRestart(member);
  }

  /** Clears all faults, and requires a leader to emerge and all its members to catch up. */
  healAndConverge(): void {
    this.#isolated = undefined;
    this.#delayed.length = 0;
    for (let round = 0; round < 2000; round++) {
      this.#random = generator(round);
      for (const member of this.#members) {
        // Act as the operator, who stops a removed leader that has not stepped down (`stepDownOnRemoval`).
        if (member.node.role === 'leader' && !isVoter(member.confState, member.id)) this.#crash(member);
        member.node.tick();
        this.#endWrite(member);
        for (let i = 0; i < 5 && member.node.hasReady(); i++) {
          this.#beginWrite(member);
          for (let j = 0; j < (this.#async ? 4 : 1); j++) this.#endWrite(member);
        }
        this.checker.checkMember(member);
      }
      for (const message of this.#inFlight.splice(0)) this.#deliver(message);
      if (this.#converged()) return;
    }
    throw new Error(`no convergence: ${JSON.stringify(this.#members.map((member) => member.node.status()))}`);
  }

  #converged(): boolean {
    // Ignore removed members, which may campaign forever if they missed their removal.
    const leader = this.#members
      .filter((member) => member.node.role === 'leader' && isVoter(member.confState, member.id))
      .toSorted((a, b) => b.node.term - a.node.term)[0];
    if (leader === undefined) return false;
    const { confState } = leader;
    const all = this.#members.filter(({ id }) => isVoter(confState, id) || confState.learners.includes(id));
    if (all.every((member) => member.applied.at(-1)?.endsWith(' last') === true)) return true;
    if (leader.applied.at(-1)?.endsWith(' last') !== true) leader.propose('last');
    return false;
  }
}
