import { createServer as createPlainServer } from 'node:http';
import { createServer, type Server } from 'node:https';
import { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { WebSocket, WebSocketServer } from 'ws';

import { must } from '../../../base/assert.ts';

import { latestOf, reloadNow } from '../../../base/reloadable.ts';
import { NetworkError } from '../../errors.ts';
import type { Link, LinkEvents, LinkMetrics, Links } from '../../links.ts';
import { isUnixSocket, type Address, type Identity, type Listener } from '../../network.ts';
import { decodeFrame, encodeFrame } from './link-frames.ts';
import { listenOn } from './listening.ts';
import { whenFromOwnAddress } from './peer-address.ts';
import { closeWhenRevoked, followTls } from './tls-updates.ts';
import { connectUnixSocket } from './unix-sockets.ts';
import { addressText, connectError } from '../system-errors.ts';
import {
  handshakeMillisMax,
  isAllowedPeer,
  peerIdentity,
  tlsOptions,
  rejectDisallowedClients,
  resumptionOptions,
} from './tls.ts';
import type { TlsMaterial } from './tls.ts';

/** Maximum message size. A Raft snapshot is sent as one message. */
export const linkMessageBytesMax = 512 * 1024 * 1024;
/** A link is closed once this many bytes are queued for its peer. A single message may exceed the limit. */
export const linkBufferedBytesMax = 64 * 1024 * 1024;
/** More than one TLS record is written at once, so that the peer can start on it. */
const corkedBytesMax = 16_384;
const linkPingMillis = 1_500;
const linkSilentPingsMax = 3;
/** A link is closed after receiving nothing, not even a pong, for this long. */
export const linkSilenceMillisMax = linkPingMillis * (linkSilentPingsMax + 1);
const linkConnectMillisMax = 5_000;

/** Implements Links with WebSocket frames over mutual TLS. */
export class OsLinks implements Links {
  readonly #tls: TlsMaterial | 'plain' | undefined;

  /** `plain` disables TLS, for a trusted network or at the operator's request. */
  constructor(tls: TlsMaterial | 'plain' | undefined) {
    this.#tls = tls;
  }

  async listen(address: Address, accept: (link: Link) => LinkEvents): Promise<Listener> {
    const material = this.#material();
    const server = material === 'plain' ? createPlainServer() : createTlsServer(material);
    const sockets = new WebSocketServer({
      noServer: true,
      maxPayload: linkMessageBytesMax,
      perMessageDeflate: false,
    });
    const checksAddress = material !== 'plain' && material.policy?.checksPeerAddress === true;
    const admit = checksAddress ? whenFromOwnAddress : (_socket: Socket, serve: () => void) => serve();
    server.on('request', (request, response) =>
      admit(request.socket, () => {
        response.writeHead(426, { 'content-type': 'text/plain', upgrade: 'websocket' });
        response.end('this port accepts only WebSocket connections\n');
      }),
    );
    server.on('upgrade', (request, socket, head) =>
      admit(request.socket, () =>
        sockets.handleUpgrade(request, socket, head, (webSocket) => {
          const link = new WebSocketLink(webSocket, peerIdentity(request.socket));
          link.start(accept(link));
        }),
      ),
    );
    return listenOn(server, address);
  }

  async connect(address: Address, events: LinkEvents): Promise<Link> {
    const host = address.host.includes(':') ? `[${address.host}]` : address.host;
    const material = this.#material();
    const scheme = material === 'plain' ? 'ws' : 'wss';
    const tls =
      material === 'plain'
        ? undefined
        : {
            ...tlsOptions(reloadNow(material)),
            ...latestOf(material).dialling,
            rejectUnauthorized: material.policy?.unchecked !== true,
          };
    const isUnix = isUnixSocket(address);
    const webSocket = new WebSocket(`${scheme}://${isUnix ? 'localhost' : `${host}:${address.port}`}/`, {
      ...tls,
      ...(isUnix && { createConnection: () => connectUnixSocket(address.host, tls) }),
      handshakeTimeout: linkConnectMillisMax,
      maxPayload: linkMessageBytesMax,
      perMessageDeflate: false,
      // With a zero mask, neither side rewrites the payload. Masks keep a web page's data from confusing an
      // HTTP proxy (RFC 6455 §10.3), and links use no proxy.
      generateMask: (mask) => mask.fill(0),
    });
    return new Promise((resolve, reject) => {
      let identity: Identity | undefined;
      webSocket.once('upgrade', ({ socket }) => {
        identity = peerIdentity(socket);
        if (material === 'plain') return;
        const cause = distrustOf(socket as TLSSocket, material);
        if (cause === undefined) return;
        const message = `connection to ${addressText(address)} failed: its certificate ${cause}`;
        reject(new NetworkError('EUNTRUSTED', message));
        webSocket.terminate();
      });
      const fail = (error: Error): void => reject(connectFailure(error, address));
      webSocket.on('error', fail);
      webSocket.once('open', () => {
        webSocket.off('error', fail);
        const link = new WebSocketLink(webSocket, identity);
        link.start(events);
        resolve(link);
      });
    });
  }

  #material(): TlsMaterial | 'plain' {
    if (this.#tls === undefined) {
      throw new NetworkError('EUNTRUSTED', 'this host has no certificate: create one before using links');
    }
    return this.#tls;
  }
}

/** Only cluster hosts may connect, so the handshake requires a certificate from our CA. */
function createTlsServer(tls: TlsMaterial): Server {
  const checked = tls.policy?.unchecked !== true;
  const optionsOf = (latest: TlsMaterial) => ({ ...tlsOptions(latest), ...resumptionOptions(latest) });
  const server = createServer({
    ...optionsOf(latestOf(tls)),
    handshakeTimeout: handshakeMillisMax,
    requestCert: checked,
    rejectUnauthorized: checked,
  });
  rejectDisallowedClients(server, tls.policy);
  followTls(server, tls, optionsOf);
  return server;
}

/** Returns why the policy rejects a server's certificate. A later revocation closes the connection. */
function distrustOf(socket: TLSSocket, tls: TlsMaterial): string | undefined {
  if (tls.policy?.revokedSerials !== undefined) {
    closeWhenRevoked(socket, [socket.getPeerCertificate().serialNumber], tls);
    if (socket.destroyed) return 'has been revoked';
  }
  return isAllowedPeer(socket, tls.policy) ? undefined : 'has none of the allowed names';
}

function connectFailure(error: Error, address: Address): NetworkError {
  if (error.message === 'Opening handshake has timed out') {
    const message = `connection to ${addressText(address)} failed: no response within ${linkConnectMillisMax} ms`;
    return new NetworkError('ETIMEDOUT', message, { cause: error });
  }
  return connectError(error, address);
}

class WebSocketLink implements Link {
  readonly identity?: Identity;
  readonly #webSocket: WebSocket;
  readonly #socket: Socket;
  readonly #uncork = (): void => this.#socket.uncork();
  #meter: LinkMetrics | undefined;
  #closing = false;
  #reason = 'the other side closed the link';

  constructor(webSocket: WebSocket, identity: Identity | undefined) {
    this.#webSocket = webSocket;
    this.#socket = must(socketOf(webSocket));
    if (identity !== undefined) this.identity = identity;
  }

  /**
   * Attaches the event handlers. Call it in the event loop iteration in which the link opened, so that no
   * event is missed.
   */
  start(events: LinkEvents): void {
    const webSocket = this.#webSocket;
    const { meter } = events;
    this.#meter = meter;
    let pingedMillis = 0;
    // Count pings instead of elapsed time, so that a stall of this process is not mistaken for a silent peer.
    let silentPings = 0;
    let wasPinged = false;
    const liveness = setInterval(() => {
      // A paused link cannot receive the peer's pings.
      if (webSocket.isPaused) silentPings = 0;
      if (silentPings === linkSilentPingsMax) {
        this.#break(`the other side was silent for ${linkSilenceMillisMax} ms`);
      } else {
        silentPings++;
        // One ping and its pong prove liveness to both sides, but measuring round-trip time requires our own
        // ping.
        if (!wasPinged || meter?.roundTrip !== undefined) {
          pingedMillis = performance.now();
          webSocket.ping();
        }
        wasPinged = false;
      }
    }, linkPingMillis);
    webSocket.on('ping', () => {
      wasPinged = true;
    });
    // Any received data proves liveness, even part of a long message.
    this.#socket.on('data', () => {
      silentPings = 0;
    });
    if (meter !== undefined) {
      webSocket.on('pong', () => meter.roundTrip?.(performance.now() - pingedMillis));
    }
    webSocket.on('message', (data) => {
      if (this.#closing) return;
      meter?.received((data as Buffer).length);
      let message: unknown;
      try {
        message = decodeFrame(data as Buffer);
      } catch (error) {
        this.#break(`the other side sent a malformed frame: ${String(error)}`);
        return;
      }
      events.message(message);
    });
    webSocket.on('error', (error) => this.#break(error.message));
    webSocket.once('close', () => {
      clearInterval(liveness);
      this.#closing = true;
      events.closed(this.#reason);
    });
  }

  send(message: unknown): void {
    if (this.#closing) return;
    if (this.#webSocket.bufferedAmount > linkBufferedBytesMax) {
      this.#break(`the other side is too slow: more than ${linkBufferedBytesMax} bytes are queued`);
      return;
    }
    const frame = encodeFrame(message);
    this.#meter?.sent(frame.length);
    // The messages of one tick share a system call, and the peer receives them together.
    if (this.#socket.writableCorked === 0) {
      this.#socket.cork();
      process.nextTick(this.#uncork);
    }
    // Errors are reported by the socket's `error` and `close` events.
    this.#webSocket.send(frame, { binary: true }, () => {});
    if (this.#socket.writableLength > corkedBytesMax) this.#uncork();
  }

  bufferedBytes(): number {
    return this.#webSocket.bufferedAmount;
  }

  pause(): void {
    this.#webSocket.pause();
  }

  resume(): void {
    this.#webSocket.resume();
  }

  close(): void {
    this.#break('closed by this side');
  }

  #break(reason: string): void {
    if (this.#closing) return;
    this.#closing = true;
    this.#reason = reason;
    this.#uncork();
    this.#webSocket.terminate();
  }
}

/** Returns a WebSocket's underlying socket, which `ws` stores in an undocumented field. */
function socketOf(webSocket: WebSocket): Socket | undefined {
  const socket: unknown = '_socket' in webSocket ? webSocket._socket : undefined;
  return socket instanceof Socket ? socket : undefined;
}
