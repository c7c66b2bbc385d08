/** An operation that yields wherever its driver may pause it and let other work run. */
export type Sliced<T> = Generator<void, T, void>;

/** Runs an operation to its end without pausing. */
export function finish<T>(operation: Sliced<T>): T {
  for (;;) {
    const step = operation.next();
    if (step.done === true) return step.value;
  }
}

/** Ends the current slice, and then returns `value`. */
export function* endSlice<T>(value: T): Sliced<T> {
  yield;
  return value;
}
