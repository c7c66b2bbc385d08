/**
 * dns/: names for Services and pods, as Kubernetes' DNS specification 1.1 wants them, for one node.
 *
 * Boundary: reads Services and EndpointSlices through client/ and asks the host's own name servers for all other names. UDP is given to
 * it, for the simulator has none.
 *
 * Invariants
 *   D1  An answer is a function of the caches when the question comes: nothing is kept by name.
 *   D2  While the caches have not synced a cluster's name is SERVFAIL, never NXDOMAIN: a client would believe that.
 *   D3  An API that does not answer leaves the last names in force.
 *   D4  What does not fit into a datagram is asked again by TCP.
 */

import type { Containment } from '../platform/containment.ts';
import type { Datagrams, DatagramSocket } from '../platform/datagrams.ts';
import type { Address, Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type { ClusterZone } from './cluster-zone.ts';
import { readAddresses, readQuery, writeAnswer, writeQuery } from './dns-message.ts';
import type { DnsAnswer, DnsQuery, DnsRecord } from './dns-message.ts';
import { TcpSession } from './tcp-session.ts';
import { Upstream } from './upstream.ts';

/** How long clients may keep an answer: CoreDNS' own choice for Kubernetes. */
const ttlSecondsDefault = 5;

export interface DnsServerOptions {
  readonly listen: Address;
  /** If undefined, queries are served and forwarded over TCP only. */
  readonly datagrams: Datagrams | undefined;
  readonly zone: ClusterZone;
  /** Whether the zone's caches have synced. */
  readonly isReady: () => boolean;
  /** The host's name servers, in the order in which they are asked. */
  readonly upstream: readonly Address[];
  readonly ttlSeconds?: number;
}

export class DnsServer {
  readonly #containment: Containment;
  readonly #options: DnsServerOptions;
  readonly #upstream: Upstream;
  #socket: DatagramSocket | undefined;
  #listener: Listener | undefined;

  /** Listens by UDP and TCP. Rejects with a NetworkError when the address cannot be had. */
  static async open(platform: Platform, options: DnsServerOptions): Promise<DnsServer> {
    const server = new DnsServer(
      platform.containment,
      options,
      await Upstream.open(platform, options.datagrams, options.upstream),
    );
    try {
      await server.#listen(platform);
    } catch (error) {
      await server.close();
      throw error;
    }
    return server;
  }

  private constructor(containment: Containment, options: DnsServerOptions, upstream: Upstream) {
    this.#containment = containment;
    this.#options = options;
    this.#upstream = upstream;
  }

  get address(): Address {
    return this.#socket?.address ?? this.#options.listen;
  }

  async close(): Promise<void> {
    await this.#socket?.close();
    await this.#listener?.close();
    await this.#upstream.close();
  }

  async #listen(platform: Platform): Promise<void> {
    const { listen, datagrams } = this.#options;
    const socket: DatagramSocket | undefined = await datagrams?.open(listen, (bytes, from) => {
      void this.#answer(bytes, 'udp').then((answer) => {
        if (answer !== undefined) socket?.send(answer, from);
      });
    });
    this.#socket = socket;
    this.#listener = await platform.network.streams.listen(
      socket?.address ?? listen,
      (stream) => new TcpSession(platform.clock, stream, (query) => this.#answer(query, 'tcp')),
    );
  }

  /** Returns undefined for a message that gets no response. An exception fails only this query. */
  async #answer(message: Uint8Array, transport: 'udp' | 'tcp'): Promise<Uint8Array | undefined> {
    const { ttlSeconds = ttlSecondsDefault } = this.#options;
    let failure: Uint8Array | undefined;
    try {
      const query = readQuery(message);
      if (query === undefined) return undefined;
      const reply = (answer: DnsAnswer): Uint8Array =>
        writeAnswer(query, answer, ttlSeconds, transport === 'udp' ? query.udpBytesMax : undefined);
      failure = reply({ code: 'SERVFAIL', answers: [] });
      const known = this.#options.zone.resolve(query.name, query.type);
      if (known === undefined) return (await this.#upstream.ask(message, transport)) ?? failure;
      if (!this.#options.isReady()) return failure;
      if (!('alias' in known)) return reply(known);
      return reply({
        code: 'NOERROR',
        answers: [known.alias, ...(await this.#follow(known.alias.data, query))],
      });
    } catch (error) {
      this.#containment.contain('request', error, { server: 'dns', transport });
      return failure;
    }
  }

  /** The addresses of a name elsewhere: resolvers of programs do not ask for them themselves. */
  async #follow(name: string, { type }: DnsQuery): Promise<readonly DnsRecord[]> {
    const known = this.#options.zone.resolve(name, type);
    if (known !== undefined) return 'alias' in known ? [known.alias] : known.answers;
    const answer = await this.#upstream.ask(writeQuery(0, name, type), 'udp');
    return answer === undefined ? [] : (readAddresses(answer) ?? []);
  }
}
