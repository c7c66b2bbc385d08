/** Tracks whether the running code is a user's, so that the traps and uncaught errors can be attributed to it. */

/** A JavaScript guest, or a checker, action or workload of an extension. */
export interface UserCode {
  /** Fails the run. `attempt` completes the sentence "NAME tried to ...". */
  escape(attempt: string): void;
  /** Handles an error that the code did not catch. Without it, such an error fails the run. */
  onUncaught?(error: unknown, origin: 'uncaughtException' | 'unhandledRejection'): void;
}

/** Returns the simulated process whose event is running. */
export type CurrentProcess = () => object | undefined;

const byProcess = new WeakMap<object, UserCode>();
let currentProcess: CurrentProcess | undefined;
/** The innermost synchronous call into or out of a user's code. It takes precedence over the process. */
let call: { readonly code: UserCode | undefined } | undefined;

/** Sets the source of the current process, and returns the previous one. */
export function trackProcesses(source: CurrentProcess | undefined): CurrentProcess | undefined {
  const previous = currentProcess;
  currentProcess = source;
  // The watchdog stops code without running its `finally` blocks.
  call = undefined;
  return previous;
}

export function runningUserCode(): UserCode | undefined {
  if (call !== undefined) return call.code;
  const current = currentProcess?.();
  return current && byProcess.get(current);
}

/** Attributes all events of the current simulated process to `code`. */
export function adoptProcess(code: UserCode): void {
  const current = currentProcess?.();
  if (current !== undefined) byProcess.set(current, code);
}

/** Attributes the synchronous part of `run` to `code`, or to drydock itself if `code` is undefined. */
export function callAs<T>(code: UserCode | undefined, run: () => T): T {
  const outer = call;
  call = { code };
  try {
    return run();
  } finally {
    call = outer;
  }
}
