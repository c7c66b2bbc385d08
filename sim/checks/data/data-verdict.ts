/** Decides from counts alone whether an entry of `set` or `register` has observed enough to pass. */

import type { DataOperation } from './data-history.ts';

/** The commands that succeeded between time 0 and the start of the recovery. */
interface TimelineCounts {
  readonly writesInTimeline: number;
  readonly readsInTimeline: number;
  /** The last error in that time, if no write or no read succeeded. */
  readonly timelineProblem?: string;
}

/** It is empty if there was nothing to recover from. */
export interface RecoveryOutcome {
  /** When the application had settled again. */
  readonly recoveryMillis?: number;
  /** Why it did not settle again in time. */
  readonly unsettled?: string;
}

export interface FinalCounts {
  /** The acknowledged final writes, of which each client has at most one. */
  readonly writesAfterRecovery: number;
  /** Why there was none. */
  readonly writeProblem?: string;
  /** The last error of a client that still exists, and none of whose writes was ever acknowledged. */
  readonly clientProblem?: string;
  /** The number of client pods with a final read. */
  readonly podsRead: number;
  readonly podsUnread: readonly string[];
  /** Why a pod has none. */
  readonly readProblem?: string;
  /** The number of commands after which the clients stopped early. */
  readonly stoppedAfter?: number;
}

export type DataCounts = TimelineCounts & RecoveryOutcome & FinalCounts;

/** It is empty if the entry may pass. */
export interface DataVerdict {
  readonly failure?: string;
  readonly gap?: string;
}

export function countTimeline(history: readonly DataOperation[], endMillis: number): TimelineCounts {
  const sent = history.filter(({ invokedMillis }) => invokedMillis >= 0 && invokedMillis < endMillis);
  const count = (kind: DataOperation['type']): number =>
    sent.filter(({ type, error }) => type === kind && error === undefined).length;
  const counts = { write: count('write'), read: count('read'), setup: 0 };
  const failed = sent.findLast(({ type }) => counts[type] === 0);
  return {
    writesInTimeline: counts.write,
    readsInTimeline: counts.read,
    ...(failed && { timelineProblem: `a ${failed.type} in ${failed.pod} ${failed.error}` }),
  };
}

export function dataVerdictOf(kind: 'set' | 'register', counts: DataCounts): DataVerdict {
  const { podsRead, podsUnread, readProblem, unsettled, stoppedAfter } = counts;
  const { timelineProblem = 'the clients had no time to run; increase `duration`' } = counts;
  if (podsRead + podsUnread.length === 0) return { gap: `it had no final read: ${readProblem}` };
  if (counts.writesAfterRecovery === 0) {
    const state = unsettled === undefined ? '' : `; the application did not settle again: ${unsettled}`;
    return { failure: `no write was acknowledged after the recovery: ${counts.writeProblem}${state}` };
  }
  if (unsettled !== undefined)
    return {
      gap: `the application did not settle again: ${unsettled}; if it needs longer, increase \`settle-timeout\``,
    };
  if (podsUnread.length > 0)
    return { gap: `it had no final read in ${podsUnread.join(', ')}: ${readProblem}` };
  if (counts.writesInTimeline === 0)
    return { gap: `no write was acknowledged during the timeline: ${timelineProblem}` };
  if (kind === 'register' && counts.readsInTimeline === 0)
    return { gap: `no read succeeded during the timeline: ${timelineProblem}` };
  if (counts.clientProblem !== undefined)
    return { gap: `a client had no acknowledged write in the whole run: ${counts.clientProblem}` };
  if (stoppedAfter !== undefined)
    return { gap: `its clients stopped after ${stoppedAfter} commands; increase \`every\`` };
  return {};
}
