import { leaveJointChange } from '../../../../src/raft/conf-change.ts';
import type { Message, MsgStorageAppend, MsgStorageApply } from '../../../../src/raft/messages.ts';
import type { Ready } from '../../../../src/raft/ready.ts';
import type { ConfChange, ConfChangeV2, MemberId } from '../../../../src/raft/types.ts';
import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { TestMember, generator, ids } from './member.ts';
import { MessageChecker } from './message-checker.ts';
import { SafetyChecker, type Check } from './safety-checker.ts';
import type { Move, RaftSettings } from './settings.ts';

/** Without ticks, members that need more writes and rounds of messages than this are in a loop. */
const roundsMax = 100_000;
/** A move delivers one of this many of the oldest messages. */
const reorderedMessagesMax = 8;
/** Older messages are lost, so that a backlog cannot delay every message past the election timeout. */
const inFlightMessagesMax = 200;

function queueOf<T>(queues: Map<MemberId, T[]>, member: MemberId): T[] {
  return queues.getOrInsert(member, []);
}

/**
 * A cluster under random faults: slow disks, links that drop, duplicate and reorder, very late messages,
 * crashes during writes, partitions and conf changes. Each series of moves has its own seed, so that a run
 * stays similar when shrinking removes one.
 */
export class FaultyCluster {
  readonly settings: RaftSettings;
  readonly members: readonly TestMember[];
  readonly checker: SafetyChecker;
  readonly #messages: MessageChecker;
  readonly #log: (member: MemberId, message: () => string) => void;
  #random = generator(0);
  /** Each move, repeated as often as its weight. */
  readonly #moves: readonly Move[];
  /** The Readys whose disk write is in progress. */
  readonly #writing = new Map<MemberId, Ready>();
  /** The queues of each member's append and apply threads, with asynchronous storage writes. */
  readonly #appends = new Map<MemberId, MsgStorageAppend[]>();
  readonly #applies = new Map<MemberId, MsgStorageApply[]>();
  readonly #async: boolean;
  #inFlight: Message[] = [];
  /** Messages that are held back and delivered much later. */
  readonly #delayed: Message[] = [];
  #isCut: (from: MemberId, to: MemberId) => boolean = () => false;
  #count = 0;
  /** New leaders whose writes are still in progress. */
  readonly #leading = new Set<MemberId>();

  constructor(
    settings: RaftSettings,
    check: Check,
    log: (member: MemberId, message: () => string) => void = () => {},
  ) {
    const { voters, learners, spares, weights, config } = settings;
    this.settings = settings;
    this.#log = log;
    this.#async = config.asyncStorageWrites;
    this.#moves = Object.entries(weights).flatMap(([move, weight]) => Array<Move>(weight).fill(move as Move));
    this.#messages = new MessageChecker(check, config.preVote);
    const all = ids(...Array.from({ length: voters + learners + spares }, (_, i) => i + 1));
    const initial = {
      voters: all.slice(0, voters),
      learners: all.slice(voters, voters + learners),
      bootstrap: true,
    };
    this.members = all.map(
      (member, i) =>
        new TestMember(member, {
          ...config,
          ...(i < voters + learners && initial),
          randomInteger: generator(i),
          trace: (event) => log(member, () => JSON.stringify(event)),
          traceSpec: (state, event) => {
            this.#messages.observe(state, event);
            if (event.name === 'BecomeCandidate')
              this.checker.checkCampaign(this.members[i]!, state.hardState.commit);
          },
        }),
    );
    this.checker = new SafetyChecker(this.members, check);
  }

  #chance(oneIn: number): boolean {
    return this.#random(oneIn) === 0;
  }

  #pick<T>(values: readonly T[]): T {
    return values[this.#random(values.length)]!;
  }

  /** Performs `count` random moves. */
  move(seed: number, count: number): void {
    this.#random = generator(seed);
    for (let i = 0; i < count; i++) {
      this.#count++;
      const member = this.#pick(this.members);
      const move = this.#pick(this.#moves);
      this.#move(move, member);
      if (move !== 'deliver') this.checker.checkMember(member);
    }
  }

  #move(move: Move, member: TestMember): void {
    const { node } = member;
    switch (move) {
      case 'deliver':
        return this.#deliverOne();
      case 'beginWrite':
        return this.#beginWrite(member);
      case 'endWrite':
        if (this.#chance(this.settings.attemptsPerWrite)) this.#endWrite(member);
        return;
      case 'tick':
        for (let i = 0; i < this.settings.ticksPerMove; i++) node.tick();
        return;
      case 'propose':
        if (this.#chance(8)) node.proposeAll([encodeUtf8(`p${this.#count}`), encodeUtf8('and another')]);
        else member.propose(`p${this.#count}`);
        return;
      case 'read':
        return this.read(member, `r${this.#count}`);
      case 'setAside':
        if (this.#inFlight.length > 0) this.#delayed.push(...this.#takeOne());
        return;
      case 'bringBack':
        if (this.#delayed.length > 0) this.#inFlight.unshift(this.#pick(this.#delayed));
        return;
      case 'proposeConfChange':
        return this.#proposeConfChange(member);
      case 'crash':
        return this.crash(member);
      case 'partition':
        return this.#partition(member);
      case 'transfer':
        return node.transferLeader(this.#pick(this.members).id);
      case 'reportUnreachable':
        return node.reportUnreachable(this.#pick(this.members).id);
      case 'reportSnapshot':
        return node.reportSnapshot(this.#pick(this.members).id, this.#chance(2));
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

  read(member: TestMember, context: string): void {
    this.checker.recordRead(context);
    this.#messages.recordRead(context);
    member.node.readIndex(context);
  }

  /** Heals the network, or cuts off a member, a leader or a random group, in one direction or in both. */
  #partition(member: TestMember): void {
    const side = this.#pick([
      [],
      [],
      [member],
      this.members.filter(({ node }) => node.role === 'leader'),
      this.members.filter(() => this.#chance(2)),
    ]).map((one) => one.id);
    const isOneWay = this.#chance(4);
    this.#log(
      member.id,
      () => `the network cuts off [${side.join(', ')}]${isOneWay ? ' from receiving' : ''}`,
    );
    this.#isCut = (from, to) => side.includes(from) !== side.includes(to) && (!isOneWay || side.includes(to));
  }

  /** Connects only the members within each group. */
  split(groups: readonly (readonly TestMember[])[]): void {
    const groupOf = new Map(groups.flatMap((group, i) => group.map((member) => [member.id, i])));
    this.#isCut = (from, to) => !groupOf.has(from) || groupOf.get(from) !== groupOf.get(to);
  }

  /** Also cuts the link between two members, until the next `split`. */
  cut(a: MemberId, b: MemberId): void {
    const isCut = this.#isCut;
    this.#isCut = (from, to) => isCut(from, to) || (from === a && to === b) || (from === b && to === a);
  }

  heal(): void {
    this.#delayed.length = 0;
    this.split([this.members]);
  }

  #send(member: TestMember, messages: readonly Message[]): void {
    for (const message of messages) {
      this.#messages.checkSent(member, message);
      this.#inFlight.push(message);
    }
  }

  #takeOne(): Message[] {
    while (this.#inFlight.length > inFlightMessagesMax) this.#inFlight.shift();
    return this.#inFlight.splice(this.#random(Math.min(this.#inFlight.length, reorderedMessagesMax)), 1);
  }

  #deliverOne(): void {
    const [message] = this.#inFlight.length > 0 ? this.#takeOne() : [];
    if (message === undefined) return;
    const { lossPercent } = this.settings;
    // Duplicate a message by leaving it in flight.
    if (this.#random(100) < lossPercent) this.#inFlight.push(message);
    if (this.#random(100) >= lossPercent) this.#deliver(message);
  }

  #deliver(message: Message): void {
    const member = this.members.find((one) => one.id === message.to);
    if (member === undefined || this.#isCut(message.from, message.to)) return;
    const isStoredVote = message.type === 'MsgVote' && !this.#isWriting(member) && !member.node.hasReady();
    this.#log(member.id, () => `receives ${JSON.stringify(message, omitData)}`);
    member.node.step(message);
    if (isStoredVote) this.#messages.checkVote(member, message);
    if (message.type === 'MsgApp') this.checker.checkFollowerCommit(member, message);
    this.checker.checkMember(member);
  }

  #beginWrite(member: TestMember): void {
    if (!member.node.hasReady()) return;
    const ready = member.node.ready();
    this.#send(member, ready.messagesBeforeSync);
    if (this.#async) {
      if (ready.append !== undefined) queueOf(this.#appends, member.id).push(ready.append);
      if (ready.apply !== undefined) queueOf(this.#applies, member.id).push(ready.apply);
      if (ready.softState?.role === 'leader') this.#leading.add(member.id);
      this.checker.checkReads(ready);
      member.reads.push(...ready.readStates);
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
    this.#send(member, member.write(append));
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
    this.#send(member, ready.messages);
    this.checker.checkApply(member, ready.committedEntries);
    member.apply(ready);
    member.node.advance();
    this.checker.checkReads(ready);
  }

  #proposeConfChange(member: TestMember): void {
    const type = this.#pick<ConfChange['type']>(['add-voter', 'add-voter', 'add-learner', 'remove']);
    const step = { type, member: this.#pick(this.members).id };
    if (this.#chance(2)) {
      member.node.proposeConfChange(step);
      return;
    }
    const transition = this.#pick<ConfChangeV2['transition']>(['auto', 'joint-implicit', 'joint-explicit']);
    const other = { type: this.#pick<ConfChange['type']>(['add-voter', 'add-learner', 'remove']) };
    const changes = [step, { ...other, member: this.#pick(this.members).id }];
    member.node.proposeConfChange(this.#chance(3) ? leaveJointChange : { transition, changes });
  }

  /**
   * Crashes a member. Pending writes are lost, except that the first may be durable without being
   * acknowledged. A hard state that needed no sync may be lost too.
   */
  crash(member: TestMember): void {
    const { id } = member;
    this.#log(id, () => 'crashes');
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
    if (this.#chance(2)) member.storage.setHardState(member.syncedState);
    const replaced = written && write.snapshot !== undefined;
    if (!replaced && this.#chance(2)) member.restart();
    else member.restartFromSnapshot();
    this.checker.checkRestart(member);
  }

  /** Finishes all writes and delivers all messages, until no work remains. Returns false if that never happens. */
  settle(): boolean {
    for (let round = 0; round < roundsMax; round++) {
      for (const member of this.members) {
        while (
          member.node.hasReady() ||
          this.#isWriting(member) ||
          queueOf(this.#applies, member.id).length > 0
        ) {
          this.#beginWrite(member);
          this.#endWrite(member);
          this.checker.checkMember(member);
          if (++round >= roundsMax) return false;
        }
      }
      if (this.#inFlight.length === 0) return true;
      for (const message of this.#inFlight.splice(0)) this.#deliver(message);
    }
    return false;
  }
}

function omitData(key: string, value: unknown): unknown {
  return key === 'data' ? undefined : value;
}
