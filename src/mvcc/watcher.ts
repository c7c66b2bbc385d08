import type { StoreEvent } from './store-event.ts';
import type { KeyRange, Revision } from './types.ts';

export interface StoreWatchRequest extends KeyRange {
  /**
   * The first revision to deliver. 0 or absent means the next change. `syncWatchers` delivers past revisions.
   */
  readonly startRevision?: number;
  readonly prevKv?: boolean;
  readonly filters?: readonly ('no-put' | 'no-delete')[];
}

/**
 * Receives a watcher's events synchronously. It may start and cancel watches, but must not write to the
 * store.
 */
export interface WatchSink {
  /**
   * Delivers one or more whole revisions in (main, sub) order. `revision` is the newest of them. The array is
   * never empty, and watchers that receive the same events share it.
   */
  events(events: readonly StoreEvent[], revision: Revision): void;
  /** Called last, if the watcher's next revision has been compacted. */
  compacted(compactRevision: Revision): void;
}

export interface Watcher {
  /**
   * Whether every change up to the store's revision has been delivered. Always false once the watcher has
   * ended.
   */
  readonly synced: boolean;
  /** Suspends delivery. After `resume`, the watcher catches up from the backend or ends with `compacted`. */
  pause(): void;
  /** Resumes delivery. The watcher may now need `syncWatchers`. */
  resume(): void;
  /** Ends the watcher. The sink is not called again. Idempotent. */
  cancel(): void;
}
