/** The switches of a blind set, in memory that the search shares with its worker thread. */
export interface Switches {
  readonly names: readonly string[];
  /** 1 for each bug that is on. */
  readonly enabled: Int32Array;
  /** For each bug, the sequence number of the last call of its guard in this run, or 0. */
  readonly lastEffects: Float64Array;
}

/** The key of the Switches in the worker's environment data. */
export const switchesKey = 'blind-set';
