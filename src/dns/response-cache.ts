import type { Clock } from '../platform/clock.ts';
import { cacheSecondsOf, withTtl } from './dns-message.ts';

/** As with `cache 30`, which k3s and kubeadm configure for CoreDNS. */
const ttlSecondsMax = 30;
/** A new entry beyond this number evicts the oldest. */
const entriesMax = 4_096;
/** The limit for a key and its response together. Larger ones are not cached. */
const entryBytesMax = 2_048;

/** Keeps the responses of upstream servers, including negative ones, until their TTL ends. */
export class ResponseCache {
  readonly #clock: Clock;
  readonly #entries = new Map<string, { readonly response: Uint8Array; readonly expiryMillis: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns the response with its remaining TTL. */
  get(key: string): Uint8Array | undefined {
    const entry = this.#entries.get(key);
    if (entry === undefined) return undefined;
    const remainingMillis = entry.expiryMillis - this.#clock.monotonicMillis();
    return remainingMillis > 0 ? withTtl(entry.response, Math.floor(remainingMillis / 1000)) : undefined;
  }

  set(key: string, response: Uint8Array): void {
    this.#entries.delete(key);
    const seconds = Math.min(cacheSecondsOf(response), ttlSecondsMax);
    if (seconds <= 0 || key.length + response.length > entryBytesMax) return;
    const [oldest] = this.#entries.keys();
    if (oldest !== undefined && this.#entries.size >= entriesMax) this.#entries.delete(oldest);
    const expiryMillis = this.#clock.monotonicMillis() + seconds * 1000;
    // A response from TCP is a view of a larger buffer, which the copy does not retain.
    this.#entries.set(key, { response: new Uint8Array(response), expiryMillis });
  }
}
