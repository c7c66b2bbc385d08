import type { FieldError } from './field-error.ts';

/**
 * What checking or patching one object may take. Each expression and pattern has bounds of its own, but an object may hold thousands, and
 * one thread serves everybody. A unit is about a microsecond of a slow machine; the same object is always charged the same.
 *
 * Checks are synchronous, so one budget serves all, and what is charged need not know whose object it is.
 */
const workMax = 1_000_000;

let budget: { left: number; readonly paid: Set<string> } | undefined;

class BudgetSpent extends Error {
  override readonly name = 'BudgetSpent';
}

/** What `work` gives; undefined when it has done too much, and was ended. */
export function withinBudget<T extends object>(work: () => T): T | undefined {
  const outer = budget;
  budget = { left: workMax, paid: new Set() };
  try {
    return work();
  } catch (error) {
    if (error instanceof BudgetSpent) return undefined;
    throw error;
  } finally {
    budget = outer;
  }
}

/** `check`, which gives up when it has done too much, and then says that of `field` and nothing else. */
export function budgeted<Given extends readonly unknown[]>(
  field: string,
  check: (...given: Given) => readonly FieldError[],
): (...given: Given) => readonly FieldError[] {
  const detail = 'takes too much work to check: use fewer or smaller expressions, patterns and values';
  return (...given) => withinBudget(() => check(...given)) ?? [{ type: 'TooLong', field, detail }];
}

/** Before the work is done. Outside of a budget all is free. */
export function charge(work: number): void {
  if (budget === undefined) return;
  budget.left -= work;
  if (budget.left < 0) throw new BudgetSpent();
}

/** For what is made of `source` and then kept. */
export function chargeOnce(source: string, work: number): void {
  if (budget === undefined || budget.paid.has(source)) return;
  budget.paid.add(source);
  charge(work);
}
