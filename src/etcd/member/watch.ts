import { inMicrotask } from '../../base/microtask.ts';
import { assert } from '../../base/assert.ts';
import { SharedList } from '../../base/shared-list.ts';
import type { Store } from '../../mvcc/store.ts';
import type { StoreEvent } from '../../mvcc/store-event.ts';
import type { Revision } from '../../mvcc/types.ts';
import type { Watcher } from '../../mvcc/watcher.ts';
import type { Watch, WatchEvents, WatchRequest } from '../client/client.ts';

type Step = () => void;

type Deliveries = SharedList<readonly StoreEvent[]>;

/**
 * The empty list from which each batch starts, so that watches that receive the same events share one array.
 */
const noDeliveries: Deliveries = new SharedList();

/** The events of the lists that have been flushed, for the other watches that share a list. */
const joined = new WeakMap<Deliveries, readonly StoreEvent[]>();

function eventsOf(deliveries: Deliveries): readonly StoreEvent[] {
  if (deliveries.length === 1) return deliveries.last;
  let events = joined.get(deliveries);
  if (events === undefined) {
    const all: StoreEvent[] = [];
    for (const delivery of deliveries.items) for (const event of delivery) all.push(event);
    joined.set(deliveries, (events = all));
  }
  return events;
}

export interface MemberWatchOwner {
  readonly ended: (watch: MemberWatch) => void;
  /** Called when a watch starts a batch of events, each of which becomes a response. */
  readonly startedBatch: () => void;
  /** Called when the watch has resumed and must catch up (Store.syncWatchers). */
  readonly behind: () => void;
  /** Called when a progress notification has to wait, and whenever that watch resumes. */
  readonly awaitsProgress: (watch: MemberWatch) => void;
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
  /** The undelivered batch to which further revisions are added. */
  #batch: { deliveries: Deliveries } | undefined;
  /** Counts the calls of `rewind`, which invalidate the events and progress notifications in the queue. */
  #rewinds = 0;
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
    const { parts } = consumer;
    this.#enqueue(() => consumer.created(created));
    this.#watcher = store.watch(request, {
      events: (events) => this.#deliver(events),
      parts: parts && {
        add: (events) => this.#enqueuePart(() => parts.add(events)),
        discard: () => this.#enqueuePart(() => parts.discard()),
      },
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

  /**
   * Pauses the watch, and rejects the events that the consumer is being given, which start at `revision`. It
   * receives them again after `resume`.
   */
  rewind(revision: number): void {
    this.#rewinds++;
    this.#batch = undefined;
    this.#paused = true;
    this.#watcher.pause(revision);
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
    if (this.#progressRequested) this.#owner.awaitsProgress(this);
  }

  /** Switches to the replacement store, which has already adopted the watcher. */
  moved(store: Store): void {
    this.#store = store;
  }

  requestProgress(): void {
    this.#progressRequested = true;
    this.progressIfSynced();
    if (this.#progressRequested && !this.#closed) this.#owner.awaitsProgress(this);
  }

  /**
   * The store revision that a requested progress notification waits for. It is Infinity if the watch must
   * first catch up, and undefined if none is requested.
   */
  get progressRevision(): number | undefined {
    if (!this.#progressRequested) return undefined;
    return this.#watcher.synced ? this.#startRevision - 1 : Infinity;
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
    // Later events must follow the notification, so they cannot join the batch that precedes it.
    this.#batch = undefined;
    const rewinds = this.#rewinds;
    this.#enqueue(() => {
      if (rewinds === this.#rewinds) this.#consumer.progress(revision);
      else this.requestProgress();
    });
  }

  /** Delivers everything that is queued now. It must not be called while the store applies an entry. */
  flush(): void {
    for (const next of this.#undelivered.splice(0)) {
      if (this.#closed) return;
      next();
    }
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

  #deliver(events: readonly StoreEvent[]): void {
    if (this.#closed) return;
    if (this.#batch !== undefined) {
      this.#batch.deliveries = this.#batch.deliveries.append(events);
      return;
    }
    const batch = { deliveries: noDeliveries.append(events) };
    const rewinds = this.#rewinds;
    this.#batch = batch;
    this.#owner.startedBatch();
    this.#enqueue(() => {
      noDeliveries.clearSuccessors();
      if (this.#batch === batch) this.#batch = undefined;
      if (rewinds !== this.#rewinds) return;
      const all = eventsOf(batch.deliveries);
      this.#consumer.events(all, all[all.length - 1]!.modRevision as Revision);
    });
  }

  #enqueuePart(step: Step): void {
    if (this.#closed) return;
    const rewinds = this.#rewinds;
    this.#batch = undefined;
    this.#enqueue(() => {
      if (rewinds === this.#rewinds) step();
    });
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
      this.flush();
    });
  }
}
