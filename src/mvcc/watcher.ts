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
  /** If set, a large revision is delivered in parts, so that the hub need not hold all of its events. */
  readonly parts?: RevisionParts | undefined;
  /** Called last, if the watcher's next revision has been compacted. */
  compacted(compactRevision: Revision): void;
}

/** Receives the beginning of a delivery. The next call of `events` completes it. */
export interface RevisionParts {
  /** Receives the next events. The last of them may be followed by more of the same revision. */
  add(events: readonly StoreEvent[]): void;
  /** Drops the parts received so far, because the watcher was paused. They are delivered again later. */
  discard(): void;
}

export interface Watcher {
  /**
   * Whether every change up to the store's revision has been delivered. Always false once the watcher has
   * ended.
   */
  readonly synced: boolean;
  /**
   * Suspends delivery. After `resume`, the watcher catches up from the backend or ends with `compacted`. With
   * `fromRevision`, it then also receives the events that it was given since that revision again.
   */
  pause(fromRevision?: number): void;
  /** Resumes delivery. The watcher may now need `syncWatchers`. */
  resume(): void;
  /** Ends the watcher. The sink is not called again. Idempotent. */
  cancel(): void;
}
