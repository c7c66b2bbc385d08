/** The response header of an API server whose store member is stalled. */
export const stalledHeader = 'drydock-stalled';

/** A member of the store, as `/debug/store/members` reports it. */
export interface StoreMember {
  readonly name: string;
  /** The address of the API server that runs alongside the member. */
  readonly address: string;
  /** `silent` means that the member did not respond. */
  readonly role: 'leader' | 'follower' | 'silent';
  readonly term?: number;
  readonly revision?: number;
  readonly applied?: number;
  /** The number of log entries that the most advanced member has applied and this one has not. */
  readonly lag?: number;
  /** Set while the member waits for its disk and a quorum advances. */
  readonly isStalled?: boolean;
}

/** The status response of one member. `status` is absent if the member did not respond. */
export interface MemberStatusResponse {
  readonly name: string;
  readonly address: string;
  readonly status?:
    | {
        readonly memberId: string;
        readonly leader: string;
        readonly raftTerm: number;
        readonly revision: number;
        readonly raftAppliedIndex: number;
        readonly isStalled?: boolean;
      }
    | undefined;
}

export function storeMembers(responses: readonly MemberStatusResponse[]): readonly StoreMember[] {
  const furthest = Math.max(0, ...responses.map(({ status }) => status?.raftAppliedIndex ?? 0));
  return responses.map(({ name, address, status }) => {
    if (status === undefined) return { name, address, role: 'silent' };
    const { memberId, leader, raftTerm: term, revision, raftAppliedIndex: applied, isStalled } = status;
    const role = leader === memberId ? 'leader' : 'follower';
    return {
      name,
      address,
      role,
      term,
      revision,
      applied,
      lag: furthest - applied,
      ...(isStalled === true && { isStalled }),
    };
  });
}
