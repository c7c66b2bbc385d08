/**
 * Counts latencies in buckets that are at most 1% wide, so that its size does not grow with the number of
 * requests.
 *
 * Invariant: a result is the lower end of its bucket, so it is at most 1% below the latency in whole
 * microseconds. A latency above `microsMax` counts as that.
 */

/** Each doubling of the latency has 2 to this power buckets. */
const precisionBits = 7;
const microsMax = 2 ** 31 - 1;

export class LatencyHistogram {
  count = 0;
  sumMillis = 0;
  readonly #counts = new Float64Array(32 << precisionBits);

  add(millis: number): void {
    const micros = Math.min(microsMax, Math.round(1000 * millis));
    const shift = Math.max(0, 31 - Math.clz32(micros) - precisionBits);
    this.#counts[(shift << precisionBits) + (micros >> shift)]!++;
    this.count++;
    this.sumMillis += millis;
  }

  /** Returns the latency that `rank` requests do not exceed, or undefined if there are fewer. */
  millisAt(rank: number): number | undefined {
    let seen = 0;
    const index = this.#counts.findIndex((count) => (seen += count) >= Math.max(1, rank));
    const shift = Math.max(0, (index >> precisionBits) - 1);
    return index < 0 ? undefined : ((index - (shift << precisionBits)) * 2 ** shift) / 1000;
  }
}
