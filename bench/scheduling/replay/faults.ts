import { Draw } from '../statistics/draw.ts';

/** What goes wrong while a trace is replayed. */
export interface Faults {
  /** Each node fails about so often a day, with all that runs on it, and comes back empty. */
  readonly nodeFailuresPerDay: number;
  readonly nodeDownMillis: number;
  /** So often a day nobody schedules, until another leads. */
  readonly leaderLossesPerDay: number;
  readonly leaderLossMillis: number;
  /** The scheduler hears of everything so late. */
  readonly watchLagMillis: number;
}

/** Bad days, but not the worst: what a cluster of a thousand nodes sees in a year comes within weeks. */
export const usualFaults: Faults = {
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

/** Outages of one thing, by chance, in order and never two at once. `stream` names the draws. */
export function outagesOf(
  stream: string,
  perDay: number,
  lastMillis: number,
  endMillis: number,
): readonly Outage[] {
  const outages: Outage[] = [];
  if (perDay <= 0) return outages;
  const draw = new Draw(stream);
  for (let at = draw.exponential(dayMillis / perDay); at < endMillis;) {
    outages.push({ fromMillis: at, toMillis: at + lastMillis });
    at += lastMillis + draw.exponential(dayMillis / perDay);
  }
  return outages;
}
