import { Agent as HttpAgent, request as httpRequest } from 'node:http';
import type { AgentOptions, ClientRequest, RequestOptions } from 'node:http';
import { Agent as HttpsAgent, request as httpsRequest } from 'node:https';
import {
  getDefaultAutoSelectFamilyAttemptTimeout,
  isIP,
  setDefaultAutoSelectFamilyAttemptTimeout,
} from 'node:net';
import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { checkServerIdentity, connect as connectTls, createSecureContext } from 'node:tls';
import type { ConnectionOptions, SecureContext } from 'node:tls';

import type { ExternalTls } from '../../http.ts';
import type { Address } from '../../network.ts';
import type { Dial } from '../../streams.ts';
import { dialTlsWith } from '../net/dialled-socket.ts';
import type { Connect } from '../net/machine-loopback.ts';
import { readSystemTrust, systemTrustVersion } from '../net/system-trust.ts';
import { serverCheck } from '../net/tls.ts';
import { addressText } from '../system-errors.ts';
import { Http2Client } from './http2-client.ts';
import { isSocks, openTunnel, proxyAddress, proxyHeaders } from './proxy-tunnel.ts';

/** The number of TLS and proxy settings whose connections are retained. */
const routesMax = 256;
/**
 * Node tries the addresses of a name one after the other, and by default abandons each but the last after 250 ms.
 * This leaves time for a distant server and a lost SYN, which is sent again after 1 s.
 */
const addressAttemptMillis = 2500;

/** How connections reach their server, if not directly. */
interface Path {
  readonly proxy?: URL | undefined;
  /** Opens the connection to the proxy, or else to the server. */
  readonly connect?: Connect | undefined;
  /** It excludes the other two. */
  readonly dial?: Dial;
}

/** The connections that share their TLS settings and their proxy. */
interface Route {
  readonly agent: HttpAgent;
  /** Undefined for plain HTTP and through a proxy, where only HTTP/1.1 is used. */
  readonly http2?: Http2Client;
}

/** Sends requests to servers outside the cluster, directly or through a proxy. */
export class ExternalClient {
  readonly #pool: AgentOptions;
  readonly #routes = new Map<string, Route>();
  /** Identifies each custom dialer in the keys of its routes. */
  readonly #dialIds = new WeakMap<Dial | Connect, number>();
  #lastDialId = 0;
  /** Shared by the routes that trust only the system's CAs, because parsing those takes time and memory. */
  #system: { readonly version: string; readonly trust: ConnectionOptions } | undefined;

  constructor(pool: AgentOptions) {
    this.#pool = pool;
    // Set the default, so that it also applies to HTTP/2, to proxies and to the SOCKS library.
    setDefaultAutoSelectFamilyAttemptTimeout(
      Math.max(addressAttemptMillis, getDefaultAutoSelectFamilyAttemptTimeout()),
    );
  }

  /** Returns the HTTP/2 client for direct connections with these settings. */
  sharedClient(tls: ExternalTls): Http2Client | undefined {
    return this.#routeFor(tls, {}).http2;
  }

  /** Starts an HTTP/1.1 request. Throws Node's error if the request, a certificate or a key is invalid. */
  send(target: Address, request: RequestOptions, tls: ExternalTls | 'none', path: Path): ClientRequest {
    const { proxy, connect } = path;
    if (tls !== 'none') return httpsRequest({ ...request, agent: this.#routeFor(tls, path).agent });
    if (proxy === undefined || isSocks(proxy))
      return httpRequest({ ...request, agent: this.#routeFor(tls, path).agent });
    // Plain HTTP uses the absolute form (RFC 9112 §3.2.2), because proxies often allow CONNECT only to port 443.
    const address = proxyAddress(proxy);
    const authority = addressText(target).replace(/:80$/, '');
    const forwarded = {
      ...request,
      ...address,
      path: `http://${authority}${request.path}`,
      headers: { host: authority, ...request.headers, ...proxyHeaders(proxy) },
    };
    return this.send(
      address,
      forwarded,
      proxy.protocol === 'https:' ? { ca: '', serverName: address.host } : tls,
      { connect },
    );
  }

  /** Like `send`, over the connections of a custom dialer. */
  sendThrough(dial: Dial, request: RequestOptions, tls: ExternalTls): ClientRequest {
    return httpsRequest({ ...request, agent: this.#routeFor(tls, { dial }).agent });
  }

  #routeFor(tls: ExternalTls | 'none', path: Path): Route {
    const dial = path.dial ?? path.connect;
    if (dial !== undefined && !this.#dialIds.has(dial)) this.#dialIds.set(dial, ++this.#lastDialId);
    const trustVersion = tls !== 'none' && usesSystemTrust(tls) && systemTrustVersion();
    const key = JSON.stringify([tls, path.proxy, trustVersion, dial && this.#dialIds.get(dial)]);
    const route = this.#routes.get(key) ?? this.#createRoute(tls, path);
    // Move the route to the end, so that the first is the least recently used.
    this.#routes.delete(key);
    this.#routes.set(key, route);
    for (const [oldKey, { agent, http2 }] of this.#routes) {
      if (this.#routes.size <= routesMax) break;
      this.#routes.delete(oldKey);
      http2?.retireAll();
      agent.maxFreeSockets = 0;
      for (const socket of Object.values(agent.freeSockets).flat()) socket?.destroy();
    }
    return route;
  }

  #createRoute(tls: ExternalTls | 'none', { proxy, connect, dial }: Path): Route {
    const secure = tls === 'none' ? undefined : this.#tlsOptions(tls);
    const agent =
      secure === undefined ? new HttpAgent(this.#pool) : new HttpsAgent({ ...this.#pool, ...secure });
    if (dial !== undefined) {
      dialTlsWith(agent, dial, () => ({}));
      return { agent };
    }
    const open: Connect | undefined =
      proxy === undefined
        ? connect
        : (target) => openTunnel(proxy, target, () => this.#systemTrust(), connect);
    if (open === undefined) return { agent, ...(secure && { http2: new Http2Client(() => secure) }) };
    const openSecurely = async (target: Address): Promise<Socket> => {
      const socket = await open(target);
      return secure === undefined ? socket : connectTls({ ...secure, host: target.host, socket });
    };
    agent.createConnection = ({ host, port }, connected?: (error: Error | null, socket: Duplex) => void) => {
      openSecurely({ host: host ?? '', port: Number(port) }).then(
        (socket) => connected?.(null, socket),
        (error: Error) => connected?.(error, undefined as never),
      );
      return undefined;
    };
    return { agent };
  }

  #tlsOptions(tls: ExternalTls): ConnectionOptions {
    const { ca, client, serverName, rejectedServerGroup } = tls;
    const check =
      (rejectedServerGroup !== undefined && serverCheck({ rejectedServerGroup }).checkServerIdentity) ||
      checkServerIdentity;
    const authorities = (): string[] => [...(usesSystemTrust(tls) ? readSystemTrust() : []), ca];
    return {
      ...(usesSystemTrust(tls) && ca === '' && client === undefined
        ? this.#systemTrust()
        : { secureContext: secureContextOf(authorities(), client) }),
      // SNI does not allow IP addresses.
      servername: isIP(serverName) === 0 ? serverName : '',
      rejectUnauthorized: tls.isUnchecked !== true,
      checkServerIdentity: (host, certificate) => check(serverName || host, certificate),
    };
  }

  #systemTrust(): ConnectionOptions {
    const version = systemTrustVersion();
    if (this.#system?.version !== version)
      this.#system = {
        version,
        trust: { secureContext: secureContextOf(readSystemTrust()) },
      };
    return this.#system.trust;
  }
}

/** As in Go, a trusted certificate need not be a root, because operators often supply an intermediate CA. */
function secureContextOf(authorities: readonly string[], client?: ExternalTls['client']): SecureContext {
  return createSecureContext({ ca: [...authorities], allowPartialTrustChain: true, ...client });
}

function usesSystemTrust({ ca, trustsSystem, isUnchecked }: ExternalTls): boolean {
  return isUnchecked !== true && (ca === '' || trustsSystem === true);
}
