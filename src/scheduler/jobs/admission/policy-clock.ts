/** Converts between the API's wall-clock time, the scheduler's monotonic time and the policy's scaled time. */
export class PolicyClock {
  /** The scheduler's time. */
  nowMillis = 0;
  readonly #timeScale: number;
  readonly #wallOffsetMillis: number | undefined;

  constructor(timeScale: number, wallOffsetMillis: number | undefined) {
    this.#timeScale = timeScale;
    this.#wallOffsetMillis = wallOffsetMillis;
  }

  toPolicy(millis = this.nowMillis): number {
    return millis * this.#timeScale;
  }

  /** Rounds up, so that the policy's time has been reached at the result. */
  fromPolicy(policyMillis: number): number {
    return Math.floor(policyMillis / this.#timeScale) + 1;
  }

  /** A time in the future counts as now. Returns undefined if the time or the offset is unknown. */
  fromWall(wallMillis: number | undefined): number | undefined {
    const millis = (wallMillis ?? NaN) - (this.#wallOffsetMillis ?? NaN);
    return Number.isNaN(millis) ? undefined : Math.min(millis, this.nowMillis);
  }
}
