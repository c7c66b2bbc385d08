/**
 * The DNS server of one node. It resolves Services and pods according to the Kubernetes DNS specification
 * 1.1.
 *
 * It reads Services and EndpointSlices through client/, and forwards the names that the operator has not defined.
 * The caller supplies the UDP transport, because the simulator has none.
 *
 * Invariants:
 * - D1: The response for a cluster name is a function of the caches at the time of the query.
 * - D2: Until the caches have synced, queries for cluster names wait. If that takes too long they get SERVFAIL,
 *   never NXDOMAIN, which clients would treat as final.
 * - D3: While the API server is unavailable, the last known records are served.
 * - D4: A response that does not fit in a datagram is truncated, so that the client retries over TCP.
 */

import { domainsOf, parseDnsSettings, type DnsSettings } from '../api/services/dns-settings.ts';
import { defineLimit } from '../base/limits.ts';
import type { DatagramSocket } from '../platform/datagrams.ts';
import { NetworkError } from '../platform/errors.ts';
import type { NamespaceSockets } from '../platform/namespace-sockets.ts';
import type { Address, Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type { Alias, ClusterZone } from './cluster-zone.ts';
import { readAddresses, readHeader, readQuery, writeResponse, writeQuery } from './dns-message.ts';
import type { DnsResponse, DnsRecord } from './dns-message.ts';
import { replaceNxdomain, resolveOwnName } from './own-names.ts';
import { TcpSession } from './tcp-session.ts';
import { Upstream, type UpstreamOptions } from './upstream.ts';

/** The TTL of records, the same as in CoreDNS's kubernetes plugin. */
const ttlSeconds = 5;
/** The number of ports to try for port 0. The system chooses a free UDP port, which may be taken for TCP. */
const portAttemptsMax = 8;
/** The maximum number of queries that wait for the caches. Further ones get no response. */
const waitingMax = defineLimit('dns.waiting-queries', 4_096, [1, 4]);
/** The longest chain of ExternalName Services that is followed, which also ends a loop. */
const aliasesMax = 8;
const noSettings = parseDnsSettings();

export interface DnsServerOptions extends UpstreamOptions {
  readonly listen: Address;
  /** Opens the listening sockets, if they belong in another network namespace. */
  readonly sockets?: NamespaceSockets;
  readonly zone: Pick<ClusterZone, 'resolve'>;
  /** Reports whether the zone's caches have synced. */
  readonly isReady: () => boolean;
  /** Resolves when queries are no longer to wait for the caches. */
  readonly startup?: Promise<void>;
  readonly settings?: () => DnsSettings;
  /** Resolves when queries for outside names, which the settings may define, are no longer to wait for them. */
  readonly settingsLoaded?: Promise<void>;
}

export class DnsServer {
  readonly #platform: Platform;
  readonly #options: DnsServerOptions;
  readonly #upstream: Upstream;
  readonly #upstreamsByDomain = new Map<string, Upstream>();
  #socket: DatagramSocket | undefined;
  #listener: Listener | undefined;
  #waiting = 0;

  /** Listens on UDP and TCP. Rejects with a NetworkError if the address cannot be bound. */
  static async open(platform: Platform, options: DnsServerOptions): Promise<DnsServer> {
    const server = new DnsServer(platform, options);
    try {
      await server.#listenOnFreePort(platform);
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  private constructor(platform: Platform, options: DnsServerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#upstream = new Upstream(platform, options);
  }

  get #settings(): DnsSettings {
    return this.#options.settings?.() ?? noSettings;
  }

  get address(): Address {
    return this.#socket?.address ?? this.#options.listen;
  }

  async close(): Promise<void> {
    await this.#socket?.close();
    await this.#listener?.close();
    for (const upstream of [this.#upstream, ...this.#upstreamsByDomain.values()]) upstream.close();
  }

  async #listenOnFreePort(platform: Platform): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#listen(platform);
      } catch (error) {
        const isTaken = error instanceof NetworkError && error.code === 'EADDRINUSE';
        if (!isTaken || this.#options.listen.port !== 0 || attempt === portAttemptsMax) throw error;
        await this.#socket?.close();
        this.#socket = undefined;
      }
    }
  }

  async #listen(platform: Platform): Promise<void> {
    const { listen, sockets } = this.#options;
    const { datagrams } = sockets ?? this.#options;
    const { streams } = sockets ?? platform.network;
    const socket: DatagramSocket | undefined = await datagrams?.open(listen, (bytes, from) => {
      void this.#respond(bytes, 'udp').then((response) => {
        if (response !== undefined) socket?.send(response, from);
      });
    });
    this.#socket = socket;
    this.#listener = await streams.listen(
      socket?.address ?? listen,
      (stream) => new TcpSession(platform.clock, stream, (query) => this.#respond(query, 'tcp')),
    );
  }

  /** Returns undefined for a message that gets no response. An exception fails only this query. */
  async #respond(message: Uint8Array, transport: 'udp' | 'tcp'): Promise<Uint8Array | undefined> {
    let failure: Uint8Array | undefined;
    try {
      const query = readQuery(message);
      if (query === undefined) return undefined;
      const reply = (response: DnsResponse): Uint8Array =>
        writeResponse(query, response, ttlSeconds, transport === 'udp' ? query.udpBytesMax : undefined);
      failure = reply({ code: 'SERVFAIL', answers: [] });
      let local = this.#resolveLocally(query.name, query.type);
      if (!this.#options.isReady() && this.#waiting < waitingMax.value) {
        this.#waiting++;
        await this.#options.settingsLoaded;
        if (this.#resolveLocally(query.name, query.type) !== undefined) await this.#options.startup;
        this.#waiting--;
        local = this.#resolveLocally(query.name, query.type);
      } else if (local !== undefined && !this.#options.isReady()) return undefined;
      if (local === undefined) {
        const forwarded = (await this.#selectUpstream(query.name).forward(message, transport)) ?? failure;
        const own = readHeader(forwarded).isNxdomain
          ? replaceNxdomain(this.#settings, query.name)
          : undefined;
        return own === undefined ? forwarded : reply(own);
      }
      if (!this.#options.isReady()) return failure;
      if (!('alias' in local)) return reply(local);
      const records = await this.#resolveAlias(local.alias.data, query.type);
      return records === undefined ? failure : reply({ code: 'NOERROR', answers: [local.alias, ...records] });
    } catch (error) {
      this.#platform.containment.contain('request', error, { server: 'dns', transport });
      return failure;
    }
  }

  /** Returns the servers of the name's longest forwarded domain, or else the host's resolvers. */
  #selectUpstream(name: string): Upstream {
    const [{ forward }, upstreams] = [this.#settings, this.#upstreamsByDomain];
    for (const [domain, upstream] of upstreams)
      if (!forward.has(domain) && upstreams.delete(domain)) upstream.close();
    const domain = domainsOf(name).find((each) => forward.has(each));
    if (domain === undefined) return this.#upstream;
    const options = { ...this.#options, upstream: () => this.#settings.forward.get(domain) ?? [] };
    return upstreams.getOrInsertComputed(domain, () => new Upstream(this.#platform, options));
  }

  #resolveLocally(name: string, type: number): DnsResponse | Alias | undefined {
    return this.#options.zone.resolve(name, type) ?? resolveOwnName(this.#settings, name, type);
  }

  /**
   * Resolves the target of a CNAME, because stub resolvers do not follow aliases themselves. Returns undefined after a
   * failure, which the client must not mistake for a name without addresses.
   */
  async #resolveAlias(name: string, type: number, depth = 1): Promise<readonly DnsRecord[] | undefined> {
    const local = this.#resolveLocally(name, type);
    if (local === undefined) return await this.#resolveOutside(name, type);
    if (!('alias' in local)) return local.answers;
    if (depth === aliasesMax) return undefined;
    const records = await this.#resolveAlias(local.alias.data, type, depth + 1);
    return records && [local.alias, ...records];
  }

  /** Repeats the query over TCP after a truncated response (RFC 2181 §9). */
  async #resolveOutside(name: string, type: number): Promise<readonly DnsRecord[] | undefined> {
    const query = writeQuery(0, name, type);
    for (const transport of ['udp', 'tcp'] as const) {
      const response = await this.#selectUpstream(name).forward(query, transport);
      if (response === undefined || readHeader(response).isFailure) break;
      if (!readHeader(response).isTruncated) return readAddresses(response);
    }
    return undefined;
  }
}
