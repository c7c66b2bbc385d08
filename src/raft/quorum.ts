import type { MemberId } from './types.ts';

/** Returns the size of a majority of `memberCount` members. */
export function majorityCount(memberCount: number): number {
  return Math.floor(memberCount / 2) + 1;
}

/**
 * Returns the largest value that a majority of voters has reached, such as a match index (Raft §5.3, §5.4.2)
 * or a read round (thesis §6.4). Returns 0 if there are no voters. `values` has one value per voter and is
 * sorted in place, so that the caller can reuse the array.
 */
export function majorityValue(values: number[]): number {
  const count = values.length;
  if (count === 0) return 0;
  // Use an ascending insertion sort, because there are few voters and it does not allocate.
  for (let i = 1; i < count; i++) {
    const value = values[i]!;
    let j = i - 1;
    while (j >= 0 && values[j]! > value) {
      values[j + 1] = values[j]!;
      j--;
    }
    values[j + 1] = value;
  }
  return values[count - majorityCount(count)]!;
}

/**
 * Returns the largest value that both majorities of a joint configuration have reached (Raft §6). Without
 * outgoing voters, only `values` counts.
 */
export function jointMajorityValue(values: number[], valuesOutgoing: number[]): number {
  const value = majorityValue(values);
  return valuesOutgoing.length === 0 ? value : Math.min(value, majorityValue(valuesOutgoing));
}

export type VoteResult = 'won' | 'lost' | 'pending';

/**
 * Tallies the votes of `voters` and ignores all others. A voter that is missing from `votes` has not
 * responded yet.
 */
export function voteResult(voters: readonly MemberId[], votes: ReadonlyMap<MemberId, boolean>): VoteResult {
  if (voters.length === 0) return 'lost';
  let granted = 0;
  let missing = 0;
  for (const voter of voters) {
    const vote = votes.get(voter);
    if (vote === undefined) missing++;
    else if (vote) granted++;
  }
  const needed = majorityCount(voters.length);
  if (granted >= needed) return 'won';
  return granted + missing >= needed ? 'pending' : 'lost';
}

/**
 * Tallies the votes in a joint configuration, where both majorities must agree (Raft §6). Without outgoing
 * voters, only `voters` counts.
 */
export function jointVoteResult(
  voters: readonly MemberId[],
  votersOutgoing: readonly MemberId[],
  votes: ReadonlyMap<MemberId, boolean>,
): VoteResult {
  const result = voteResult(voters, votes);
  if (votersOutgoing.length === 0) return result;
  const outgoing = voteResult(votersOutgoing, votes);
  if (result === outgoing) return result;
  return result === 'lost' || outgoing === 'lost' ? 'lost' : 'pending';
}
