/** Something that is due according to stored state, and has not happened. */
export interface Due {
  /** Identifies it across samples. */
  readonly key: string;
  /** The working time within which it must happen. */
  readonly withinMillis: number;
  /** Since when an instance has been able to work on it without interruption. It may be in the future. */
  readonly workingSinceMillis: number;
  /** A timer in memory, which by design starts again after each interruption. */
  readonly waitMillis?: number;
}

/** Sums the working time of everything that is due. A restart or an election pauses the sum, but does not reset it. */
export class Deadlines<T extends Due> {
  open = new Map<string, { readonly due: T; readonly sinceMillis: number; readonly workedMillis: number }>();
  #sampledAtMillis = 0;

  /** Takes everything that is due now, and returns the first that has missed its deadline. */
  sample(nowMillis: number, dues: Iterable<T>): T | undefined {
    const earlier = this.open;
    this.open = new Map();
    for (const due of dues) {
      const { sinceMillis = nowMillis, workedMillis = 0, due: before } = earlier.get(due.key) ?? {};
      const startMillis = Math.max(sinceMillis, due.workingSinceMillis) + (due.waitMillis ?? 0);
      // A pause that ended at an unknown time may have lasted until now.
      const mayHavePaused =
        before?.workingSinceMillis === Infinity && due.workingSinceMillis < this.#sampledAtMillis;
      const addedMillis = mayHavePaused
        ? 0
        : Math.max(0, nowMillis - Math.max(startMillis, this.#sampledAtMillis));
      this.open.set(due.key, { due, sinceMillis, workedMillis: workedMillis + addedMillis });
    }
    this.#sampledAtMillis = nowMillis;
    return [...this.open.values()].find(({ due, workedMillis }) => workedMillis > due.withinMillis)?.due;
  }
}
