/** Sends one query to one server. The result is undefined if no valid response arrives in time. */

import { formatIp, parseIp } from '../base/ip.ts';
import type { Timer } from '../platform/clock.ts';
import type { DatagramSocket, Datagrams } from '../platform/datagrams.ts';
import type { Address } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { isResponseTo, withId } from './dns-message.ts';
import { FrameReader, framed } from './frames.ts';

export const exchangeMillisDefault = 2_000;
/** A datagram is sent again at this interval, because it or its response may have been lost. */
const resendMillis = 800;

/** A socket for one query at a time. */
export class UdpClient {
  readonly #platform: Platform;
  readonly #server: Address;
  #socket: DatagramSocket | undefined;
  #receive: (bytes: Uint8Array) => void = () => {};

  /** Binds a port that the kernel chooses at random. Rejects with a NetworkError. */
  static async open(platform: Platform, datagrams: Datagrams, server: Address): Promise<UdpClient> {
    const client = new UdpClient(platform, server);
    const any = { host: server.host.includes(':') ? '::' : '0.0.0.0', port: 0 };
    client.#socket = await datagrams.open(any, (bytes, from) => {
      if (from.port === server.port && hostOf(from) === hostOf(server)) client.#receive(bytes);
    });
    return client;
  }

  private constructor(platform: Platform, server: Address) {
    this.#platform = platform;
    this.#server = server;
  }

  /** Sends the query with a random ID, so that responses are hard to spoof. */
  async query(query: Uint8Array, timeoutMillis = exchangeMillisDefault): Promise<Uint8Array | undefined> {
    const sent = withId(query, this.#platform.random.integer(65_536));
    const response = Promise.withResolvers<Uint8Array | undefined>();
    this.#receive = (bytes) => {
      if (isResponseTo(sent, bytes)) response.resolve(bytes);
    };
    const timer = this.#platform.clock.setTimer(timeoutMillis, () => response.resolve(undefined));
    let resend: Timer | undefined;
    const send = (): void => {
      this.#socket?.send(sent, this.#server);
      resend = this.#platform.clock.setTimer(resendMillis, send);
    };
    send();
    const received = await response.promise;
    timer.cancel();
    resend?.cancel();
    return received;
  }

  async close(): Promise<void> {
    await this.#socket?.close();
  }
}

/** Uses a new source port, as RFC 5452 §9.2 requires. Rejects with a NetworkError. */
export async function queryOverUdp(
  platform: Platform,
  datagrams: Datagrams,
  server: Address,
  query: Uint8Array,
  timeoutMillis = exchangeMillisDefault,
): Promise<Uint8Array | undefined> {
  const client = await UdpClient.open(platform, datagrams, server);
  return await client.query(query, timeoutMillis).finally(() => client.close());
}

/** Rejects with a NetworkError if it cannot connect. */
export async function queryOverTcp(
  { network, clock }: Platform,
  server: Address,
  query: Uint8Array,
  timeoutMillis = exchangeMillisDefault,
): Promise<Uint8Array | undefined> {
  const reader = new FrameReader();
  const response = Promise.withResolvers<Uint8Array | undefined>();
  const fail = (): void => response.resolve(undefined);
  const data = (bytes: Uint8Array): void => {
    const [first] = reader.push(bytes);
    if (first !== undefined) response.resolve(isResponseTo(query, first) ? first : undefined);
  };
  const events = { data, drained() {}, ended: fail, closed: fail };
  const stream = await network.streams.connect(server, events, { timeoutMillis });
  const timer = clock.setTimer(timeoutMillis, fail);
  stream.write(framed(query));
  const received = await response.promise;
  timer.cancel();
  stream.destroy();
  return received;
}

/** resolv.conf and the kernel may spell an IPv6 address and its zone differently. */
function hostOf({ host }: Address): string {
  const ip = parseIp(host.replace(/%.*/, ''));
  return ip === undefined ? host : formatIp(ip);
}
