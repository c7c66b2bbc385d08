import type { Clock, Timer } from '../platform/clock.ts';
import { errorCode } from './frame.ts';
import type { Http2Connection } from './http2-connection.ts';

export interface KeepaliveOptions {
  /** The minimum interval between client pings. A faster ping is a strike. Defaults to 5 seconds. */
  readonly minTimeMillis?: number;
  /** The idle time before the server pings the client. 0 disables pings. Defaults to 2 hours. */
  readonly intervalMillis?: number;
  /** The timeout for a ping's acknowledgement. 0 disables pings. Defaults to 20 seconds. */
  readonly timeoutMillis?: number;
}

/** The number of strikes that a connection may accumulate, as in grpc-go. */
const pingStrikesMax = 2;
/** The minimum interval between pings on a connection with no calls. */
const idlePingMillis = 7_200_000;

/** Pings an idle peer, and closes the connection if it does not respond. */
export class Keepalive {
  readonly #connection: Http2Connection;
  readonly #clock: Clock;
  readonly #intervalMillis: number;
  readonly #timeoutMillis: number;
  readonly #permitWithoutStream: boolean;
  #timer: Timer | undefined;
  #seen = -1;

  /**
   * @param permitWithoutStream whether to ping when there are no calls. Servers penalize clients for that
   * (see PingEnforcement).
   */
  constructor(
    connection: Http2Connection,
    clock: Clock,
    intervalMillis: number,
    timeoutMillis: number,
    permitWithoutStream = true,
  ) {
    this.#connection = connection;
    this.#clock = clock;
    this.#intervalMillis = intervalMillis;
    this.#timeoutMillis = timeoutMillis;
    this.#permitWithoutStream = permitWithoutStream;
    this.#watch();
  }

  stop(): void {
    this.#timer?.cancel();
  }

  #watch(): void {
    if (this.#intervalMillis === 0 || this.#timeoutMillis === 0) return;
    this.#seen = this.#connection.receivedCount;
    this.#timer = this.#clock.setTimer(this.#intervalMillis, () => {
      const { receivedCount, streams } = this.#connection;
      if (receivedCount === this.#seen && (this.#permitWithoutStream || streams.size > 0)) this.#ping();
      else this.#watch();
    });
  }

  #ping(): void {
    this.#connection.ping(() => {});
    this.#timer = this.#clock.setTimer(this.#timeoutMillis, () => {
      if (this.#connection.receivedCount === this.#seen)
        this.#connection.destroy('keepalive ping failed to be answered');
      else this.#watch();
    });
  }
}

/** Counts excessive pings, like grpc-go's keepalive enforcement policy. */
export class PingEnforcement {
  readonly #connection: Http2Connection;
  readonly #clock: Clock;
  readonly #minTimeMillis: number;
  #strikes = 0;
  #lastPingMillis = Number.NEGATIVE_INFINITY;

  constructor(connection: Http2Connection, clock: Clock, minTimeMillis: number) {
    this.#connection = connection;
    this.#clock = clock;
    this.#minTimeMillis = minTimeMillis;
  }

  pinged(): void {
    const connection = this.#connection;
    const nowMillis = this.#clock.monotonicMillis();
    const sinceMillis = nowMillis - this.#lastPingMillis;
    this.#lastPingMillis = nowMillis;
    if (connection.writer.sentSincePing) {
      connection.writer.sentSincePing = false;
      this.#strikes = 0;
      return;
    }
    const minIntervalMillis = connection.streams.size === 0 ? idlePingMillis : this.#minTimeMillis;
    if (sinceMillis < minIntervalMillis) this.#strikes++;
    if (this.#strikes > pingStrikesMax) connection.fail(errorCode.enhanceYourCalm, 'too_many_pings');
  }
}
