import type { RawScenario } from '../scenario/raw-scenario.ts';
import { clusterSimplifications } from './cluster-simplifications.ts';
import { simplifications } from './simplifications.ts';

/** Reports whether a candidate scenario still has the failure being shrunk. */
export type StillFails = (candidate: RawScenario) => Promise<boolean>;

export interface ShrinkOptions {
  /** Maximum number of candidate runs. */
  readonly runsMax: number;
  /**
   * Keeps the objects, nodes and behaviours. A scenario's own expectation would fail without them for another
   * reason.
   */
  readonly keepsCluster?: boolean;
  /** Called after each candidate has run. */
  readonly tried?: (smallest: RawScenario, runs: number, failed: boolean) => void;
}

export interface Shrunk {
  readonly scenario: RawScenario;
  readonly runs: number;
  /** True if no further simplification preserves the failure; false if `runsMax` was reached first. */
  readonly minimal: boolean;
}

/**
 * Returns the smallest failing scenario that it can find. It removes steps and objects by delta debugging
 * (Zeller and Hildebrandt, 2002), then applies each simplification, and repeats until nothing more preserves
 * the failure.
 *
 * `failing` must fail. The candidates depend only on it, so shrinking is deterministic.
 */
export async function shrink(
  failing: RawScenario,
  stillFails: StillFails,
  { runsMax, keepsCluster = false, tried }: ShrinkOptions,
): Promise<Shrunk> {
  let smallest = failing;
  let runs = 0;
  const attempt = async (candidate: RawScenario): Promise<boolean> => {
    if (runs >= runsMax) return false;
    runs++;
    const failed = await stillFails(candidate);
    if (failed) smallest = candidate;
    tried?.(smallest, runs, failed);
    return failed;
  };
  const lists: readonly ListKey[] = keepsCluster ? ['timeline'] : ['timeline', 'objects', 'behaviours'];
  const applicable = keepsCluster ? simplifications : [...clusterSimplifications, ...simplifications];
  for (;;) {
    const before = smallest;
    for (const list of lists) await dropItems(list, () => smallest, attempt);
    for (const simplify of applicable) {
      // Repeat a successful simplification, for example to halve the clients again.
      for (let next = simplify(smallest); next !== undefined; next = simplify(smallest)) {
        if (!(await attempt(next))) break;
      }
    }
    if (smallest === before) break;
  }
  return { scenario: smallest, runs, minimal: runs < runsMax };
}

type ListKey = 'timeline' | 'objects' | 'behaviours';

/** Tries to remove halves of a list, then quarters, and so on down to single items. */
async function dropItems(
  key: ListKey,
  current: () => RawScenario,
  attempt: (candidate: RawScenario) => Promise<boolean>,
): Promise<void> {
  const items = (): readonly unknown[] => current()[key] ?? [];
  for (let chunk = Math.ceil(items().length / 2); chunk >= 1; chunk = Math.floor(chunk / 2)) {
    for (let from = 0; from < items().length;) {
      const without = [...items().slice(0, from), ...items().slice(from + chunk)];
      if (!(await attempt({ ...current(), [key]: without }))) from += chunk;
    }
  }
}
