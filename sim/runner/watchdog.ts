import { url as debuggerUrl } from 'node:inspector';
import { availableParallelism, loadavg } from 'node:os';
import { createContext, Script, type Context } from 'node:vm';

import type { Engine } from '../engine/core/event-loop.ts';
import { callAs } from '../engine/core/user-code.ts';

/** How long one watched call starts new events. Each call costs a thread, and its last event gets the whole limit. */
const batchMillis = 100;
/** On an overloaded machine, a limit is multiplied by the load per core, up to this factor. */
const loadFactorMax = 8;

/** The simulation's traps replace `performance.now`. */
export const realMillis = performance.now.bind(performance);
let sandbox: { readonly context: Context; readonly call: Script } | undefined;

/** Implements `Engine.runWatched`. Only a script's timeout can stop synchronous code in the same thread. */
export const runWatched: NonNullable<Engine['runWatched']> = (limitMillis, run) => {
  sandbox ??= { context: createContext({}), call: new Script('run()') };
  const { context, call } = sandbox;
  const loadFactor = Math.min(loadFactorMax, Math.max(1, loadavg()[0]! / availableParallelism()));
  let lapAtMillis = realMillis();
  const lateAtMillis = lapAtMillis + batchMillis;
  const lapMillis = (): number => {
    const previous = lapAtMillis;
    lapAtMillis = realMillis();
    return (lapAtMillis - previous) / loadFactor;
  };
  context['run'] = () => run({ lapMillis, isLate: () => lapAtMillis > lateAtMillis });
  try {
    const timeout = Math.min(2 ** 31, Math.ceil(limitMillis * loadFactor + batchMillis));
    // A pause at a breakpoint would count as computation.
    call.runInContext(context, debuggerUrl() === undefined ? { timeout } : {});
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException | undefined)?.code !== 'ERR_SCRIPT_EXECUTION_TIMEOUT') throw error;
    clearAsyncContexts();
    return false;
  } finally {
    context['run'] = undefined;
  }
};

/**
 * Code that is stopped inside `process.nextTick` leaves Node's stack of asynchronous contexts unbalanced, and
 * Node then aborts. It clears that stack only when it handles an uncaught exception, so this reports one.
 */
function clearAsyncContexts(): void {
  if (process.hasUncaughtExceptionCaptureCallback()) return;
  const { _fatalException: handle } = process as { readonly _fatalException?: (error: Error) => void };
  process.setUncaughtExceptionCaptureCallback(() => {});
  try {
    callAs(undefined, () => handle?.(new Error('the watchdog stopped a simulated event')));
  } finally {
    process.setUncaughtExceptionCaptureCallback(null);
  }
}
