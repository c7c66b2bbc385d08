import { defineLimit } from '../../base/limits.ts';
import { Budget } from '../../mvcc/slices.ts';
import type { FaultPoints } from '../../platform/fault-points.ts';

/** The work of one slice, in units of a Budget. It takes about 5 to 10 ms. */
export const sliceUnits = defineLimit('etcd.slice-units', 4000, [2, 64]);
/** The pause after a tiny slice, so that messages and faults can arrive between simulated slices. */
const tinyPauseMillis = 2;

/** Sets the size of an operation's slices, and the pause between them. */
export class SlicePacer {
  readonly budget = new Budget(sliceUnits.value);
  #units = sliceUnits.value;

  /** The time to wait before the next slice. 0 means the next iteration of the event loop. */
  get pauseMillis(): number {
    return this.#units < sliceUnits.value ? tinyPauseMillis : 0;
  }

  /** The work done in the current slice. */
  get spentUnits(): number {
    return this.#units - this.budget.left;
  }

  /** Injects a fault: starts with a slice of one unit. The size then doubles, so that large requests end. */
  injectTinySlices(faults: FaultPoints): void {
    if (!faults.rare('store.tiny-slices')) return;
    this.#units = 1;
    this.budget.refill(1);
  }

  startSlice(): void {
    this.#units = Math.min(2 * this.#units, sliceUnits.value);
    this.budget.refill(this.#units);
  }
}
