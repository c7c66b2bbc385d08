import type { Store } from '../../mvcc/store.ts';
import type { Clock } from '../../platform/clock.ts';
import type { FaultPoints } from '../../platform/fault-points.ts';
import type { Watch, WatchEvents, WatchRequest } from '../client/client.ts';
import { MemberWatch } from './watch.ts';

/** Unsynced watches catch up in batches of this many revisions, so that other work can run in between. */
const revisionsPerSyncMax = 1000;
/** How long fault injection holds watches back. */
const holdMillis = 20;

/** All watches on a member. They survive the replacement of its store by a snapshot. */
export class MemberWatches {
  readonly #clock: Clock;
  readonly #faults: FaultPoints;
  readonly #watches = new Set<MemberWatch>();
  #store: Store;
  #catchingUp = false;
  /** The reason for closing, once the member has stopped. */
  #closed: string | undefined;

  constructor({ clock, faults }: { readonly clock: Clock; readonly faults: FaultPoints }, store: Store) {
    this.#clock = clock;
    this.#faults = faults;
    this.#store = store;
  }

  open(request: WatchRequest, events: WatchEvents): Watch {
    const watch = new MemberWatch(this.#store, request, events, {
      ended: (ended) => this.#watches.delete(ended),
      behind: () => this.#catchUp(),
    });
    if (this.#closed !== undefined) {
      watch.close(this.#closed);
      return watch;
    }
    this.#watches.add(watch);
    if (!watch.synced) this.#catchUp();
    return watch;
  }

  /** Moves the watches to a newer store. They resume from their current revisions. */
  move(store: Store): void {
    store.adoptWatchers(this.#store);
    this.#store = store;
    for (const watch of this.#watches) watch.moved(store);
    this.#catchUp();
  }

  /** Sends the progress notifications that have become possible. Called after entries are applied. */
  progress(): void {
    for (const watch of this.#watches) watch.progressIfSynced();
    if (this.#faults.rare('watch.behind')) this.#fallBehind();
  }

  close(reason: string): void {
    this.#closed = reason;
    for (const watch of this.#watches) watch.close(reason);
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
      if (this.#closed !== undefined) return;
      const more = this.#store.syncWatchers(revisionsPerSyncMax);
      this.progress();
      if (more) this.#catchUp();
    });
  }
}
