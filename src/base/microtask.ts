/** A shared resolved promise, for functions that have nothing to wait for. */
export const settled = Promise.resolve();

/**
 * A cheaper `queueMicrotask` for hot paths; Node's creates an AsyncResource per call. An exception in `task`
 * becomes an unhandled rejection.
 */
export function inMicrotask(task: () => void): void {
  void settled.then(task);
}
