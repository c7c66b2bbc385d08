import { defineLimit } from '../../base/limits.ts';
import { loadAuthTables } from '../../mvcc/auth/auth-tables.ts';
import type { Backend } from '../../mvcc/backend.ts';
import { loadIndex } from '../../mvcc/index-loader.ts';
import { Budget, type Sliced } from '../../mvcc/slices.ts';
import { cacheBytesDefault } from '../../mvcc/store.ts';
import type { Clock } from '../../platform/clock.ts';
import { StateMachine } from '../storage/state-machine.ts';

/** The number of ordinary records that are added to the index between two iterations of the event loop. */
const unitsPerSlice = defineLimit('etcd.load-slice-units', 5000, [1, 64]);

/**
 * Loads the state in `backend`, which must not change meanwhile. A large store is loaded in slices. A small
 * one is returned at once, without a promise.
 */
export function loadState(
  clock: Clock,
  backend: Backend,
  memoryQuotaBytes: number,
): StateMachine | Promise<StateMachine> {
  const cacheBytesMax = Math.min(cacheBytesDefault.value, memoryQuotaBytes / 2);
  const budget = new Budget(unitsPerSlice.value);
  function* load(): Sliced<StateMachine> {
    const loaded = yield* loadIndex(backend, budget);
    return new StateMachine(backend, { loaded, cacheBytesMax }, yield* loadAuthTables(backend, budget));
  }
  const loading = load();
  const resume = async (): Promise<StateMachine> => {
    for (;;) {
      await clock.sleep(0);
      budget.refill(unitsPerSlice.value);
      const step = loading.next();
      if (step.done === true) return step.value;
    }
  };
  const first = loading.next();
  return first.done === true ? first.value : resume();
}
