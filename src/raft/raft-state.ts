import { assert } from '../base/assert.ts';
import type { Config } from './config.ts';
import { RaftLog } from './log.ts';
import { Membership } from './membership.ts';
import type { Message } from './messages.ts';
import { Outbox } from './outbox.ts';
import type { Progress } from './progress.ts';
import type { TracedEvent } from './trace-lines.ts';
import type { TraceEvent } from './trace.ts';
import { isBehind, noMember } from './types.ts';
import type { ConfState, LogPosition, MemberId, Role, Term } from './types.ts';

/**
 * The state common to all roles (figure 2, "State"), and the outbox for messages. Only the Raft class changes
 * the role and the configuration. Role-specific state is kept elsewhere.
 */
export class RaftState {
  readonly id: MemberId;
  readonly config: Config;
  readonly log: RaftLog;
  readonly outbox = new Outbox();

  term: Term;
  vote: MemberId;
  role: Role = 'follower';
  leader: MemberId = noMember;
  /**
   * The last term known to be durable. Messages sent before the disk write may depend only on durable state.
   */
  durableTerm: Term;
  /** The configuration as of the applied index. */
  membership: Membership;

  /** Ticks since the last message from the leader. On the leader, ticks since the last CheckQuorum. */
  electionElapsed = 0;
  randomizedElectionTicks = 0;
  readonly #lost: LogPosition | undefined;

  constructor(config: Config) {
    const { hardState, confState } = config.storage.initialState();
    this.id = config.id;
    this.config = config;
    this.log = new RaftLog(config.storage, hardState.commit, config.applied);
    this.term = hardState.term;
    this.vote = hardState.vote;
    this.durableTerm = hardState.term;
    this.membership = new Membership(confState);
    this.#lost = hardState.lost;
  }

  /** Reports whether a log that ends at `last` may lack entries that this member has acknowledged and then lost. */
  mayLackLostEntries(last: LogPosition): boolean {
    return this.#lost !== undefined && isBehind(last, this.#lost);
  }

  get confState(): ConfState {
    return this.membership.confState;
  }

  get isVoter(): boolean {
    return this.membership.hasVoter(this.id);
  }

  /** Whether a message from the leader arrived within the minimum election timeout (leader stickiness). */
  get inLease(): boolean {
    return this.leader !== noMember && this.electionElapsed < this.config.electionTicks;
  }

  /** Resets the state for a new role. Moving to a new term also clears the vote. */
  reset(term: Term): void {
    if (term !== this.term) {
      assert(term > this.term, () => `term must not decrease from ${this.term} to ${term}`);
      this.term = term;
      this.vote = noMember;
    }
    this.leader = noMember;
    this.electionElapsed = 0;
    const { electionTicks, electionTicksMax = 2 * electionTicks, randomInteger } = this.config;
    const spread = electionTicksMax - electionTicks;
    this.randomizedElectionTicks = electionTicks + (spread === 0 ? 0 : randomInteger(spread));
  }

  /** Queues a message. `progress` belongs to the recipient of a MsgApp and is used only for tracing. */
  send(message: Message, progress?: Progress): void {
    if (this.config.traceSpec !== undefined) this.spec({ name: 'send', message, progress });
    this.outbox.add(message, this.#canSendBeforeSync(message));
  }

  /**
   * Reports whether the message depends only on durable state. A leader may send entries that are not
   * durable, but its term must be durable. Otherwise a sole voter, which becomes leader before its term is
   * written, could crash and then send different entries in the same term.
   */
  #canSendBeforeSync(message: Message): boolean {
    switch (message.type) {
      case 'MsgApp':
      case 'MsgSnap':
      case 'MsgHeartbeat':
      case 'MsgTimeoutNow':
      case 'MsgReadIndexResp':
      case 'MsgHeartbeatResp':
        return this.durableTerm === this.term;
      case 'MsgAppResp':
        // Only a rejection, or an ack of entries that are already durable, may be sent early.
        if (this.durableTerm !== this.term) return false;
        if (message.reject) return true;
        return this.log.pendingSnapshot === undefined && message.index <= this.log.stableIndex;
      case 'MsgProp':
      case 'MsgReadIndex':
        return true;
      default:
        return false;
    }
  }

  get trace(): ((event: TraceEvent) => void) | undefined {
    return this.config.trace;
  }

  traceRole(): void {
    this.trace?.({ type: 'role', id: this.id, role: this.role, term: this.term, leader: this.leader });
  }

  /**
   * Emits an event of the TLA+ specification. On hot paths, check `config.traceSpec` before building the
   * event.
   */
  spec(event: TracedEvent): void {
    const { traceSpec } = this.config;
    if (traceSpec === undefined) return;
    const { id, role, term, vote, log, confState } = this;
    const hardState = { term, vote, commit: log.committed };
    traceSpec({ id, role, hardState, lastIndex: log.lastIndex, confState }, event);
  }
}
