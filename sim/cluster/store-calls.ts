import type { LeaseId, RequestOp } from '../../src/mvcc/types.ts';

/** A request whose response a checker compares with its model. */
export type StoreCall = (
  | RequestOp
  | { readonly type: 'compact'; readonly revision: number }
  | { readonly type: 'lease-ttl' | 'lease-keys'; readonly lease: LeaseId }
  /** The oldest key with the prefix, which holds a lock or leads an election. */
  | { readonly type: 'holder'; readonly prefix: string }
  | { readonly type: 'malformed'; readonly path: string }
  | { readonly type: 'leases' | 'alarms' | 'members' | 'status' }
) & {
  /** Whether the member may respond from its own state, however old that is. */
  readonly isLocal?: boolean;
  /** Whether the response comes in chunks, between which its revision may be compacted. */
  readonly isStreamed?: boolean;
};

export interface StoreResult {
  /** The revision in the header, for the calls whose response must be the state at that revision. */
  readonly revision?: number;
  readonly response?: unknown;
  readonly error?: string;
}

/** Each client has at most one outstanding call. One whose outcome is unknown does not return. */
export type StoreCallFact =
  | { readonly type: 'store-call'; readonly client: string; readonly call: StoreCall }
  | { readonly type: 'store-return'; readonly client: string; readonly result: StoreResult };
