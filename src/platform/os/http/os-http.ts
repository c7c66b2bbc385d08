import { Agent as HttpAgent, createServer, request as httpRequest } from 'node:http';
import type {
  ClientRequest,
  IncomingMessage,
  RequestOptions,
  ServerOptions,
  ServerResponse,
} from 'node:http';
import { Agent as HttpsAgent, createServer as createTlsServer, request as httpsRequest } from 'node:https';
import type { Socket } from 'node:net';
import { Server as TlsServer, type ConnectionOptions } from 'node:tls';

import { assert } from '../../../base/assert.ts';
import { emptyBytes } from '../../../base/bytes.ts';

import { percentEncoded } from '../../../base/percent.ts';
import { latestOf } from '../../../base/reloadable.ts';
import { containStream } from '../../contained-stream.ts';
import { noContainment, type Containment } from '../../containment.ts';
import { NetworkError } from '../../errors.ts';
import type {
  Http,
  HttpHandler,
  HttpRequest,
  HttpRequestOptions,
  HttpResponse,
  HttpServeOptions,
} from '../../http.ts';
import { InProcessListeners, InProcessServer } from '../../in-process-server.ts';
import { OsClock } from '../os-clock.ts';
import type { Address, Listener } from '../../network.ts';
import type { ByteStream, Dial, StreamEvents } from '../../streams.ts';
import { DialledSocket, dialTlsWith } from '../net/dialled-socket.ts';
import { whenFromOwnAddress } from '../net/peer-address.ts';
import { followTls } from '../net/tls-updates.ts';
import { ExternalClient } from './external-client.ts';
import { headOf } from './headers.ts';
import { Http2Client } from './http2-client.ts';
import { listenOn } from '../net/listening.ts';
import { rejectMalformedRequests } from './malformed-request.ts';
import { abortedError, bodyOf, startResponseDeadline } from './outgoing-request.ts';
import { selectConnect } from '../net/machine-loopback.ts';
import { selectProxy } from './proxy-selection.ts';
import { proxyError } from './proxy-tunnel.ts';
import { serveRequest, serveUpgrade } from './served-request.ts';
import { takeOver } from '../net/socket-stream.ts';
import { connectError, tryDial } from '../system-errors.ts';
import { divertHttp2 } from './http2-sniffer.ts';
import {
  noMaterialError,
  ownIdentity,
  peerIdentity,
  serverCheck,
  serverTlsOptions,
  tlsOptions,
  recordSigners,
  examineCertificates,
  rejectDisallowedClients,
} from '../net/tls.ts';
import { reconnectUntimelyClients } from '../net/untimely-clients.ts';
import type { TlsMaterial } from '../net/tls.ts';
import { UnfinishedBodies } from '../../unfinished-bodies.ts';

/** Maximum connections to one address. Each watch occupies one. */
const socketsPerAddressMax = 512;
const idleSocketsPerAddressMax = 32;
/** The server's keep-alive timeout. It is advertised to clients, which close idle connections earlier. */
const serverIdleMillisMax = 75_000;
/** The limit of a request's line and headers, as over HTTP/2. A token with a few hundred groups exceeds Node's default. */
const headLimit = { maxHeaderSize: 64 * 1024 };

/** A process has one Platform for each of its certificates, and all of them reach its listeners. */
const inProcess = new InProcessListeners();

const pool = {
  keepAlive: true,
  maxSockets: socketsPerAddressMax,
  maxFreeSockets: idleSocketsPerAddressMax,
};

/**
 * Implements Http with Node's http and https modules, and with HTTP/2 for requests that share a connection.
 */
export class OsHttp implements Http {
  readonly #tls: TlsMaterial | undefined;
  readonly #plainAgent: HttpAgent;
  readonly #tlsAgent: HttpsAgent;
  readonly #external = new ExternalClient(pool);
  readonly #anonymousAgent: HttpsAgent;
  #dialled = new WeakMap<Dial, HttpsAgent>();
  readonly #shared = {
    mutual: new Http2Client(() => ownOptions(latestOf(this.#material()))),
    unnamed: new Http2Client(() => ({
      ca: latestOf(this.#material()).ca,
      ...serverCheck(this.#material().policy),
    })),
  };
  readonly #containment: Containment;

  constructor(tls: TlsMaterial | undefined, containment = noContainment) {
    this.#containment = containment;
    this.#tls = tls;
    this.#plainAgent = new HttpAgent(pool);
    this.#anonymousAgent = new HttpsAgent({ ...pool, ...serverCheck(tls?.policy) });
    this.#tlsAgent = new HttpsAgent(tls === undefined ? pool : { ...pool, ...ownOptions(latestOf(tls)) });
    tls?.updates?.subscribe((next) => {
      Object.assign(this.#tlsAgent.options, tlsOptions(next));
      this.retireConnections();
      // Their connections present the previous certificate, which the server may have rejected.
      this.#dialled = new WeakMap();
    });
  }

  /** Implements `OsPlatform.retireConnections`. */
  retireConnections(): void {
    for (const client of Object.values(this.#shared)) client.retireAll();
  }

  async serve(address: Address, handle: HttpHandler, options: HttpServeOptions): Promise<Listener> {
    const containment = this.#containment;
    const service = {
      handle,
      containment,
      reportsLargeBodies: options.reportsLargeBodies === true,
      unfinished: new UnfinishedBodies(),
    };
    const onRequest = (request: IncomingMessage, response: ServerResponse): void => {
      serveRequest(service, request, response);
    };
    const { tls, http2, upgrades = false } = options;
    const onRequestFromOwnAddress: typeof onRequest = (request, response) =>
      whenFromOwnAddress(request.socket, () => onRequest(request, response));
    // Java's HttpClient and `curl --http2` offer `h2c` in an ordinary POST, which must not count as an upgrade.
    const parsing: ServerOptions =
      upgrades === 'websocket'
        ? {
            ...headLimit,
            shouldUpgradeCallback: ({ headers }) => headers.upgrade?.toLowerCase() === 'websocket',
          }
        : headLimit;
    const protocols = http2 === undefined ? ['http/1.1'] : ['h2', 'http/1.1'];
    const material = tls === 'mutual' ? this.#material() : tls;
    const server =
      material === 'none'
        ? createServer(parsing, onRequest)
        : createTlsServer(
            { ...parsing, ...serverTlsOptions(latestOf<TlsMaterial>(material), protocols) },
            options.checksClientAddress === true ? onRequestFromOwnAddress : onRequest,
          );
    rejectMalformedRequests(server);
    if (upgrades !== false) {
      server.on('upgrade', (request: IncomingMessage, socket: Socket, head: Buffer) => {
        void serveUpgrade(service, request, socket, head);
      });
    }
    if (http2 !== undefined)
      divertHttp2(
        server,
        tls === 'none' ? 'connection' : 'secureConnection',
        containStream(containment, http2),
        options.acceptsPlainText,
      );
    if (typeof tls === 'object') {
      rejectDisallowedClients(server, tls.policy);
      recordSigners(server, tls);
    }
    if (options.examinesCertificates === true) examineCertificates(server);
    if (server instanceof TlsServer) reconnectUntimelyClients(server);
    server.keepAliveTimeout = serverIdleMillisMax;
    if (material !== 'none' && server instanceof TlsServer)
      followTls(server, material, (latest) => serverTlsOptions(latest, protocols));
    const listener = await listenOn(server, address);
    if (options.servesInProcess !== true) return listener;
    return inProcess.add(listener, new InProcessServer(new OsClock(), handle));
  }

  async request(
    address: Address,
    request: HttpRequest,
    options: HttpRequestOptions,
    accept?: (stream: ByteStream) => StreamEvents,
  ): Promise<HttpResponse> {
    if (options.signal?.aborted === true) throw abortedError(address);
    const { isShared, tls } = options;
    const own = options.isInProcess === true ? inProcess.at(address) : undefined;
    if (own !== undefined) {
      const identity = tls === 'mutual' ? ownIdentity(latestOf(this.#material())) : undefined;
      return await own.request({ ...request, identity, remoteHost: address.host }, options);
    }
    const isInternal = tls === 'mutual' || tls === 'unnamed';
    const proxy = isInternal ? undefined : selectProxy(address, options);
    const shared =
      isShared !== true || tls === 'none' || proxy !== undefined
        ? undefined
        : isInternal
          ? this.#shared[tls]
          : tryDial(address, () => this.#external.sharedClient(tls));
    return (
      (await shared?.request(address, request, options)) ??
      this.#requestHttp1(address, request, options, proxy, accept)
    );
  }

  #requestHttp1(
    address: Address,
    request: HttpRequest,
    options: HttpRequestOptions,
    proxy: URL | undefined,
    accept?: (stream: ByteStream) => StreamEvents,
  ): Promise<HttpResponse> {
    const { signal } = options;
    if (signal?.aborted === true) throw abortedError(address);
    const head = Promise.withResolvers<HttpResponse>();
    const requestOptions: RequestOptions = {
      host: address.host,
      port: address.port,
      method: request.method,
      path: percentEncoded(request.path),
      // A resumed TLS session does not report the server's certificate.
      ...(options.checkServer && { session: undefined }),
      headers: {
        ...request.headers,
        ...(request.repeated as Record<string, string[]> | undefined),
        'content-length': String(request.body.length),
      },
    };
    const outgoing = tryDial(address, () => this.#send(address, requestOptions, options, proxy));
    const deadline = startResponseDeadline(address, options, (error) => {
      // A request that still waits for its proxy has no socket, and emits no error when it is destroyed.
      if (proxy !== undefined) head.reject(proxyError(error, proxy, address));
      outgoing.destroy(error);
    });
    const isRejected = (socket: Socket): boolean => {
      const identity = options.checkServer && peerIdentity(socket);
      const error = identity && options.checkServer?.(identity, () => socket.destroy());
      if (error === undefined) return false;
      head.reject(error);
      socket.destroy();
      return true;
    };
    outgoing.once('response', (incoming) => {
      deadline.headReceived();
      if (isRejected(incoming.socket)) return;
      // Callers do not read the body of a HEAD response, but the connection is reused only after the body
      // ends.
      if (request.method === 'HEAD') incoming.resume();
      head.resolve({ ...headOf(incoming), body: bodyOf(incoming, address, signal) });
    });
    // Also handle unrequested upgrades. Otherwise Node closes the connection without emitting a response or
    // an error.
    outgoing.once('upgrade', (incoming: IncomingMessage, socket: Socket, rest: Buffer) => {
      deadline.headReceived();
      if (isRejected(socket)) return;
      if (accept === undefined) socket.destroy();
      else takeOver(socket, rest, containStream(this.#containment, accept));
      head.resolve({ ...headOf(incoming), body: emptyBytes });
    });
    outgoing.on('error', (error) => {
      const isNamed = proxy === undefined || error instanceof NetworkError;
      head.reject(isNamed ? connectError(error, address) : proxyError(error, proxy, address));
    });
    outgoing.once('close', () => deadline.ended());
    try {
      outgoing.end(request.body);
    } catch (error) {
      // Node validates the combination of headers only at this point.
      outgoing.destroy(connectError(error, address));
    }
    return head.promise;
  }

  #send(
    address: Address,
    request: RequestOptions,
    options: HttpRequestOptions,
    proxy: URL | undefined,
  ): ClientRequest {
    const { tls, dial } = options;
    if (dial !== undefined) {
      assert(tls !== 'unnamed', 'a custom dialer cannot be used anonymously');
      if (typeof tls === 'object') return this.#external.sendThrough(dial, request, tls);
      return tls === 'none'
        ? httpRequest({ ...request, createConnection: () => new DialledSocket(dial, address) })
        : httpsRequest({ ...request, agent: this.#agentFor(dial) });
    }
    const connect = selectConnect(address, options, proxy);
    if (tls === 'none' && proxy === undefined && connect === undefined)
      return httpRequest({ ...request, agent: this.#plainAgent });
    if (tls !== 'mutual' && tls !== 'unnamed')
      return this.#external.send(address, request, tls, { proxy, connect });
    const { ca } = latestOf(this.#material());
    const via = tls === 'mutual' ? { agent: this.#tlsAgent } : { agent: this.#anonymousAgent, ca };
    return httpsRequest({ ...request, ...via });
  }

  /** Returns the agent that pools the connections of a custom dialer. */
  #agentFor(dial: Dial): HttpsAgent {
    this.#material();
    const known = this.#dialled.get(dial);
    if (known !== undefined) return known;
    const agent = new HttpsAgent(pool);
    dialTlsWith(agent, dial, () => this.#tlsAgent.options);
    this.#dialled.set(dial, agent);
    return agent;
  }

  #material(): TlsMaterial {
    if (this.#tls === undefined) throw noMaterialError();
    return this.#tls;
  }
}

function ownOptions(tls: TlsMaterial): ConnectionOptions {
  return { ...tlsOptions(tls), rejectUnauthorized: tls.policy?.unchecked !== true };
}
