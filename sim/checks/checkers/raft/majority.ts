import type { ConfState, MemberId } from '../../../../src/raft/types.ts';

/** The voters that satisfy a condition, and the number of all voters. */
export interface Shortfall {
  readonly have: readonly MemberId[];
  readonly of: number;
}

/** Returns undefined if a majority satisfies `has`. A joint configuration needs a majority in both halves. */
export function missingMajority(
  { voters, votersOutgoing }: ConfState,
  has: (member: MemberId) => boolean,
): Shortfall | undefined {
  return shortfallOf(voters, has) ?? (votersOutgoing && shortfallOf(votersOutgoing, has));
}

export function shortfallText({ have, of }: Shortfall): string {
  return `of ${of} voters, only ${have.join(', ') || 'none'}`;
}

function shortfallOf(voters: readonly MemberId[], has: (member: MemberId) => boolean): Shortfall | undefined {
  const have = voters.filter(has);
  return voters.length > 0 && have.length * 2 <= voters.length ? { have, of: voters.length } : undefined;
}
