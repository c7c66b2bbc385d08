import { RandomStream } from '../statistics/random-stream.ts';

/** The faults that are injected during a replay. */
export interface Faults {
  /** The mean number of failures per node and day. A failed node loses its pods and returns empty. */
  readonly nodeFailuresPerDay: number;
  readonly nodeDownMillis: number;
  /** The mean number of scheduler failovers per day. No pod is scheduled during a failover. */
  readonly leaderLossesPerDay: number;
  readonly leaderLossMillis: number;
  /** The delay with which the scheduler observes every change. */
  readonly watchLagMillis: number;
}

/**
 * The faults of `--faults`. The rates are elevated: a thousand-node cluster sees a typical year's failures
 * within weeks.
 */
export const defaultFaults: Faults = {
  nodeFailuresPerDay: 0.1,
  nodeDownMillis: 600_000,
  leaderLossesPerDay: 4,
  leaderLossMillis: 15_000,
  watchLagMillis: 2_000,
};

const dayMillis = 86_400_000;

export interface Outage {
  readonly fromMillis: number;
  readonly toMillis: number;
}

/** Generates random, ordered, non-overlapping outages of one component. `stream` seeds the generator. */
export function generateOutages(
  stream: string,
  perDay: number,
  durationMillis: number,
  endMillis: number,
): readonly Outage[] {
  const outages: Outage[] = [];
  if (perDay <= 0) return outages;
  const random = new RandomStream(stream);
  for (let at = random.exponential(dayMillis / perDay); at < endMillis;) {
    outages.push({ fromMillis: at, toMillis: at + durationMillis });
    at += durationMillis + random.exponential(dayMillis / perDay);
  }
  return outages;
}
