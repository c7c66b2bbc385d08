import { defineLimit } from '../../base/limits.ts';
import type { LeaseId } from '../../mvcc/types.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import type { MemberId } from '../../raft/types.ts';
import type { HashResponse } from '../member/corruption-check.ts';
import { EtcdError, leaderChangedError, timeoutError, tooManyRequestsError } from '../errors.ts';
import type { PeerMessage } from './protocol.ts';

/** The peer messages other than Raft's: requests and their responses. */
export type RequestMessage = Exclude<PeerMessage, { readonly type: 'raft' }>;

export interface PeerRequestsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly timeoutMillis: number;
  /** A prefix for request IDs that is unique to this incarnation. */
  readonly idPrefix: string;
  readonly send: (to: MemberId, message: RequestMessage) => void;
  /** Serves the requests of other members. Each handler rejects with an EtcdError on failure. */
  readonly handlers: {
    readonly lease: (id: LeaseId, operation: LeaseOperation) => Promise<number>;
    readonly hash: (revision: number) => Promise<Required<HashResponse>>;
    readonly promote: (member: MemberId) => Promise<void>;
  };
}

export type LeaseOperation = 'renew' | 'remaining';

interface PendingRequest {
  readonly response: PromiseWithResolvers<unknown>;
  readonly timer: Timer;
  /** The member to which a lease request was sent. */
  readonly leader: MemberId | undefined;
}

/** The maximum number of requests in flight. */
const pendingMax = defineLimit('etcd.peer-requests', 10_000, [4, 16]);

/**
 * Sends requests to other members and serves theirs. A link has one direction, so a response arrives on
 * another link and is matched to its request by ID.
 */
export class PeerRequests {
  readonly #pending = new Map<string, PendingRequest>();
  readonly #options: PeerRequestsOptions;
  #next = 0;

  constructor(options: PeerRequestsOptions) {
    this.#options = options;
  }

  /**
   * Forwards a lease renewal or TTL query to the leader. Resolves with seconds, as LeaseTracker does.
   *
   * @throws EtcdError on timeout
   */
  lease(leader: MemberId, leaseId: LeaseId, operation: LeaseOperation): Promise<number> {
    return this.#request<number>(
      (requestId) => this.#options.send(leader, { type: 'lease-ask', requestId, ask: operation, leaseId }),
      leader,
    );
  }

  /** Requests a member's hash at a revision. @throws EtcdError on timeout */
  hash(member: MemberId, revision: number): Promise<HashResponse> {
    return this.#request((requestId) =>
      this.#options.send(member, { type: 'hash-ask', requestId, revision }),
    );
  }

  /** Forwards a learner promotion to the leader. @throws EtcdError if the leader rejects it, or on timeout */
  async promote(leader: MemberId, memberId: MemberId): Promise<void> {
    const rejection = await this.#request<{ readonly code: string; readonly message: string } | undefined>(
      (requestId) => this.#options.send(leader, { type: 'promote-ask', requestId, memberId }),
    );
    if (rejection !== undefined) throw new EtcdError(rejection.code as EtcdError['code'], rejection.message);
  }

  /** Handles another member's request, or its response to a request of this member. */
  receive(from: MemberId, message: RequestMessage): void {
    const { handlers, logger, send } = this.#options;
    const { requestId } = message;
    switch (message.type) {
      case 'lease-ask':
        handlers.lease(message.leaseId as LeaseId, message.ask).then(
          (seconds) => send(from, { type: 'lease-answer', requestId, seconds }),
          // This member is not the leader, or no longer. The requester fails its client's call on timeout.
          (error: unknown) =>
            logger.debug('failed to serve forwarded lease request', { error: String(error) }),
        );
        return;
      case 'hash-ask':
        handlers.hash(message.revision).then(
          ({ hash, compactRevision }) =>
            send(from, { type: 'hash-answer', requestId, hash, compactRevision }),
          () => send(from, { type: 'hash-answer', requestId }),
        );
        return;
      case 'promote-ask':
        handlers.promote(message.memberId).then(
          () => send(from, { type: 'promote-answer', requestId }),
          ({ code, message: text }: EtcdError) =>
            send(from, { type: 'promote-answer', requestId, refusal: { code, message: text } }),
        );
        return;
      case 'lease-answer':
        this.#complete(requestId, message.seconds);
        return;
      case 'hash-answer':
        this.#complete(requestId, message);
        return;
      case 'promote-answer':
        this.#complete(requestId, message.refusal);
        return;
    }
  }

  /** Fails the lease requests that wait for a former leader, which sends no response to them. */
  failLeaseRequests(isFormerLeader: (member: MemberId) => boolean): void {
    for (const [requestId, { response, timer, leader }] of this.#pending) {
      if (leader === undefined || !isFormerLeader(leader)) continue;
      this.#pending.delete(requestId);
      timer.cancel();
      response.reject(leaderChangedError());
    }
  }

  failAll(error: () => EtcdError): void {
    for (const { response, timer } of this.#pending.values()) {
      timer.cancel();
      response.reject(error());
    }
    this.#pending.clear();
  }

  #request<T>(send: (requestId: string) => void, leader?: MemberId): Promise<T> {
    if (this.#pending.size >= pendingMax.value) return Promise.reject(tooManyRequestsError());
    const { clock, idPrefix, timeoutMillis } = this.#options;
    const requestId = `${idPrefix}-${this.#next++}`;
    const response = Promise.withResolvers<unknown>();
    const timer = clock.setTimer(timeoutMillis, () => {
      this.#pending.delete(requestId);
      response.reject(timeoutError());
    });
    this.#pending.set(requestId, { response, timer, leader });
    send(requestId);
    return response.promise as Promise<T>;
  }

  #complete(requestId: string, response: unknown): void {
    const pending = this.#pending.get(requestId);
    if (pending === undefined) return;
    this.#pending.delete(requestId);
    pending.timer.cancel();
    pending.response.resolve(response);
  }
}
