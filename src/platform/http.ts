import { encodeUtf8 } from '../base/bytes.ts';
import type { Address, Identity, Listener, TlsMaterial } from './network.ts';
import type { ByteStream, Dial, StreamEvents } from './streams.ts';

/**
 * HTTP as both worlds know it: a request with its whole body, a response with a body that may stream.
 * Bodies are not to be changed once handed over.
 */
export interface Http {
  /** EADDRINUSE, EADDRNOTAVAIL and EACCES reject with a NetworkError that names the address. */
  serve(address: Address, handle: HttpHandler, options: HttpServeOptions): Promise<Listener>;
  /**
   * Resolves when the response head is there. Rejects with a NetworkError if the connection fails;
   * `aborted` when `signal` aborts. A body that breaks later throws from its iterator.
   *
   * `accept` is for a request with an `upgrade` header. When the server agrees (101), it is given the connection before this
   * resolves; otherwise the answer is like any other.
   */
  request(
    address: Address,
    request: HttpRequest,
    options: HttpRequestOptions,
    accept?: (stream: ByteStream) => StreamEvents,
  ): Promise<HttpResponse>;
}

export interface HttpServeOptions {
  /**
   * `mutual`: TLS with this host's certificate; clients may show one of the cluster's CA. `none`: plain HTTP.
   * ServerTls: TLS with a certificate of this listener's own.
   */
  readonly tls: 'mutual' | 'none' | ServerTls;
  /**
   * Takes the connections that speak HTTP/2: by ALPN `h2` over TLS, by its preface (RFC 9113 §3.3) otherwise. The
   * first `data` starts with the preface. Without it everything is HTTP/1.1.
   */
  readonly http2?: (stream: ByteStream) => StreamEvents;
  /**
   * Whether answers may take connections over (HttpResponse.upgrade). Without it a wish to upgrade is ignored, and the request answered like any
   * other; with it such requests have no body, and a connection that is not taken over ends with the answer.
   */
  readonly upgrades?: boolean;
  /**
   * Whether more is told of clients' certificates: their `fingerprint`, and by an `identity` whose `signedBy` is empty that one was shown
   * that nobody vouches for. The simulator has none of either.
   */
  readonly examinesCertificates?: boolean;
  /**
   * Whether a request whose body exceeds `requestBodyBytesMax` reaches the handler, with `isBodyTooLarge` set, so
   * that the handler can reject it in its own error format. By default the server responds with a plain-text 413.
   */
  readonly reportsLargeBodies?: boolean;
}

export interface ServerTls extends TlsMaterial {
  /** Whether clients show a certificate signed by `ca`: never, if they have one, or they are turned away. */
  readonly clientCertificates: 'none' | 'asked' | 'required';
  /** Who signs certificates of clients besides `ca`, as PEM, by the names that `Identity.signedBy` tells them apart by. */
  readonly otherAuthorities?: Readonly<Record<string, string>>;
}

/** TLS to a server of others. */
export interface ForeignTls {
  /** Who signs the server's certificate, as PEM; empty: those whom the system trusts. */
  readonly ca: string;
  /** The name that the certificate must be for. */
  readonly serverName: string;
  /** Any certificate will do. */
  readonly isUnchecked?: boolean;
  /** What this side shows, as PEM; absent = it says nothing of itself. */
  readonly client?: { readonly cert: string; readonly key: string };
}

export interface HttpRequestOptions {
  /** `mutual`: TLS to a server of the cluster, with this host's certificate. `unnamed`: the same, without showing one. */
  readonly tls: 'mutual' | 'unnamed' | 'none' | ForeignTls;
  /** Breaks the connection when aborted, also while the body is read. */
  readonly signal?: AbortSignal;
  /**
   * Whether it goes over one connection with the others to this server of the cluster, where that speaks HTTP/2: for whoever asks one server much.
   * Then `signal` and a timeout break this request alone. Not with `dial`, nor for an upgrade.
   */
  readonly isShared?: boolean;
  /** Fails the request if no response head came in this time. Default 30 000. */
  readonly timeoutMillis?: number;
  /**
   * Another way to the address than a connection of this host's own, for servers of the cluster (`tls` none or mutual). What it opens is kept
   * for later requests with the same function. The simulator, whose requests are no bytes, takes none.
   */
  readonly dial?: Dial;
}

/** Kubernetes' limit for request bodies. For etcd it leaves room for 1.5 MiB of JSON with its base64. */
export const requestBodyBytesMax = 3 * 1024 * 1024;

const plainText = { 'content-type': 'text/plain' };

export const bodyTooLargeResponse: HttpResponse = {
  status: 413,
  headers: plainText,
  body: encodeUtf8(`request bodies may have at most ${requestBodyBytesMax} bytes\n`),
};

/** The response to a request whose handler threw. It reveals nothing about the exception. */
export const internalErrorResponse = {
  status: 500,
  headers: plainText,
  body: encodeUtf8("internal error: see the server's log\n"),
} satisfies HttpResponse;

/**
 * An exception from a handler is a bug. The server contains it and responds with 500, or breaks the response if
 * that has begun. `iterator.return` of a response body reports that the client left.
 */
export type HttpHandler = (request: HttpServerRequest) => Promise<HttpResponse>;

export interface HttpRequest {
  readonly method: string;
  /** Path and query: `/api/v1/pods?watch=true`. */
  readonly path: string;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** The values of headers that come more than once. In `headers` they are joined by `, `, which may be part of one. */
  readonly repeated?: Readonly<Record<string, readonly string[]>>;
  readonly body: Uint8Array;
}

export interface HttpServerRequest extends HttpRequest {
  /** The verified client certificate's subject. */
  readonly identity?: Identity | undefined;
  /** The client's address. */
  readonly remoteHost: string;
  /** Aborted when the client leaves before the whole response has gone out. Made when asked for: few want to know. Absent: nobody can leave. */
  readonly left?: () => AbortSignal;
  /** The body was discarded, and `body` is empty. Set only with `reportsLargeBodies`. */
  readonly isBodyTooLarge?: boolean;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** The values of `Set-Cookie`, which is not among `headers`: they cannot be joined (RFC 9110 §5.3). */
  readonly cookies?: readonly string[] | undefined;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  /** With status 101, to a request that asked for it: takes the connection over once the head is out. */
  readonly upgrade?: (stream: ByteStream) => StreamEvents;
}

/** The path without its query, which may contain secrets and is therefore not logged. */
export function withoutQuery(path: string): string {
  return path.split('?', 1)[0]!;
}

/** The values of a header, one for each time that it was sent. `name` in lower case. */
export function headerValues({ headers, repeated }: HttpServerRequest, name: string): readonly string[] {
  const value = headers[name];
  return repeated?.[name] ?? (value === undefined ? [] : [value]);
}
