import { assert } from '../base/assert.ts';
import { LeaderReads } from './leader-reads.ts';
import type { MsgAppResp, MsgHeartbeatResp, MsgProp } from './messages.ts';
import { RoundTimer } from './round-timer.ts';
import { ProgressTracker } from './progress-tracker.ts';
import type { Progress } from './progress.ts';
import { Proposals, traceOwnAck } from './proposals.ts';
import type { RaftState } from './raft-state.ts';
import { Replication } from './replication.ts';
import type { MemberStatus } from './status.ts';
import { noMember } from './types.ts';
import type { Entry, MemberId } from './types.ts';

/**
 * The state and behaviour of the leader role (§5.3, §5.4.2). An instance lives from winning an election until
 * stepping down.
 */
export class Leader {
  readonly #state: RaftState;
  readonly #tracker: ProgressTracker;
  readonly #replication: Replication;
  readonly #reads: LeaderReads;
  readonly #roundTimer: RoundTimer;
  readonly #proposals: Proposals;
  #heartbeatElapsed = 0;
  #transferee: MemberId = noMember;
  /** Broadcasts that `flush` must send. All triggers between two Readys share one broadcast. */
  #broadcastPending = true;
  #heartbeatPending = false;

  constructor(state: RaftState) {
    this.#state = state;
    this.#tracker = new ProgressTracker(state);
    this.#replication = new Replication(state, this.#tracker);
    this.#reads = new LeaderReads(state, this.#tracker);
    this.#roundTimer = new RoundTimer(this.#reads, state.config.roundTicksMax ?? Infinity);
    const own = this.#tracker.of(state.id);
    own.match = state.log.stableIndex;
    own.becomeReplicate();
    this.#proposals = new Proposals(state);
  }

  // ── Time ────────────────────────────────────────────────────────────────────────────────────────

  /**
   * Advances the clock. Returns false if the leader must step down because its quorum is inactive or too
   * slow.
   */
  tick(ticks: number): boolean {
    const { config } = this.#state;
    this.#heartbeatElapsed += ticks;
    this.#state.electionElapsed += ticks;
    if (this.#state.electionElapsed >= config.electionTicks) {
      this.#state.electionElapsed = 0;
      if (config.checkQuorum && !this.#tracker.takeQuorumActive()) return false;
      // Abort a leadership transfer that takes longer than an election timeout (thesis §3.10).
      this.#transferee = noMember;
    }
    if (!this.#roundTimer.tick(ticks)) return false;
    this.#tracker.tickSnapshots(ticks);
    if (this.#heartbeatElapsed >= config.heartbeatTicks) {
      this.#heartbeatElapsed = 0;
      // A newer round also confirms older ones, so a lost response does not block pending reads.
      this.#reads.beginRound();
      this.#heartbeatPending = true;
    }
    return true;
  }

  /** The ticks until the next heartbeat or the next check of the quorum. */
  get ticksUntilTimeout(): number {
    const { config, electionElapsed } = this.#state;
    return Math.min(config.heartbeatTicks - this.#heartbeatElapsed, config.electionTicks - electionElapsed);
  }

  /**
   * Sends the pending broadcasts. Deferring them lets all proposals between two Readys share one MsgApp per
   * member and all reads share one round, and keeps messages from piling up while the disk is slow.
   */
  flush(): void {
    if (this.#reads.idle && this.#reads.beginRound()) this.#heartbeatPending = true;
    if (this.#heartbeatPending) {
      this.#heartbeatPending = false;
      this.#replication.broadcastHeartbeat(this.#reads.context);
    }
    if (this.#broadcastPending) {
      this.#broadcastPending = false;
      this.#replication.broadcastAppend();
    }
  }

  // ── Responses ───────────────────────────────────────────────────────────────────────────────────

  handleAppResp(message: MsgAppResp): void {
    const progress = this.#markActive(message.from);
    if (progress === undefined) return;
    if (message.reject) this.#replication.handleReject(message, progress);
    else this.#handleAccept(message, progress);
  }

  handleHeartbeatResp({ from, context }: MsgHeartbeatResp): void {
    const progress = this.#markActive(from);
    if (progress === undefined) return;
    this.#replication.handleHeartbeatResp(from, progress);
    if (context === '') return;
    progress.readRound = Math.max(progress.readRound, Number(context));
    this.#reads.confirm();
  }

  /** Marks the sender as recently active and returns its progress. Returns undefined for a removed member. */
  #markActive(from: MemberId): Progress | undefined {
    const progress = this.#tracker.get(from);
    if (progress !== undefined) progress.recentActive = true;
    return progress;
  }

  #handleAccept({ from, index }: MsgAppResp, progress: Progress): void {
    const { log } = this.#state;
    const wasPaused = progress.isPaused();
    if (!progress.accept(index, log.firstIndex)) return;
    if (this.#maybeCommit()) this.#broadcastPending = true;
    else if (wasPaused || progress.canBumpCommit(log.committed)) {
      this.#replication.sendAppend(from, progress, false);
    }
    this.#replication.fillWindow(from, progress);
    if (from === this.#transferee && progress.match === log.lastIndex) this.#sendTimeoutNow(from);
  }

  /** Acknowledges the leader's own entries, which count only once they are durable (thesis §10.2.1). */
  ackStable(): void {
    const { id, term, log, config } = this.#state;
    const own = this.#tracker.get(id);
    if (own === undefined || !own.maybeUpdate(log.stableIndex)) return;
    if (config.traceSpec !== undefined && log.matches(own.match, term)) {
      traceOwnAck(this.#state, 'receive', own.match);
    }
    if (this.#maybeCommit()) this.#broadcastPending = true;
  }

  /**
   * Commits the index that a quorum has replicated, provided that its entry is from the current term
   * (§5.4.2).
   */
  #maybeCommit(): boolean {
    const { log, term } = this.#state;
    const index = this.#tracker.majorityMatch();
    if (index <= log.committed || !log.matches(index, term)) return false;
    log.commitTo(index);
    if (this.#state.config.traceSpec !== undefined) this.#state.spec({ name: 'Commit' });
    this.#reads.releasePostponed();
    return true;
  }

  // ── Requests ────────────────────────────────────────────────────────────────────────────────────

  propose(entries: MsgProp['entries']): 'accepted' | 'dropped' {
    // A removed leader that has not stepped down (see `stepDownOnRemoval`) accepts no proposals.
    if (this.#transferee !== noMember || this.#tracker.get(this.#state.id) === undefined) return 'dropped';
    const result = this.#proposals.propose(entries);
    if (result === 'accepted') this.#broadcastPending = true;
    return result;
  }

  applied(entries: readonly Entry[]): void {
    if (this.#proposals.applied(entries)) this.#broadcastPending = true;
  }

  /** Updates the leader's state after a configuration change. */
  switchToConfig(): void {
    const { membership } = this.#state;
    this.#tracker.switchToConfig();
    if (!this.#state.isVoter) return;
    if (!membership.hasVoter(this.#transferee)) this.#transferee = noMember;
    // A smaller quorum may allow more entries to commit, and a new member must be probed.
    this.#maybeCommit();
    this.#broadcastPending = true;
    // It may also have confirmed the current read round. A sole voter receives no response that would show it.
    this.#reads.confirm();
  }

  read(context: string, from: MemberId): 'accepted' | 'dropped' {
    return this.#reads.add(context, from);
  }

  transferTo(transferee: MemberId): void {
    const { id, log, membership } = this.#state;
    if (transferee === id || transferee === this.#transferee) return;
    if (!membership.hasVoter(transferee)) return;
    this.#transferee = transferee;
    this.#state.electionElapsed = 0;
    const progress = this.#tracker.of(transferee);
    if (progress.match === log.lastIndex) this.#sendTimeoutNow(transferee);
    else this.#replication.sendAppend(transferee, progress, true);
  }

  #sendTimeoutNow(to: MemberId): void {
    const { id: from, term } = this.#state;
    this.#state.send({ type: 'MsgTimeoutNow', from, to, term });
  }

  // ── Reports from the driver ─────────────────────────────────────────────────────────────────────

  reportUnreachable(member: MemberId): void {
    const progress = this.#tracker.get(member);
    // The optimistically sent MsgApps were probably lost.
    if (member !== this.#state.id && progress?.state === 'StateReplicate') progress.becomeProbe();
  }

  reportReachable(): void {
    this.#heartbeatPending = true;
  }

  reportSnapshot(member: MemberId, ok: boolean): void {
    const progress = this.#tracker.get(member);
    if (progress?.state !== 'StateSnapshot') return;
    if (ok) progress.becomeProbe();
    else progress.snapshotFailed();
    // After a success, wait for the MsgAppResp. After a failure, wait for the next heartbeat response before
    // retrying.
    progress.paused = true;
  }

  status(): readonly MemberStatus[] {
    return this.#tracker.status();
  }

  checkInvariants(): void {
    const { id, term, log, leader, vote } = this.#state;
    assert(leader === id, 'a leader must record itself as the leader');
    assert(vote === id, 'a leader must have voted for itself');
    assert(log.lastTerm === term, 'a leader must have an entry from its own term');
    this.#tracker.checkInvariants();
  }
}
