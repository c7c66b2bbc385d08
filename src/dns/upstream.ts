import { concatBytes } from '../base/bytes.ts';
import type { Timer } from '../platform/clock.ts';
import type { DatagramSocket, Datagrams } from '../platform/datagrams.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { FrameReader, framed } from './frames.ts';

/** How long to wait for one server before trying the next. */
const timeoutMillis = 2_000;
/** The maximum number of outstanding UDP queries. Further queries fail immediately. */
const pendingMax = 4_096;

/**
 * Forwards queries for names outside the cluster to the host's resolvers, trying each in order until one
 * responds.
 */
export class Upstream {
  readonly #platform: Platform;
  readonly #servers: readonly Address[];
  readonly #pending = new Map<number, Pending>();
  /** One socket for each address family among the servers, by its wildcard address. */
  readonly #sockets = new Map<string, DatagramSocket>();

  static async open(
    platform: Platform,
    datagrams: Datagrams | undefined,
    servers: readonly Address[],
  ): Promise<Upstream> {
    const upstream = new Upstream(platform, servers);
    if (datagrams === undefined) return upstream;
    for (const host of new Set(servers.map(wildcardOf))) {
      try {
        const socket = await datagrams.open({ host, port: 0 }, (bytes, from) =>
          upstream.#receive(bytes, from),
        );
        upstream.#sockets.set(host, socket);
      } catch (error) {
        // resolv.conf can name IPv6 servers on a host that has IPv6 disabled.
        if (!(error instanceof NetworkError)) throw error;
        platform.logger.warn('failed to open a socket for upstream DNS servers', { problem: error.message });
      }
    }
    return upstream;
  }

  private constructor(platform: Platform, servers: readonly Address[]) {
    this.#platform = platform;
    this.#servers = servers;
  }

  /** Forwards a query and returns the response with the query's ID, or undefined if no server responds. */
  async forward(query: Uint8Array, transport: 'udp' | 'tcp'): Promise<Uint8Array | undefined> {
    for (const server of this.#servers) {
      const response = await (transport === 'udp'
        ? this.#queryUdp(query, server)
        : this.#queryTcp(query, server));
      if (response !== undefined) return response;
    }
    return undefined;
  }

  async close(): Promise<void> {
    for (const pending of this.#pending.values()) pending.done(undefined);
    for (const socket of this.#sockets.values()) await socket.close();
  }

  #queryUdp(query: Uint8Array, server: Address): Promise<Uint8Array | undefined> {
    const socket = this.#sockets.get(wildcardOf(server));
    if (socket === undefined || this.#pending.size >= pendingMax) return Promise.resolve(undefined);
    // The ID is random, so that responses are hard to spoof.
    let id = this.#platform.random.integer(65_536);
    while (this.#pending.has(id)) id = (id + 1) & 0xffff;
    return new Promise((resolve) => {
      const done = (response: Uint8Array | undefined): void => {
        timer.cancel();
        this.#pending.delete(id);
        resolve(response === undefined ? undefined : withId(response, query));
      };
      const timer: Timer = this.#platform.clock.setTimer(timeoutMillis, () => done(undefined));
      this.#pending.set(id, { server, done });
      socket.send(withId(query, Uint8Array.of(id >> 8, id & 0xff)), server);
    });
  }

  #receive(bytes: Uint8Array, from: Address): void {
    const pending = bytes.length < 12 ? undefined : this.#pending.get((bytes[0]! << 8) | bytes[1]!);
    if (pending?.server.host === from.host && pending.server.port === from.port) pending.done(bytes);
  }

  async #queryTcp(query: Uint8Array, server: Address): Promise<Uint8Array | undefined> {
    const reader = new FrameReader();
    let done: (response: Uint8Array | undefined) => void = () => {};
    const response = new Promise<Uint8Array | undefined>((resolve) => {
      done = resolve;
    });
    try {
      const stream = await this.#platform.network.streams.connect(
        server,
        {
          data: (bytes) => {
            const [first] = reader.push(bytes);
            if (first !== undefined) done(first);
          },
          drained() {},
          ended: () => done(undefined),
          closed: () => done(undefined),
        },
        { timeoutMillis },
      );
      const timer = this.#platform.clock.setTimer(timeoutMillis, () => done(undefined));
      stream.write(framed(query));
      const received = await response;
      timer.cancel();
      stream.destroy();
      return received;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return undefined;
    }
  }
}

interface Pending {
  readonly server: Address;
  readonly done: (response: Uint8Array | undefined) => void;
}

function wildcardOf({ host }: Address): string {
  return host.includes(':') ? '::' : '0.0.0.0';
}

/** Returns `message` with its ID replaced by the first two bytes of `idOf`. */
function withId(message: Uint8Array, idOf: Uint8Array): Uint8Array {
  return concatBytes([idOf.subarray(0, 2), message.subarray(2)]);
}
