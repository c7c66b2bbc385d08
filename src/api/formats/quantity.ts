import { assert } from '../../base/assert.ts';
import { memoized } from '../../base/memo.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';

/**
 * An exact resource amount such as "100m", "1Gi", "1e3" or "0.5" (apimachinery's `resource.Quantity`). It is
 * stored as an integer number of nanos, the smallest unit of the format.
 */
export interface Quantity {
  readonly nanos: bigint;
  readonly format: 'BinarySI' | 'DecimalSI' | 'DecimalExponent';
}

const nanosPerUnit = 1_000_000_000n;

/** Each suffix with its multiplier in nanos. */
const binarySuffixes: readonly (readonly [string, bigint])[] = ['Ei', 'Pi', 'Ti', 'Gi', 'Mi', 'Ki'].map(
  (suffix, index) => [suffix, nanosPerUnit * 1024n ** BigInt(6 - index)] as const,
);
const decimalSuffixes: readonly (readonly [string, bigint])[] = [
  'E',
  'P',
  'T',
  'G',
  'M',
  'k',
  '',
  'm',
  'u',
  'n',
].map((suffix, index) => [suffix, 10n ** BigInt(27 - 3 * index)] as const);

const shape = /^([+-]?)(\d*)(?:\.(\d*))?([eE][+-]?\d+|[KMGTPE]i|[numkMGTPE]|)$/;

/**
 * The largest accepted exponent. Larger values would be clamped anyway, and smaller ones round up to one
 * nano.
 */
const exponentMax = 60;

/** The error for text that does not have the syntax of a quantity. */
export const quantityShapeMessage =
  "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'";

/** A few short quantities recur constantly, so they are cached. Long ones are rare and can be very large. */
const cacheLimits = { lengthMax: 32 };

/** Parses a quantity. Fractions of a nano round away from zero, as in Kubernetes. */
export const parseQuantity = memoized(cacheLimits, (text): Result<Quantity, string> => {
  const match = shape.exec(text);
  if (match === null) return err(quantityShapeMessage);
  const [, sign, whole = '', fraction = '', suffix = ''] = match;
  if (whole === '' && fraction === '') return err(quantityShapeMessage);
  const digits = BigInt(whole + fraction);
  const binary = binarySuffixes.find(([name]) => name === suffix);
  const decimal = decimalSuffixes.find(([name]) => name === suffix);
  let scale: bigint;
  let denominator = 10n ** BigInt(fraction.length);
  let format: Quantity['format'] = 'DecimalSI';
  if (binary !== undefined) {
    scale = binary[1];
    format = 'BinarySI';
  } else if (decimal !== undefined) {
    scale = decimal[1];
  } else {
    const exponent = Number(suffix.slice(1));
    if (Math.abs(exponent) > exponentMax) return err("unable to parse quantity's suffix");
    format = 'DecimalExponent';
    scale = exponent >= 0 ? nanosPerUnit * 10n ** BigInt(exponent) : nanosPerUnit;
    if (exponent < 0) denominator *= 10n ** BigInt(-exponent);
  }
  const product = digits * scale;
  const nanos = (product + denominator - 1n) / denominator;
  return ok({ nanos: sign === '-' ? -nanos : nanos, format });
});

/**
 * Parses a quantity from an object that has already been validated.
 *
 * @throws AssertionError if the quantity is invalid
 */
export function mustParseQuantity(text: string): Quantity {
  const result = parseQuantity(text);
  assert(result.ok, () => `not a quantity: ${text}`);
  return result.value;
}

/** Returns the canonical form: an integer with the largest suffix that needs no fraction. */
export function formatQuantity(quantity: Quantity): string {
  const { nanos, format } = quantity;
  if (nanos === 0n) return '0';
  const magnitude = nanos < 0n ? -nanos : nanos;
  const sign = nanos < 0n ? '-' : '';
  // A binary quantity that is below 1024 or has a fraction is formatted in decimal form.
  if (format === 'BinarySI' && magnitude >= 1024n * nanosPerUnit && magnitude % nanosPerUnit === 0n) {
    const [suffix, scale] = binarySuffixes.find(([, one]) => magnitude % one === 0n) ?? ['', nanosPerUnit];
    return `${sign}${magnitude / scale}${suffix}`;
  }
  const [suffix, scale] = decimalSuffixes.find(([, one]) => magnitude % one === 0n)!;
  if (format !== 'DecimalExponent' || suffix === '') return `${sign}${magnitude / scale}${suffix}`;
  const exponent = scale.toString().length - 1 - 9;
  return `${sign}${magnitude / scale}e${exponent}`;
}

/** Returns the canonical form of a quantity. Invalid text is returned unchanged. */
export function canonicalQuantity(text: string): string {
  return canonicalQuantityText(text) ?? text;
}

/**
 * Limits the quantities in requests, because arithmetic on a million digits takes seconds. `parseQuantity` has
 * no limit, so that stored objects stay readable.
 */
const lengthMax = 1024;

/** Returns why `canonicalQuantityText` rejects a text. */
export function quantityProblem(text: string): string {
  const parsed = text.length > lengthMax ? undefined : parseQuantity(text);
  return parsed?.ok === false ? parsed.error : `quantities must have at most ${lengthMax} characters`;
}

/** Returns the canonical form of a quantity, or undefined if it is invalid or too long. */
export const canonicalQuantityText = memoized(cacheLimits, (text) => {
  if (text.length > lengthMax) return undefined;
  const parsed = parseQuantity(text);
  const canonical = parsed.ok ? formatQuantity(parsed.value) : undefined;
  // The canonical form can be longer, and it must be accepted in turn.
  return canonical !== undefined && canonical.length <= lengthMax ? canonical : undefined;
});

/** Rounds a canonical quantity away from zero to thousandths, the finest precision of resource accounting. */
export function roundToMilli(text: string): string {
  const parsed = /[un]$|e-/.test(text) ? parseQuantity(text) : undefined;
  if (parsed?.ok !== true) return text;
  const { nanos, format } = parsed.value;
  const step = (nanos < 0n ? -nanosPerUnit : nanosPerUnit) / 1000n;
  return formatQuantity({ nanos: (nanos / step + (nanos % step === 0n ? 0n : 1n)) * step, format });
}

/** Returns a negative number if `a < b`, zero if they are equal, and a positive number otherwise. */
export function compareQuantities(a: Quantity, b: Quantity): number {
  return a.nanos < b.nanos ? -1 : a.nanos > b.nanos ? 1 : 0;
}

export function addQuantities(a: Quantity, b: Quantity): Quantity {
  return { nanos: a.nanos + b.nanos, format: a.nanos === 0n ? b.format : a.format };
}

export function subtractQuantities(a: Quantity, b: Quantity): Quantity {
  return { nanos: a.nanos - b.nanos, format: a.nanos === 0n ? b.format : a.format };
}

/** Returns the value in whole units, rounded up, as used for bytes and pod counts (`Quantity.Value`). */
export function quantityValue(quantity: Quantity): number {
  return Number(ceilDivide(quantity.nanos, nanosPerUnit));
}

/** Returns the value in thousandths, rounded up, as used for CPU (`Quantity.MilliValue`). */
export function quantityMilliValue(quantity: Quantity): number {
  return Number(ceilDivide(quantity.nanos, nanosPerUnit / 1000n));
}

function ceilDivide(a: bigint, b: bigint): bigint {
  const quotient = a / b;
  return a % b > 0n ? quotient + 1n : quotient;
}
