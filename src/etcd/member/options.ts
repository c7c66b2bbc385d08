import { defineLimit } from '../../base/limits.ts';
import type { Backends } from '../../mvcc/backend.ts';
import type { Address } from '../../platform/network.ts';
import type { Message } from '../../raft/messages.ts';
import type { ConfState } from '../../raft/types.ts';
import type { AutoCompaction } from './auto-compaction.ts';
import { etcdVersion } from '../membership/cluster-version.ts';
import type { ClusterConfig } from '../membership/cluster.ts';
import { defaultWalDirectory } from '../storage/durable-log.ts';
import type { MemberObserver } from './observer.ts';

export interface MemberOptions {
  /** This member's name in `cluster`. */
  readonly name: string;
  readonly cluster: ClusterConfig;
  readonly dataDirectory: string;
  /** The directory of the write-ahead log. Defaults to `wal` in the data directory. */
  readonly walDirectory?: string;
  readonly backends: Backends;
  /** The addresses on which to accept peers. Defaults to this member's peer address in `cluster`. */
  readonly listenPeer?: readonly Address[];
  /**
   * The URL at which peers reach this member now. If the membership has another one, it is changed. If unset, only
   * `etcdctl member update` changes it, as in etcd.
   */
  readonly announcedPeerUrl?: string;
  /** Addresses to which this member also announces its peer URL, because the members on record may have moved. */
  readonly peerHints?: readonly Address[];
  /** The group in the certificates of all servers. If set, no other sender can declare this cluster replaced. */
  readonly peerGroup?: string;
  /** The client URLs that MemberList reports for this member. */
  readonly advertiseClientUrls?: readonly string[];
  /**
   * The Raft tick, which is also the heartbeat interval. The defaults, 100 ms and 10 election ticks, give an
   * election timeout of 1 to 2 s.
   */
  readonly tickMillis?: number;
  readonly electionTicks?: number;
  /**
   * The upper end of the election timeout. With it, Raft's timeouts are exact, and both ends may be fractions of a
   * tick. By default the end is twice `electionTicks`, and timeouts expire on a tick, as in etcd.
   */
  readonly electionTicksMax?: number;
  /** Raft's extensions (raft/config.ts). Only experiments change them. Both default to true. */
  readonly preVote?: boolean;
  readonly checkQuorum?: boolean;
  /** Serves linearizable reads without a round of heartbeats, which relies on clocks. Defaults to false. */
  readonly leaseReads?: boolean;
  /** Injects a fault: a Raft message for which it returns true is lost. */
  readonly isLost?: (message: Message) => boolean;
  /** The number of applied entries after which the log is truncated. Defaults to 10,000, as in etcd 3.6. */
  readonly snapshotEntries?: number;
  /** The number of entries retained after truncation for slow followers. Defaults to 5,000, as in etcd. */
  readonly catchUpEntries?: number;
  readonly segmentBytes?: number;
  /** The size of the entries in a MsgApp or MsgProp. One always fits. Defaults to 1 MiB, as in etcd. */
  readonly appendBytesMax?: number;
  /** The number of unacknowledged MsgApps per follower. Defaults to 512, as in etcd. */
  readonly inflightAppendsMax?: number;
  /** The timeout of a client request. Defaults to 7 s: etcd's 5 s plus two election timeouts. */
  readonly requestTimeoutMillis?: number;
  /** The maximum size of a proposal. Defaults to 1.5 MiB. */
  readonly requestBytesMax?: number;
  /** The size of live data that raises the NOSPACE alarm. 0 means no limit. Defaults to 2 GiB. */
  readonly quotaBytes?: number;
  /**
   * The memory of the key index and the leases that raises the NOSPACE alarm. It also limits the record cache
   * and the retained log. Defaults to no limit.
   */
  readonly memoryQuotaBytes?: number;
  /** Compacts by size, and disarms NOSPACE once there is room. Defaults to false, as etcd does neither. */
  readonly reclaimsSpace?: boolean;
  /** The maximum number of learners in the cluster. Defaults to 1. */
  readonly learnersMax?: number;
  /** Rejects membership changes that would lose the quorum. Defaults to true. */
  readonly strictReconfigCheck?: boolean;
  /**
   * How long a peer must have been connected for `strictReconfigCheck` to count it as healthy. Defaults to 5
   * s (etcd's HealthInterval).
   */
  readonly healthyLinkMillis?: number;
  readonly autoCompaction?: AutoCompaction;
  /** Compares hashes with peers before serving. Defaults to true. */
  readonly initialCorruptCheck?: boolean;
  /** The interval between the leader's hash comparisons. 0 disables them. Defaults to 5 minutes. */
  readonly corruptCheckMillis?: number;
  /**
   * Restarts as a single-member cluster with the existing data, after the other members were lost (etcd's
   * --force-new-cluster). Defaults to false.
   */
  readonly forceNewCluster?: boolean;
  /**
   * Lets a member without data take part before all other voters have responded. Writes are lost if it had data before,
   * so this defaults to false.
   */
  readonly startsWithMajority?: boolean;
  /** The threshold above which applying an entry counts as slow. Defaults to 100 ms. */
  readonly slowApplyMillis?: number;
  /**
   * The etcd release that the member reports, which also determines the cluster versions it supports.
   * Defaults to this build's. Setting an older release allows testing upgrades with a single build.
   */
  readonly release?: string;
  /** Receives the member's internal events, for checkers. */
  readonly observer?: MemberObserver;
}

export const logLengthDefaults = { snapshotEntries: 10_000, catchUpEntries: 5000 };
export const segmentBytesDefault = 16 * 1024 * 1024;

const soleLogBytesMax = defineLimit('etcd.sole-log-bytes', 8 * 1024 * 1024, [16_384, 262_144]);

export type ResolvedOptions = MemberOptions &
  Required<
    Omit<
      MemberOptions,
      | 'listenPeer'
      | 'peerGroup'
      | 'announcedPeerUrl'
      | 'autoCompaction'
      | 'observer'
      | 'electionTicksMax'
      | 'isLost'
    >
  >;

/** Returns `options` with etcd's defaults filled in. */
export function withDefaults(options: MemberOptions): ResolvedOptions {
  return {
    walDirectory: defaultWalDirectory(options.dataDirectory),
    advertiseClientUrls: [],
    peerHints: [],
    tickMillis: 100,
    electionTicks: 10,
    preVote: true,
    checkQuorum: true,
    leaseReads: false,
    ...logLengthDefaults,
    segmentBytes: segmentBytesDefault,
    appendBytesMax: 1024 * 1024,
    inflightAppendsMax: 512,
    requestTimeoutMillis: requestTimeoutMillisDefault,
    requestBytesMax: requestBytesDefault,
    quotaBytes: 2 * 1024 * 1024 * 1024,
    memoryQuotaBytes: Infinity,
    reclaimsSpace: false,
    learnersMax: 1,
    strictReconfigCheck: true,
    healthyLinkMillis: 5000,
    initialCorruptCheck: true,
    corruptCheckMillis: 5 * 60_000,
    forceNewCluster: false,
    startsWithMajority: false,
    slowApplyMillis: 100,
    release: etcdVersion,
    ...options,
  };
}

/**
 * Returns the slowest replication round, in ticks, at which a leader is still useful. A write through a
 * follower takes two of the leader's round trips and an fsync, so each may take at most a third of the
 * request timeout.
 */
export function roundTicksMaxOf(options: ResolvedOptions): number {
  const { electionTicks, requestTimeoutMillis, tickMillis } = options;
  return Math.max(electionTicks, Math.ceil(requestTimeoutMillis / 3 / tickMillis));
}

/**
 * Returns the most that a truncation of the log retains. The log is in memory, so its limits on the
 * number of entries do not suffice for large values.
 * A sole member keeps much less, because it has no follower to serve and reads the whole log at startup.
 */
export function logBytesMaxOf(
  { memoryQuotaBytes }: ResolvedOptions,
  { voters, learners }: ConfState,
): number {
  return Math.min(
    memoryQuotaBytes / 16,
    voters.length + learners.length > 1 ? Infinity : soleLogBytesMax.value,
  );
}

/** Returns the most memory that the log may take for a member that recovers from a snapshot. */
export function recoveryBytesMaxOf({ memoryQuotaBytes }: ResolvedOptions): number {
  return Math.min(memoryQuotaBytes / 2, 1024 * 1024 * 1024);
}

/** Returns the size of applied entries after which the log is truncated. */
export function truncationBytesOf(options: ResolvedOptions, confState: ConfState): number {
  return Math.min(options.memoryQuotaBytes / 64, logBytesMaxOf(options, confState));
}

/**
 * The backend commit interval of the member in `drydock server`. Applied entries are already durable in the
 * log. With etcd's 100 ms, each Lease renewal would be a transaction of its own, with two more fsyncs.
 */
export const serverCommitMillis = 5_000;

/** As in etcd with its default timing: 5 s for the disk and the computation, and two election timeouts. */
export const requestTimeoutMillisDefault = 7000;

/** The default of `requestBytesMax`, as in etcd. */
export const requestBytesDefault = 1.5 * 1024 * 1024;
