import type { ConfState, Index, MemberId, Role, Term } from './types.ts';

/** An internal event, reported for transcripts and logs. Raft behaves the same with or without a listener. */
export type TraceEvent =
  | {
      readonly type: 'role';
      readonly id: MemberId;
      readonly role: Role;
      readonly term: Term;
      readonly leader: MemberId;
    }
  | {
      readonly type: 'vote';
      readonly id: MemberId;
      readonly term: Term;
      readonly candidate: MemberId;
      readonly pre: boolean;
      readonly granted: boolean;
    }
  | { readonly type: 'quorum-lost'; readonly id: MemberId; readonly term: Term }
  | { readonly type: 'conflict'; readonly id: MemberId; readonly index: Index; readonly term: Term }
  | { readonly type: 'snapshot-sent'; readonly id: MemberId; readonly to: MemberId; readonly index: Index }
  | { readonly type: 'snapshot-restored'; readonly id: MemberId; readonly index: Index; readonly term: Term }
  | { readonly type: 'membership'; readonly id: MemberId; readonly confState: ConfState };
