import { memberId, type MemberId } from '../../raft/types.ts';

/**
 * A watch ID, which is any int64. It is a number whenever one can hold it, so that equal IDs compare equal.
 */
export type WatchId = number | bigint;

/** Converts a hex ID to its 64-bit value. */
export function bigOfId(id: string): bigint {
  return BigInt(`0x${id}`);
}

/** Converts a 64-bit value to a member ID. Returns undefined for 0, which means no member. */
export function memberIdOfBig(id: bigint): MemberId | undefined {
  return id === 0n ? undefined : memberId(BigInt.asUintN(64, id).toString(16));
}
