/**
 * How well a server can serve an address. An address moves only to a better rank, so it stays if all are
 * equally unfit.
 *
 * Invariant: a sample ages by the monotonic clock, so a step of this server's wall clock shows at once.
 * Without samples, there is no fault.
 */

import type { Clock } from '../../platform/clock.ts';
import { clockRemedy } from '../../platform/errors.ts';

/** `impaired` still serves some clients, `noCandidate` fails a Service, and `unable` cannot assign the address. */
export const ranks = { fit: 0, impaired: 1, noCandidate: 2, unable: 3 } as const;
export type Rank = (typeof ranks)[keyof typeof ranks];

/** Well below the time by which certificates are backdated, and well above the delays of a busy store. */
const clockToleranceMillis = 60_000;
/**
 * The clock of a server that has stopped renewing its Lease no longer counts. This is six renewals of a
 * server without addresses.
 */
const sampleMillisMax = 30_000;

export interface Fault {
  readonly rank: Rank;
  /** For `drydock status`. It is absent if the fault is by design, or is reported elsewhere. */
  readonly report?: { readonly object: string; readonly cause: string; readonly remedy: string };
}

/** Compares this server's wall clock with the times at which the others renew their Leases. */
export class PeerClocks {
  readonly #clock: Clock;
  readonly #samples = new Map<string, { readonly wallMillis: number; readonly atMillis: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(server: string, wallMillis: number): void {
    this.#samples.set(server, { wallMillis, atMillis: this.#clock.monotonicMillis() });
  }

  /** Returns a fault if most of the other servers disagree with this one. */
  findFault(): Fault | undefined {
    const [nowMillis, ownMillis] = [this.#clock.monotonicMillis(), this.#clock.wallMillis()];
    const differing: string[] = [];
    for (const [server, { wallMillis, atMillis }] of this.#samples) {
      const ageMillis = nowMillis - atMillis;
      if (ageMillis > sampleMillisMax) this.#samples.delete(server);
      else if (Math.abs(wallMillis + ageMillis - ownMillis) > clockToleranceMillis) differing.push(server);
    }
    if (differing.length <= this.#samples.size / 2) return undefined;
    const cause = `its clock differs by over ${clockToleranceMillis / 1000} s from that of ${differing.join(' and ')}`;
    return { rank: ranks.impaired, report: { object: 'clock', cause, remedy: clockRemedy } };
  }
}
