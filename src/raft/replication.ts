import type { MsgAppResp } from './messages.ts';
import type { Progress } from './progress.ts';
import type { ProgressTracker } from './progress-tracker.ts';
import type { RaftState } from './raft-state.ts';
import { entryBytes } from './storage.ts';
import type { Entry, Index, MemberId } from './types.ts';

/** Election timeouts after which a snapshot with no reported outcome is considered lost. */
const snapshotTimeoutElections = 10;

/** Sends entries, snapshots and heartbeats from the leader to its followers (§5.3, §7). */
export class Replication {
  readonly #state: RaftState;
  readonly #tracker: ProgressTracker;

  constructor(state: RaftState, tracker: ProgressTracker) {
    this.#state = state;
    this.#tracker = tracker;
  }

  broadcastAppend(): void {
    for (const to of this.#state.membership.members) {
      if (to !== this.#state.id) this.sendAppend(to, this.#tracker.of(to), false);
    }
  }

  broadcastHeartbeat(context: string): void {
    const { id: from, term, log, membership } = this.#state;
    for (const to of membership.members) {
      if (to === from) continue;
      // Cap the commit index at `match`, because a follower must not commit entries that it may not have.
      const commit = Math.min(this.#tracker.of(to).match, log.committed) as Index;
      this.#state.send({ type: 'MsgHeartbeat', from, to, term, commit, context });
    }
  }

  /**
   * Sends a member its next entries, or a snapshot if they are compacted. Returns true if a message was sent.
   */
  sendAppend(to: MemberId, progress: Progress, evenIfEmpty: boolean): boolean {
    if (progress.isPaused()) return false;
    const { id: from, term, log, config } = this.#state;
    const index = (progress.next - 1) as Index;
    const logTerm = log.termAt(index);
    if (logTerm === undefined) return this.#sendSnapshot(to, progress);
    let entries: readonly Entry[] = [];
    if (progress.next <= log.lastIndex && !(progress.state === 'StateReplicate' && progress.inflights.full)) {
      const end = (log.lastIndex + 1) as Index;
      const slice = log.slice(progress.next, end, config.maxSizePerMessageBytes);
      if (!slice.ok) return this.#sendSnapshot(to, progress);
      entries = slice.value;
    }
    const commit = log.committed;
    if (entries.length === 0 && !evenIfEmpty && !progress.canBumpCommit(commit)) return false;
    this.#state.send({ type: 'MsgApp', from, to, term, index, logTerm, entries, commit }, progress);
    let bytes = 0;
    if (config.inflightBytesMax !== undefined) for (const entry of entries) bytes += entryBytes(entry);
    progress.sent(entries.length, bytes, commit);
    return true;
  }

  #sendSnapshot(to: MemberId, progress: Progress): boolean {
    // Do not waste a snapshot on an inactive follower. Its next response triggers another attempt.
    if (!progress.recentActive) return false;
    const { id, term, log, config } = this.#state;
    const snapshot = log.snapshotToSend();
    if (snapshot === undefined) return false;
    const { index } = snapshot.metadata;
    progress.becomeSnapshot(index, snapshotTimeoutElections * config.electionTicks);
    this.#state.trace?.({ type: 'snapshot-sent', id, to, index });
    this.#state.send({ type: 'MsgSnap', from: id, to, term, snapshot });
    return true;
  }

  /** Handles a rejected MsgApp by lowering `next` and probing again. */
  handleReject({ from, index, rejectHint, logTerm }: MsgAppResp, progress: Progress): void {
    let hint = rejectHint;
    // Skip our entries with a higher term than the follower's entry at the hint, because they cannot match
    // (§5.3).
    if (logTerm > 0) hint = this.#state.log.findConflictByTerm(hint, logTerm).index;
    if (progress.lostAcknowledged(index, hint, this.#state.log.committed)) return;
    if (!progress.maybeDecrease(index, hint)) return;
    if (progress.state === 'StateReplicate') progress.becomeProbe();
    this.sendAppend(from, progress, true);
  }

  /** Sends as many MsgApps as the inflight window allows. */
  fillWindow(to: MemberId, progress: Progress): void {
    while (this.sendAppend(to, progress, false)) {
      // The loop condition does the work.
    }
  }

  /** Resumes replication, because a heartbeat response shows that the follower is reachable. */
  handleHeartbeatResp(from: MemberId, progress: Progress): void {
    progress.paused = false;
    // Messages may have been lost. Even an empty append makes the follower report its position.
    if (progress.match < this.#state.log.lastIndex || progress.state === 'StateProbe') {
      this.sendAppend(from, progress, true);
    }
  }
}
