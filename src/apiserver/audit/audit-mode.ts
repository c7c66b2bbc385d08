import type { Clock } from '../../platform/clock.ts';

/**
 * In `batch` mode, no request waits for a backend. In `blocking` mode, a request waits for its events while the
 * backend works. In `blocking-strict` mode it always waits, and fails if its first event is lost.
 */
export const auditModes = ['batch', 'blocking', 'blocking-strict'] as const;
export type AuditMode = (typeof auditModes)[number];

/** After a request has waited this long in `blocking` mode, none waits until the backend delivers an event again. */
const blockingMillisMax = 1000;

/** Applies the mode of one backend to the requests. */
export class DeliveryGate {
  readonly #clock: Clock;
  readonly #mode: AuditMode;
  #isStalled = false;

  constructor(clock: Clock, mode: AuditMode) {
    this.#clock = clock;
    this.#mode = mode;
  }

  /**
   * `delivery` resolves with false if an event is lost. If this returns a promise, the request must wait for it, and
   * fail if it resolves with false.
   */
  waitFor(delivery: Promise<boolean>): Promise<boolean> | undefined {
    if (this.#mode === 'batch') return undefined;
    if (this.#mode === 'blocking-strict') return delivery;
    const settled = new AbortController();
    void delivery.then((isDelivered) => {
      if (isDelivered) this.#isStalled = false;
      // A reason avoids the cost of creating an exception for each event.
      settled.abort('settled');
    });
    if (this.#isStalled) return undefined;
    return this.#clock.sleep(blockingMillisMax, settled.signal).then((isLate) => {
      if (isLate) this.#isStalled = true;
      return true;
    });
  }
}
