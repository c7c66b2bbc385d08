import { Inflights } from './inflights.ts';
import type { Index } from './types.ts';

/**
 * How the leader replicates to one member.
 * - StateProbe: the leader is searching for the last matching index, and sends one MsgApp per response or
 *   heartbeat.
 * - StateReplicate: the leader advances `next` optimistically, limited by the inflight window.
 * - StateSnapshot: the entries that the member needs are compacted. Replication pauses until the snapshot's
 *   outcome is known.
 */
export type ProgressState = 'StateProbe' | 'StateReplicate' | 'StateSnapshot';

/** A follower's progress in the view of the leader. Invariant: 0 ≤ match < next. */
export class Progress {
  /** The highest index known to be durable on the follower. */
  match: Index = 0 as Index;
  /** The first index not sent yet (StateReplicate), or the next index to try (StateProbe). */
  next: Index;
  state: ProgressState = 'StateProbe';
  /** In StateSnapshot, the index of the in-flight snapshot. */
  pendingSnapshot: Index = 0 as Index;
  /** In StateSnapshot, the ticks left until the snapshot is considered lost. */
  snapshotTicksLeft = 0;
  /** Whether the follower has responded since the last CheckQuorum. */
  recentActive = false;
  /** Whether MsgApps are paused until the follower responds to an append or a heartbeat. */
  paused = false;
  /** The highest commit index sent to the follower. */
  sentCommit: Index = 0 as Index;
  /** The latest read round that the follower confirmed (thesis §6.4). */
  readRound = 0;
  readonly inflights: Inflights;

  constructor(next: Index, inflightMessagesMax: number, inflightBytesMax = Infinity) {
    this.next = next;
    this.inflights = new Inflights(inflightMessagesMax, inflightBytesMax);
  }

  becomeProbe(): void {
    const sentSnapshot = this.state === 'StateSnapshot' ? this.pendingSnapshot : 0;
    this.#resetState('StateProbe');
    // Assume that the snapshot arrived and probe from the index after it. Otherwise the follower rejects the
    // probe.
    this.next = (Math.max(this.match, sentSnapshot) + 1) as Index;
    this.sentCommit = Math.min(this.sentCommit, this.next - 1) as Index;
  }

  becomeReplicate(): void {
    this.#resetState('StateReplicate');
    this.next = (this.match + 1) as Index;
  }

  becomeSnapshot(index: Index, timeoutTicks: number): void {
    this.#resetState('StateSnapshot');
    this.pendingSnapshot = index;
    this.snapshotTicksLeft = timeoutTicks;
    this.next = (index + 1) as Index;
    this.sentCommit = index;
  }

  /** Handles a failed snapshot by probing again from `match`. */
  snapshotFailed(): void {
    this.pendingSnapshot = 0 as Index;
    this.becomeProbe();
  }

  /** Advances `match` to an acknowledged index. Returns false if the ack is stale. */
  maybeUpdate(index: Index): boolean {
    if (index <= this.match) return false;
    this.match = index;
    this.next = Math.max(this.next, index + 1) as Index;
    this.paused = false;
    return true;
  }

  /**
   * Handles an ack, including any state transition. Returns false if the ack is stale. `firstIndex` is the
   * first index of the leader's log.
   */
  accept(index: Index, firstIndex: Index): boolean {
    // In StateProbe, an ack of the current `match` still confirms where the logs match.
    if (!this.maybeUpdate(index) && !(this.match === index && this.state === 'StateProbe')) return false;
    switch (this.state) {
      case 'StateProbe':
        this.becomeReplicate();
        break;
      case 'StateSnapshot':
        // The follower has caught up enough to continue from the log, through this snapshot or otherwise.
        if (this.match + 1 >= firstIndex) this.becomeReplicate();
        break;
      case 'StateReplicate':
        this.inflights.freeUpTo(index);
        break;
    }
    return true;
  }

  /**
   * Lowers `next` after the follower rejected the MsgApp that followed index `rejected`. `hint` is where the
   * logs may match. Returns false if the rejection is stale (reordered or duplicated).
   */
  maybeDecrease(rejected: Index, hint: Index): boolean {
    switch (this.state) {
      case 'StateSnapshot':
        return false;
      case 'StateReplicate':
        if (rejected <= this.match) return false;
        this.next = (this.match + 1) as Index;
        break;
      case 'StateProbe':
        if (this.next - 1 !== rejected) return false;
        this.next = Math.max(Math.min(rejected, hint + 1), this.match + 1) as Index;
        this.paused = false;
        break;
    }
    this.sentCommit = Math.min(this.sentCommit, this.next - 1) as Index;
    return true;
  }

  /**
   * Handles the rejection of a probe at `match`, and returns whether this was one. The follower has lost
   * entries that it acknowledged, or the rejection is a late duplicate; the reaction is safe in both cases.
   *
   * The lost entries no longer count toward a commit. `match` does not fall below `committed`, so that the
   * next heartbeat carries a commit index that the follower lacks, which stops it. The next probe waits for a
   * heartbeat response, because the follower would reject an immediate one again, without end.
   */
  lostAcknowledged(rejected: Index, hint: Index, committed: Index): boolean {
    if (this.state !== 'StateProbe' || rejected !== this.match || rejected !== this.next - 1) return false;
    this.match = Math.min(this.match, Math.max(hint, committed)) as Index;
    this.becomeProbe();
    this.paused = true;
    return true;
  }

  isPaused(): boolean {
    return this.state === 'StateSnapshot' || this.paused;
  }

  /**
   * Records a sent MsgApp that has `count` entries starting at `next`, totals `bytes` and carries `commit`.
   */
  sent(count: number, bytes: number, commit: Index): void {
    if (this.state === 'StateProbe') {
      this.paused = true;
    } else {
      if (count > 0) {
        this.next = (this.next + count) as Index;
        this.inflights.add((this.next - 1) as Index, bytes);
      }
      this.paused = this.inflights.full;
    }
    this.sentCommit = Math.max(this.sentCommit, commit) as Index;
  }

  /**
   * Reports whether sending `commit` could advance the follower's commit index. A follower can commit only
   * entries that it was sent.
   */
  canBumpCommit(commit: Index): boolean {
    return commit > this.sentCommit && this.sentCommit < this.next - 1;
  }

  #resetState(state: ProgressState): void {
    this.state = state;
    this.paused = false;
    this.inflights.reset();
    this.pendingSnapshot = 0 as Index;
  }
}
