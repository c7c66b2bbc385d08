/** Compares the final reads of a set with its writes, and decides when they are conclusive. */

import { isAcknowledged, isWrite, type DataOperation, type Write } from './data-history.ts';

export interface SetRead {
  readonly pod: string;
  readonly invokedMillis: number;
  /** Without those that were there before the run. */
  readonly lines: readonly string[];
}

export interface SetComparison {
  readonly read: SetRead;
  readonly lost: readonly Write[];
  /** The lines that no client has sent. */
  readonly unexpected: readonly string[];
  /** Whether the read has a value that was sent after the clients had stopped, so that it does not merely lag. */
  readonly isCurrent: boolean;
}

/** A Service may send each read to another replica, so one complete read is not enough. */
const cleanRoundsMin = 3;
/** How long current reads must show the same damage. */
const damageMillisMin = 3000;

/**
 * Every value that was acknowledged by `stoppedMillis` must be in the read. A later one only probes whether the read
 * lags, so it counts as lost only if the read has a value that was sent after it.
 */
export function compareSet(
  history: readonly DataOperation[],
  read: SetRead,
  stoppedMillis: number,
  wasSent: (value: string) => boolean,
): SetComparison {
  const present = new Set(read.lines);
  const newestMillis = history
    .filter((one) => isWrite(one) && present.has(one.value))
    .reduce((newest, { invokedMillis }) => Math.max(newest, invokedMillis), -Infinity);
  return {
    read,
    lost: history
      .filter(isAcknowledged)
      .filter(({ value }) => !present.has(value))
      .filter(({ completedMillis }) => completedMillis < stoppedMillis || completedMillis < newestMillis),
    unexpected: [...present].filter((line) => !wasSent(line)),
    isCurrent: newestMillis >= stoppedMillis,
  };
}

export function damageOf({ lost, unexpected }: SetComparison): number {
  return lost.length + unexpected.length;
}

/** The rounds of final reads. Each has the successful reads of all client pods. */
export class FinalRounds {
  #recent: readonly (readonly SetComparison[])[] = [];
  /** The rounds in a row whose reads all had the same result. */
  #streak: { readonly key: string; readonly sinceMillis: number; rounds: number } | undefined;

  add(round: readonly SetComparison[], nowMillis: number): void {
    this.#recent = [...this.#recent, round].slice(-cleanRoundsMin);
    const [key, ...others] = new Set(round.map(keyOf));
    const mayLag = round.some((one) => damageOf(one) > 0 && !one.isCurrent);
    if (key === undefined || others.length > 0 || mayLag) this.#streak = undefined;
    else if (this.#streak?.key === key) this.#streak.rounds++;
    else this.#streak = { key, sinceMillis: nowMillis, rounds: 1 };
  }

  /** Whether the latest round has reads, and all of them are complete. */
  get isClean(): boolean {
    return this.#streak !== undefined && this.#recent.at(-1)!.every((one) => damageOf(one) === 0);
  }

  isConclusive(nowMillis: number): boolean {
    if (this.#streak === undefined || this.#streak.rounds < cleanRoundsMin) return false;
    return this.isClean || nowMillis - this.#streak.sinceMillis >= damageMillisMin;
  }

  /** The worst of the recent reads, and the latest of equal ones. Undefined if they all failed. */
  get result(): SetComparison | undefined {
    return this.#recent
      .flat()
      .toSorted((a, b) => damageOf(a) - damageOf(b))
      .at(-1);
  }
}

function keyOf({ lost, unexpected }: SetComparison): string {
  return JSON.stringify([lost.map(({ value }) => value), unexpected.toSorted()]);
}
