import { inMicrotask } from '../../base/microtask.ts';
import { assert, must } from '../../base/assert.ts';
import { SharedList } from '../../base/shared-list.ts';
import type { Store } from '../../mvcc/store.ts';
import type { StoreEvent } from '../../mvcc/store-event.ts';
import type { Revision } from '../../mvcc/types.ts';
import type { Watcher } from '../../mvcc/watcher.ts';
import type { Watch, WatchEvents, WatchRequest } from '../client/client.ts';

type Step = () => void;

/**
 * The empty list from which each batch starts, so that watches that receive the same events share one array.
 */
const noEvents = new SharedList<StoreEvent>();

export interface MemberWatchOwner {
  readonly ended: (watch: MemberWatch) => void;
  /** Called when the watch has resumed and must catch up (Store.syncWatchers). */
  readonly behind: () => void;
}

/**
 * One watch on a member's store. The store produces events while it applies entries. The consumer receives
 * them later, in a microtask, so that neither can disturb the other. The order is always created, events,
 * closed.
 */
export class MemberWatch implements Watch {
  readonly #consumer: WatchEvents;
  readonly #owner: MemberWatchOwner;
  readonly #startRevision: number;
  readonly #watcher: Watcher;
  readonly #undelivered: Step[] = [];
  /** The events to deliver in the next batch. They may span several revisions, but never part of one. */
  #events = noEvents;
  #eventsRevision: Revision | undefined;
  #store: Store;
  #delivering = false;
  #progressRequested = false;
  /** `#paused` is set by the consumer, and `#held` by fault injection. */
  #paused = false;
  #held = false;
  #closed = false;

  constructor(store: Store, request: WatchRequest, consumer: WatchEvents, owner: MemberWatchOwner) {
    this.#store = store;
    this.#consumer = consumer;
    this.#owner = owner;
    this.#startRevision = request.startRevision ?? 0;
    const created = store.revision;
    this.#enqueue(() => consumer.created(created));
    this.#watcher = store.watch(request, {
      events: (events, revision) => this.#deliver(events, revision),
      compacted: (compactRevision) =>
        this.#end({ compactRevision, reason: 'etcdserver: mvcc: required revision has been compacted' }),
    });
  }

  get synced(): boolean {
    return this.#watcher.synced;
  }

  /** Stops delivery. Nothing is buffered: the missed events are read from the store after `resume`. */
  pause(): void {
    this.#paused = true;
    this.#watcher.pause();
  }

  resume(): void {
    this.#paused = false;
    this.#resumeIfAllowed();
  }

  /** Pauses the watch until `release`, independently of the consumer's `pause` and `resume`. */
  hold(): void {
    this.#held = true;
    this.#watcher.pause();
  }

  release(): void {
    this.#held = false;
    this.#resumeIfAllowed();
  }

  #resumeIfAllowed(): void {
    if (this.#paused || this.#held || this.#closed) return;
    this.#watcher.resume();
    if (!this.#watcher.synced) this.#owner.behind();
  }

  /** Switches to the replacement store, which has already adopted the watcher. */
  moved(store: Store): void {
    this.#store = store;
  }

  requestProgress(): void {
    this.#progressRequested = true;
    this.progressIfSynced();
  }

  /**
   * Sends a requested progress notification once all earlier events have been delivered (etcd#15220). A watch
   * that starts after this member's revision has seen newer data elsewhere, so it waits: an older revision
   * would take it back in time (etcd#20221).
   */
  progressIfSynced(): void {
    if (!this.#progressRequested || !this.#watcher.synced || this.#closed) return;
    const { revision } = this.#store;
    if (revision + 1 < this.#startRevision) return;
    this.#progressRequested = false;
    this.#enqueue(() => this.#consumer.progress(revision));
  }

  cancel(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#undelivered.length = 0;
    this.#watcher.cancel();
    this.#owner.ended(this);
  }

  /** Ends the watch because the member is stopping. */
  close(reason: string): void {
    this.#watcher.cancel();
    this.#end({ reason });
  }

  #deliver(events: readonly StoreEvent[], revision: Revision): void {
    if (this.#closed) return;
    if (this.#events === noEvents) this.#enqueue(() => this.#flushEvents());
    let list = this.#events;
    for (let i = 0; i < events.length; i++) list = list.append(events[i]!);
    this.#events = list;
    this.#eventsRevision = revision;
  }

  #flushEvents(): void {
    const { items } = this.#events;
    this.#events = noEvents;
    noEvents.clearSuccessors();
    if (items.length > 0) this.#consumer.events(items, must(this.#eventsRevision));
  }

  #end(end: { readonly compactRevision?: Revision; readonly reason: string }): void {
    if (this.#closed) return;
    this.#enqueue(() => {
      this.#closed = true;
      this.#consumer.closed(end);
    });
    this.#owner.ended(this);
  }

  #enqueue(step: Step): void {
    assert(!this.#closed, 'closed watch must not deliver events');
    this.#undelivered.push(step);
    if (this.#delivering) return;
    this.#delivering = true;
    inMicrotask(() => {
      this.#delivering = false;
      for (const next of this.#undelivered.splice(0)) {
        if (this.#closed) return;
        next();
      }
    });
  }
}
