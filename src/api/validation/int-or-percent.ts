import type { FieldErrors } from './field-errors.ts';

/** Validates pod counts that can be a number or a percentage, such as `3` or `"25%"`. */

const percent = /^\d+%$/;

/** Checks that `value` is a non-negative number or percentage. */
export function checkIntOrPercent(value: unknown, field: string, errors: FieldErrors): void {
  if (typeof value === 'string') {
    if (percent.test(value)) return;
    const detail =
      "a valid percent string must be a numeric string followed by an ending '%' (e.g. '1%',  or '93%', regex used for validation is '[0-9]+%')";
    errors.invalid(field, detail, value);
  } else {
    errors.notNegative(field, value);
  }
}

export function checkAtMost100Percent(value: unknown, field: string, errors: FieldErrors): void {
  if (typeof value === 'string' && percent.test(value) && intOrPercentValue(value) > 100)
    errors.invalid(field, 'must not be greater than 100%', value);
}

/** Returns the numeric part of a number or percentage. */
export function intOrPercentValue(value: unknown): number {
  if (typeof value !== 'string') return Number(value ?? 0);
  return percent.test(value) ? Number(value.slice(0, -1)) : /^[+-]?\d+$/.test(value) ? Number(value) : 0;
}
