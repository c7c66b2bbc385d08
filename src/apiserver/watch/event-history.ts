import { Fifo } from '../../base/fifo.ts';
import { defineLimit } from '../../base/limits.ts';
import type { CacheEvent } from './cache-event.ts';

/** The number of changes in a resource's history. A watch that starts before the oldest one must relist. */
export const watchCacheEventsMax = defineLimit('apiserver.watch-history-events', 4_096, [4, 64]);

/** The limits on the recent changes whose encodings stay cached for watchers. */
const freshEventsMax = defineLimit('apiserver.fresh-events', 256, [1, 4]);
const freshBytesMax = defineLimit('apiserver.fresh-bytes', 2 * 1024 * 1024, [1, 8192]);
/** A fresh change also holds a decoded object, its JSON and a frame. */
const formsPerFreshEvent = 3;

/**
 * The memory that the histories of all resources share. The largest history is trimmed first, so that rewrites
 * of one resource do not cost the others their history.
 */
export class HistoryBudget {
  /** The histories that are not empty. */
  readonly #histories = new Set<EventHistory>();
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  resized(history: EventHistory, addedBytes: number): void {
    this.#bytes += addedBytes;
    if (history.bytes > 0) this.#histories.add(history);
    else this.#histories.delete(history);
  }

  trim(): void {
    while (this.#bytes > this.#bytesMax)
      [...this.#histories].reduce((a, b) => (b.bytes > a.bytes ? b : a)).evictOldest();
  }
}

/** The recent changes of one resource: every change after `evictedRevision` exactly once, in order. */
export class EventHistory {
  /** The size of the superseded objects and of the cached encodings. Current objects are in the cache anyway. */
  bytes = 0;
  readonly #budget: HistoryBudget;
  readonly #events = new Fifo<CacheEvent>();
  #evictedRevision = 0;
  #freshEvents = 0;
  #freshBytes = 0;

  constructor(budget: HistoryBudget) {
    this.#budget = budget;
  }

  get evictedRevision(): number {
    return this.#evictedRevision;
  }

  add(event: CacheEvent): void {
    this.#events.push(event);
    this.#freshEvents++;
    this.#freshBytes += event.byteLength;
    this.#resize((event.previous?.byteLength ?? 0) + formsPerFreshEvent * event.byteLength);
    while (this.#freshEvents > freshEventsMax.value || this.#freshBytes > freshBytesMax.value)
      this.#shrinkOldestFresh();
    if (this.#events.size > watchCacheEventsMax.value) this.evictOldest();
    this.#budget.trim();
  }

  /** Returns the changes after `revision`, or undefined if some have been evicted. */
  since(revision: number): readonly CacheEvent[] | undefined {
    if (revision < this.#evictedRevision) return undefined;
    const changes: CacheEvent[] = [];
    for (let at = this.#events.size - 1; at >= 0 && this.#events.at(at)!.revision > revision; at--)
      changes.push(this.#events.at(at)!);
    return changes.toReversed();
  }

  evictOldest(): void {
    if (this.#freshEvents === this.#events.size) this.#shrinkOldestFresh();
    const { revision, previous } = this.#events.shift()!;
    this.#evictedRevision = revision;
    this.#resize(-(previous?.byteLength ?? 0));
  }

  /** Drops all changes, and continues after `revision`. */
  reset(revision: number): void {
    while (this.#events.size > 0) this.evictOldest();
    this.#evictedRevision = revision;
  }

  #shrinkOldestFresh(): void {
    const event = this.#events.at(this.#events.size - this.#freshEvents--)!;
    event.shrink();
    this.#freshBytes -= event.byteLength;
    this.#resize(-formsPerFreshEvent * event.byteLength);
  }

  #resize(addedBytes: number): void {
    this.bytes += addedBytes;
    this.#budget.resized(this, addedBytes);
  }
}
