/**
 * Compares this server's wall clock with the times at which the others renew their Leases.
 *
 * Invariants:
 * - A sample ages by the monotonic clock, so a step of this server's wall clock shows at once.
 * - Only a majority that agrees outvotes a server, so that never all servers are outvoted for long.
 */

import { clockToleranceMillis, type Clock } from '../../platform/clock.ts';

/** The clock of a server that has stopped renewing its Lease no longer counts. This covers at least three renewals. */
const sampleMillisMax = 30_000;

export class PeerClocks {
  readonly #clock: Clock;
  readonly #samples = new Map<string, { readonly wallMillis: number; readonly atMillis: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  record(server: string, wallMillis: number): void {
    this.#samples.set(server, { wallMillis, atMillis: this.#clock.monotonicMillis() });
  }

  /** Returns a sentence that names the majority, if this server's clock is outvoted. */
  findFault(): string | undefined {
    const [nowMillis, ownMillis] = [this.#clock.monotonicMillis(), this.#clock.wallMillis()];
    for (const [server, { atMillis }] of this.#samples)
      if (nowMillis - atMillis > sampleMillisMax) this.#samples.delete(server);
    const differing = [...this.#samples]
      .map(([server, { wallMillis, atMillis }]) => ({ server, millis: wallMillis + nowMillis - atMillis }))
      .filter(({ millis }) => !agree(millis, ownMillis));
    const majority = differing
      .map((one) => differing.filter((other) => agree(one.millis, other.millis)))
      .find((group) => 2 * group.length > this.#samples.size + 1);
    const names = majority?.map(({ server }) => server).join(' and ');
    return names && `its clock differs by over ${clockToleranceMillis / 1000} s from that of ${names}`;
  }
}

function agree(firstMillis: number, secondMillis: number): boolean {
  return Math.abs(firstMillis - secondMillis) <= clockToleranceMillis;
}
