/** A member of the store, as `/debug/store/members` tells it. */
export interface StoreMember {
  readonly name: string;
  /** Where the API server beside it listens. */
  readonly address: string;
  /** `silent`: it does not answer. */
  readonly role: 'leader' | 'follower' | 'silent';
  readonly term?: number;
  readonly revision?: number;
  readonly applied?: number;
  /** Entries of the log that another member has applied and this one has not yet. */
  readonly lag?: number;
}

/** What each member says of itself; without `status` it says nothing. */
export interface MemberAnswer {
  readonly name: string;
  readonly address: string;
  readonly status?:
    | {
        readonly memberId: string;
        readonly leader: string;
        readonly raftTerm: number;
        readonly revision: number;
        readonly raftAppliedIndex: number;
      }
    | undefined;
}

export function storeMembers(answers: readonly MemberAnswer[]): readonly StoreMember[] {
  const furthest = Math.max(0, ...answers.map(({ status }) => status?.raftAppliedIndex ?? 0));
  return answers.map(({ name, address, status }) => {
    if (status === undefined) return { name, address, role: 'silent' };
    const { memberId, leader, raftTerm: term, revision, raftAppliedIndex: applied } = status;
    const role = leader === memberId ? 'leader' : 'follower';
    return { name, address, role, term, revision, applied, lag: furthest - applied };
  });
}
