/** The interface between a server and its store member, which runs on another thread on a real host. */

import type { MetricFamily } from '../../base/metrics-text.ts';
import type { EtcdClient } from '../../etcd/client/client.ts';
import type { Member } from '../../etcd/member/member.ts';
import type { MemberOptions } from '../../etcd/member/options.ts';
import { addressOf } from '../../etcd/membership/cluster.ts';
import type { ClusterMember } from '../../etcd/membership/membership.ts';
import type { MemberId } from '../../raft/types.ts';
import { serverUser } from '../settings.ts';

/** The member options that follow from a server's settings. The environment adds the data directory and backend. */
export type ServerMemberOptions = Omit<MemberOptions, 'dataDirectory' | 'backends' | 'observer'>;

/** Another voter, and for how long this server's member has waited for a Raft message from it. */
export interface PeerContact {
  readonly name: string;
  readonly host: string;
  readonly silentMillis: number;
  /** Whether it reports that it waits for its disk while a quorum advances. */
  readonly isStalled?: boolean;
}

/** Reads and changes the store's membership. All methods reject with an EtcdError. */
export interface StoreMembership {
  /** Returns the members after a linearizable read. */
  members(): Promise<readonly ClusterMember[]>;
  /** Adds a member that is about to join, as a learner. */
  add(peerUrl: string, user: string): Promise<ClusterMember>;
  remove(id: MemberId): Promise<void>;
  /** Promotes a learner that has caught up to a voter. */
  promote(id: MemberId): Promise<void>;
  /** Reports whether this member is a voter according to its own state, which needs no quorum. */
  isVoter(): Promise<boolean>;
  /** Returns this member's own view, which needs no quorum. */
  contacts(): Promise<{
    readonly isLeader: boolean;
    readonly isStalled?: boolean;
    readonly peers: readonly PeerContact[];
  }>;
}

export interface ServerStore {
  readonly client: EtcdClient;
  readonly administration: StoreMembership;
  /** Reads the member's metrics, which needs no quorum. Absent in simulation. */
  collectMetrics?(): Promise<readonly MetricFamily[]>;
  /** Calls `listener` when the member stalls or resumes. Absent if it has no disk. */
  onStall?(listener: (isStalled: boolean) => void): void;
  /** Resolves with the reason when the member fails. */
  readonly failed: Promise<string>;
  /** Transfers leadership, if the member has it, and stops the member. */
  stop(): Promise<void>;
  /** Terminates a member that has failed and cannot stop by itself. */
  abandon(): Promise<void>;
}

/** Returns the membership interface of a member on the current thread. */
export function membershipOf(member: Member): StoreMembership {
  return {
    async members() {
      await member.linearizableRead();
      return member.members();
    },
    add: (peerUrl, user) => member.memberAdd([peerUrl], true, user),
    remove: (id) => member.memberRemove(id),
    promote: (id) => member.memberPromote(id),
    isVoter: () => Promise.resolve(member.members().some(({ id, learner }) => id === member.id && !learner)),
    contacts() {
      const voters = member.members().filter(({ id, learner }) => id !== member.id && !learner);
      const peers = voters.map((voter) => ({
        name: serverNameOf(voter),
        host: addressOf(voter.peerUrls[0] ?? '')?.host ?? '',
        silentMillis: member.silentMillis(voter.id),
        isStalled: member.isPeerStalled(voter.id),
      }));
      return Promise.resolve({ isLeader: member.leading, isStalled: member.isStalled, peers });
    },
  };
}

/** Returns the name of a member's server. A member that has not started yet is named only by its certificate. */
export function serverNameOf({ name, user }: ClusterMember): string {
  return user?.startsWith(serverUser('')) === true ? user.slice(serverUser('').length) : name;
}
