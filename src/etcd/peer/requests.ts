import { deferred, type Deferred } from '../../base/deferred.ts';
import type { LeaseId } from '../../mvcc/types.ts';
import type { Clock, Timer } from '../../platform/clock.ts';
import type { Logger } from '../../platform/logger.ts';
import type { MemberId } from '../../raft/types.ts';
import type { HashResponse } from '../member/corruption-check.ts';
import { EtcdError, timeoutError, tooManyRequestsError } from '../errors.ts';
import type { PeerMessage } from './protocol.ts';

/** The peer messages other than Raft's: requests and their responses. */
export type Conversation = Exclude<PeerMessage, { readonly type: 'raft' }>;

export interface PeerQuestionsOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly timeoutMillis: number;
  /** A prefix for request IDs that is unique to this incarnation. */
  readonly idPrefix: string;
  readonly send: (to: MemberId, message: Conversation) => void;
  /** Serves the requests of other members. Each handler rejects with an EtcdError on failure. */
  readonly answers: {
    readonly lease: (id: LeaseId, ask: LeaseAsk) => Promise<number>;
    readonly hash: (revision: number) => Promise<Required<HashResponse>>;
    readonly promote: (member: MemberId) => Promise<void>;
  };
}

export type LeaseAsk = 'renew' | 'remaining';

interface Open {
  readonly answer: Deferred<unknown>;
  readonly timer: Timer;
}

/** The maximum number of requests in flight. */
const openMax = 10_000;

/**
 * Sends requests to other members and serves theirs. A link has one direction, so a response arrives on
 * another link and is matched to its request by ID.
 */
export class PeerQuestions {
  readonly #open = new Map<string, Open>();
  readonly #options: PeerQuestionsOptions;
  #next = 0;

  constructor(options: PeerQuestionsOptions) {
    this.#options = options;
  }

  /**
   * Forwards a lease renewal or TTL query to the leader. Resolves with seconds, as LeaseTracker does.
   *
   * @throws EtcdError on timeout
   */
  lease(leader: MemberId, leaseId: LeaseId, ask: LeaseAsk): Promise<number> {
    return this.#ask<number>((requestId) =>
      this.#options.send(leader, { type: 'lease-ask', requestId, ask, leaseId }),
    );
  }

  /** Requests a member's hash at a revision. @throws EtcdError on timeout */
  hash(member: MemberId, revision: number): Promise<HashResponse> {
    return this.#ask((requestId) => this.#options.send(member, { type: 'hash-ask', requestId, revision }));
  }

  /** Forwards a learner promotion to the leader. @throws EtcdError if the leader rejects it, or on timeout */
  async promote(leader: MemberId, memberId: MemberId): Promise<void> {
    const refusal = await this.#ask<{ readonly code: string; readonly message: string } | undefined>(
      (requestId) => this.#options.send(leader, { type: 'promote-ask', requestId, memberId }),
    );
    if (refusal !== undefined) throw new EtcdError(refusal.code as EtcdError['code'], refusal.message);
  }

  /** Handles another member's request, or its response to a request of this member. */
  receive(from: MemberId, message: Conversation): void {
    const { answers, logger, send } = this.#options;
    const { requestId } = message;
    switch (message.type) {
      case 'lease-ask':
        answers.lease(message.leaseId as LeaseId, message.ask).then(
          (seconds) => send(from, { type: 'lease-answer', requestId, seconds }),
          // This member is not the leader, or no longer. The requester fails its client's call on timeout.
          (error: unknown) =>
            logger.debug('failed to serve forwarded lease request', { error: String(error) }),
        );
        return;
      case 'hash-ask':
        answers.hash(message.revision).then(
          ({ hash, compactRevision }) =>
            send(from, { type: 'hash-answer', requestId, hash, compactRevision }),
          () => send(from, { type: 'hash-answer', requestId }),
        );
        return;
      case 'promote-ask':
        answers.promote(message.memberId).then(
          () => send(from, { type: 'promote-answer', requestId }),
          ({ code, message: text }: EtcdError) =>
            send(from, { type: 'promote-answer', requestId, refusal: { code, message: text } }),
        );
        return;
      case 'lease-answer':
        this.#answered(requestId, message.seconds);
        return;
      case 'hash-answer':
        this.#answered(requestId, message);
        return;
      case 'promote-answer':
        this.#answered(requestId, message.refusal);
        return;
    }
  }

  failAll(error: () => EtcdError): void {
    for (const { answer, timer } of this.#open.values()) {
      timer.cancel();
      answer.reject(error());
    }
    this.#open.clear();
  }

  #ask<T>(send: (requestId: string) => void): Promise<T> {
    if (this.#open.size >= openMax) return Promise.reject(tooManyRequestsError());
    const { clock, idPrefix, timeoutMillis } = this.#options;
    const requestId = `${idPrefix}-${this.#next++}`;
    const answer = deferred<unknown>();
    const timer = clock.setTimer(timeoutMillis, () => {
      this.#open.delete(requestId);
      answer.reject(timeoutError());
    });
    this.#open.set(requestId, { answer, timer });
    send(requestId);
    return answer.promise as Promise<T>;
  }

  #answered(requestId: string, answer: unknown): void {
    const open = this.#open.get(requestId);
    if (open === undefined) return;
    this.#open.delete(requestId);
    open.timer.cancel();
    open.answer.resolve(answer);
  }
}
