import type { Datagrams } from '../platform/datagrams.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { recordTypes, writeQuery } from './dns-message.ts';
import { queryOverTcp, queryOverUdp } from './exchange.ts';

export type Transport = 'udp' | 'tcp';

/** The pause between two health checks of a silent server. */
const checkMillis = 2_000;

/** One of the host's resolvers. After a query without a response, it gets health checks until it responds. */
export class UpstreamServer {
  readonly address: Address;
  readonly #platform: Platform;
  readonly #datagrams: Datagrams | undefined;
  /** Stops the running health checks. Transports are separate, because some servers and firewalls allow only one. */
  readonly #checks = new Map<Transport, AbortController>();
  #isClosed = false;

  constructor(platform: Platform, datagrams: Datagrams | undefined, address: Address) {
    this.address = address;
    this.#platform = platform;
    this.#datagrams = datagrams;
  }

  isSilent(transport: Transport): boolean {
    return this.#checks.has(transport);
  }

  async query(
    query: Uint8Array,
    transport: Transport,
    timeoutMillis: number,
  ): Promise<Uint8Array | undefined> {
    const response = await this.#exchange(query, transport, timeoutMillis);
    if (response === undefined && !this.#isClosed && !this.isSilent(transport)) {
      this.#check(query, transport).catch((error: unknown) =>
        this.#platform.containment.contain('background-task', error, { task: 'upstream-dns' }),
      );
    }
    return response;
  }

  close(): void {
    this.#isClosed = true;
    for (const transport of this.#checks.keys()) this.#stopChecks(transport);
  }

  /** Queries the root, as CoreDNS does, and repeats the failed query, because some routers ignore the former. */
  async #check(failed: Uint8Array, transport: Transport): Promise<void> {
    const stop = new AbortController();
    this.#checks.set(transport, stop);
    const queries = [writeQuery(0, '', recordTypes.NS), failed];
    do {
      if (transport === 'udp')
        this.#platform.lastingErrors?.publish({
          component: 'dns',
          object: `resolver ${this.address.host}`,
          cause: 'it does not respond to the queries of pods for names outside the cluster',
          remedy:
            "make it reachable, or remove it from the node's /etc/resolv.conf or --resolv-conf, or from the ConfigMap drydock-dns",
        });
      await Promise.all(queries.map((query) => this.#exchange(query, transport)));
    } while (await this.#platform.clock.sleep(checkMillis, stop.signal));
  }

  #stopChecks(transport: Transport): void {
    this.#checks.get(transport)?.abort();
    if (this.#checks.delete(transport) && transport === 'udp')
      this.#platform.lastingErrors?.clear('dns', `resolver ${this.address.host}`);
  }

  async #exchange(
    query: Uint8Array,
    transport: Transport,
    timeoutMillis?: number,
  ): Promise<Uint8Array | undefined> {
    try {
      const response = await (transport === 'udp' && this.#datagrams !== undefined
        ? queryOverUdp(this.#platform, this.#datagrams, this.address, query, timeoutMillis)
        : queryOverTcp(this.#platform, this.address, query, timeoutMillis));
      if (response !== undefined) this.#stopChecks(transport);
      return response;
    } catch (error) {
      // For example, resolv.conf can name IPv6 servers on a host that has IPv6 disabled.
      if (!(error instanceof NetworkError)) throw error;
      return undefined;
    }
  }
}
