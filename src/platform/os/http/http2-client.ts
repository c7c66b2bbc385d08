import { connect, constants } from 'node:http2';
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { isIP } from 'node:net';
import { connect as connectTls, createSecureContext } from 'node:tls';
import type { ConnectionOptions, TLSSocket } from 'node:tls';

import { percentEncoded } from '../../../base/percent.ts';
import { NetworkError } from '../../errors.ts';
import type { HttpRequest, HttpRequestOptions, HttpResponse } from '../../http.ts';
import type { Address } from '../../network.ts';
import { headOf } from './headers.ts';
import { bodyOf, startResponseDeadline } from './outgoing-request.ts';
import { addressText, connectError, tryDial } from '../system-errors.ts';

/** The stream limit to assume until the server's SETTINGS arrive (RFC 9113 §6.5.2). */
const initialStreamsMax = 100;
/** The flow-control windows per stream and per connection, as in client-go. */
const streamWindowBytes = 4 * 1024 * 1024;
const connectionWindowBytes = 1024 * 1024 * 1024;
/**
 * The session's memory limit, which includes unsent requests. Above its default of 10 MB, Node resets
 * responses.
 */
const unsentMegabytesMax = 1024;
/**
 * Limits the size of a request's path and headers. They can contain names from a pod spec, and one oversized
 * request would close the connection for all others.
 */
const headLengthMax = 16_384;
const idleMillisMax = 60_000;
/** How long a connection may stay silent after a request gave up on it. It is client-go's timeout for a ping. */
const silenceMillisMax = 15_000;

/**
 * Multiplexes requests over one HTTP/2 connection per server, and opens another when that one is full.
 *
 * With HTTP/1.1, each request of a burst needs its own connection, and Node accepts only one per event loop
 * iteration. On a busy server, a lease renewal would wait behind dozens of handshakes.
 */
export class Http2Client {
  readonly #tlsOptions: () => ConnectionOptions;
  /** The connections that accept new requests, by address. */
  readonly #connections = new Map<string, readonly Connection[]>();
  /** The addresses of servers that support only HTTP/1.1. */
  readonly #http1Servers = new Set<string>();
  /** The result of `#tlsOptions` with its context, because parsing the certificates and key takes milliseconds. */
  #parsed: ConnectionOptions | undefined;

  constructor(tlsOptions: () => ConnectionOptions) {
    this.#tlsOptions = tlsOptions;
  }

  /**
   * Like `Http.request`, but returns undefined without sending anything if the server lacks HTTP/2 or the
   * request head is too long.
   */
  async request(
    address: Address,
    request: HttpRequest,
    options: HttpRequestOptions,
  ): Promise<HttpResponse | undefined> {
    const key = addressText(address);
    if (this.#http1Servers.has(key) || headLengthOf(request) > headLengthMax) return undefined;
    const response = await this.#connectionTo(address, key).request(request, options);
    if (response === undefined) this.#http1Servers.add(key);
    return response;
  }

  /** Makes later requests use new connections with the current TLS options. In-flight requests continue. */
  retireAll(): void {
    this.#parsed = undefined;
    for (const connection of [...this.#connections.values()].flat()) connection.retire();
  }

  #connectionTo(address: Address, key: string): Connection {
    const known = this.#connections.get(key) ?? [];
    const free = known.find(({ hasRoom }) => hasRoom);
    if (free !== undefined) return free;
    if (this.#parsed === undefined) {
      const tls = this.#tlsOptions();
      this.#parsed = {
        ...tls,
        secureContext: tls.secureContext ?? tryDial(address, () => createSecureContext(tls)),
      };
    }
    const connection = new Connection(address, this.#parsed);
    this.#connections.set(key, [...known.filter(({ isRetired }) => !isRetired), connection]);
    return connection;
  }
}

class Connection {
  /** A retired connection accepts no new requests, and closes after its last one. */
  isRetired = false;
  readonly #address: Address;
  readonly #socket: TLSSocket;
  readonly #connected = Promise.withResolvers<void>();
  /** Undefined if the server does not support HTTP/2. */
  #session: ClientHttp2Session | undefined;
  #requests = 0;
  #streamsMax = initialStreamsMax;
  /** Set while the server has yet to prove that the connection works. */
  #silenceTimer: NodeJS.Timeout | undefined;

  constructor(address: Address, tls: ConnectionOptions) {
    this.#address = address;
    const name = isIP(address.host) === 0 && { servername: address.host };
    const options = { ...name, ...tls, ...address, ALPNProtocols: ['h2', 'http/1.1'] };
    this.#socket = tryDial(address, () => connectTls(options));
    this.#socket.on('error', (error) => this.#connected.reject(connectError(error, address)));
    this.#socket.once('close', () => this.retire());
    this.#socket.once('secureConnect', () => {
      if (this.#socket.alpnProtocol === 'h2') this.#session = this.#startSession();
      else this.retire();
      this.#endSilence();
      this.#connected.resolve();
    });
  }

  get hasRoom(): boolean {
    // Requests do wait for a slow handshake, because a new connection would join the end of the same queue.
    if (this.#silenceTimer !== undefined && this.#session !== undefined) return false;
    // Node closes a session when a frame cannot be sent, but emits the event only after the last stream ends.
    return !this.isRetired && this.#session?.closed !== true && this.#requests < this.#streamsMax;
  }

  retire(): void {
    this.isRetired = true;
    this.#addRequests(0);
  }

  async request(request: HttpRequest, options: HttpRequestOptions): Promise<HttpResponse | undefined> {
    const address = this.#address;
    const { bytesRead } = this.#socket;
    const head = Promise.withResolvers<IncomingHttpHeaders>();
    let stream: ClientHttp2Stream | undefined;
    const deadline = startResponseDeadline(address, options, (error) => {
      if (this.#socket.bytesRead === bytesRead) this.#startSilence();
      head.reject(error);
      stream?.close(constants.NGHTTP2_CANCEL);
      stream?.destroy(error);
    });
    const end = (): void => {
      deadline.ended();
      this.#addRequests(-1);
    };
    this.#addRequests(1);
    try {
      await Promise.race([this.#connected.promise, head.promise]);
      const session = this.#session;
      if (session !== undefined) stream = tryDial(address, () => send(session, request));
    } finally {
      if (stream === undefined) end();
    }
    if (stream === undefined) return undefined;
    let hasResponse = false;
    stream.once('response', (fields) => {
      hasResponse = true;
      deadline.headReceived();
      head.resolve(fields);
    });
    stream.on('error', (error) => head.reject(connectError(error, address)));
    stream.once('close', () => {
      if (!hasResponse) head.reject(resetError(address));
      end();
    });
    const { ':status': status, ...headers } = await head.promise;
    const body = bodyOf(readToEnd(stream, address), address, options.signal);
    return { ...headOf({ statusCode: Number(status), headers }), body };
  }

  /**
   * The network may be partitioned, and TCP could take minutes to retransmit. But the server may also be only
   * overloaded. If all its clients then reconnected, their handshakes would keep it overloaded. So the connection
   * is set aside until the server responds.
   */
  #startSilence(): void {
    if (this.#socket.connecting || this.#session?.destroyed === true) this.retire();
    if (this.isRetired || this.#silenceTimer !== undefined) return;
    this.#silenceTimer = setTimeout(() => this.retire(), silenceMillisMax).unref();
    this.#session?.ping((error) => {
      if (error === null) this.#endSilence();
    });
  }

  #endSilence(): void {
    clearTimeout(this.#silenceTimer);
    this.#silenceTimer = undefined;
  }

  /** Adjusts the request count. An idle connection does not keep the process alive. */
  #addRequests(delta: number): void {
    this.#requests += delta;
    if (this.#socket.destroyed) return;
    if (this.#requests > 0) this.#socket.ref();
    else if (this.isRetired) this.#socket.destroy();
    else this.#socket.unref();
  }

  #startSession(): ClientHttp2Session {
    const session = connect(`https://${addressText(this.#address)}`, {
      createConnection: () => this.#socket,
      settings: { enablePush: false, initialWindowSize: streamWindowBytes },
      maxSessionMemory: unsentMegabytesMax,
    });
    session.setLocalWindowSize(connectionWindowBytes);
    session.on('remoteSettings', ({ maxConcurrentStreams = Infinity }) => {
      this.#streamsMax = Math.max(1, maxConcurrentStreams);
    });
    // The session's streams receive the error themselves.
    for (const event of ['error', 'goaway', 'close']) session.on(event, () => this.retire());
    session.on('timeout', () => {
      if (this.#requests === 0) this.retire();
    });
    session.setTimeout(idleMillisMax);
    return session;
  }
}

function headLengthOf({ path, headers }: HttpRequest): number {
  return Object.values(headers).reduce((length, value) => length + value.length, path.length);
}

function send(
  session: ClientHttp2Session,
  { method, path, headers, repeated, body }: HttpRequest,
): ClientHttp2Stream {
  const fields = {
    ...headers,
    ...(repeated as Record<string, string[]> | undefined),
    ':method': method,
    ':path': percentEncoded(path),
  };
  const stream = session.request(fields, { endStream: body.length === 0 });
  return body.length === 0 ? stream : stream.end(body);
}

/**
 * Reads a stream and throws if it was cut short. Node ends the streams of a lost connection as if they were
 * complete.
 */
async function* readToEnd(stream: ClientHttp2Stream, address: Address): AsyncGenerator<Buffer> {
  yield* stream;
  if (stream.rstCode !== constants.NGHTTP2_NO_ERROR) throw resetError(address);
}

function resetError(address: Address): NetworkError {
  return new NetworkError('ECONNRESET', `connection to ${addressText(address)} failed: stream reset by peer`);
}
