import { assert, unreachable } from '../base/assert.ts';
import { Applying } from './applying.ts';
import { applyToConfState, encodeConfChange, encodeConfChangeV2, isV2 } from './conf-change.ts';
import { validateConfig } from './config.ts';
import type { Config } from './config.ts';
import {
  handleVoteRequest,
  isForCurrentCampaign,
  commitFromRejection,
  commitFromRequest,
  hasUnappliedConfChange,
  isPromotable,
  rejectPreVote,
  requestVotes,
  traceOwnVote,
} from './election.ts';
import type { Campaign } from './election.ts';
import { respondToStaleLeader, handleAppend, handleHeartbeat, handleSnapshot } from './follower.ts';
import { Leader } from './leader.ts';
import { Membership } from './membership.ts';
import type {
  LocalResponse,
  Message,
  MsgApp,
  MsgHeartbeat,
  MsgPreVote,
  MsgPreVoteResp,
  MsgProp,
  MsgSnap,
  MsgVote,
  MsgVoteResp,
} from './messages.ts';
import { RaftState } from './raft-state.ts';
import type { Status } from './status.ts';
import { noMember } from './types.ts';
import type { ConfChange, ConfChangeV2, ConfState, Entry, MemberId, Snapshot, Term } from './types.ts';

const noTerm = 0 as Term;
/** The election timeouts for which a member that avoids leadership waits before it campaigns. */
const avoidingTimeouts = 8;

/**
 * The Raft state machine of one member. It manages roles and terms, and dispatches messages and ticks.
 * RawNode is the public interface and documents the invariants. Common state is in RaftState, leader logic in
 * Leader, follower logic in follower.ts, and voting in election.ts. Names follow the paper and etcd.
 */
export class Raft {
  readonly state: RaftState;
  readonly applying: Applying;
  readonly #config: Config;
  /** Set while this member is the leader. */
  #leader: Leader | undefined;
  /** The votes received as a candidate or pre-candidate. */
  readonly #votes = new Map<MemberId, boolean>();

  constructor(config: Config) {
    validateConfig(config);
    this.#config = config;
    this.state = new RaftState(config);
    this.applying = new Applying(this.state.log, config);
    this.#reset(this.state.term);
    this.state.spec({ name: 'InitState' });
  }

  // ── Time ────────────────────────────────────────────────────────────────────────────────────────

  tick(ticks: number): void {
    if (this.#leader === undefined) this.#tickElection(ticks);
    else if (!this.#leader.tick(ticks)) {
      const { id, term, trace } = this.state;
      trace?.({ type: 'quorum-lost', id, term });
      this.#becomeFollower(term, noMember);
    }
  }

  get ticksUntilTimeout(): number {
    const { randomizedElectionTicks, electionElapsed } = this.state;
    return this.#leader?.ticksUntilTimeout ?? randomizedElectionTicks - electionElapsed;
  }

  #tickElection(ticks: number): void {
    const { state } = this;
    state.electionElapsed += ticks;
    if (state.electionElapsed < state.randomizedElectionTicks || !isPromotable(state)) return;
    const { avoidsLeadership, electionTicks } = this.#config;
    if (avoidsLeadership?.() === true && state.electionElapsed < avoidingTimeouts * electionTicks) return;
    state.electionElapsed = 0;
    this.campaign();
  }

  // ── Roles (figure 4) ────────────────────────────────────────────────────────────────────────────

  campaign(): void {
    this.#hup(this.#config.preVote ? 'pre-election' : 'election');
  }

  #hup(kind: Campaign): void {
    const { state } = this;
    if (state.role === 'leader' || !isPromotable(state) || hasUnappliedConfChange(state)) return;
    this.#campaign(kind);
  }

  #campaign(kind: Campaign): void {
    if (kind === 'pre-election') this.#becomePreCandidate();
    else this.#becomeCandidate();
    // The candidate's own vote is durable before any response arrives, because requests are sent after the
    // write.
    this.#votes.set(this.state.id, true);
    if (!this.#countVotes()) requestVotes(this.state, kind);
  }

  /** Tallies the votes and acts on the result. Returns true if the campaign is decided. */
  #countVotes(): boolean {
    const { membership, role, term } = this.state;
    const result = membership.voteResult(this.#votes);
    if (result === 'pending') return false;
    if (result === 'lost') this.#becomeFollower(term, noMember);
    else if (role === 'pre-candidate') this.#campaign('election');
    else {
      traceOwnVote(this.state, 'receive');
      this.#becomeLeader();
    }
    return true;
  }

  #becomeFollower(term: Term, leader: MemberId): void {
    const { role, term: oldTerm, electionElapsed, randomizedElectionTicks } = this.state;
    this.#reset(term);
    if (this.#config.keepsElectionTimer === true && role !== 'leader' && leader === noMember)
      Object.assign(this.state, { electionElapsed, randomizedElectionTicks });
    this.state.role = 'follower';
    this.state.leader = leader;
    this.state.traceRole();
    // Discovering the leader of the current term is not an event in the specification.
    const wasFollower = role === 'follower' || role === 'pre-candidate';
    if (!wasFollower || term !== oldTerm) this.state.spec({ name: 'BecomeFollower' });
  }

  /** Becoming a pre-candidate changes neither the term nor the vote (thesis §9.6). */
  #becomePreCandidate(): void {
    const { role } = this.state;
    assert(role !== 'leader', 'invalid transition from leader to pre-candidate');
    this.state.role = 'pre-candidate';
    this.state.leader = noMember;
    this.#votes.clear();
    this.state.traceRole();
    if (role === 'candidate') this.state.spec({ name: 'BecomeFollower' });
  }

  #becomeCandidate(): void {
    assert(this.state.role !== 'leader', 'invalid transition from leader to candidate');
    this.#reset((this.state.term + 1) as Term);
    this.state.role = 'candidate';
    this.state.vote = this.state.id;
    this.state.traceRole();
    this.state.spec({ name: 'BecomeCandidate' });
  }

  #becomeLeader(): void {
    assert(this.state.role === 'candidate', 'only a candidate can become leader');
    this.#reset(this.state.term);
    this.state.role = 'leader';
    this.state.leader = this.state.id;
    this.state.traceRole();
    this.state.spec({ name: 'BecomeLeader' });
    this.#leader = new Leader(this.state);
  }

  #reset(term: Term): void {
    this.state.reset(term);
    this.#votes.clear();
    this.#leader = undefined;
  }

  // ── Messages ────────────────────────────────────────────────────────────────────────────────────

  step(message: Message | LocalResponse): void {
    const { id, term } = this.state;
    if (message.type === 'MsgStorageAppendResp' || message.type === 'MsgStorageApplyResp') {
      assert(message.to === id, 'received a storage response for another member');
      return this.#stepLocal(message);
    }
    if (message.to !== id || message.from === id) return;
    if (this.#config.traceSpec !== undefined) this.state.spec({ name: 'receive', message });
    // Forward at most once, so that a message cannot loop between two members that each consider the other
    // the leader.
    if (message.type === 'MsgProp') this.#leader?.propose(message.entries);
    else if (message.type === 'MsgReadIndex') this.#leader?.read(message.context, message.from);
    else if (message.term < term) this.#stepLowerTerm(message);
    else if (message.term === term || this.#stepHigherTerm(message)) this.#stepCurrentTerm(message);
  }

  #stepLocal(message: LocalResponse): void {
    if (message.type === 'MsgStorageApplyResp') return this.appliedEntries(message.entries);
    const { state } = this;
    if (message.term > state.durableTerm) state.durableTerm = message.term;
    if (message.snapshot !== undefined) this.appliedSnapshot(message.snapshot);
    // Ignore a response from an earlier term: its entries may have been replaced and then restored (the ABA
    // problem). The write that made the current term durable was issued later, and its response covers these
    // entries.
    if (message.index === 0 || message.term < state.term) return;
    state.log.stableTo(message.index, message.logTerm);
    this.ackStable();
  }

  /** Handles a message's higher term, stepping down if necessary. Returns whether to process the message. */
  #stepHigherTerm(message: Message): boolean {
    const { inLease: hearsLeader } = this.state;
    switch (message.type) {
      case 'MsgPreVote':
        // A pre-vote does not change the term. Ignore it while the leader is active (thesis §9.6, §4.2.3).
        return !hearsLeader;
      case 'MsgVote':
        if (this.#config.checkQuorum && hearsLeader && !message.transfer) return false;
        this.#becomeFollower(message.term, noMember);
        return true;
      case 'MsgPreVoteResp':
        // A grant carries the future term that we would campaign in, so only a rejection changes our term.
        if (message.reject) this.#becomeFollower(message.term, noMember);
        return !message.reject;
      case 'MsgApp':
      case 'MsgHeartbeat':
      case 'MsgSnap':
        this.#becomeFollower(message.term, message.from);
        return true;
      default:
        this.#becomeFollower(message.term, noMember);
        return true;
    }
  }

  #stepLowerTerm(message: Message): void {
    if (message.type === 'MsgPreVote') rejectPreVote(this.state, message);
    // Notify the stale leader of our term. Otherwise we would ignore it forever, and could not win an
    // election while the others follow it.
    else if (message.type === 'MsgApp' || message.type === 'MsgHeartbeat') {
      respondToStaleLeader(this.state, message.from);
    }
  }

  #stepCurrentTerm(message: Message): void {
    switch (message.type) {
      case 'MsgVote':
      case 'MsgPreVote':
        return this.#handleVoteRequest(message);
      case 'MsgVoteResp':
      case 'MsgPreVoteResp':
        return this.#handleVoteResp(message);
      case 'MsgApp':
        this.#follow(message);
        return handleAppend(this.state, message);
      case 'MsgHeartbeat':
        this.#follow(message);
        return handleHeartbeat(this.state, message);
      case 'MsgSnap':
        this.#follow(message);
        return handleSnapshot(this.state, message);
      // Responses are ignored once the leader has stepped down.
      case 'MsgAppResp':
        return this.#leader?.handleAppResp(message);
      case 'MsgHeartbeatResp':
        return this.#leader?.handleHeartbeatResp(message);
      case 'MsgReadIndexResp':
        return this.state.outbox.addReadState({ context: message.context, index: message.index });
      case 'MsgTransferLeader':
        return this.#leader?.transferTo(message.transferee);
      case 'MsgTimeoutNow':
        if (this.#config.avoidsLeadership?.() === true) return;
        if (this.state.role === 'follower') this.#hup('transfer');
        return;
      case 'MsgProp':
      case 'MsgReadIndex':
        return assert(false, 'forwarded requests must be handled before terms are compared');
      default:
        unreachable(message);
    }
  }

  #handleVoteRequest(message: MsgVote | MsgPreVote): void {
    const { state } = this;
    handleVoteRequest(state, message);
    // A campaign must not continue with a configuration that is known to be out of date.
    if (commitFromRequest(state, message) && state.role !== 'follower')
      this.#becomeFollower(state.term, noMember);
  }

  #handleVoteResp(message: MsgVoteResp | MsgPreVoteResp): void {
    const { state } = this;
    if (!isForCurrentCampaign(state, message)) return;
    if (message.reject && commitFromRejection(state, message)) {
      this.#becomeFollower(state.term, noMember);
      return;
    }
    if (!this.#votes.has(message.from)) this.#votes.set(message.from, !message.reject);
    this.#countVotes();
  }

  /** Recognizes the sender as the leader of the current term. */
  #follow({ from }: MsgApp | MsgHeartbeat | MsgSnap): void {
    const { id, role, term, leader } = this.state;
    assert(role !== 'leader', () => `two leaders in term ${term}: ${id} and ${from}`);
    if (role !== 'follower' || leader !== from) this.#becomeFollower(term, from);
    this.state.electionElapsed = 0;
  }

  // ── Requests ────────────────────────────────────────────────────────────────────────────────────

  propose(data: Uint8Array): 'accepted' | 'dropped' {
    return this.#propose([{ type: 'normal', data }]);
  }

  /** Proposes a batch, which is accepted or dropped as a whole. */
  proposeAll(payloads: readonly Uint8Array[]): 'accepted' | 'dropped' {
    const entries: MsgProp['entries'][number][] = [];
    for (const data of payloads) entries.push({ type: 'normal', data });
    return this.#propose(entries);
  }

  proposeConfChange(change: ConfChange | ConfChangeV2): 'accepted' | 'dropped' {
    const data = isV2(change) ? encodeConfChangeV2(change) : encodeConfChange(change);
    return this.#propose([{ type: 'conf-change', data }]);
  }

  #propose(entries: MsgProp['entries']): 'accepted' | 'dropped' {
    if (this.#leader !== undefined) return this.#leader.propose(entries);
    const { id: from, leader: to } = this.state;
    if (to === noMember || this.#config.disableProposalForwarding === true) return 'dropped';
    this.state.send({ type: 'MsgProp', from, to, term: noTerm, entries });
    return 'accepted';
  }

  readIndex(context: string): 'accepted' | 'dropped' {
    const { id: from, leader: to } = this.state;
    if (this.#leader !== undefined) return this.#leader.read(context, from);
    if (to === noMember) return 'dropped';
    this.state.send({ type: 'MsgReadIndex', from, to, term: noTerm, context });
    return 'accepted';
  }

  transferLeader(transferee: MemberId): void {
    const { id: from, leader: to, term } = this.state;
    if (this.#leader !== undefined) this.#leader.transferTo(transferee);
    else if (to !== noMember) this.state.send({ type: 'MsgTransferLeader', from, to, term, transferee });
  }

  /**
   * Makes a follower forget its leader, so that it grants votes immediately despite CheckQuorum. The driver
   * calls this when it knows that the leader is gone. Has no effect with lease-based reads, which rely on
   * leader stickiness.
   */
  forgetLeader(): void {
    if (this.state.role !== 'follower' || this.#config.readOnly === 'lease-based') return;
    this.state.leader = noMember;
  }

  // ── Reports from the driver ─────────────────────────────────────────────────────────────────────

  appliedEntries(entries: readonly Entry[]): void {
    const last = entries.at(-1);
    if (last === undefined) return;
    this.applying.release(entries);
    this.state.log.appliedTo(last.index);
    this.#leader?.applied(entries);
  }

  /**
   * Records that a snapshot was applied and switches to its configuration. The configuration always
   * corresponds to the applied index, so it cannot change when the snapshot arrives: the driver may still be
   * applying earlier entries. The new configuration may lack this member, which a later entry then adds.
   */
  appliedSnapshot({ metadata }: Snapshot): void {
    assert(this.#leader === undefined, 'a member with a pending snapshot must not be the leader');
    this.state.log.stableSnapshotTo(metadata.index);
    this.state.spec({ name: 'ApplyConfChange', confState: metadata.confState });
    this.state.membership = new Membership(metadata.confState);
    this.state.log.appliedTo(metadata.index);
  }

  applyConfChange(change: ConfChange | ConfChangeV2 | 'nothing'): ConfState {
    const { state } = this;
    if (change === 'nothing') return state.confState;
    // A member that replayed the log without the initial configuration (see `bootstrapSnapshot`) could elect
    // itself.
    assert(state.confState.voters.length > 0, 'the initial configuration must come from a snapshot');
    const confState = applyToConfState(state.confState, change);
    state.spec({ name: 'ApplyConfChange', confState });
    state.membership = new Membership(confState);
    state.trace?.({ type: 'membership', id: state.id, confState });
    if (this.#leader === undefined) return confState;
    // The change is committed, so the remaining voters can elect a new leader (thesis §4.2.2).
    if (!state.isVoter && this.#config.stepDownOnRemoval !== false) {
      this.#becomeFollower(state.term, noMember);
    } else {
      this.#leader.switchToConfig();
    }
    return confState;
  }

  ackStable(): void {
    this.#leader?.ackStable();
  }

  reportUnreachable(member: MemberId): void {
    this.#leader?.reportUnreachable(member);
  }

  reportReachable(): void {
    this.#leader?.reportReachable();
  }

  reportSnapshot(member: MemberId, ok: boolean): void {
    this.#leader?.reportSnapshot(member, ok);
  }

  // ── Used by RawNode ─────────────────────────────────────────────────────────────────────────────

  /** Adds the leader's pending broadcasts to the next Ready. */
  flush(): void {
    this.#leader?.flush();
  }

  status(): Status {
    const { id, role, term, vote, leader, log, confState } = this.state;
    return {
      id,
      role,
      term,
      vote,
      leader,
      commit: log.committed,
      applied: log.applied,
      lastIndex: log.lastIndex,
      confState,
      progress: this.#leader?.status() ?? [],
    };
  }

  checkInvariants(): void {
    const { id, role, term, vote, leader, durableTerm, log } = this.state;
    const { committed, applied, lastIndex, firstIndex } = log;
    assert(applied <= committed, () => `applied ${applied} > committed ${committed}`);
    assert(committed <= lastIndex, () => `committed ${committed} > last ${lastIndex}`);
    assert(firstIndex <= lastIndex + 1, () => `first ${firstIndex} > last ${lastIndex} + 1`);
    assert(log.lastTerm <= term, () => `log has term ${log.lastTerm}, member ${term}`);
    assert(durableTerm <= term, () => `durable term ${durableTerm} > term ${term}`);
    assert(
      (this.#leader !== undefined) === (role === 'leader'),
      'leader state must exist exactly in the leader role',
    );
    switch (role) {
      case 'leader':
        return this.#leader?.checkInvariants();
      case 'candidate':
        assert(vote === id, 'a candidate must have voted for itself');
        assert(leader === noMember, 'a candidate must have no leader');
        return;
      case 'pre-candidate':
        assert(leader === noMember, 'a pre-candidate must have no leader');
        return;
      case 'follower':
        assert(leader !== id, 'a follower must not be its own leader');
        return;
      default:
        unreachable(role);
    }
  }
}
