/** Describes the state of the store's members. */

import type { StoreMember } from '../api/meta/store-members.ts';

export interface LostQuorum {
  readonly voters: number;
  readonly reachable: number;
}

/** Returns undefined if a majority of the members responds, or if none is known. */
export function findLostQuorum(members: readonly StoreMember[]): LostQuorum | undefined {
  const reachable = members.filter(({ role }) => role !== 'silent').length;
  return members.length === 0 || 2 * reachable > members.length
    ? undefined
    : { voters: members.length, reachable };
}

export function quorumLossText({ voters, reachable }: LostQuorum): string {
  return `the quorum is lost: ${reachable} of ${voters} servers ${reachable === 1 ? 'is' : 'are'} reachable, and ${Math.floor(voters / 2) + 1} are needed`;
}

export function unavailableText(cause: string): string {
  return `The API is unavailable, because ${cause}.`;
}

/** Returns why a member does not count towards the quorum, if it does not. */
export function memberProblemOf({ role, isStalled }: StoreMember): string | undefined {
  if (role === 'silent') return 'the server does not respond';
  return isStalled === true ? 'the server is stalled by its disk' : undefined;
}
