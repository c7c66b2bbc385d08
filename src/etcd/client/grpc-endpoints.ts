import { assert, must } from '../../base/assert.ts';
import { exponentialDelayMillis } from '../../base/exponential-delay.ts';
import { GrpcChannel, type GrpcChannelOptions } from '../../grpc/channel.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';

/**
 * The backoff of a failed endpoint doubles with each failure. Up to half is subtracted at random, so that
 * clients do not all retry at once.
 */
const backoffBaseMillis = 100;
const backoffMaxMillis = 3000;

/** A client's connection to one member. */
export class Endpoint {
  readonly name: string;
  readonly channel: GrpcChannel;
  /** The number of consecutive failures, counting at most one per backoff period. */
  failures = 0;
  /**
   * The end of the backoff, on the monotonic clock. Until then the endpoint is used only as a last resort.
   */
  retryAtMillis = Number.NEGATIVE_INFINITY;

  constructor(name: string, channel: GrpcChannel) {
    this.name = name;
    this.channel = channel;
  }
}

/**
 * Selects the member that a client talks to. The first choice is random, and the client stays with it until
 * it fails. It then moves to the next endpoint that is not in backoff. A failed endpoint becomes eligible
 * again after its backoff.
 */
export class Endpoints {
  readonly #platform: Platform;
  readonly #endpoints: readonly Endpoint[];
  #current: number;

  constructor(platform: Platform, addresses: readonly Address[], options: GrpcChannelOptions) {
    assert(addresses.length > 0, 'etcd client requires at least one endpoint');
    this.#platform = platform;
    this.#endpoints = addresses.map(
      (address) =>
        new Endpoint(`${address.host}:${address.port}`, new GrpcChannel(platform, address, options)),
    );
    this.#current = platform.random.integer(addresses.length);
  }

  get size(): number {
    return this.#endpoints.length;
  }

  /** Returns the endpoint to use now. If all are in backoff, returns the one whose backoff ends first. */
  choose(): Endpoint {
    const current = must(this.#endpoints[this.#current]);
    if (current.failures === 0) return current;
    const nowMillis = this.#platform.clock.monotonicMillis();
    let soonest = this.#current;
    for (let i = 0; i < this.#endpoints.length; i++) {
      const at = (this.#current + i) % this.#endpoints.length;
      const { retryAtMillis } = must(this.#endpoints[at]);
      if (retryAtMillis <= nowMillis) {
        soonest = at;
        break;
      }
      if (retryAtMillis < must(this.#endpoints[soonest]).retryAtMillis) soonest = at;
    }
    const chosen = must(this.#endpoints[soonest]);
    if (soonest !== this.#current) {
      this.#current = soonest;
      this.#platform.logger.info('moving to another etcd endpoint', { endpoint: chosen.name });
    }
    return chosen;
  }

  /** Returns the remaining backoff of `endpoint`. */
  backoffMillis(endpoint: Endpoint): number {
    if (endpoint.failures === 0) return 0;
    return Math.max(0, endpoint.retryAtMillis - this.#platform.clock.monotonicMillis());
  }

  markHealthy(endpoint: Endpoint): void {
    if (endpoint.failures === 0) return;
    endpoint.failures = 0;
    endpoint.retryAtMillis = Number.NEGATIVE_INFINITY;
  }

  /**
   * Starts a backoff for an endpoint that is unresponsive or cannot serve. Failures during a backoff are
   * ignored.
   */
  markFailed(endpoint: Endpoint, reason: string): void {
    const nowMillis = this.#platform.clock.monotonicMillis();
    if (nowMillis < endpoint.retryAtMillis) return;
    const backoffMillis = exponentialDelayMillis(backoffBaseMillis, backoffMaxMillis, endpoint.failures);
    endpoint.failures++;
    endpoint.retryAtMillis = nowMillis + backoffMillis * (1 - this.#platform.random.float() / 2);
    if (endpoint.failures === 1) {
      this.#platform.logger.warn('etcd endpoint failed', { endpoint: endpoint.name, reason });
    }
  }

  close(): void {
    for (const { channel } of this.#endpoints) channel.close();
  }
}
