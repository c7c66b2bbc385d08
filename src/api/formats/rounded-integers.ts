/**
 * Detects 64-bit integers where they would be rounded: in the manifests that drydock's own commands read, and in
 * the typed fields of protobuf requests. Both are rejected. `large-integers.ts` covers where they are kept.
 */

/** As it was written, and the field that it is the value of. */
export interface RoundedInteger {
  readonly text: string;
  readonly key: string;
}

const int64Limit = 2n ** 63n;
const integerText = /^(?:[-+]?\d+|0x[\da-fA-F]+|0o[0-7]+)$/;

/** Whether `text` is an int64 that is written otherwise once it was read. What is larger, or no integer, is a float to Go too. */
export function isRounded(text: string): boolean {
  const value = Number(text);
  if (Number.isSafeInteger(value) || Math.abs(value) > int64Limit || !integerText.test(text)) return false;
  const exact = BigInt(text);
  return exact >= -int64Limit && exact < int64Limit && String(exact) !== String(value);
}

/** Floats, however they are written: charts say `maximum: 9223372036854775807`. */
const schemaBounds: ReadonlySet<string> = new Set(['maximum', 'minimum', 'multipleOf']);

/** Why an object of `kind` cannot be kept with these in it; undefined = it can. */
export function roundingProblem(rounded: readonly RoundedInteger[], kind: string): string | undefined {
  const lost = rounded.find(({ key }) => kind !== 'CustomResourceDefinition' || !schemaBounds.has(key));
  return lost && roundingSentence(lost.text);
}

export function roundingSentence(integer: string): string {
  return `the integer ${integer} is beyond 2^53, and drydock cannot keep it exactly`;
}
