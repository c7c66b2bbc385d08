import { toListedMember, type ListedMember } from '../../cluster/join/join-service.ts';
import type { Member } from '../../etcd/member/member.ts';

/** The membership that one server has applied, and whether it can reach a majority. */
export interface Quorum {
  readonly members: readonly ListedMember[];
  readonly voters: number;
  /** The number of voters that the server has a link to, including itself, without the stalled ones. */
  readonly reachable: number;
  readonly isLost: boolean;
}

export function quorumOf(member: Member): Quorum {
  const voters = member.members().filter(({ learner }) => !learner);
  const reachable = voters.filter(({ id }) => member.isWorking(id)).length;
  return {
    members: member.members().map(toListedMember),
    voters: voters.length,
    reachable,
    // A server that is joining knows no voter yet.
    isLost: voters.length > 0 && reachable <= voters.length / 2,
  };
}
