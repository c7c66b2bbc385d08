/**
 * Detects 64-bit integers where they would be rounded: in the manifests that drydock's own commands read, and
 * in the typed fields of protobuf requests. Both are rejected. `large-integers.ts` covers the cases where
 * they are preserved.
 */

/** The source text of an integer that would be rounded, and the name of its field. */
export interface RoundedInteger {
  readonly text: string;
  readonly key: string;
}

const int64Limit = 2n ** 63n;
const integerText = /^(?:[-+]?\d+|0x[\da-fA-F]+|0o[0-7]+)$/;

/**
 * Reports whether `text` is an int64 that does not survive a round trip through `Number`. Larger numbers and
 * non-integers are floats in Go too.
 */
export function isRounded(text: string): boolean {
  const value = Number(text);
  if (Number.isSafeInteger(value) || Math.abs(value) > int64Limit || !integerText.test(text)) return false;
  const exact = BigInt(text);
  return exact >= -int64Limit && exact < int64Limit && String(exact) !== String(value);
}

/**
 * These schema keywords are floats however they are written. Helm charts contain `maximum:
 * 9223372036854775807`.
 */
const schemaBounds: ReadonlySet<string> = new Set(['maximum', 'minimum', 'multipleOf']);

/**
 * Returns the error for an object of `kind` that contains these integers, or undefined if rounding is
 * harmless.
 */
export function roundingProblem(rounded: readonly RoundedInteger[], kind: string): string | undefined {
  const lost = rounded.find(({ key }) => kind !== 'CustomResourceDefinition' || !schemaBounds.has(key));
  return lost && roundingMessage(lost.text);
}

export function roundingMessage(integer: string): string {
  return `the integer ${integer} is beyond 2^53, and drydock cannot keep it exactly`;
}
