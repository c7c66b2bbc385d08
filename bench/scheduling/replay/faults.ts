import type { Node } from '../../../src/api/types/node.ts';
import { RandomStream } from '../statistics/random-stream.ts';
import type { Trace } from './trace.ts';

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
  /** The node that is down, or undefined if the scheduler has no leader. */
  readonly node?: Node;
  readonly fromMillis: number;
  readonly toMillis: number;
}

/** Returns the outages of a seed between the trace's first submission and its last, in the trace's time. */
export function planOutages({ nodes, jobs }: Trace, faults: Faults, seed: number): readonly Outage[] {
  const firstMillis = jobs[0]?.submitMillis ?? 0;
  const spanMillis = (jobs.at(-1)?.submitMillis ?? 0) - firstMillis;
  const outagesOf = (name: string, perDay: number, durationMillis: number): readonly Outage[] =>
    generateOutages(`${seed} ${name}`, perDay, durationMillis, spanMillis).map(
      ({ fromMillis, toMillis }) => ({
        fromMillis: firstMillis + fromMillis,
        toMillis: firstMillis + toMillis,
      }),
    );
  const ofNodes = nodes.flatMap((node) =>
    outagesOf(`node ${node.metadata.name}`, faults.nodeFailuresPerDay, faults.nodeDownMillis).map(
      (outage) => ({ ...outage, node }),
    ),
  );
  return [...ofNodes, ...outagesOf('leader', faults.leaderLossesPerDay, faults.leaderLossMillis)];
}

/** Generates random, ordered, non-overlapping outages of one component. `stream` seeds the generator. */
function generateOutages(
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
