import type { AuthStore } from '../../mvcc/auth/auth-store.ts';
import type { BackendView } from '../../mvcc/backend.ts';
import type { Budget, Sliced } from '../../mvcc/slices.ts';
import type { Store } from '../../mvcc/store.ts';
import type { KvFormat } from '../../mvcc/kv-format.ts';
import type { KvList, LeaseId, Revision } from '../../mvcc/types.ts';
import type { Platform } from '../../platform/platform.ts';
import type { Index, MemberId, Term } from '../../raft/types.ts';
import type { Alarm } from '../storage/alarms.ts';
import type { Watch, WatchEvents, WatchRequest } from '../client/client.ts';
import type { ClusterMember, Downgrade } from '../membership/membership.ts';
import type { Applied, Request, RequestAuth } from './request.ts';

/**
 * The interface that the services use to reach a member (etcd's EtcdServer). All state read through it is
 * local, as of the last applied entry. Methods that return promises reject with an EtcdError that has etcd's
 * message.
 */
export interface EtcdServer {
  readonly platform: Platform;
  readonly id: MemberId;
  /** The cluster ID in lower-case hex, like a MemberId. */
  readonly clusterId: string;
  readonly name: string;
  readonly store: Store;
  readonly auth: AuthStore;
  readonly electionTimeoutMillis: number;

  /** The leader known to this member, or noMember. */
  readonly leader: MemberId;
  readonly leading: boolean;
  readonly term: Term;
  readonly committed: Index;
  readonly applied: Index;
  /** A learner serves only Status, serializable Range and Snapshot. */
  readonly learner: boolean;
  /** Whether a leader's snapshot is replacing the store. Its backend may then be closed, so only `read` is safe. */
  readonly installing: boolean;
  /** Whether the member waits for its disk while a quorum advances. Writes and linearizable reads then fail. */
  readonly isStalled: boolean;
  /** Calls `listener` when `isStalled` changes, until the returned function is called. */
  onStall(listener: (isStalled: boolean) => void): () => void;

  /**
   * Proposes a request and resolves once it has been applied locally. If `encoded` is given, it is the
   * request's protobuf message as received, such as etcdserverpb.PutRequest. It enters the log unchanged, so
   * the caller must have decoded and validated it.
   */
  propose<R extends Request>(request: R, options?: ProposeOptions): Promise<Applied<R>>;
  /**
   * Like `propose`, with callbacks instead of a promise, for the hot path. Exactly one callback is called.
   */
  submit<R extends Request>(request: R, options: ProposeOptions, done: Done<Applied<R>>): void;

  /**
   * Resolves once the local store includes every write acknowledged before the call. Concurrent reads share
   * one ReadIndex round.
   */
  linearizableRead(): Promise<void>;
  /** Like `linearizableRead`, with callbacks instead of a promise. May call back synchronously. */
  whenReadable(done: Done<void>): void;

  /**
   * Runs a read of the local store in slices, so that it does not block the member. Calls exactly one
   * callback, possibly synchronously. If `call` is cancelled, the read stops and fails.
   */
  read<T>(start: StoreRead<T>, done: Done<T>, call?: Cancellable): void;

  watch(request: WatchRequest, events: WatchEvents): Watch;

  /**
   * Renews a lease on the leader. Resolves with the new TTL in seconds, or 0 if the lease is unknown or has
   * expired.
   */
  leaseKeepAlive(id: LeaseId): Promise<number>;
  /** Queries the leader for a lease's remaining TTL. Resolves with undefined if there is no such lease. */
  leaseTimeToLive(
    id: LeaseId,
  ): Promise<{ readonly grantedTtl: number; readonly remainingTtl: number } | undefined>;
  /** Returns the time of a lease's expiry on the monotonic clock. Only the leader knows it. */
  leaseExpiryMillis(id: LeaseId): number | undefined;
  /** Returns an unused lease ID, a positive int63. */
  newLeaseId(): LeaseId;

  members(): readonly ClusterMember[];
  /** Adds a member. If `user` is set, the member's certificate must name that user. */
  memberAdd(peerUrls: readonly string[], learner: boolean, user?: string): Promise<ClusterMember>;
  memberRemove(id: MemberId): Promise<void>;
  memberUpdate(id: MemberId, peerUrls: readonly string[]): Promise<void>;
  memberPromote(id: MemberId): Promise<void>;
  moveLeader(target: MemberId): Promise<void>;

  alarms(): readonly Alarm[];
  /** This member's release, such as `3.6.0`. */
  readonly release: string;
  /** The version that all members support, such as `3.6.0`. Undefined until it has been decided. */
  readonly clusterVersion: string | undefined;
  readonly downgrade: Downgrade;

  /** The quota in bytes of live data. 0 means no limit. */
  readonly quotaBytes: number;
  readonly dbSizeBytes: number;
  readonly dbSizeInUseBytes: number;

  /** Resolves once the latest compaction has been physically applied locally (Compact with `physical`). */
  compacted(): Promise<void>;
  /**
   * Computes etcd's HashKV at `revision`, or at the current revision for 0. Runs in batches, without blocking
   * the member.
   */
  hashKv(
    revision: number,
    call?: Cancellable,
  ): Promise<{ readonly hash: number; readonly compactRevision: number; readonly hashRevision: Revision }>;
  /** Returns a consistent view of the applied state, for the Snapshot RPC. The caller closes it. */
  view(): BackendView;
  /** Returns free pages to the file system, where the backend has any. */
  defragment(): Promise<void>;
}

export interface ProposeOptions {
  /** Fails the proposal if it still waits for Raft after this term, so that a leader's decision is never forwarded. */
  readonly onlyInTerm?: Term;
  readonly auth?: RequestAuth | undefined;
  readonly encoded?: Uint8Array;
  /** The form of the lists of kvs in a large response. By default, and in a small one, they are decoded. */
  readonly format?: KvFormat<KvList> | undefined;
}

/**
 * Starts a read of the local store. It may be abandoned and called again, so it must have no side effects
 * outside the operation that it returns.
 */
export type StoreRead<T> = (store: Store, budget: Budget) => Sliced<T>;

/** The client's call. A read stops before its next slice once this is cancelled. */
export interface Cancellable {
  readonly cancelled: boolean;
  /** While this is true, a read of more than one slice does not start. */
  readonly isCongested?: boolean;
}

export interface Done<T> {
  ok(value: T): void;
  failed(error: Error): void;
}
