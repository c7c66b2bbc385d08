/**
 * A user's program may read what no key covers, such as the weights of a model, a variable or a library. So before a
 * sweep reuses the results of a program, it repeats one of them.
 */

import type { ResultStore } from './result-store.ts';
import type { Sweep, SweepPoint, SweepRun } from './sweep.ts';

/** Deletes the results of each program whose repeated run differs or fails, and returns these programs. */
export async function deleteStaleResults<Point extends SweepPoint, Result extends object>(
  { programs, compute }: Sweep<Point, Result>,
  runs: readonly SweepRun<Point>[],
  store: ResultStore<Result>,
  threads: number,
): Promise<readonly string[]> {
  if (programs === undefined) return [];
  const stored = runs.filter(({ point, key }) => programs.nameOf(point) !== undefined && store.has(key));
  const groups = Map.groupBy(stored, ({ point }) => programs.nameOf(point)!);
  const stale: string[] = [];
  const repeated = Array.from(groups.values(), ([first]) => first!);
  await compute(repeated, threads, ({ point, key }, outcome) => {
    if ('error' in outcome || !programs.agree(store.read(key)!, outcome)) stale.push(programs.nameOf(point)!);
  });
  // The repeated run goes last, so that the next start still notices the change after an interruption.
  for (const name of stale) for (const { key } of groups.get(name)!.toReversed()) store.delete(key);
  return stale;
}
