/** The longest delay that a timer supports, about 24 days. */
export const timerMillisMax = 2 ** 31 - 1;

/** A host's clocks and timers. Every duration is in milliseconds and may have a fraction. */
export interface Clock {
  /**
   * Returns the milliseconds since the Unix epoch. The value may jump in either direction, and differs
   * between hosts.
   */
  wallMillis(): number;
  /**
   * Returns the milliseconds since an arbitrary start. The value never decreases, so use it for durations and
   * timeouts.
   */
  monotonicMillis(): number;
  /** Returns the CPU time that all threads of this process have used. Only a real process has this clock. */
  cpuMillis?(): number;
  /** Reports a long synchronous step, so that a real process can name the cause of a blocked event loop. */
  reportLongStep?(name: string, millis: number): void;
  /**
   * Calls `fire` once, after at least `delayMillis` (>= 0). Timers with equal deadlines fire in the order
   * they were set.
   */
  setTimer(delayMillis: number, fire: () => void): Timer;
  /** Resolves `true` when the time has passed, or `false` as soon as `signal` aborts. Never rejects. */
  sleep(delayMillis: number, signal?: AbortSignal): Promise<boolean>;
}

export interface Timer {
  /** Prevents the callback from running. Idempotent. */
  cancel(): void;
}

/**
 * Wall clocks that differ by more are wrong. It is well below the time by which certificates are backdated, and well
 * above the delays of a busy store.
 */
export const clockToleranceMillis = 60_000;
