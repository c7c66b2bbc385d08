/** Decides which nodes an agent probes and avoids. All limits count rounds, so a stalled agent concludes nothing. */

import { sum } from '../../../base/lists.ts';

/** A round probes at most this many nodes once, and as many others with a burst. */
const nodesPerRoundMax = 8;
/** The number of probes per round for a node that has recently lost one. */
const burstSize = 5;
const silentRoundsMin = 4;
const windowRounds = 10;
/** A path is lossy if this many rounds of the window lost a probe, and this share of its probes was lost. */
const lossyRoundsMin = 6;
const lostShareMin = 0.15;
/** The rounds without a loss that end the first avoidance, the second, and every later one. */
const recoveryRounds = [6, 12, 24];
/** Earlier avoidances no longer count after this many rounds without a loss. */
const relapseRoundsMax = 600;

export interface RoundResult {
  readonly sent: number;
  readonly lost: number;
}

/** What an agent knows of the path to the pods of one other node. */
export interface PathState {
  /** A path that has never carried a probe is `unproven`, because a firewall may drop only the probes. */
  readonly verdict: 'unproven' | 'reachable' | 'lossy' | 'silent';
  readonly window: readonly RoundResult[];
  readonly cleanRounds: number;
  readonly avoidances: number;
}

export const unprovenPath: PathState = { verdict: 'unproven', window: [], cleanRounds: 0, avoidances: 0 };

export function isAvoided({ verdict }: PathState): boolean {
  return verdict === 'lossy' || verdict === 'silent';
}

/** Ends an avoidance that no further probe could end. */
export function forgetLosses(path: PathState): PathState {
  return path.verdict === 'unproven' ? path : { ...unprovenPath, verdict: 'reachable' };
}

export function applyRound(path: PathState, round: RoundResult): PathState {
  if (path.verdict === 'unproven') return isSilent(round) ? path : { ...path, verdict: 'reachable' };
  const window = [...path.window, round].slice(-windowRounds);
  const cleanRounds = round.lost === 0 ? path.cleanRounds + 1 : 0;
  const fault = round.lost === 0 ? undefined : findFault(window);
  if (isAvoided(path)) {
    const hasRecovered = cleanRounds >= recoveryRounds[path.avoidances - 1]!;
    return hasRecovered
      ? { ...path, verdict: 'reachable', window: [], cleanRounds }
      : { ...path, verdict: fault ?? 'lossy', window, cleanRounds };
  }
  const earlier = cleanRounds >= relapseRoundsMax ? 0 : path.avoidances;
  const avoidances = fault === undefined ? earlier : Math.min(earlier + 1, recoveryRounds.length);
  return { verdict: fault ?? 'reachable', window, cleanRounds, avoidances };
}

function findFault(window: readonly RoundResult[]): 'silent' | 'lossy' | undefined {
  if (window.slice(-silentRoundsMin).filter(isSilent).length === silentRoundsMin) return 'silent';
  const lostShare = sum(window.map(({ lost }) => lost)) / sum(window.map(({ sent }) => sent));
  return window.filter(hasLoss).length >= lossyRoundsMin && lostShare >= lostShareMin ? 'lossy' : undefined;
}

function isSilent({ sent, lost }: RoundResult): boolean {
  return lost === sent;
}

function hasLoss({ lost }: RoundResult): boolean {
  return lost > 0;
}

export function isDoubtful(path: PathState): boolean {
  return isAvoided(path) || path.window.some(hasLoss);
}

/** Returns the nodes of the next round, each with its number of probes. Those that have waited longest come first. */
export function planRound<T extends { readonly path: PathState; readonly probedInRound: number }>(
  peers: readonly T[],
): readonly (readonly [T, number])[] {
  const waiting = peers.toSorted((a, b) => a.probedInRound - b.probedInRound);
  const select = (hasDoubts: boolean, count: number) =>
    waiting
      .filter(({ path }) => isDoubtful(path) === hasDoubts)
      .slice(0, nodesPerRoundMax)
      .map((peer) => [peer, count] as const);
  return [...select(false, 1), ...select(true, burstSize)];
}
