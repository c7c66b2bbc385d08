/** For who has nothing to wait for. */
export const settled = Promise.resolve();

/** queueMicrotask for hot paths: Node's makes an AsyncResource for each call. What `task` throws is an unhandled rejection. */
export function inMicrotask(task: () => void): void {
  void settled.then(task);
}
