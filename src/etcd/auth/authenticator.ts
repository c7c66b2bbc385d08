import { defineLimit } from '../../base/limits.ts';
import type {
  CallEvents,
  GrpcMethods,
  ServerCall,
  StreamingMethod,
  UnaryMethod,
} from '../../grpc/service.ts';
import { grpcCode, unexpectedStatus, type GrpcStatus } from '../../grpc/status.ts';
import type { AuthInfo, AuthStore } from '../../mvcc/auth/auth-store.ts';
import type { Identity } from '../../platform/network.ts';
import { EtcdError, fromAuthError, grpcCodes } from '../errors.ts';
import type { TokenProvider } from './token-provider.ts';

/** The credentials of a call. Both ServerCall and GatewayCall implement this. */
export interface CallCredentials {
  readonly metadata: { get(name: string): string | undefined };
  readonly identity: Identity | undefined;
}

/**
 * Identifies the caller of a request (etcd's AuthInfoFromCtx). Uses the token in the `token` metadata, or in
 * `authorization` as the JSON gateway forwards it. Without a token, and with `--client-cert-auth`,
 * uses the certificate's common name. Gateway requests are never identified by certificate, because in etcd
 * it would be the gateway's own.
 */
export class Authenticator {
  readonly #member: { readonly auth: AuthStore };
  readonly #tokens: TokenProvider;
  readonly #byCertificate: boolean;

  /** @param byCertificate whether certificates identify clients (`--client-cert-auth`) */
  constructor(member: { readonly auth: AuthStore }, tokens: TokenProvider, byCertificate: boolean) {
    this.#member = member;
    this.#tokens = tokens;
    this.#byCertificate = byCertificate;
  }

  /**
   * Returns the caller of `call`, or undefined if the caller is anonymous or auth is disabled. The method
   * must have been wrapped with `admit`, which completes any asynchronous token lookup first.
   *
   * @throws EtcdError if the token is invalid
   */
  authenticate(call: CallCredentials): AuthInfo | undefined {
    const { auth } = this.#member;
    if (!auth.enabled) return undefined;
    const token = tokenOf(call);
    if (token === undefined) return this.#identifyByCertificate(call, auth.revision);
    const info = this.#tokens.identify(token);
    // A promise means that the lookup in `admit` did not find the token. The new lookup's result is ignored.
    if (info instanceof Promise) info.catch(ignore);
    if (info === undefined || info instanceof Promise) throw fromAuthError('auth-token-invalid');
    return info;
  }

  /**
   * Wraps `methods` so that each call starts only once its token has been looked up. Most lookups are
   * synchronous.
   */
  admit(methods: GrpcMethods): GrpcMethods {
    return new Map(
      [...methods].map(([path, method]) => [
        path,
        'handle' in method ? this.#admitUnary(method) : this.#admitStream(method),
      ]),
    );
  }

  #admitUnary(method: UnaryMethod): UnaryMethod {
    return {
      handle: (request, call) => {
        const lookup = this.#pendingLookup(call);
        if (lookup === undefined) method.handle(request, call);
        else {
          void lookup
            .then((failure) => {
              if (failure === undefined) method.handle(request, call);
              else call.fail(failure);
            })
            .catch((error: unknown) => call.fail(unexpectedStatus(error)));
        }
      },
    };
  }

  #admitStream(method: StreamingMethod): StreamingMethod {
    return {
      open: (call) => {
        const lookup = this.#pendingLookup(call);
        if (lookup === undefined) return method.open(call);
        const buffered = new BufferedCall(call);
        void lookup
          .then((failure) => buffered.begin(method, failure))
          .catch((error: unknown) => call.end(unexpectedStatus(error)));
        return buffered;
      },
    };
  }

  /**
   * Returns the pending token lookup, or undefined if there is nothing to wait for. The promise never
   * rejects. It resolves with a failure status only if the lookup itself failed, for example without a
   * quorum, because the token may still be valid. `authenticate` rejects an invalid token later.
   */
  #pendingLookup(call: CallCredentials): Promise<GrpcStatus | undefined> | undefined {
    if (!this.#member.auth.enabled) return undefined;
    const token = tokenOf(call);
    const info = token === undefined ? undefined : this.#tokens.identify(token);
    if (!(info instanceof Promise)) return undefined;
    return info.then(ignore, (error: unknown) => {
      if (!(error instanceof EtcdError)) return undefined;
      return { code: grpcCodes.indexOf(error.code), message: error.message };
    });
  }

  #identifyByCertificate(call: CallCredentials, authRevision: number): AuthInfo | undefined {
    if (!this.#byCertificate || call.identity === undefined) return undefined;
    if (call.metadata.get('grpcgateway-accept') !== undefined) return undefined;
    return { username: call.identity.user, authRevision };
  }
}

/** The maximum number of messages buffered before a call starts. A call that sends more is rejected. */
const bufferedMessagesMax = defineLimit('etcd.unauthenticated-messages', 100, [8, 16]);

/** Buffers the events of a streaming call until its caller has been identified. */
class BufferedCall implements CallEvents {
  readonly #call: ServerCall;
  #waiting: ((events: CallEvents) => void)[] = [];
  #events: CallEvents | undefined;
  #ended = false;

  constructor(call: ServerCall) {
    this.#call = call;
  }

  begin(method: StreamingMethod, failure: GrpcStatus | undefined): void {
    if (this.#ended) return;
    if (failure !== undefined) {
      this.#ended = true;
      this.#call.end(failure);
      return;
    }
    const events = method.open(this.#call);
    this.#events = events;
    for (const step of this.#waiting.splice(0)) step(events);
  }

  message(bytes: Uint8Array): void {
    this.#dispatch((events) => events.message(bytes));
  }

  halfClosed(): void {
    this.#dispatch((events) => events.halfClosed());
  }

  cancelled(reason: string): void {
    this.#ended = true;
    this.#events?.cancelled(reason);
  }

  drained(): void {
    this.#events?.drained();
  }

  #dispatch(step: (events: CallEvents) => void): void {
    if (this.#events !== undefined) step(this.#events);
    else if (this.#waiting.length < bufferedMessagesMax.value) this.#waiting.push(step);
    else if (!this.#ended) {
      this.#ended = true;
      this.#call.end({ code: grpcCode.resourceExhausted, message: 'etcdserver: too many requests' });
    }
  }
}

export function tokenOf({ metadata }: CallCredentials): string | undefined {
  return (metadata.get('token') ?? metadata.get('authorization'))?.replace(/^Bearer /, '');
}

function ignore(): undefined {}
