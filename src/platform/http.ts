import { encodeUtf8 } from '../base/bytes.ts';
import type { Updates } from '../base/reloadable.ts';
import type { Address, Identity, Listener, TlsMaterial } from './network.ts';
import type { ByteStream, Dial, StreamEvents } from './streams.ts';

/**
 * HTTP for real and simulated hosts. A request has a complete body, and a response body may stream. A body
 * must not be modified after it is passed in.
 */
export interface Http {
  /**
   * Starts a server. Rejects with a NetworkError (EADDRINUSE, EADDRNOTAVAIL or EACCES) that names the
   * address.
   */
  serve(address: Address, handle: HttpHandler, options: HttpServeOptions): Promise<Listener>;
  /**
   * Sends a request and resolves when the response head arrives. Rejects with a NetworkError if the
   * connection fails, or with `ABORTED` if `signal` aborts. If the body fails later, its iterator throws.
   *
   * `accept` is for requests with an `upgrade` header. On a 101 response, it receives the connection before
   * the promise resolves. Any other response is returned as usual.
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
   * `mutual` serves TLS with this host's certificate, and clients may present one from the cluster's CA.
   * `none` serves plain HTTP. A ServerTls gives the listener its own certificate.
   */
  readonly tls: 'mutual' | 'none' | ServerTls;
  /**
   * Receives HTTP/2 connections, which are detected by ALPN `h2` over TLS and otherwise by the preface (RFC
   * 9113 §3.3). The first `data` event starts with the preface. If unset, only HTTP/1.1 is served.
   */
  readonly http2?: (stream: ByteStream) => StreamEvents;
  /**
   * Allows responses to take over the connection (`HttpResponse.upgrade`). Upgrade requests then have no
   * body, and a connection that is not taken over closes after the response. If unset, upgrade requests are
   * served as ordinary requests. With `websocket`, so are upgrades to other protocols.
   */
  readonly upgrades?: boolean | 'websocket';
  /** Lets a listener with TLS and `http2` also accept connections without TLS. The simulator ignores it. */
  readonly acceptsPlainText?: boolean;
  /**
   * Reports more about client certificates: their `fingerprint`, and untrusted certificates as an `identity`
   * with an empty `signedBy`. The simulator supports neither.
   */
  readonly examinesCertificates?: boolean;
  /**
   * Whether a request whose body exceeds `requestBodyBytesMax` reaches the handler, with `isBodyTooLarge`
   * set, so that the handler can reject it in its own error format. By default the server responds with a
   * plain-text 413.
   */
  readonly reportsLargeBodies?: boolean;
  /** Requires that a client connects from an address that its certificate names. Excludes `http2` and `upgrades`. */
  readonly checksClientAddress?: boolean;
  /** Also serves the requests of this process that have `isInProcess`. */
  readonly servesInProcess?: boolean;
}

export interface ServerTls extends TlsMaterial {
  /** Whether a client certificate signed by `ca` is not requested, optional or required. */
  readonly clientCertificates: 'none' | 'asked' | 'required';
  /** Additional client CAs in PEM format, keyed by the names that `Identity.signedBy` reports. */
  readonly otherAuthorities?: Readonly<Record<string, string>>;
  readonly updates?: Updates<ServerTls>;
}

/** TLS settings for a server outside the cluster. */
export interface ExternalTls {
  /** The CA of the server's certificate, in PEM format. If empty, the system's trusted roots are used. */
  readonly ca: string;
  /** Trusts the system's roots in addition to `ca`. */
  readonly trustsSystem?: boolean;
  /** Rejects a server whose certificate has this group (subject O). */
  readonly rejectedServerGroup?: string;
  /** The name that the server's certificate must match. */
  readonly serverName: string;
  /** Skips verification of the server's certificate. */
  readonly isUnchecked?: boolean;
  /** The client certificate and key in PEM format, if any. */
  readonly client?: { readonly cert: string; readonly key: string };
}

export interface HttpRequestOptions {
  /**
   * `mutual` connects to a cluster server over TLS and presents this host's certificate. `unnamed` does so
   * without a client certificate.
   */
  readonly tls: 'mutual' | 'unnamed' | 'none' | ExternalTls;
  /**
   * `environment` uses the proxy that HTTPS_PROXY, HTTP_PROXY and NO_PROXY select. Any other value is the URL
   * of an http, https or socks5 proxy. By default the request is direct, as all traffic inside the cluster must
   * be. It is ignored for `mutual` and `unnamed`, and by the simulator.
   */
  readonly proxy?: string;
  /**
   * On a node of a local cluster, a loopback address leads to the machine if the node does not listen there. It is
   * ignored with `isShared`, and by the simulator.
   */
  readonly reachesMachine?: boolean;
  /** Aborts the request and closes its connection, even while the body is being read. */
  readonly signal?: AbortSignal;
  /**
   * Multiplexes the request over a shared HTTP/2 connection if the server supports it. Use it for
   * many requests to one server. `signal` and timeouts then cancel only this request. Cannot be combined with
   * `dial` or an upgrade.
   */
  readonly isShared?: boolean;
  /**
   * Calls the handler that this process serves at the address's port, without a connection. The handler receives the
   * identity that `tls` would present. While there is no such handler, the request is sent as usual.
   */
  readonly isInProcess?: boolean;
  /** Whether the caller understands JsonValues in the response body. They cannot cross a real connection. */
  readonly acceptsValues?: boolean;
  /** Timeout for receiving the response head. Defaults to 30 seconds. */
  readonly timeoutMillis?: number;
  /**
   * A custom dialer, such as a tunnel. It excludes `proxy`, and `tls` must not be `unnamed`. Its TLS
   * connections are reused by later requests with the same function. The simulator does not support it,
   * because it does not serialize requests.
   */
  readonly dial?: Dial;
  /**
   * Receives the server's verified identity with the response head, and a function that breaks the response off. The
   * request fails with the error that it returns. It is ignored with `isShared`, and by the simulator.
   */
  readonly checkServer?: (identity: Identity, close: () => void) => Error | undefined;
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
 * An exception from a handler is a bug. The server contains it and responds with 500, or breaks the response
 * if that has begun. `iterator.return` of a response body reports that the client left.
 */
export type HttpHandler = (request: HttpServerRequest) => Promise<HttpResponse>;

export interface HttpRequest {
  readonly method: string;
  /** The path and query, such as `/api/v1/pods?watch=true`. */
  readonly path: string;
  /** Headers, keyed by lower-case name. */
  readonly headers: Readonly<Record<string, string>>;
  /** The separate values of repeated headers. `headers` joins them with `, `, which is ambiguous. */
  readonly repeated?: Readonly<Record<string, readonly string[]>>;
  readonly body: Uint8Array;
}

export interface HttpServerRequest extends HttpRequest {
  /** The verified client certificate's subject. */
  readonly identity?: Identity | undefined;
  /** The client's address. */
  readonly remoteHost: string;
  /**
   * Returns a signal that aborts if the client disconnects before the response is complete. It is created
   * lazily because few handlers need it. Undefined if the client cannot disconnect.
   */
  readonly disconnectSignal?: () => AbortSignal;
  /** Lets the handler bound unread responses. Undefined in the simulator, which has no memory limit. */
  readonly transfer?: () => ResponseTransfer;
  /** The body was discarded, and `body` is empty. Set only with `reportsLargeBodies`. */
  readonly isBodyTooLarge?: boolean;
  /** Whether the response body may have JsonValues in place of JSON. No header can set this. */
  readonly acceptsValues?: boolean | undefined;
}

/** The sending of one response, including the connection that it upgrades. */
export interface ResponseTransfer {
  /** Breaks the response off, and drops its unsent bytes. With HTTP/1.1, this closes the connection. */
  abort(): void;
  /** Sets the callback for when the response has been sent or has broken. If it already has, calls it at once. */
  whenEnded(ended: () => void): void;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  /** The `Set-Cookie` values. They are not in `headers` because they cannot be joined (RFC 9110 §5.3). */
  readonly cookies?: readonly string[] | undefined;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  /** Takes over the connection after the head of a 101 response to an upgrade request is sent. */
  readonly upgrade?: (stream: ByteStream) => StreamEvents;
}

/** The path without its query, which may contain secrets and is therefore not logged. */
export function withoutQuery(path: string): string {
  return path.split('?', 1)[0]!;
}

/** Returns one value for each occurrence of a header. `name` must be lower case. */
export function headerValues({ headers, repeated }: HttpServerRequest, name: string): readonly string[] {
  const value = headers[name];
  return repeated?.[name] ?? (value === undefined ? [] : [value]);
}
