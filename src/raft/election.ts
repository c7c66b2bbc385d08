import { assert } from '../base/assert.ts';
import type { MsgPreVote, MsgPreVoteResp, MsgVote, MsgVoteResp } from './messages.ts';
import type { RaftState } from './raft-state.ts';
import { noMember } from './types.ts';
import type { Index, MemberId, Term } from './types.ts';

/**
 * Requesting and granting votes (§5.2, §5.4.1; thesis §9.6). The Raft class tallies the votes and changes the
 * role.
 */

export type Campaign = 'pre-election' | 'election' | 'transfer';

/** Reports whether this member may campaign: it must be a voter, with no pending snapshot and no lost entries. */
export function isPromotable(state: RaftState): boolean {
  const { pendingSnapshot, lastIndex: index, lastTerm: term } = state.log;
  return pendingSnapshot === undefined && state.isVoter && !state.mayLackLostEntries({ index, term });
}

/**
 * Reports whether a committed conf change is not applied yet, in which case the quorum may be out of date.
 */
export function hasUnappliedConfChange({ log, config }: RaftState): boolean {
  const end = (log.committed + 1) as Index;
  // Compacted entries have been applied, even if `advance` has not reported that yet.
  let at = Math.max(log.applied + 1, log.firstIndex) as Index;
  while (at < end) {
    const page = log.slice(at, end, config.maxSizePerMessageBytes);
    assert(page.ok, 'unapplied committed entries must be in the log');
    if (page.value.some((entry) => entry.type === 'conf-change')) return true;
    at = (at + page.value.length) as Index;
  }
  return false;
}

export function requestVotes(state: RaftState, kind: Campaign): void {
  const { id: from, term, log, membership } = state;
  const { lastIndex: index, lastTerm: logTerm } = log;
  if (kind !== 'pre-election') traceOwnVote(state, 'send');
  for (const to of membership.voters) {
    if (to === from) continue;
    if (kind === 'pre-election') {
      state.send({ type: 'MsgPreVote', from, to, term: (term + 1) as Term, index, logTerm });
    } else {
      state.send({ type: 'MsgVote', from, to, term, index, logTerm, transfer: kind === 'transfer' });
    }
  }
}

/** Traces a candidate's own vote, which the specification models as a message to itself, as etcd does. */
export function traceOwnVote(state: RaftState, name: 'send' | 'receive'): void {
  if (state.config.traceSpec === undefined) return;
  state.spec({ name, message: voteResp(state, 'MsgVoteResp', state.id, state.term, false) });
}

export function handleVoteRequest(state: RaftState, message: MsgVote | MsgPreVote): void {
  const { id, vote } = state;
  const { from, term, index, logTerm } = message;
  const pre = message.type === 'MsgPreVote';
  const canVote =
    vote === from || (vote === noMember && state.leader === noMember) || (pre && term > state.term);
  const granted =
    canVote && state.log.isUpToDate(index, logTerm) && !state.mayLackLostEntries({ index, term: logTerm });
  state.trace?.({ type: 'vote', id, term, candidate: from, pre, granted });
  if (pre) {
    // A grant echoes the requested term. A rejection carries our own term.
    state.send(voteResp(state, 'MsgPreVoteResp', from, granted ? term : state.term, !granted));
    return;
  }
  if (granted) {
    state.electionElapsed = 0;
    state.vote = from;
  }
  state.send(voteResp(state, 'MsgVoteResp', from, state.term, !granted));
}

/** Rejects a MsgPreVote for a stale term. */
export function rejectPreVote(state: RaftState, { from }: MsgPreVote): void {
  state.send(voteResp(state, 'MsgPreVoteResp', from, state.term, true));
}

/**
 * Reports whether a response belongs to the current campaign. A pre-vote granted for another term is stale.
 */
export function isForCurrentCampaign(
  { role, term }: RaftState,
  message: MsgVoteResp | MsgPreVoteResp,
): boolean {
  if (message.type === 'MsgVoteResp') return role === 'candidate';
  return role === 'pre-candidate' && (message.reject || message.term === term + 1);
}

/**
 * Advances the commit index from a vote rejection. Returns true if the campaign must stop because a conf
 * change is now committed but not applied.
 *
 * A member that was removed by its own last entry can reject a vote that the others still need, because they
 * do not know that the entry is committed. No candidate could then win. Rejections therefore carry the commit
 * index, as in TiKV's raft.
 */
export function commitFromRejection(
  state: RaftState,
  { commit, commitTerm }: MsgVoteResp | MsgPreVoteResp,
): boolean {
  const { log } = state;
  if (commit <= log.committed || !log.matches(commit, commitTerm)) return false;
  log.commitTo(commit);
  return hasUnappliedConfChange(state);
}

function voteResp<T extends 'MsgVoteResp' | 'MsgPreVoteResp'>(
  { id: from, log }: RaftState,
  type: T,
  to: MemberId,
  term: Term,
  reject: boolean,
) {
  const commit = log.committed;
  return { type, from, to, term, reject, commit, commitTerm: log.termAt(commit) ?? (0 as Term) };
}
