/**
 * The timers of requests. There are millions of them under load, so they run in batches, and a batch is one event of
 * the simulation.
 *
 * Invariants:
 * - Timers fire in order of time, and then of creation. During its callback, `now` is a timer's exact time.
 * - A timer fires at most `batchMillis` late by the world's clock, so it sees the cluster as it is that much later.
 * - Code outside a timer enters through `run`, so that it never acts before a timer that is due.
 */

import { Heap } from '../../../src/base/heap.ts';
import type { Timer } from '../../../src/platform/clock.ts';
import type { World } from '../../engine/world.ts';

/** Far below the shortest timeout of a probe, which is one second. */
const batchMillis = 5;
/** Timers of this length or more go to `#far`. It affects only the speed, not the order. */
const nearMillisMax = 100;

/** The time and timers of a model. */
export interface Schedule {
  readonly now: number;
  after(millis: number, fire: () => void): Timer;
}

class Entry implements Timer {
  readonly atMillis: number;
  readonly sequence: number;
  fire: (() => void) | undefined;

  constructor(atMillis: number, sequence: number, fire: () => void) {
    this.atMillis = atMillis;
    this.sequence = sequence;
    this.fire = fire;
  }

  cancel(): void {
    this.fire = undefined;
  }
}

function isBefore(a: Entry, b: Entry): boolean {
  return a.atMillis < b.atMillis || (a.atMillis === b.atMillis && a.sequence < b.sequence);
}

/** Removes the cancelled timers at the top of a heap, and returns the next. */
function firstOf(entries: Heap<Entry>): Entry | undefined {
  while (entries.size > 0 && entries.peek()!.fire === undefined) entries.pop();
  return entries.peek();
}

export class Agenda implements Schedule {
  now = 0;
  readonly #world: Pick<World, 'now' | 'schedule'>;
  readonly #near = new Heap(isBefore);
  /** Most of these are timeouts that are cancelled soon. In a heap of their own, they reach its top and leave at once. */
  readonly #far = new Heap(isBefore);
  #sequence = 0;
  #batch: { readonly atMillis: number; readonly timer: Timer } | undefined;
  #isRunning = false;

  constructor(world: Pick<World, 'now' | 'schedule'>) {
    this.#world = world;
  }

  /** Must be called from a timer, or through `run`. */
  after(millis: number, fire: () => void): Timer {
    const entry = new Entry(this.now + millis, this.#sequence++, fire);
    (millis < nearMillisMax ? this.#near : this.#far).push(entry);
    return entry;
  }

  /** Fires the timers that are due, and then calls `action` at the world's time. */
  run(action: () => void): void {
    if (this.#isRunning) return action();
    this.#isRunning = true;
    const { now } = this.#world;
    for (let entries = this.#next(); (entries.peek()?.atMillis ?? Infinity) <= now; entries = this.#next()) {
      const entry = entries.pop();
      this.now = entry.atMillis;
      entry.fire?.();
    }
    this.now = now;
    action();
    this.#isRunning = false;
    this.#scheduleBatch();
  }

  /** Returns the heap with the first timer that has not been cancelled. */
  #next(): Heap<Entry> {
    const near = firstOf(this.#near);
    const far = firstOf(this.#far);
    return far !== undefined && (near === undefined || isBefore(far, near)) ? this.#far : this.#near;
  }

  #scheduleBatch(): void {
    const entries = this.#next();
    const atMillis = (Math.floor((entries.peek()?.atMillis ?? Infinity) / batchMillis) + 1) * batchMillis;
    if (atMillis >= (this.#batch?.atMillis ?? Infinity)) return;
    this.#batch?.timer.cancel();
    const timer = this.#world.schedule(atMillis - this.now, 'requests', () => {
      this.#batch = undefined;
      this.run(() => undefined);
    });
    this.#batch = { atMillis, timer };
  }
}
