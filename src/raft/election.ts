import { assert } from '../base/assert.ts';
import type { RaftLog } from './log.ts';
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
export function hasUnappliedConfChange(state: RaftState): boolean {
  return hasConfChange(state, state.log.applied, state.log.committed);
}

/** Reports whether one of the unapplied entries in (after, last] is a conf change. */
function hasConfChange({ log, config }: RaftState, after: Index, last: Index): boolean {
  const end = (last + 1) as Index;
  // Compacted entries have been applied, even if `advance` has not reported that yet.
  let at = Math.max(after + 1, log.firstIndex) as Index;
  while (at < end) {
    const page = log.slice(at, end, config.maxSizePerMessageBytes);
    assert(page.ok, 'unapplied entries must be in the log');
    if (page.value.some((entry) => entry.type === 'conf-change')) return true;
    at = (at + page.value.length) as Index;
  }
  return false;
}

export function requestVotes(state: RaftState, kind: Campaign): void {
  const { id: from, term, log, membership } = state;
  const request = { index: log.lastIndex, logTerm: log.lastTerm, ...lastCommitted(log) };
  if (kind !== 'pre-election') traceOwnVote(state, 'send');
  for (const to of membership.voters) {
    if (to === from) continue;
    if (kind === 'pre-election') {
      state.send({ type: 'MsgPreVote', from, to, term: (term + 1) as Term, ...request });
    } else {
      state.send({ type: 'MsgVote', from, to, term, ...request, transfer: kind === 'transfer' });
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

/**
 * Advances the commit index from a vote request if that commits a conf change, and returns whether it did.
 *
 * A member with the longest log rejects every candidate, so it must win itself. It cannot if it does not know
 * that the change which promotes it, or which adds the voters that it needs, is committed. Its own requests, if
 * any, do not reach the members that know. This is safe in any term: the entry is committed, and a log that has
 * its index and term has the same prefix (§5.3).
 */
export function commitFromRequest(state: RaftState, { commit, commitTerm }: MsgVote | MsgPreVote): boolean {
  const { log, role } = state;
  if (role === 'leader' || commit === undefined || commitTerm === undefined) return false;
  if (!log.matches(commit, commitTerm) || !hasConfChange(state, log.committed, commit)) return false;
  log.commitTo(commit);
  return true;
}

function lastCommitted(log: RaftLog): { readonly commit: Index; readonly commitTerm: Term } {
  return { commit: log.committed, commitTerm: log.termAt(log.committed) ?? (0 as Term) };
}

function voteResp<T extends 'MsgVoteResp' | 'MsgPreVoteResp'>(
  { id: from, log }: RaftState,
  type: T,
  to: MemberId,
  term: Term,
  reject: boolean,
) {
  return { type, from, to, term, reject, ...lastCommitted(log) };
}
