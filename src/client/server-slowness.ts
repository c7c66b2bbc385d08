import type { Clock } from '../platform/clock.ts';
import type { Address } from '../platform/network.ts';

/** A probe that takes less shows no slowness. */
const slowProbeMillis = 500;
/** A request takes several iterations of a server's event loop, where a probe takes one. */
const probesPerRequest = 4;
/** Two attempts to renew a node's Lease fit into the default grace period. */
const floorMillisMax = 16_000;
/** The floor ends this long after the last sign of slowness. */
const memoryMillis = 60_000;

/**
 * Derives a floor for a client's timeouts from the probes of its servers. Slow servers still do the work of a request
 * that has timed out, and each move costs them handshakes and watches, so short timeouts would keep them overloaded.
 */
export class ServerSlowness {
  readonly #clock: Clock;
  #floorMillis = 0;
  #raisedAtMillis = -Infinity;
  /** When each server last left a probe without a response. */
  readonly #silences = new Map<Address, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** It is 0 unless the servers have recently been slow. */
  get floorMillis(): number {
    return this.#isRecent(this.#raisedAtMillis) ? this.#floorMillis : 0;
  }

  recordResponse(probeMillis: number): void {
    if (probeMillis >= slowProbeMillis) this.#raise(probesPerRequest * probeMillis);
  }

  /** Records that a probe of `server` has timed out. Returns whether that has now happened on most servers. */
  recordSilence(server: Address, serverCount: number): boolean {
    this.#silences.set(server, this.#clock.monotonicMillis());
    for (const [each, atMillis] of this.#silences) if (!this.#isRecent(atMillis)) this.#silences.delete(each);
    return 2 * this.#silences.size > serverCount;
  }

  /** Records that the servers run, but are too slow for a probe to measure it. */
  recordOverload(): void {
    this.#raise(floorMillisMax);
  }

  #isRecent(atMillis: number): boolean {
    return this.#clock.monotonicMillis() - atMillis < memoryMillis;
  }

  #raise(millis: number): void {
    this.#floorMillis = Math.min(floorMillisMax, Math.max(this.floorMillis, Math.round(millis)));
    this.#raisedAtMillis = this.#clock.monotonicMillis();
  }
}
