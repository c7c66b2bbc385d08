/** Chooses the system and slow files of one run. */
import { hash } from 'node:crypto';

import { secondsOf, sumSeconds, runSecondsMax, type Cost } from './costs.ts';
import type { Change, History } from './history.ts';
import type { TestIndex } from './related.ts';

export const acceptanceTest = 'test/multi-host/acceptance.test.ts';
/** If earlier commits have changed more files than fit, related files get this much. Otherwise they would get none. */
const relatedSecondsMin = 450;

/** The files in the order in which they deserve to run. */
export interface Queue {
  /** They run even beyond the budget. */
  readonly required: readonly Cost[];
  /** The work tree or the last commit changed them. */
  readonly justChanged: readonly Cost[];
  readonly changed: readonly Cost[];
  readonly related: readonly Cost[];
  readonly waiting: readonly Cost[];
}

/** @param changes the work tree and the recent commits, the newest first */
export function queueFiles(
  costs: readonly Cost[],
  index: TestIndex,
  changes: readonly Change[],
  history: History,
): Queue {
  const passes = new Map(history.passes);
  const changedBy: Cost[][] = [];
  const relevance = new Map<Cost, number>();
  let untested = costs.toSorted((a, b) => secondsOf(a) - secondsOf(b));
  let weight = 1;
  for (const { commit, paths } of changes) {
    untested = untested.filter(({ file }) => commit === undefined || passes.get(file) !== commit);
    changedBy.push(untested.filter(({ file }) => paths.includes(file)));
    const shares = index.findRelated(paths);
    for (const cost of untested.filter(({ file }) => shares.has(file))) {
      // Several cheap files find more than one expensive file that is as close.
      const value = (weight * shares.get(cost.file)!) / Math.sqrt(secondsOf(cost));
      relevance.set(cost, (relevance.get(cost) ?? 0) + value);
    }
    if (shares.size > 0) weight /= 2;
  }

  // Files that never ran here are shuffled by the commit, so that disposable machines reach them all in time.
  const lotOf = ({ file }: Cost): string => hash('sha1', `${changes[1]?.commit} ${file}`);
  const shuffled = costs.toSorted((a, b) => lotOf(a).localeCompare(lotOf(b)));
  const places = new Map(history.passes.map(([file], place) => [file, place]));
  const placeOf = ({ file }: Cost): number => places.get(file) ?? -1;
  return {
    required: costs.filter(({ file }) => file === acceptanceTest || history.failed.includes(file)),
    justChanged: changedBy.slice(0, 2).flat(),
    changed: changedBy.flat(),
    related: [...relevance].toSorted(([, a], [, b]) => b - a).map(([cost]) => cost),
    waiting: shuffled.toSorted((a, b) => placeOf(a) - placeOf(b)),
  };
}

export function selectWithinBudget({ required, justChanged, changed, related, waiting }: Queue): string[] {
  const selected = new Set(required);
  let seconds = sumSeconds(required);
  function take(candidates: readonly Cost[], secondsMax: number = runSecondsMax): void {
    for (const cost of candidates) {
      if (selected.has(cost) || seconds + secondsOf(cost) > secondsMax) continue;
      selected.add(cost);
      seconds += secondsOf(cost);
    }
  }
  const isCrowded = sumSeconds([...new Set([...required, ...changed])]) > runSecondsMax;
  take(justChanged);
  take(changed, isCrowded ? runSecondsMax - relatedSecondsMin : runSecondsMax);
  take([...related, ...changed, ...waiting]);
  return [...selected].map(({ file }) => file);
}

/** Returns the files of a shard such as `2/4`. Each file, the most expensive first, joins the cheapest shard. */
export function selectShard(costs: readonly Cost[], shard: string): string[] {
  const [, index = 0, count = 0] = /^(\d+)\/(\d+)$/.exec(shard)?.map(Number) ?? [];
  if (index < 1 || index > count || count > costs.length)
    throw new Error(`invalid --shard "${shard}": expected I/N with 1 <= I <= N <= ${costs.length}`);
  const shards = Array.from({ length: count }, (): Cost[] => []);
  for (const cost of costs.toSorted((a, b) => secondsOf(b) - secondsOf(a))) {
    const sums = shards.map(sumSeconds);
    shards[sums.indexOf(Math.min(...sums))]!.push(cost);
  }
  return shards[index - 1]!.map(({ file }) => file);
}
