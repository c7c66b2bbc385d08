/**
 * base/ holds the utilities that every directory may use: assertions, branded types, byte helpers and
 * containers. They are pure, with no I/O, clock or randomness, and import nothing from other directories.
 *
 * Assertions stay enabled in production, and each checks one condition. An AssertionError is a bug in
 * drydock. It stops the process unless it is contained (see platform/containment.ts).
 */

/** A violated invariant. It indicates a bug, and must not be handled as an expected outcome. */
export class AssertionError extends Error {
  override readonly name = 'AssertionError';
}

/**
 * Throws if `condition` is false. `message` may be a function, so that hot paths do not build unused strings.
 *
 * @throws AssertionError
 */
export function assert(
  condition: unknown,
  message: string | (() => string) = 'assertion failed',
): asserts condition {
  if (!condition) {
    throw new AssertionError(typeof message === 'function' ? message() : message);
  }
}

/** Returns `value`, which must not be null or undefined. @throws AssertionError */
export function must<T>(
  value: T | null | undefined,
  message: string | (() => string) = 'value is missing',
): T {
  assert(value !== null && value !== undefined, message);
  return value;
}

/** Marks a branch that is unreachable according to the types. @throws AssertionError */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${JSON.stringify(value)}`);
}
