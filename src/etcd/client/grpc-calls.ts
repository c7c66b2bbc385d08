import { leaderChangedMessage } from '../../base/leader-changed.ts';
import { defineLimit } from '../../base/limits.ts';
import type { ClientCall } from '../../grpc/client-call.ts';
import { GrpcError, grpcCode, type GrpcStatus } from '../../grpc/status.ts';
import type { Address, TlsMaterial } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { type Endpoint, Endpoints } from './grpc-endpoints.ts';
import { EtcdError, grpcCodes, tooManyRequestsError } from '../errors.ts';
import { AuthenticateRequest, AuthenticateResponse } from '../proto/rpc.ts';

export interface GrpcEtcdClientOptions {
  /** The members' client addresses. There must be at least one. */
  readonly endpoints: readonly Address[];
  /** `mutual` uses TLS with this host's certificate and CA. Defaults to `none`. */
  readonly tls?: 'mutual' | 'none' | TlsMaterial;
  /** The user to authenticate as. Ignored while the cluster has auth disabled. */
  readonly credentials?: EtcdCredentials;
  /**
   * The timeout for one call to one endpoint. Defaults to 10 s, which is longer than etcd waits for a quorum.
   */
  readonly requestTimeoutMillis?: number;
  /** The timeout for connecting to an endpoint. Defaults to 2 s. */
  readonly connectTimeoutMillis?: number;
  /**
   * The idle time before a ping, and the timeout for its reply. Defaults to 10 s (etcd's minimum is 5 s) and
   * 5 s.
   */
  readonly keepalive?: { readonly intervalMillis: number; readonly timeoutMillis: number };
}

export interface EtcdCredentials {
  readonly username: string;
  readonly password: string;
}

/**
 * Why a stream ended:
 * - `broken`: its endpoint failed and is now in backoff.
 * - `token`: its token was rejected. The next stream gets a new one, at another endpoint if possible.
 * - `refused`: the request was rejected, and any other endpoint would reject it too.
 */
export type EndCause = 'broken' | 'token' | 'refused';

/** The callbacks of a stream's owner. */
export interface EtcdStreamEvents {
  /** Called first, when the stream is ready for sending. */
  opened(stream: EtcdStream): void;
  message(bytes: Uint8Array): void;
  /** Called once, last, unless the owner ended the stream itself. */
  ended(error: EtcdError, cause: EndCause): void;
}

/** A stream to one endpoint. */
export interface EtcdStream {
  send(message: Uint8Array): void;
  /** Ends the stream. No event follows. Idempotent. */
  end(): void;
  /** Ends the stream and marks its endpoint as failed. */
  abandon(reason: string): void;
  /**
   * Abandons the stream and discards its token. Does nothing and returns false if the client has no
   * credentials.
   */
  discardToken(reason: string): boolean;
}

/** The maximum number of unary calls in flight. Further calls are rejected. */
const callsMax = defineLimit('etcd.grpc-client-calls', 10_000, [16, 64]);
/**
 * The maximum number of consecutive token rejections on a stream. A lagging member may not yet know a token
 * that another member issued.
 */
export const tokenRejectionsMax = 5;
/** The longest that a call waits for an endpoint's backoff before it tries the endpoint anyway. */
const backoffWaitMillisMax = 500;
const requestMillisDefault = 10_000;
const connectMillisDefault = 2_000;
const keepaliveDefault = { intervalMillis: 10_000, timeoutMillis: 5_000 };
const learner = 'etcdserver: rpc not supported for learner';
/** Status codes that another endpoint would return too, so the stream is not retried. */
const terminalCodes = new Set<number>([
  grpcCode.invalidArgument,
  grpcCode.notFound,
  grpcCode.permissionDenied,
  grpcCode.failedPrecondition,
  grpcCode.unauthenticated,
]);
const authNotEnabled = 'etcdserver: authentication is not enabled';
/**
 * Errors that are returned before a request has any effect, and that a new token may fix (clientv3's
 * shouldRefreshToken).
 */
const tokenErrorMessages = [
  'etcdserver: invalid auth token',
  'etcdserver: revision of auth store is old',
  'etcdserver: user name is empty',
];

/**
 * Sends calls to a cluster: selects the endpoint, attaches the token, and retries where that is safe.
 *
 * Invariants
 * - A call of which any byte may have been sent is retried only if it is idempotent, or if its token was
 *   rejected, which happens before the call has any effect.
 * - A call makes at most one more attempt than there are endpoints, and each attempt has a timeout.
 * - Concurrent calls share one Authenticate request.
 */
export class GrpcCalls {
  readonly #platform: Platform;
  readonly #endpoints: Endpoints;
  readonly #credentials: EtcdCredentials | undefined;
  readonly requestTimeoutMillis: number;
  #calls = 0;
  /** Resolves with undefined if auth is disabled. */
  #token: Promise<string | undefined> | undefined;
  #closed = false;

  constructor(platform: Platform, options: GrpcEtcdClientOptions) {
    this.#platform = platform;
    this.#credentials = options.credentials;
    this.requestTimeoutMillis = options.requestTimeoutMillis ?? requestMillisDefault;
    this.#endpoints = new Endpoints(platform, options.endpoints, {
      tls: options.tls ?? 'none',
      connectTimeoutMillis: options.connectTimeoutMillis ?? connectMillisDefault,
      keepalive: options.keepalive ?? keepaliveDefault,
    });
  }

  get platform(): Platform {
    return this.#platform;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** The maximum number of attempts per call: one for each endpoint, plus one. */
  get attemptsMax(): number {
    return this.#endpoints.size + 1;
  }

  /**
   * Makes a unary call. `idempotent` allows a retry even if an earlier attempt may have taken effect.
   *
   * @throws EtcdError
   */
  async unary(path: string, message: Uint8Array, idempotent: boolean): Promise<Uint8Array> {
    if (this.#calls >= callsMax.value) throw tooManyRequestsError();
    this.#calls++;
    try {
      return await this.#unary(path, message, idempotent, this.#credentials !== undefined);
    } finally {
      this.#calls--;
    }
  }

  /**
   * Opens a stream to the current endpoint, after waiting for its backoff. The stream ends if that member
   * loses its leader (`hasleader`).
   *
   * @throws EtcdError if authentication fails or the client is closed
   */
  async stream(path: string, events: EtcdStreamEvents): Promise<void> {
    const endpoint = await this.#awaitEndpoint(Number.POSITIVE_INFINITY);
    const token = this.#credentials === undefined ? undefined : this.#currentToken();
    const text = await token;
    if (this.#closed) throw closedError();
    const metadata = { hasleader: 'true', ...(text !== undefined && { token: text }) };
    let responded = false;
    let ended = false;
    const call: ClientCall = endpoint.channel.stream(
      path,
      {
        message: (bytes) => {
          if (ended) return;
          if (!responded) this.#endpoints.markHealthy(endpoint);
          responded = true;
          events.message(bytes);
        },
        ended: (status) => {
          if (ended) return;
          ended = true;
          const cause = this.#endCause(status, token !== undefined);
          if (cause === 'token' && token !== undefined) this.#invalidateToken(token);
          if (cause !== 'refused') this.#endpoints.markFailed(endpoint, status.message);
          events.ended(this.#closed ? closedError() : toEtcdError(status, true), cause);
        },
        drained: () => {},
      },
      { metadata },
    );
    const end = (): void => {
      ended = true;
      call.cancel();
    };
    events.opened({
      send: (message) => void call.send(message),
      end,
      abandon: (reason) => {
        if (ended) return;
        this.#endpoints.markFailed(endpoint, reason);
        end();
      },
      discardToken: (reason) => {
        if (token === undefined) return false;
        this.#invalidateToken(token);
        this.#endpoints.markFailed(endpoint, reason);
        end();
        return true;
      },
    });
  }

  /** Ends all calls and streams in progress. Idempotent. */
  close(): void {
    this.#closed = true;
    this.#endpoints.close();
  }

  async #unary(
    path: string,
    message: Uint8Array,
    idempotent: boolean,
    authenticated: boolean,
  ): Promise<Uint8Array> {
    let renewed = false;
    for (let attempt = 1; ; attempt++) {
      let endpoint = this.#endpoints.choose();
      if (endpoint.failures > 0) endpoint = await this.#awaitEndpoint(backoffWaitMillisMax);
      const token = authenticated ? this.#currentToken() : undefined;
      const text = token && (await token);
      if (this.#closed) throw closedError();
      try {
        const reply = await endpoint.channel.unary(path, message, {
          timeoutMillis: this.requestTimeoutMillis,
          ...(text !== undefined && { metadata: { token: text } }),
        });
        this.#endpoints.markHealthy(endpoint);
        return reply;
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
        if (this.#closed) throw toEtcdError(error, error.sent);
        if (token !== undefined && !renewed && isTokenRejection(error.message)) {
          renewed = true;
          this.#invalidateToken(token);
          continue;
        }
        if (isEndpointFailure(error)) this.#endpoints.markFailed(endpoint, error.message);
        else this.#endpoints.markHealthy(endpoint);
        if (attempt >= this.attemptsMax || !mayRetry(error, idempotent)) throw toEtcdError(error, error.sent);
      }
    }
  }

  /** Returns the endpoint to use, after waiting up to `millisMax` for its backoff to end. */
  async #awaitEndpoint(millisMax: number): Promise<Endpoint> {
    const { clock } = this.#platform;
    const untilMillis = clock.monotonicMillis() + millisMax;
    for (;;) {
      if (this.#closed) throw closedError();
      const endpoint = this.#endpoints.choose();
      const backoffMillis = this.#endpoints.backoffMillis(endpoint);
      const leftMillis = untilMillis - clock.monotonicMillis();
      if (backoffMillis === 0 || leftMillis <= 0) return endpoint;
      await clock.sleep(Math.min(backoffMillis, leftMillis));
    }
  }

  #endCause({ code, message }: GrpcStatus, withToken: boolean): EndCause {
    if (this.#closed) return 'refused';
    if (isTokenRejection(message)) return withToken ? 'token' : 'refused';
    return terminalCodes.has(code) && message !== learner ? 'refused' : 'broken';
  }

  #currentToken(): Promise<string | undefined> {
    this.#token ??= this.#authenticate();
    return this.#token;
  }

  #invalidateToken(token: Promise<string | undefined>): void {
    if (this.#token === token) this.#token = undefined;
  }

  #authenticate(): Promise<string | undefined> {
    const { username: name, password } = this.#credentials!;
    const message = AuthenticateRequest.encode({ name, password });
    const token = this.#unary('/etcdserverpb.Auth/Authenticate', message, true, false).then(
      (reply) => AuthenticateResponse.decode(reply).token,
      (error: unknown) => {
        if (error instanceof EtcdError && error.message === authNotEnabled) return undefined;
        this.#invalidateToken(token);
        throw error;
      },
    );
    return token;
  }
}

export function isTokenRejection(message: string): boolean {
  return tokenErrorMessages.some((suffix) => message.endsWith(suffix));
}

/** Reports whether the status indicates a failure of the endpoint rather than of the call. */
function isEndpointFailure({ code, message }: GrpcStatus): boolean {
  switch (code) {
    case grpcCode.unavailable:
      return message !== leaderChangedMessage;
    case grpcCode.deadlineExceeded:
    case grpcCode.unimplemented:
    case grpcCode.internal:
      return true;
    default:
      return message === learner;
  }
}

function mayRetry(error: GrpcError, idempotent: boolean): boolean {
  if (error.code === grpcCode.unavailable) return idempotent || !error.sent;
  if (!idempotent) return false;
  return (
    error.code === grpcCode.deadlineExceeded || error.code === grpcCode.internal || error.message === learner
  );
}

/**
 * Converts a gRPC status to an EtcdError. A transport failure of a call that was sent gets the code
 * `unknown`, because the call may have taken effect.
 */
function toEtcdError({ code, message }: GrpcStatus, sent: boolean): EtcdError {
  const name = grpcCodes[code];
  if (name === undefined || name === 'ok') return new EtcdError('unknown', message);
  const ambiguous =
    name === 'canceled' ||
    name === 'internal' ||
    (name === 'resource-exhausted' && !/^etcdserver: |^grpc: /.test(message));
  return new EtcdError(sent && ambiguous ? 'unknown' : name, message);
}

export function closedError(): EtcdError {
  return new EtcdError('canceled', 'etcd client: closed');
}
