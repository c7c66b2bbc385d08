/** This directory has the store's client interface and its implementations: local, link and gRPC. */

import type {
  DeleteRangeRequest,
  DeleteRangeResponse,
  Event,
  KeyRange,
  LeaseId,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  Revision,
  TxnRequest,
  TxnResponse,
} from '../../mvcc/types.ts';
import type { MemberId, Term } from '../../raft/types.ts';

/** Re-exports the request and response types, so that users of the store need no other import. */
export type * from '../../mvcc/types.ts';
export { prefixEnd, revision } from '../../mvcc/types.ts';
export { noMember } from '../../raft/types.ts';

/**
 * The client interface of the store: etcd v3's services. The API server depends on nothing else of the store,
 * so it works with a member in the same thread, a member on another thread, or a real etcd.
 *
 * Writes and non-serializable reads are linearizable. A call that rejects with `unavailable` or
 * `deadline-exceeded` may or may not have taken effect. No implementation retries a write.
 *
 * Every method rejects with an EtcdError (etcd/errors.ts).
 */
export interface EtcdClient {
  range(request: RangeRequest & ReadOptions): Promise<RangeResponse & { readonly header: ResponseHeader }>;
  put(request: PutRequest): Promise<PutResponse & { readonly header: ResponseHeader }>;
  deleteRange(
    request: DeleteRangeRequest,
  ): Promise<DeleteRangeResponse & { readonly header: ResponseHeader }>;
  txn(request: TxnRequest): Promise<TxnResponse & { readonly header: ResponseHeader }>;
  /** Discards all superseded revisions up to and including `revision`. */
  compact(revision: number): Promise<{ readonly header: ResponseHeader }>;

  /**
   * Watches a range from `startRevision`, or from the next change if that is 0 or absent. Events are
   * delivered exactly once and in revision order, and a revision is never split. See WatchEvents.
   */
  watch(request: WatchRequest, events: WatchEvents): Watch;

  /** Grants a lease that lasts at least `ttlSeconds`. An `id` of 0n lets the server choose one. */
  leaseGrant(
    ttlSeconds: number,
    id?: LeaseId,
  ): Promise<{ readonly id: LeaseId; readonly ttlSeconds: number }>;
  /** Revokes the lease and deletes its keys. */
  leaseRevoke(id: LeaseId): Promise<void>;
  /** Renews the lease. Resolves with its new TTL in seconds, or 0 if it is unknown or has expired. */
  leaseKeepAlive(id: LeaseId): Promise<number>;

  status(): Promise<MemberStatus>;
}

/** Returns a client that delegates to `etcd`, except for the methods that `calls` overrides. */
export function withOverrides(etcd: EtcdClient, calls: Partial<EtcdClient>): EtcdClient {
  return {
    range: (request) => etcd.range(request),
    put: (request) => etcd.put(request),
    deleteRange: (request) => etcd.deleteRange(request),
    txn: (request) => etcd.txn(request),
    compact: (revision) => etcd.compact(revision),
    watch: (request, events) => etcd.watch(request, events),
    leaseGrant: (ttlSeconds, id) => etcd.leaseGrant(ttlSeconds, id),
    leaseRevoke: (id) => etcd.leaseRevoke(id),
    leaseKeepAlive: (id) => etcd.leaseKeepAlive(id),
    status: () => etcd.status(),
    ...calls,
  };
}

export interface ReadOptions {
  /** Reads the member's local state without contacting a quorum. The result may be stale. */
  readonly serializable?: boolean;
}

export interface ResponseHeader {
  readonly clusterId: string;
  readonly memberId: MemberId;
  /** The store's revision when the write was applied or the read was served. */
  readonly revision: Revision;
  readonly raftTerm: Term;
}

export interface WatchRequest extends KeyRange {
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  /** Requests periodic `progress` notifications while the range is idle. */
  readonly progressNotify?: boolean;
  readonly filters?: readonly ('no-put' | 'no-delete')[];
}

export interface WatchEvents {
  /** Called once, first, when the watch is established. Events after `revision` will follow. */
  created(revision: Revision): void;
  /** Delivers all watched changes of one or more whole revisions. `revision` is the newest of them. */
  events(events: readonly Event[], revision: Revision): void;
  /** If set, a large revision is delivered in parts. The next call of `events` has the rest of it. */
  readonly parts?: WatchEventParts | undefined;
  /** Reports that all events in the range up to `revision` have been delivered. */
  progress(revision: Revision): void;
  /**
   * Called last, when the watch has ended. If `compactRevision` is set, the watch's position was compacted
   * and the caller must list again. Otherwise it can resume from the last revision seen + 1.
   */
  closed(end: { readonly compactRevision?: Revision; readonly reason: string }): void;
}

interface WatchEventParts {
  add(events: readonly Event[]): void;
  /** Drops the parts since the last call of `events`. They are delivered again later. */
  discard(): void;
}

export interface Watch {
  /**
   * Suspends `events` until `resume`, for a consumer that is slower than the store. Nothing is buffered
   * meanwhile. After resuming, the consumer receives everything it missed, or the watch closes because of a
   * compaction.
   */
  pause(): void;
  resume(): void;
  /** Requests a `progress` notification once everything up to now has been delivered. */
  requestProgress(): void;
  /** Cancels the watch. No callback runs afterwards. Idempotent. */
  cancel(): void;
}

export interface MemberStatus {
  readonly memberId: MemberId;
  readonly clusterId: string;
  readonly name: string;
  readonly version: string;
  readonly leader: MemberId;
  readonly raftTerm: Term;
  readonly raftIndex: number;
  readonly raftAppliedIndex: number;
  /** Set while the member waits for its disk and a quorum advances. */
  readonly isStalled?: boolean;
  readonly revision: Revision;
}
