import type { LeaseId } from '../../mvcc/types.ts';
import type { MemberId } from '../../raft/types.ts';
import { leaderChangedError, stoppedError } from '../errors.ts';
import { isOlder, leaseCheckpointsSince } from '../membership/cluster-version.ts';
import type { LeaseOperation, PeerRequests } from '../peer/requests.ts';
import type { MemberContext } from './context.ts';
import type { EtcdServer } from './etcd-server.ts';
import { LeaseTracker } from './lease-tracker.ts';
import type { PendingRevocations } from './pending-revocations.ts';
import type { RaftDriver } from './raft-driver.ts';
import type { Request } from './request.ts';

/**
 * A member's lease operations. Only the leader tracks expiry, so a follower forwards renewals and TTL
 * queries.
 */
export class MemberLeases {
  readonly tracker: LeaseTracker;
  readonly #context: MemberContext;
  readonly #server: EtcdServer;
  readonly #raft: RaftDriver;
  readonly #peerRequests: PeerRequests;

  constructor(
    context: MemberContext,
    server: EtcdServer,
    raft: RaftDriver,
    peerRequests: PeerRequests,
    revocations: PendingRevocations,
  ) {
    const { platform, metrics } = context;
    this.#context = context;
    this.#server = server;
    this.#raft = raft;
    this.#peerRequests = peerRequests;
    this.tracker = new LeaseTracker({
      clock: platform.clock,
      faults: platform.faults,
      // Renewals go on while a large write is applied, so that it does not make leases expire.
      confirmLeadership: (renewed) =>
        new Promise((resolve, reject) => {
          raft.whenReadable(
            { ok: resolve, failed: reject },
            (index) =>
              renewed !== undefined && this.tracker.has(renewed) && !revocations.mayRevoke(renewed, index),
          );
        }),
      revoke: (id) => {
        metrics.leasesExpired.add();
        return this.#proposeAsLeader({ type: 'lease-revoke', id });
      },
      checkpoint: (checkpoints) => this.#proposeAsLeader({ type: 'lease-checkpoint', checkpoints }),
      supportsCheckpoints: () =>
        server.clusterVersion !== undefined && !isOlder(server.clusterVersion, leaseCheckpointsSince),
    });
  }

  async keepAlive(id: LeaseId): Promise<number> {
    return await this.#callLeader(id, 'renew');
  }

  async timeToLive(id: LeaseId): ReturnType<EtcdServer['leaseTimeToLive']> {
    await this.#server.linearizableRead();
    const lease = this.#server.store.lease(id);
    if (lease === undefined) return undefined;
    const remainingTtl = await this.#callLeader(id, 'remaining');
    return remainingTtl < 0 ? undefined : { grantedTtl: lease.ttlSeconds, remainingTtl };
  }

  /** Returns a random positive int63 that no existing lease uses. */
  newId(): LeaseId {
    for (;;) {
      let id = 0n;
      for (const byte of this.#context.platform.random.bytes(8)) id = (id << 8n) | BigInt(byte);
      id &= 0x7fff_ffff_ffff_ffffn;
      if (id !== 0n && this.#server.store.lease(id as LeaseId) === undefined) return id as LeaseId;
    }
  }

  /** Serves a renewal or a TTL query on the leader. Resolves with the TTL in seconds. */
  serve(id: LeaseId, operation: LeaseOperation): Promise<number> {
    return operation === 'renew' ? this.#renew(id) : this.tracker.remaining(id);
  }

  /** Repeats the requests that wait for a stalled leader on its successor, before their leases expire. */
  redirect(): void {
    this.#peerRequests.failLeaseRequests((leader) => this.#hasGivenWay(leader));
  }

  async #callLeader(id: LeaseId, operation: LeaseOperation, mayRepeat = true): Promise<number> {
    if (this.#context.lifecycle.stopped) throw stoppedError();
    if (this.#raft.leading) return await this.serve(id, operation);
    const leader = this.#raft.requireLeader();
    try {
      return await this.#peerRequests.lease(leader, id, operation);
    } catch (error) {
      if (!mayRepeat || !this.#hasGivenWay(leader)) throw error;
      return await this.#callLeader(id, operation, false);
    }
  }

  #hasGivenWay(leader: MemberId): boolean {
    return leader !== this.#raft.node.leader && this.#raft.progress.isPeerStalled(leader);
  }

  async #renew(id: LeaseId): Promise<number> {
    const ttlSeconds = await this.tracker.renew(id);
    if (ttlSeconds > 0) this.#context.metrics.leasesRenewed.add();
    return ttlSeconds;
  }

  #proposeAsLeader(request: Request): Promise<unknown> {
    return this.#raft.leading
      ? this.#server.propose(request, {
          auth: this.#server.auth.rootInfo(),
          onlyInTerm: this.#raft.node.term,
        })
      : Promise.reject(leaderChangedError());
  }
}
