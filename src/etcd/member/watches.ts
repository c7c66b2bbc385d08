import { defineLimit } from '../../base/limits.ts';
import type { Store } from '../../mvcc/store.ts';
import type { Clock } from '../../platform/clock.ts';
import type { FaultPoints } from '../../platform/fault-points.ts';
import type { Watch, WatchEvents, WatchRequest } from '../client/client.ts';
import { MemberWatch, type MemberWatchOwner } from './watch.ts';

/**
 * Unsynced watches catch up in steps of about this many records or KiB, so that other work can run in between.
 */
const costPerSyncMax = defineLimit('etcd.watch-sync-cost', 1000, [2, 32]);
/**
 * A slice of applied entries ends once it has caused this many responses. It is more than one revision causes
 * at once, so that a response can still carry many revisions.
 */
export const responsesPerSliceMax = defineLimit('etcd.watch-slice-responses', 3500, [2, 32]);
/** Matching this many events to watches costs as much as one response. */
const matchesPerResponse = 100;
/** The most progress notifications that are sent in one iteration of the event loop. */
const progressPerStepMax = defineLimit('etcd.progress-step-watchers', 2000, [1, 8]);
/** How long fault injection holds watches back. */
const holdMillis = 20;

/** All watches on a member. They survive the replacement of its store by a snapshot. */
export class MemberWatches {
  readonly #clock: Clock;
  readonly #faults: FaultPoints;
  readonly #watches = new Set<MemberWatch>();
  /** The watches with a progress notification that could not be sent yet. */
  readonly #awaitingProgress = new Set<MemberWatch>();
  /** The store revision at which to check them again. */
  #progressRevision = Infinity;
  #store: Store;
  /** The batches that watches have started since `startSlice`, and the store's count of matches then. */
  #slice = { batches: 0, matchCount: 0 };
  #catchingUp = false;
  #isSuspended = false;
  /** The reason for closing, once the member has stopped. */
  #closed: string | undefined;
  readonly #owner: MemberWatchOwner = {
    ended: (watch) => {
      this.#watches.delete(watch);
      this.#awaitingProgress.delete(watch);
    },
    startedBatch: () => void this.#slice.batches++,
    behind: () => this.#catchUp(),
    awaitsProgress: (watch) => {
      this.#awaitingProgress.add(watch);
      this.#progressRevision = Math.min(this.#progressRevision, watch.progressRevision ?? Infinity);
    },
  };

  constructor({ clock, faults }: { readonly clock: Clock; readonly faults: FaultPoints }, store: Store) {
    this.#clock = clock;
    this.#faults = faults;
    this.#store = store;
  }

  /** Whether the entries applied since `startSlice` have caused as much delivery as one iteration may. */
  get isSliceFull(): boolean {
    const { batches, matchCount } = this.#slice;
    return (
      batches + (this.#store.watchMatchCount - matchCount) / matchesPerResponse >= responsesPerSliceMax.value
    );
  }

  startSlice(): void {
    this.#slice = { batches: 0, matchCount: this.#store.watchMatchCount };
  }

  open(request: WatchRequest, events: WatchEvents): Watch {
    const watch = new MemberWatch(this.#store, request, events, this.#owner);
    if (this.#closed !== undefined) {
      watch.close(this.#closed);
      return watch;
    }
    this.#watches.add(watch);
    if (!watch.synced) this.#catchUp();
    return watch;
  }

  /** Stops reading the backend until `move`, because it is about to close. */
  suspend(): void {
    this.#isSuspended = true;
  }

  /** Moves the watches to a newer store. They resume from their current revisions. */
  move(store: Store): void {
    store.adoptWatchers(this.#store);
    this.#store = store;
    this.#isSuspended = false;
    for (const watch of this.#watches) watch.moved(store);
    this.#catchUp();
  }

  /**
   * Sends the progress notifications that have become possible, and continues the deliveries that were too
   * large to finish at once. Called after entries are applied.
   */
  progress(): void {
    if (this.#store.revision >= this.#progressRevision) this.#sendProgress();
    if (this.#faults.rare('watch.behind')) this.#fallBehind();
    if (this.#store.hasUnsyncedWatchers) this.#catchUp();
  }

  close(reason: string): void {
    this.#closed = reason;
    for (const watch of this.#watches) watch.close(reason);
  }

  #sendProgress(): void {
    this.#progressRevision = Infinity;
    const restCount = this.#awaitingProgress.size - progressPerStepMax.value;
    for (const watch of this.#awaitingProgress) {
      // The next step of catching up continues with the rest.
      if (this.#awaitingProgress.size === restCount) return this.#catchUp();
      watch.progressIfSynced();
      const revision = watch.progressRevision;
      if (revision === undefined) this.#awaitingProgress.delete(watch);
      else this.#progressRevision = Math.min(this.#progressRevision, revision);
    }
  }

  /** Injects a fault: holds all watches briefly, so that they have to catch up from the store. */
  #fallBehind(): void {
    const watches = [...this.#watches];
    for (const watch of watches) watch.hold();
    this.#clock.setTimer(holdMillis, () => {
      for (const watch of watches) watch.release();
    });
  }

  #catchUp(): void {
    if (this.#catchingUp) return;
    this.#catchingUp = true;
    this.#clock.setTimer(0, () => {
      this.#catchingUp = false;
      if (this.#closed !== undefined || this.#isSuspended) return;
      this.#store.syncWatchers(costPerSyncMax.value);
      this.#progressRevision = 0;
      this.progress();
    });
  }
}
