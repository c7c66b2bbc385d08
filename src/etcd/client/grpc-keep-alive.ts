import { ProtoError } from '../../base/protobuf.ts';
import type { LeaseId } from '../../mvcc/types.ts';
import type { Timer } from '../../platform/clock.ts';
import { EtcdError, tooManyRequestsError } from '../errors.ts';
import {
  closedError,
  type EndCause,
  type EtcdStream,
  type GrpcCalls,
  tokenRejectionsMax,
} from './grpc-calls.ts';
import * as pb from '../proto/rpc.ts';

/** The maximum number of renewals in flight. Further renewals are rejected. */
const renewalsMax = 10_000;

interface Renewal {
  readonly id: LeaseId;
  readonly result: PromiseWithResolvers<number>;
  attempts: number;
}

/**
 * Renews leases over one shared stream. If the stream ends, pending renewals are resent at another endpoint,
 * which is safe because renewal is idempotent.
 */
export class GrpcKeepAlives {
  readonly #calls: GrpcCalls;
  /** Pending renewals in request order, which is also the order of the responses. */
  readonly #renewals = new Set<Renewal>();
  #stream: EtcdStream | undefined;
  #opening = false;
  /** The number of consecutive token rejections. */
  #tokenRejections = 0;
  /** Runs while a response is outstanding. */
  #timer: Timer | undefined;

  constructor(calls: GrpcCalls) {
    this.#calls = calls;
  }

  /** Resolves with the new TTL in seconds, or 0 if the lease is unknown or has expired. @throws EtcdError */
  renew(id: LeaseId): Promise<number> {
    if (this.#calls.closed) return Promise.reject(closedError());
    if (this.#renewals.size >= renewalsMax) return Promise.reject(tooManyRequestsError());
    const renewal: Renewal = { id, result: Promise.withResolvers(), attempts: 0 };
    this.#renewals.add(renewal);
    if (this.#stream === undefined) void this.#open();
    else this.#send(this.#stream, renewal);
    return renewal.result.promise;
  }

  close(): void {
    this.#stream?.end();
    this.#stream = undefined;
    this.#fail(closedError());
  }

  async #open(): Promise<void> {
    if (this.#opening) return;
    this.#opening = true;
    try {
      await this.#calls.stream('/etcdserverpb.Lease/LeaseKeepAlive', {
        opened: (stream) => {
          this.#stream = stream;
          this.#opening = false;
          for (const renewal of this.#renewals) this.#send(stream, renewal);
        },
        message: (bytes) => this.#onResponse(bytes),
        ended: (error, cause) => this.#onEnded(error, cause),
      });
    } catch (error) {
      this.#opening = false;
      if (!(error instanceof EtcdError)) throw error;
      this.#fail(error);
    }
  }

  #send(stream: EtcdStream, renewal: Renewal): void {
    renewal.attempts++;
    stream.send(pb.LeaseKeepAliveRequest.encode({ ID: renewal.id }));
    if (this.#timer === undefined) this.#resetTimeout();
  }

  /** Restarts the response timeout. When it expires, the endpoint is abandoned. */
  #resetTimeout(): void {
    const { platform, requestTimeoutMillis } = this.#calls;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#renewals.size === 0) return;
    this.#timer = platform.clock.setTimer(requestTimeoutMillis, () => {
      this.#stream?.abandon('lease keep-alive timed out');
      this.#onEnded(new EtcdError('deadline-exceeded', 'context deadline exceeded'), 'broken');
    });
  }

  #onResponse(bytes: Uint8Array): void {
    let response;
    try {
      response = pb.LeaseKeepAliveResponse.decode(bytes);
    } catch (error) {
      if (!(error instanceof ProtoError)) throw error;
      this.#stream?.abandon(error.message);
      this.#onEnded(new EtcdError('unknown', `etcd client: malformed reply: ${error.message}`), 'broken');
      return;
    }
    this.#tokenRejections = 0;
    for (const renewal of this.#renewals) {
      if (renewal.id !== response.ID) continue;
      this.#renewals.delete(renewal);
      renewal.result.resolve(Math.max(0, response.TTL));
      break;
    }
    this.#resetTimeout();
  }

  #onEnded(error: EtcdError, cause: EndCause): void {
    this.#stream = undefined;
    this.#timer?.cancel();
    this.#timer = undefined;
    if (cause === 'refused' || (cause === 'token' && this.#tokenRejections >= tokenRejectionsMax)) {
      this.#tokenRejections = 0;
      this.#fail(error);
      return;
    }
    if (cause === 'token') this.#tokenRejections++;
    else {
      for (const renewal of this.#renewals) {
        if (renewal.attempts < this.#calls.attemptsMax) continue;
        this.#renewals.delete(renewal);
        renewal.result.reject(error);
      }
    }
    if (this.#renewals.size > 0) void this.#open();
  }

  #fail(error: EtcdError): void {
    const renewals = [...this.#renewals];
    this.#renewals.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const { result } of renewals) result.reject(error);
  }
}
