import { CostExceeded } from './failure.ts';

/**
 * Meters the real work of a run. Costs must match cel-go, but they bound little: `a + a` costs 1 for a list
 * of any length, and so does comparing two single-element lists of any depth. In Go such a run blocks one
 * goroutine, but here it would block the server. Code that loops or allocates therefore spends effort first:
 * 1 per element and 0.1 per character.
 *
 * Runs are synchronous, so one global meter suffices and values need no reference to their run.
 */
let left = Number.POSITIVE_INFINITY;

/** The effort that corresponds to one unit of cost. Typical rules stay well below it. */
export const effortPerCost = 5;
export const characterEffort = 0.1;

/** @throws CostExceeded */
export function spend(effort: number): void {
  left -= effort;
  if (left < 0) throw new CostExceeded();
}

/** Spends the effort of reading or creating `value`, if it is a string or bytes. */
export function spendOn(value: unknown): void {
  if (typeof value === 'string' || value instanceof Uint8Array) spend(value.length * characterEffort);
}

/** Runs `work` with an effort limit. A nested run, such as that of a policy variable, has its own limit. */
export function metered<T>(effortMax: number, work: () => T): { readonly value: T; readonly effort: number } {
  const outer = left;
  left = effortMax;
  try {
    const value = work();
    return { value, effort: effortMax - Math.max(0, left) };
  } finally {
    left = outer;
  }
}
