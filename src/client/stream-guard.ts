import type { Clock } from '../platform/clock.ts';

/** Without a reason, `abort` creates a DOMException with a stack trace, which no caller reads. */
const abortReason = 'the stream was closed';

/**
 * Aborts a stream when its caller's signal aborts, when `break` is called, or when it is idle for too long.
 */
export class StreamGuard {
  readonly #clock: Clock;
  readonly #idleMillis: number;
  readonly #caller: AbortSignal | undefined;
  readonly #closed: () => void;
  readonly #abort = new AbortController();
  #receivedAtMillis: number;
  #cancelTimer = (): void => {};
  breakReason: string | undefined;
  endedByCaller = false;

  /** `closed` is called by `close` and `complete`. */
  constructor(clock: Clock, idleMillis: number, caller: AbortSignal | undefined, closed: () => void) {
    this.#clock = clock;
    this.#idleMillis = idleMillis;
    this.#caller = caller;
    this.#closed = closed;
    this.#receivedAtMillis = clock.monotonicMillis();
    if (caller?.aborted === true) this.#onCaller();
    else caller?.addEventListener('abort', this.#onCaller);
    this.#armIdleTimer(idleMillis);
  }

  /** The signal to pass to the stream's request. */
  get signal(): AbortSignal {
    return this.#abort.signal;
  }

  received(): void {
    this.#receivedAtMillis = this.#clock.monotonicMillis();
  }

  break(reason: string): void {
    this.breakReason = reason;
    this.#abort.abort(abortReason);
  }

  /** Releases the timer and aborts the request. Idempotent. */
  close(): void {
    this.complete();
    this.#abort.abort(abortReason);
  }

  /** Releases the timer after the response has been fully read, when there is nothing to abort. */
  complete(): void {
    this.#cancelTimer();
    this.#caller?.removeEventListener('abort', this.#onCaller);
    this.#closed();
  }

  readonly #onCaller = (): void => {
    this.endedByCaller = true;
    this.#abort.abort(abortReason);
  };

  /** Checks for idleness with one self-renewing timer, so that a chunk does not have to reset it. */
  #armIdleTimer(delayMillis: number): void {
    const timer = this.#clock.setTimer(delayMillis, () => {
      const leftMillis = this.#receivedAtMillis + this.#idleMillis - this.#clock.monotonicMillis();
      if (leftMillis > 0) this.#armIdleTimer(leftMillis);
      else this.break(`no response from the API server for ${this.#idleMillis} ms`);
    });
    this.#cancelTimer = () => timer.cancel();
  }
}
