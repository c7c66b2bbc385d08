import { isIP } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';

import { stalledHeader } from '../../api/meta/store-members.ts';
import { emptyBytes } from '../../base/bytes.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Http } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import { isOwnAddress } from '../machine-address.ts';

/** How long each server has to respond before the next one is tried as well. */
const headStartMillis = 300;
const probeMillisMax = 5000;

/**
 * Sends all requests to one server that responds. A write cannot be repeated on another server after a timeout,
 * so the server is chosen before the first request.
 */
export class ServerChoice implements Http {
  readonly #http: Http;
  readonly #servers: readonly Address[];
  readonly #prefersThisHost: boolean;
  #chosen: Promise<Address> | undefined;
  /** The chosen server, or the first until one is chosen. */
  current: Address;

  /** With `prefersThisHost`, other servers are tried only if this host has none that responds. */
  constructor(http: Http, servers: readonly Address[], prefersThisHost = false) {
    this.#http = http;
    this.#servers = servers;
    this.#prefersThisHost = prefersThisHost;
    this.current = servers[0]!;
  }

  serve: Http['serve'] = (...parameters) => this.#http.serve(...parameters);

  request: Http['request'] = async (_, ...parameters) => {
    this.#chosen ??= this.#choose();
    this.current = await this.#chosen;
    try {
      return await this.#http.request(this.current, ...parameters);
    } catch (error) {
      this.#chosen = undefined;
      throw error;
    }
  };

  async #choose(): Promise<Address> {
    const first = this.#servers[0]!;
    if (this.#servers.length === 1) return first;
    const done = new AbortController();
    const { signal } = done;
    const probeAll = (): Promise<Address> =>
      Promise.any(
        this.#servers.map(async (server, i) => {
          await sleep(i * headStartMillis, undefined, { signal });
          return await this.#probe(server, signal);
        }),
      );
    const own = this.#prefersThisHost ? await findOwnServer(this.#servers) : undefined;
    const responding = own === undefined ? probeAll() : this.#probe(own, signal).catch(probeAll);
    // If no server responds, the request to the first one reports why.
    return await responding.catch(() => first).finally(() => done.abort());
  }

  async #probe(server: Address, signal: AbortSignal): Promise<Address> {
    const request = { method: 'GET', path: '/livez?exclude=etcd', headers: {}, body: emptyBytes };
    const options = { tls: 'mutual', signal, timeoutMillis: probeMillisMax } as const;
    const { status, headers } = await this.#http.request(server, request, options);
    // A load balancer responds like this if it has no server.
    if (status >= 502) throw new NetworkError('EOTHER', `status ${status}`);
    if (headers[stalledHeader] !== undefined && !this.#prefersThisHost)
      throw new NetworkError('EOTHER', 'its store member is stalled');
    return server;
  }
}

async function findOwnServer(servers: readonly Address[]): Promise<Address | undefined> {
  for (const server of servers)
    if (isIP(server.host) !== 0 && (await isOwnAddress(server.host))) return server;
  return undefined;
}
