import { connect, constants } from 'node:http2';
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';
import { isIP } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { ConnectionOptions, TLSSocket } from 'node:tls';

import { deferred } from '../../base/deferred.ts';
import { percentEncoded } from '../../base/percent.ts';
import { NetworkError } from '../errors.ts';
import type { HttpRequest, HttpRequestOptions, HttpResponse } from '../http.ts';
import type { Address } from '../network.ts';
import { headOf } from './http-headers.ts';
import { bodyOf, patienceWith } from './outgoing-request.ts';
import { addressText, connectError, dialling } from './system-errors.ts';

/** Requests on one connection until its server has said how many it takes (RFC 9113 §6.5.2). */
const streamsMaxAtFirst = 100;
/** What a server may send ahead of the reader, as with client-go: for each answer, and for all. */
const streamWindowBytes = 4 * 1024 * 1024;
const connectionWindowBytes = 1024 * 1024 * 1024;
/** Of requests that are not sent yet. Beyond Node's own 10 it breaks answers. */
const unsentMegabytesMax = 1024;
/** Of a request's path and headers. Names in a pod's spec get there, and one that is too long would cost all others their connection. */
const headLengthMax = 16_384;
const idleMillisMax = 60_000;

/**
 * Requests that share a connection to their server, and a second one when that is full.
 *
 * Over HTTP/1.1 each request of a burst needs a connection, and Node accepts one in each turn of its event loop: a busy server would let the
 * renewal of a lease wait behind dozens of handshakes.
 */
export class Http2Client {
  readonly #tlsOptions: () => ConnectionOptions;
  /** By address: those that take requests. */
  readonly #connections = new Map<string, readonly Connection[]>();
  /** Addresses of servers that know HTTP/1.1 alone. */
  readonly #oldServers = new Set<string>();

  constructor(tlsOptions: () => ConnectionOptions) {
    this.#tlsOptions = tlsOptions;
  }

  /** As `Http.request`. undefined: nothing was sent, for the server speaks no HTTP/2 or the request's head is too long. */
  async request(
    address: Address,
    request: HttpRequest,
    options: HttpRequestOptions,
  ): Promise<HttpResponse | undefined> {
    const key = addressText(address);
    if (this.#oldServers.has(key) || headLengthOf(request) > headLengthMax) return undefined;
    const response = await this.#connectionTo(address, key).request(request, options);
    if (response === undefined) this.#oldServers.add(key);
    return response;
  }

  /** Later requests get new connections; those under way go on. */
  retireAll(): void {
    for (const connection of [...this.#connections.values()].flat()) connection.retire();
  }

  #connectionTo(address: Address, key: string): Connection {
    const known = this.#connections.get(key) ?? [];
    const free = known.find(({ hasRoom }) => hasRoom);
    if (free !== undefined) return free;
    const made = new Connection(address, this.#tlsOptions());
    this.#connections.set(key, [...known.filter(({ isRetired }) => !isRetired), made]);
    return made;
  }
}

class Connection {
  /** It takes no more requests, and ends with the last one. */
  isRetired = false;
  readonly #address: Address;
  readonly #socket: TLSSocket;
  readonly #connected = deferred<void>();
  /** None where the server speaks no HTTP/2. */
  #session: ClientHttp2Session | undefined;
  #requests = 0;
  #streamsMax = streamsMaxAtFirst;

  constructor(address: Address, tls: ConnectionOptions) {
    this.#address = address;
    const name = isIP(address.host) === 0 && { servername: address.host };
    const options = { ...tls, ...address, ...name, ALPNProtocols: ['h2', 'http/1.1'] };
    this.#socket = dialling(address, () => connectTls(options));
    this.#socket.on('error', (error) => this.#connected.reject(connectError(error, address)));
    this.#socket.once('close', () => this.retire());
    this.#socket.once('secureConnect', () => {
      if (this.#socket.alpnProtocol === 'h2') this.#session = this.#begin();
      else this.retire();
      this.#connected.resolve();
    });
  }

  get hasRoom(): boolean {
    // Node closes a session by itself when a frame cannot be sent, and says so only after its last stream.
    return !this.isRetired && this.#session?.closed !== true && this.#requests < this.#streamsMax;
  }

  retire(): void {
    this.isRetired = true;
    this.#count(0);
  }

  async request(request: HttpRequest, options: HttpRequestOptions): Promise<HttpResponse | undefined> {
    const address = this.#address;
    const { bytesRead } = this.#socket;
    const head = deferred<IncomingHttpHeaders>();
    let stream: ClientHttp2Stream | undefined;
    const patience = patienceWith(address, options, (why) => {
      // Nothing at all was heard: the way may be cut, and TCP would try it again only after minutes.
      if (this.#socket.bytesRead === bytesRead) this.retire();
      head.reject(why);
      stream?.close(constants.NGHTTP2_CANCEL);
      stream?.destroy(why);
    });
    const end = (): void => {
      patience.ended();
      this.#count(-1);
    };
    this.#count(1);
    try {
      await Promise.race([this.#connected.promise, head.promise]);
      const session = this.#session;
      if (session !== undefined) stream = dialling(address, () => send(session, request));
    } finally {
      if (stream === undefined) end();
    }
    if (stream === undefined) return undefined;
    let isAnswered = false;
    stream.once('response', (fields) => {
      isAnswered = true;
      patience.answered();
      head.resolve(fields);
    });
    stream.on('error', (error) => head.reject(connectError(error, address)));
    stream.once('close', () => {
      if (!isAnswered) head.reject(brokenError(address));
      end();
    });
    const { ':status': status, ...headers } = await head.promise;
    const body = bodyOf(wholeStream(stream, address), address, options.signal);
    return { ...headOf({ statusCode: Number(status), headers }), body };
  }

  /** A connection without requests keeps no process alive. */
  #count(more: number): void {
    this.#requests += more;
    if (this.#requests > 0) this.#socket.ref();
    else if (this.isRetired) this.#socket.destroy();
    else this.#socket.unref();
  }

  #begin(): ClientHttp2Session {
    const session = connect(`https://${addressText(this.#address)}`, {
      createConnection: () => this.#socket,
      settings: { enablePush: false, initialWindowSize: streamWindowBytes },
      maxSessionMemory: unsentMegabytesMax,
    });
    session.setLocalWindowSize(connectionWindowBytes);
    session.on('remoteSettings', ({ maxConcurrentStreams = Infinity }) => {
      this.#streamsMax = Math.max(1, maxConcurrentStreams);
    });
    // Its streams hear why.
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

/** Node ends the streams of a connection that is lost as if they were whole. */
async function* wholeStream(stream: ClientHttp2Stream, address: Address): AsyncGenerator<Buffer> {
  yield* stream;
  if (stream.rstCode !== constants.NGHTTP2_NO_ERROR) throw brokenError(address);
}

function brokenError(address: Address): NetworkError {
  return new NetworkError('ECONNRESET', `cannot talk to ${addressText(address)}: the other side broke off`);
}
