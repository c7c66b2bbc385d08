/** The messages of the protocol between members. Their property names are part of the wire format. */

import type { Address } from '../../platform/network.ts';
import type { Message, MsgSnap } from '../../raft/messages.ts';
import type { MemberId } from '../../raft/types.ts';
import type { ClusterMember } from '../membership/membership.ts';
import type { PackedMessage } from './codec.ts';

/** What members say to each other once they know each other. */
export type PeerMessage =
  | { readonly type: 'raft'; readonly message: Message }
  /** A follower passes to the leader, who alone keeps lease time, what its clients ask of a lease. */
  | {
      readonly type: 'lease-ask';
      readonly requestId: string;
      readonly ask: 'renew' | 'remaining';
      readonly leaseId: bigint;
    }
  /** `seconds`: the new time to live, or what remains of it; -1: no such lease. */
  | { readonly type: 'lease-answer'; readonly requestId: string; readonly seconds: number }
  /** What others hash at the same revision, for the corruption check. */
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

export type Wire =
  | Exclude<PeerMessage, { type: 'raft' }>
  | { readonly type: 'raft'; readonly packed: PackedMessage };

/** The first message on a link. `purpose` is what the rest of it is for. */
export interface Hello {
  readonly type: 'hello';
  readonly protocol: string;
  readonly clusterId: string;
  readonly memberId: MemberId;
  /** Which release it is: all together decide the version of the cluster. The first ones did not say it. */
  readonly release?: string;
  readonly purpose: 'messages' | 'snapshot';
}

/** Why a link is not wanted; the last message on it. `removed`: this member was removed from the cluster for good. */
export interface Refusal {
  readonly type: 'refused';
  readonly removed: boolean;
  readonly reason: string;
}

/** One who does not know the cluster yet asks who is in it (etcd's GET /members on a peer URL). */
export interface MembersQuestion {
  readonly type: 'members';
  readonly protocol: string;
}

/** Both versions are in the name, so that a newer member can still speak to an older one, or be refused with a reason. */
export const peerProtocol = 'drydock-peer/2';

export interface Peer {
  readonly address: Address;
  /** Whom its certificate must name; absent: nobody is asked. */
  readonly user: string | undefined;
}

/** What a member tells one who does not know the cluster yet. */
export interface ClusterIntroduction {
  readonly type: 'cluster';
  readonly clusterId: string;
  readonly members: readonly ClusterMember[];
}

/**
 * A snapshot on its way from the leader to a member whose log is too far behind: the whole backend, on a link of its own, so
 * that neither heartbeats nor entries wait behind it.
 */
export type TransferMessage =
  | { readonly type: 'begin'; readonly message: MsgSnap }
  | {
      readonly type: 'records';
      /** main, sub, record; again and again, ascending. */
      readonly records: readonly (number | Uint8Array)[];
    }
  | { readonly type: 'values'; readonly values: readonly (readonly [string, Uint8Array])[] }
  /** `crc` is over all records in order. */
  | { readonly type: 'end'; readonly count: number; readonly crc: number };
