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
  /** Set if the last reads lack different values. */
  readonly disagreement?: Disagreement;
}

export interface Disagreement {
  /** How many acknowledged values each of the last reads lacks, in the order of the reads. */
  readonly reads: readonly { readonly pod: string; readonly missing: number }[];
  readonly missingFromAll: number;
}

/** A Service may send each read to another replica, so one complete read is not enough. */
const cleanRoundsMin = 3;
/** After a read with damage, the reads go on until they are complete. So a short series could be chance. */
const cleanReadsMin = { atFirst: 9, afterDamage: 24 };
/** Reads that are too slow for that number must have been complete for this long. */
const slowCleanMillisMin = 30_000;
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
      .filter(({ completedMillis }) => completedMillis <= stoppedMillis || completedMillis < newestMillis),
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
  /** The rounds in a row whose reads all had the same result, with the pod of each read. */
  #streak:
    | { readonly key: string; readonly sinceMillis: number; readonly pods: string[]; rounds: number }
    | undefined;
  #hadDamage = false;

  add(round: readonly SetComparison[], nowMillis: number): void {
    this.#recent = [...this.#recent, round].slice(-cleanRoundsMin);
    this.#hadDamage ||= round.some((one) => damageOf(one) > 0);
    const [key, ...others] = new Set(round.map(keyOf));
    const mayLag = round.some((one) => damageOf(one) > 0 && !one.isCurrent);
    if (key === undefined || others.length > 0 || mayLag) return void (this.#streak = undefined);
    if (this.#streak?.key !== key) this.#streak = { key, sinceMillis: nowMillis, pods: [], rounds: 0 };
    this.#streak.rounds++;
    this.#streak.pods.push(...round.map(({ read }) => read.pod));
  }

  /** Whether the latest round has reads, and all of them are complete. */
  get isClean(): boolean {
    return this.#streak !== undefined && this.#recent.at(-1)!.every((one) => damageOf(one) === 0);
  }

  /** Damage needs only the pods that respond, but its absence needs all of `pods`. */
  isConclusive(nowMillis: number, pods: readonly string[]): boolean {
    const streak = this.#streak;
    if (streak === undefined || streak.rounds < cleanRoundsMin) return false;
    if (!this.isClean) return nowMillis - streak.sinceMillis >= damageMillisMin;
    return (
      streak.pods.length >= cleanReadsMin[this.#hadDamage ? 'afterDamage' : 'atFirst'] &&
      pods.every((pod) => streak.pods.filter((one) => one === pod).length >= cleanRoundsMin)
    );
  }

  /** Like `isConclusive`, when the time for the reads is over. It needs fewer of them, because they may be slow. */
  suffices(nowMillis: number, isRoundComplete: boolean): boolean {
    if (!this.#hadDamage) return true;
    if (!this.isClean || !isRoundComplete) return this.#recent.length >= cleanRoundsMin;
    const { rounds, sinceMillis } = this.#streak!;
    return rounds >= cleanRoundsMin && nowMillis - sinceMillis >= slowCleanMillisMin;
  }

  /** The pods on whose reads `result` rests. */
  get pods(): ReadonlySet<string> {
    return new Set([...(this.#streak?.pods ?? []), ...this.#recent.flat().map(({ read }) => read.pod)]);
  }

  /** The worst of the recent reads, and the latest of equal ones. Undefined if they all failed. */
  get result(): SetComparison | undefined {
    const recent = this.#recent.flat();
    const worst = recent.toSorted((a, b) => damageOf(a) - damageOf(b)).at(-1);
    if (worst === undefined || recent.every((one) => lostKeyOf(one) === lostKeyOf(worst))) return worst;
    const common = recent
      .map(({ lost }) => new Set(lost.map(({ value }) => value)))
      .reduce((a, b) => a.intersection(b));
    const reads = recent.map(({ read, lost }) => ({ pod: read.pod, missing: lost.length }));
    return { ...worst, disagreement: { reads, missingFromAll: common.size } };
  }
}

function lostKeyOf({ lost }: SetComparison): string {
  return lost.map(({ value }) => value).join();
}

function keyOf(comparison: SetComparison): string {
  return JSON.stringify([lostKeyOf(comparison), comparison.unexpected.toSorted()]);
}
