/**
 * Relays a port of this machine to hosts in namespaces, with the relays of the userspace proxy.
 *
 * Invariant: a TCP client gets at most `attemptsMax` attempts, and stays with the first host that accepts it.
 */

import { NetworkError } from '../../platform/errors.ts';
import type { Address, Listener } from '../../platform/network.ts';
import { OsDatagrams } from '../../platform/os/net/os-datagrams.ts';
import type { SocketBroker } from '../../platform/os/net/socket-broker.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ByteStream, StreamEvents, Streams } from '../../platform/streams.ts';
import { Relay } from '../../proxy/relay.ts';
import { UdpRelay } from '../../proxy/udp-relay.ts';

/** The hosts are on this machine, so a connection that takes longer has been sent to a lost host or pod. */
const connectMillisMax = 1000;
/** Together, these attempts outlast the time for which a node may still choose the pods of a lost one. */
const attemptsMax = 10;

export class PortRelay {
  readonly #platform: Platform;
  readonly #broker: SocketBroker;
  readonly #targets: () => readonly Address[];
  /** The open TCP connections, each with its host once it has one. */
  readonly #relays = new Map<Relay, string | undefined>();
  #listener: Pick<Listener, 'address' | 'close'> | undefined;
  #next = 0;

  /** `targets` returns the addresses that can serve a new connection now. They take turns. */
  constructor(platform: Platform, broker: SocketBroker, targets: () => readonly Address[]) {
    const { network } = platform;
    const streams: Streams = {
      listen: (...args) => network.streams.listen(...args),
      connect: broker.connect,
    };
    this.#platform = { ...platform, network: { ...network, streams } };
    this.#broker = broker;
    this.#targets = targets;
  }

  /** Returns the address that it has bound. Rejects with a NetworkError. */
  async listen(address: Address, protocol: 'TCP' | 'UDP' = 'TCP'): Promise<Address> {
    this.#listener = await (protocol === 'TCP'
      ? this.#platform.network.streams.listen(address, (client) => this.#accept(client))
      : this.#listenForDatagrams(address));
    return this.#listener.address;
  }

  /** Resets the connections to a host, so that their clients connect to another one instead of waiting. */
  resetConnectionsTo(host: string): void {
    for (const [relay, target] of this.#relays) if (target === host) relay.destroy();
  }

  async close(): Promise<void> {
    for (const relay of this.#relays.keys()) relay.destroy();
    await this.#listener?.close();
  }

  #endpoints(): { readonly ip: string; readonly port: number }[] {
    return this.#targets().map(({ host, port }) => ({ ip: host, port }));
  }

  /** Returns each attempt's endpoint only when it begins, because a host may be lost meanwhile. */
  *#attempts(): Generator<{ readonly ip: string; readonly port: number }> {
    const first = this.#next++;
    for (let attempt = 0; attempt < attemptsMax; attempt++) {
      const endpoints = this.#endpoints();
      if (endpoints.length > 0) yield endpoints[(first + attempt) % endpoints.length]!;
    }
  }

  #accept(client: ByteStream): StreamEvents {
    const relay = new Relay(this.#platform, client);
    this.#relays.set(relay, undefined);
    void relay.connect(this.#attempts(), connectMillisMax).then((endpoint) => {
      if (this.#relays.has(relay)) this.#relays.set(relay, endpoint?.ip);
    });
    const closed: StreamEvents['closed'] = (error) => {
      this.#relays.delete(relay);
      relay.clientEvents.closed(error);
    };
    return { ...relay.clientEvents, closed };
  }

  #listenForDatagrams(address: Address): Promise<UdpRelay> {
    const endpoints = (): readonly { ip: string; port: number }[] => this.#endpoints();
    const chooser = {
      get rule() {
        return { endpoints: endpoints() };
      },
      choose: () => [...this.#attempts()],
      remember: () => {},
    };
    return new UdpRelay(this.#platform, this.#broker.datagrams, chooser).listen(
      address,
      () => true,
      new OsDatagrams(),
    );
  }
}

export async function acceptsConnections(
  streams: Pick<Streams, 'connect'>,
  address: Address,
): Promise<boolean> {
  const ignored = { data: () => {}, drained: () => {}, ended: () => {}, closed: () => {} };
  try {
    (await streams.connect(address, ignored, { timeoutMillis: connectMillisMax })).destroy();
    return true;
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    return false;
  }
}
