import { AssertionError } from '../../src/base/assert.ts';
import type { Engine } from '../engine/core/event-loop.ts';
import { runningUserCode } from '../engine/core/user-code.ts';
import { restoreTickTrap } from './node-traps.ts';
import { runWatched } from './watchdog.ts';

/**
 * Runs pending microtasks and reports unhandled rejections immediately, within the current macrotask, as Node
 * does after each callback. The function is undocumented. If it is missing, the event loop uses one macrotask
 * per event, which is slower but gives the same run.
 */
const tickCallback = (process as { readonly _tickCallback?: () => void })._tickCallback;

/** A test that uses `drydock/sim` may replace the global with a fake timer. */
const realSetImmediate = setImmediate;

/** The Node implementation of what the simulator needs from a JavaScript engine. */
export const nodeEngine: Engine = {
  macrotask(callback) {
    realSetImmediate(() => {
      restoreTickTrap();
      callback();
    });
  },
  ...(tickCallback === undefined ? {} : { drainMicrotasks: () => tickCallback() }),
  runWatched,
  onUnhandledRejection(listener) {
    const others = process.listeners('unhandledRejection');
    process.removeAllListeners('unhandledRejection');
    process.on('unhandledRejection', (reason) => {
      const code = runningUserCode();
      if (code?.onUncaught === undefined || reason instanceof AssertionError) listener(reason);
      else code.onUncaught(reason, 'unhandledRejection');
    });
    return () => {
      process.removeAllListeners('unhandledRejection');
      for (const other of others) process.on('unhandledRejection', other);
    };
  },
};
