import { must } from '../base/assert.ts';
import { isLoopback } from '../base/ip.ts';
import type { Timer } from '../platform/clock.ts';
import type { Datagrams } from '../platform/datagrams.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { readAddresses, readHeader, readQuery, withId, withoutCookie, writeResponse } from './dns-message.ts';
import { exchangeMillisDefault } from './exchange.ts';
import { ResponseCache } from './response-cache.ts';
import { UpstreamServer, type Transport } from './upstream-server.ts';

/** The address of systemd-resolved's stub. */
export const resolvedStub = '127.0.0.53';
/** The maximum number of outstanding queries. Further ones fail immediately, unless they are cached. */
const pendingMax = 4_096;
/** How long the list of the host's resolvers is used before it is read again. */
const refreshMillis = 1_000;
/** The last working server may use the rest of this time. It ends just before the 5 s that glibc and musl wait. */
const lookupMillis = 4_800;

export interface UpstreamOptions {
  /** If undefined, queries are served and forwarded over TCP only. */
  readonly datagrams: Datagrams | undefined;
  /** Returns the host's current resolvers, in the order in which they are tried. */
  readonly upstream: () => readonly Address[];
  /** Set if pods run in the host's network, so that its loopback addresses are valid for them. */
  readonly sharesLoopback?: boolean;
}

/** Forwards queries for names outside the cluster to the host's resolvers, and caches the responses. */
export class Upstream {
  readonly #platform: Platform;
  readonly #options: UpstreamOptions;
  /** Equal queries share one lookup, so that a forged response has only one chance to enter the cache. */
  readonly #lookups = new Map<string, Promise<Uint8Array | undefined>>();
  #servers: readonly UpstreamServer[] = [];
  #cache: ResponseCache;
  /** Runs while `#servers` is current. */
  #expiry: Timer | undefined;
  #pending = 0;
  #isClosed = false;

  constructor(platform: Platform, options: UpstreamOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#cache = new ResponseCache(platform.clock);
  }

  /** Forwards a query and returns the response with the query's ID, or undefined if no server responds. */
  async forward(message: Uint8Array, transport: Transport): Promise<Uint8Array | undefined> {
    if (this.#expiry === undefined && !this.#isClosed) this.#refresh();
    const query = withoutCookie(message);
    // The key has all bytes after the ID, so that no client's flags or options affect another's response.
    const key = `${transport} ${query.subarray(2).toHex()}`;
    const response = this.#cache.get(key) ?? (await this.#lookUp(key, query, transport));
    return response && withId(response, readHeader(query).id);
  }

  close(): void {
    this.#isClosed = true;
    this.#expiry?.cancel();
    for (const server of this.#servers) server.close();
  }

  #refresh(): void {
    const { upstream, datagrams } = this.#options;
    const addresses = upstream();
    this.#expiry = this.#platform.clock.setTimer(refreshMillis, () => {
      this.#expiry = undefined;
      // The health checks of a removed server must end even if no further query arrives.
      const isChecking = this.#servers.some((server) => server.isSilent('udp') || server.isSilent('tcp'));
      if (isChecking || this.#pending > 0) this.#refresh();
    });
    if (JSON.stringify(addresses) === JSON.stringify(this.#servers.map(({ address }) => address))) return;
    for (const server of this.#servers) server.close();
    this.#servers = addresses.map((address) => new UpstreamServer(this.#platform, datagrams, address));
    this.#cache = new ResponseCache(this.#platform.clock);
  }

  async #lookUp(key: string, query: Uint8Array, transport: Transport): Promise<Uint8Array | undefined> {
    if (this.#pending >= pendingMax) return undefined;
    const lookup = this.#lookups.getOrInsertComputed(key, () => {
      // A late response of a replaced server must not enter the new cache.
      const cache = this.#cache;
      return this.#queryServers(query, transport)
        .then((response) => {
          if (response !== undefined) cache.set(key, response);
          return response;
        })
        .finally(() => this.#lookups.delete(key));
    });
    this.#pending++;
    return await lookup.finally(() => this.#pending--);
  }

  /** Tries the servers in order, with the silent ones last. As in glibc, an error moves on to the next. */
  async #queryServers(query: Uint8Array, transport: Transport): Promise<Uint8Array | undefined> {
    const rankOf = (server: UpstreamServer): number => Number(server.isSilent(transport));
    const servers = this.#servers.toSorted((a, b) => rankOf(a) - rankOf(b));
    const { clock } = this.#platform;
    const endMillis = clock.monotonicMillis() + lookupMillis;
    const lastWorking = servers.findLast((server) => !server.isSilent(transport));
    let failure: Uint8Array | undefined;
    let withheld = 0;
    for (const server of servers) {
      if (this.#isClosed || (failure !== undefined && server.isSilent(transport))) break;
      const restMillis =
        server === lastWorking && failure === undefined ? endMillis - clock.monotonicMillis() : 0;
      const response = await server.query(query, transport, Math.max(exchangeMillisDefault, restMillis));
      if (response === undefined) continue;
      if (readHeader(response).isFailure) failure ??= response;
      else if (this.#options.sharesLoopback !== true && isOnlyForHost(server.address, response)) withheld++;
      else return response;
    }
    if (withheld === 0 || withheld < servers.length) return failure;
    return writeResponse(must(readQuery(query)), { code: 'NOERROR', answers: [] }, 0);
  }
}

/**
 * Reports whether a resolver on the host may have taken a loopback address from /etc/hosts, with which a pod would
 * connect to itself. dnsmasq marks such responses as authoritative. Those that it forwards must pass, because block
 * lists for mail respond with loopback addresses, and no other server may be known.
 */
function isOnlyForHost({ host }: Address, response: Uint8Array): boolean {
  if (host !== resolvedStub && !(isLoopback(host) && readHeader(response).isAuthoritative)) return false;
  return (readAddresses(response) ?? []).some(
    (record) =>
      ((record.type === 'A' && isLoopback(record.data)) ||
        (record.type === 'AAAA' && record.data === '0:0:0:0:0:0:0:1')) &&
      !/(^|\.)localhost$/i.test(record.name),
  );
}
