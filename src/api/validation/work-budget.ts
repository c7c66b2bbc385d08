import type { FieldError } from './field-error.ts';

/**
 * The work limit for validating or patching one object. Each expression and pattern has its own limits, but
 * an object can contain thousands of them, and one thread serves all requests. One unit is about a
 * microsecond on a slow machine. The cost of an object is deterministic.
 *
 * Validation is synchronous, so a single global budget suffices and `charge` needs no request context.
 */
const workMax = 1_000_000;

let budget: { left: number; readonly paid: Set<string> } | undefined;

class BudgetExceededError extends Error {
  override readonly name = 'BudgetSpent';
}

/**
 * Runs `work` under a new budget. Returns its result, or undefined if it exceeded the budget and was aborted.
 */
export function withinBudget<T extends object>(work: () => T | undefined): T | undefined {
  const outer = budget;
  budget = { left: workMax, paid: new Set() };
  try {
    return work();
  } catch (error) {
    if (error instanceof BudgetExceededError) return undefined;
    throw error;
  } finally {
    budget = outer;
  }
}

/**
 * Wraps `check` in a budget. If the budget is exceeded, the only error returned is a TooLong error for
 * `field`.
 */
export function budgeted<Given extends readonly unknown[]>(
  field: string,
  check: (...given: Given) => readonly FieldError[],
): (...given: Given) => readonly FieldError[] {
  const detail = 'takes too much work to check: use fewer or smaller expressions, patterns and values';
  return (...given) => withinBudget(() => check(...given)) ?? [{ type: 'TooLong', field, detail }];
}

/** Charges for work that is about to be done. Does nothing outside a budget. */
export function charge(work: number): void {
  if (budget === undefined) return;
  budget.left -= work;
  if (budget.left < 0) throw new BudgetExceededError();
}

/** Charges once per budget for work whose result is cached by `source`. */
export function chargeOnce(source: string, work: number): void {
  if (budget === undefined || budget.paid.has(source)) return;
  budget.paid.add(source);
  charge(work);
}
