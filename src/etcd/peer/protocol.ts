/** The messages of the protocol between members. Their property names are part of the wire format. */

import { Format } from '../../migrations/format.ts';
import type { Address } from '../../platform/network.ts';
import type { Message, MsgSnap } from '../../raft/messages.ts';
import type { MemberId } from '../../raft/types.ts';
import type { ClusterMember } from '../membership/membership.ts';
import type { Claim } from '../membership/succession.ts';
import type { PackedMessage } from './codec.ts';

/** The messages that members exchange after the handshake. */
export type PeerMessage =
  | { readonly type: 'raft'; readonly message: Message; readonly disk?: DiskReport | undefined }
  /** A follower forwards a lease renewal or TTL query to the leader, which alone tracks expiry. */
  | {
      readonly type: 'lease-ask';
      readonly requestId: string;
      readonly ask: 'renew' | 'remaining';
      readonly leaseId: bigint;
    }
  /** `seconds` is the new or remaining TTL. For a TTL query, -1 means that there is no such lease. */
  | { readonly type: 'lease-answer'; readonly requestId: string; readonly seconds: number }
  /** Requests a peer's hash at a revision, for the corruption check. */
  | { readonly type: 'hash-ask'; readonly requestId: string; readonly revision: number }
  | {
      readonly type: 'hash-answer';
      readonly requestId: string;
      readonly hash?: number;
      readonly compactRevision?: number;
    }
  | { readonly type: 'promote-ask'; readonly requestId: string; readonly memberId: MemberId }
  | {
      readonly type: 'promote-answer';
      readonly requestId: string;
      readonly refusal?: { readonly code: string; readonly message: string };
    };

export type WireMessage =
  | Exclude<PeerMessage, { type: 'raft' }>
  | { readonly type: 'raft'; readonly packed: PackedMessage; readonly disk?: DiskReport };

/** Accompanies the Raft messages of a member while disks are slow. */
export interface DiskReport {
  /** The longest recent wait for the disk: a follower's own, or from a leader, that of the fastest quorum. */
  readonly waitMillis: number;
  readonly isStalled: boolean;
  /** From the follower of a stalled leader: whether it reaches a quorum of healthy voters without that leader. */
  readonly canWin?: boolean;
}

/** The first message on a link. `purpose` determines what follows. */
export interface Hello {
  readonly type: 'hello';
  readonly protocol: string;
  readonly clusterId: string;
  readonly memberId: MemberId;
  /** The sender's etcd release, from which the leader derives the cluster version. */
  readonly release: string;
  readonly purpose: 'messages' | 'snapshot';
  /** The URL at which the sender accepts peers now. See membership/moved-peers.ts. */
  readonly peerUrl?: string;
  /** Sent in place of `peerUrl`: the sender's URL in its own copy of the membership. */
  readonly recordedUrl?: string;
  /** See `History.id`. */
  readonly history?: string;
}

/**
 * The last message on a rejected link. `removed` means that its recipient was permanently removed from the
 * cluster.
 */
export interface Rejection {
  readonly type: 'refused';
  readonly removed: boolean;
  readonly reason: string;
}

/** Requests the membership without a handshake (etcd's GET /members on a peer URL). */
export interface MembersRequest {
  readonly type: 'members';
  readonly protocol: string;
  /** Sent by a successor to its former members. */
  readonly claim?: Claim;
}

/**
 * The versions of the messages on a link. The oldest is that of the last release. A new version must be accepted for
 * one release before any member announces it.
 */
export const peerFormat = new Format('peer protocol', 5, 5);

export const peerProtocol = `drydock-peer/${peerFormat.version}`;

/** Returns the version in a protocol name, or NaN if it is not a name of this protocol. */
export function peerVersionOf(protocol: unknown): number {
  return typeof protocol === 'string' ? Number(/^drydock-peer\/(\d{1,9})$/.exec(protocol)?.[1]) : NaN;
}

export interface Peer {
  readonly address: Address;
  /** The user that the peer's certificate must name. If undefined, the peer is not authenticated. */
  readonly user: string | undefined;
}

/** The response to a MembersRequest. */
export interface MembersResponse {
  readonly type: 'cluster';
  readonly clusterId: string;
  readonly members: readonly ClusterMember[];
  /** See `History.origin`. */
  readonly origin?: string;
  readonly log?: LogPosition;
  readonly claim?: Claim;
}

/** A member's current term, and the last durable entry of its log. */
export interface LogPosition {
  readonly term: number;
  readonly lastTerm: number;
  readonly lastIndex: number;
}

/**
 * The parts of a snapshot that the leader sends to a member whose log is too far behind. A snapshot is the
 * whole backend. It has a link of its own, so that heartbeats and entries do not queue behind it.
 */
export type TransferMessage =
  | { readonly type: 'begin'; readonly message: MsgSnap }
  | {
      readonly type: 'records';
      /** A flat list of (main, sub, record) triples, in ascending order. */
      readonly records: readonly (number | Uint8Array)[];
    }
  | { readonly type: 'values'; readonly values: readonly (readonly [string, Uint8Array])[] }
  /** `crc` is the CRC-32C of all records in order. */
  | { readonly type: 'end'; readonly count: number; readonly crc: number };
