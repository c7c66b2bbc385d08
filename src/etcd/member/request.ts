import type { AuthRequest, AuthResponse } from '../../mvcc/auth/auth-request.ts';
import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  KeyValue,
  LeaseId,
  PutRequest,
  PutResponse,
  Revision,
  TxnRequest,
  TxnResponse,
} from '../../mvcc/types.ts';
import type { MemberId } from '../../raft/types.ts';
import type { AlarmType } from '../storage/alarms.ts';
import type { Downgrade } from '../membership/membership.ts';

/** A change to the replicated state, as stored in a log entry. Reads use ReadIndex instead of the log. */
export type Request =
  | { readonly type: 'put'; readonly request: PutRequest }
  | { readonly type: 'delete-range'; readonly request: DeleteRangeRequest }
  | { readonly type: 'txn'; readonly request: TxnRequest }
  | { readonly type: 'compact'; readonly revision: number }
  | { readonly type: 'lease-grant'; readonly id: LeaseId; readonly ttlSeconds: number }
  | { readonly type: 'lease-revoke'; readonly id: LeaseId }
  | { readonly type: 'lease-checkpoint'; readonly checkpoints: readonly LeaseCheckpoint[] }
  | {
      readonly type: 'alarm';
      readonly action: 'activate' | 'deactivate';
      readonly alarm: AlarmType;
      readonly memberId: MemberId;
    }
  | { readonly type: 'auth'; readonly request: AuthRequest }
  /** The attributes that a member publishes when it starts (etcd's publish). */
  | {
      readonly type: 'member-attributes';
      readonly memberId: MemberId;
      readonly name: string;
      readonly clientUrls: readonly string[];
    }
  | { readonly type: 'member-update'; readonly memberId: MemberId; readonly peerUrls: readonly string[] }
  /** Sets the version that all members support. */
  | { readonly type: 'cluster-version'; readonly version: string }
  | { readonly type: 'downgrade'; readonly downgrade: Downgrade };

export interface LeaseCheckpoint {
  readonly id: LeaseId;
  readonly remainingTtlSeconds: number;
}

/** The response type for each type of Request. */
export interface Responses<List = readonly KeyValue[]> {
  readonly put: PutResponse;
  readonly 'delete-range': DeleteRangeResponse<List>;
  readonly txn: TxnResponse<List>;
  readonly compact: null;
  readonly 'lease-grant': null;
  readonly 'lease-revoke': null;
  readonly 'lease-checkpoint': null;
  readonly alarm: null;
  readonly auth: AuthResponse;
  readonly 'member-attributes': null;
  readonly 'member-update': null;
  readonly 'cluster-version': null;
  readonly downgrade: null;
}

/**
 * The caller, as authenticated by the member that received the request. Permissions are checked again at
 * apply time, because they may have changed. The request is rejected if `authRevision` is outdated by then.
 */
export interface RequestAuth {
  readonly username: string;
  readonly authRevision: number;
}

/** A Request's response, with the store's revision immediately after it was applied. */
export interface Applied<R extends Request = Request, List = readonly KeyValue[]> {
  readonly response: Responses<List>[R['type']];
  readonly revision: Revision;
  readonly raftTerm: number;
}
