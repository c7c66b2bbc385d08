import { CostExceeded } from './failure.ts';

/**
 * What a run really does. Costs are cel-go's and clients know them, but they bound little: `a + a` costs 1 however long
 * the list is, and so does comparing two lists of one element however large that is. Go loses a goroutine to such a run, we would
 * lose the server. So whatever loops or allocates spends effort first: 1 for an element, a tenth for a character.
 *
 * Runs are synchronous, so one meter serves all, and values need not know whose they are.
 */
let left = Number.POSITIVE_INFINITY;

/** So much effort weighs as much as one unit of cost. Ordinary rules stay well below. */
export const effortPerCost = 5;
export const characterEffort = 0.1;

/** @throws CostExceeded */
export function spend(effort: number): void {
  left -= effort;
  if (left < 0) throw new CostExceeded();
}

/** For reading or making `value`, if it is a text or bytes. */
export function spendOn(value: unknown): void {
  if (typeof value === 'string' || value instanceof Uint8Array) spend(value.length * characterEffort);
}

/** A run within a run, as of a policy's variable, has an allowance of its own. */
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
