import type { FieldPin } from '../../api/meta/selector.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { ApiError } from '../../api/meta/status.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { compactBytes } from '../../base/bytes.ts';
import { assert } from '../../base/assert.ts';
import { KeyIndex } from '../../base/key-index.ts';
import { keysBelow } from '../../base/sorted-keys.ts';
import { defineLimit } from '../../base/limits.ts';
import { compareStrings } from '../../base/order.ts';
import { OrderedMap } from '../../base/ordered-map.ts';
import type { Event, Key, Revision, Watch } from '../../etcd/client/client.ts';
import { prefixEnd } from '../../etcd/client/client.ts';
import { EtcdError } from '../../etcd/errors.ts';
import type { Timer } from '../../platform/clock.ts';
import { runContained } from '../../platform/containment.ts';
import type { Platform } from '../../platform/platform.ts';
import { CacheEvent } from './cache-event.ts';
import { CacheListeners, type CacheListener } from './cache-listeners.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import { EventHistory, type HistoryBudget } from './event-history.ts';
import { Rounds } from './rounds.ts';
import type { ObjectStore, Page, PageRequest, Storage } from '../storage/storage.ts';

const listPageObjects = defineLimit('apiserver.cache-page-objects', 1_000, [2, 16]);
const retryMillis = 200;
/** Shorter than client timeouts, so that a list can still fall back to the store. */
const freshnessTimeoutMillis = 2_000;
const progressPollMillis = 100;

/** A consistent view: every object of the resource as of `revision`. */
export interface CacheSnapshot {
  readonly revision: number;
  /** Sorted by key. */
  readonly objects: readonly EncodedObject[];
}

interface Waiter {
  readonly revision: number;
  readonly done: PromiseWithResolvers<boolean>;
}

/**
 * The watch cache, like kube-apiserver's Cacher. It serves lists and watches from a resource's current
 * objects and recent changes, so the store has one watch per resource however many clients there are.
 *
 * The cache lags behind the store. Call `waitUntilFresh` for a consistent read.
 *
 * Invariants
 *   W1  `#objects` is the state of the store at `revision`. The history holds every change in
 *       (`oldestRevision`, `revision`] exactly once, in order.
 *   W2  A listener receives every change from its subscription until it is ended. A snapshot taken at
 *       subscription plus those changes equals the current state.
 *   W3  `revision` never decreases, except through a relist.
 */
export class WatchCache {
  /** What the current objects cost. */
  readonly usage = { storedBytes: 0, memoryBytes: 0 };
  /** Batches the writes to this resource's watchers. */
  readonly rounds: Rounds;
  readonly #platform: Platform;
  readonly #etcd: ObjectStore;
  readonly #storage: Storage;
  readonly #listeners: CacheListeners;
  readonly #abort = new AbortController();
  #objects = new OrderedMap<EncodedObject>();
  /** The pods of each node. It is built at its first use. */
  #nodeIndex: KeyIndex<EncodedObject> | undefined;
  readonly #history: EventHistory;
  #revision = 0;
  #ready = false;
  #watch: Watch | undefined;
  #waiters: readonly Waiter[] = [];

  constructor(platform: Platform, etcd: ObjectStore, storage: Storage, budget: HistoryBudget) {
    this.#history = new EventHistory(budget);
    this.rounds = new Rounds(platform.clock);
    this.#listeners = new CacheListeners(platform.containment);
    this.#platform = platform;
    this.#etcd = etcd;
    this.#storage = storage;
  }

  get ready(): boolean {
    return this.#ready;
  }

  /** The revision of the cached state, or 0 before the first list. */
  get revision(): number {
    return this.#revision;
  }

  /** The number of objects. */
  get size(): number {
    return this.#objects.size;
  }

  /** Returns the objects of one namespace, or all of them. Returns none until the cache is filled. */
  objectsIn(namespace?: string): readonly EncodedObject[] {
    return this.#ready ? this.snapshot(this.#storage.prefixOf(namespace)).objects : [];
  }

  get(key: Key): EncodedObject | undefined {
    return this.#objects.get(key);
  }

  /**
   * Returns up to `limit` objects under `prefix`, which is the key prefix of the resource or of a namespace.
   */
  snapshot(prefix: Key, limit = Infinity): CacheSnapshot {
    assert(this.#ready, 'cannot snapshot a cache that has not been filled');
    return { revision: this.#revision, objects: this.#scan(`${prefix}/`, prefixEnd(`${prefix}/`), limit) };
  }

  /**
   * Returns the objects that may have the pinned value, sorted by key, or undefined if only a scan
   * can find them. It covers what every kubelet selects: an object by its name, and the pods of a node.
   */
  lookUp(
    { kind, isCustom, namespaced }: Resource,
    namespace: string | undefined,
    pin: FieldPin,
  ): readonly EncodedObject[] | undefined {
    if (pin.field === 'metadata.name' && (!namespaced || namespace !== undefined)) {
      const named = this.get(this.#storage.keyOf(namespace, pin.value));
      return named === undefined ? [] : [named];
    }
    if (pin.field !== 'spec.nodeName' || kind !== 'Pod' || isCustom === true) return undefined;
    if (this.#nodeIndex === undefined) {
      const index = new KeyIndex<EncodedObject>(({ object }) => [pin.read(object)]);
      for (const pod of this.snapshot(this.#prefix).objects) index.update(pod.key, undefined, pod);
      this.#nodeIndex = index;
    }
    const prefix = this.#storage.prefixOf(namespace);
    return keysBelow(this.#nodeIndex.keysOf(pin.value), prefix).map((key) => this.get(key)!);
  }

  /**
   * Returns what `Storage.list` would, by undoing the changes after `revision` (KEP-4988). Returns undefined
   * if the history does not cover `revision`.
   */
  page(prefix: Key, { limit, revision, start = `${prefix}/` }: PageRequest): Page | undefined {
    const changes = this.#ready && revision <= this.#revision ? this.changesSince(revision) : undefined;
    if (changes === undefined) return undefined;
    const end = prefixEnd(`${prefix}/`);
    const before = new Map<Key, EncodedObject | undefined>();
    for (const { key, previous } of changes) {
      if (key >= start && key < end && !before.has(key)) before.set(key, previous);
    }
    const wanted = limit > 0 ? limit : Infinity;
    let objects = this.#scan(start, end, wanted + before.size);
    let count = this.#objects.count(start, end);
    if (before.size > 0) {
      const restored = [...before.values()].filter((object) => object !== undefined);
      count += restored.length - [...before.keys()].filter((key) => this.get(key) !== undefined).length;
      objects = [...objects.filter(({ key }) => !before.has(key)), ...restored]
        .toSorted((a, b) => compareStrings(a.key, b.key))
        .slice(0, wanted);
    }
    const remaining = count - objects.length;
    return { objects, revision, lastKey: objects.at(-1)?.key, more: remaining > 0, remaining };
  }

  /** Returns the number of objects under `prefix`. */
  count(prefix: Key): number {
    return this.#objects.count(`${prefix}/`, prefixEnd(`${prefix}/`));
  }

  /** Returns the changes after `revision`, or undefined if some have been evicted. */
  changesSince(revision: number): readonly CacheEvent[] | undefined {
    return this.#history.since(revision);
  }

  /** The oldest revision for which `changesSince` succeeds. */
  get oldestRevision(): number {
    return this.#history.evictedRevision;
  }

  /**
   * Subscribes `listener` to all later changes and returns a function that unsubscribes it. With a pin, it
   * receives only changes of objects that have the pinned value before or after.
   */
  subscribe(listener: CacheListener, pin?: FieldPin): () => void {
    return this.#listeners.add(listener, pin);
  }

  /** Requests a progress notification, so that the `revision` of an idle resource keeps advancing. */
  requestProgress(): void {
    this.#watch?.requestProgress();
  }

  /** Resolves true once the cache has reached `revision`, or false on timeout. */
  async waitUntilFresh(revision: number): Promise<boolean> {
    if (this.#ready && this.#revision >= revision) return true;
    if (this.#abort.signal.aborted) return false;
    const { clock } = this.#platform;
    const waiter: Waiter = { revision, done: Promise.withResolvers<boolean>() };
    this.#waiters = [...this.#waiters, waiter];
    const deadline = clock.setTimer(freshnessTimeoutMillis, () => waiter.done.resolve(false));
    let poll: Timer | undefined;
    // etcd ignores a progress request while a watch is catching up, so repeat it.
    const pollProgress = (): void => {
      this.requestProgress();
      poll = clock.setTimer(progressPollMillis, pollProgress);
    };
    pollProgress();
    const fresh = await waiter.done.promise;
    this.#waiters = this.#waiters.filter((one) => one !== waiter);
    deadline.cancel();
    poll?.cancel();
    return fresh;
  }

  /**
   * Calls `visit` with each object. An object that cannot be decoded, or for which `visit` throws, is
   * skipped.
   */
  visitAll(visit: (object: ApiObject) => void): void {
    for (const encoded of this.snapshot(this.#prefix).objects) {
      try {
        visit(encoded.object);
      } catch (error) {
        this.#platform.containment.contain('watch', error, { key: encoded.key });
      }
    }
  }

  /** Fills the cache and keeps it fresh until `stop`. After an unexpected exception it lists again. */
  run(): Promise<void> {
    const task = `watch-cache ${this.#prefix}`;
    return runContained(this.#platform, task, (signal) => this.#keepFresh(signal), this.#abort.signal);
  }

  async #keepFresh(signal: AbortSignal): Promise<void> {
    const { clock, logger, random } = this.#platform;
    while (!signal.aborted) {
      try {
        await this.#fill();
        this.#platform.lastingErrors?.clear('watch cache', this.#prefix);
        await this.#follow(signal);
      } catch (error) {
        // An ApiError here means that a conversion webhook failed.
        if (!(error instanceof EtcdError || error instanceof ApiError)) throw error;
        this.#platform.lastingErrors?.publish({
          component: 'watch cache',
          object: this.#prefix,
          cause: error.message,
        });
        logger.warn('watch cache failed to list, retrying', { prefix: this.#prefix, error: error.message });
      }
      await clock.sleep(retryMillis + random.integer(retryMillis), signal);
    }
    this.#platform.lastingErrors?.clear('watch cache', this.#prefix);
  }

  /** Stops watching the store and ends all listeners. */
  stop(): void {
    this.#abort.abort();
    this.#watch?.cancel();
    this.#watch = undefined;
    for (const { done } of this.#waiters) done.resolve(false);
    this.#listeners.end('stopped');
    this.#history.reset(this.#revision);
  }

  get #prefix(): Key {
    return this.#storage.prefixOf(undefined);
  }

  #scan(start: Key, end: Key, limit: number): readonly EncodedObject[] {
    const objects: EncodedObject[] = [];
    const leaves = this.#objects.scanLeaves(start, end);
    while (objects.length < limit && leaves.next()) {
      const { values, from, to } = leaves;
      for (let at = from; at < to && objects.length < limit; at++) objects.push(values[at]!);
    }
    return objects;
  }

  /** Lists all objects at one revision and replaces the cached state. */
  async #fill(): Promise<void> {
    const objects: EncodedObject[] = [];
    let page = await this.#storage.list(this.#prefix, { limit: listPageObjects.value });
    const { revision } = page;
    objects.push(...page.objects);
    while (page.more) {
      assert(page.lastKey !== undefined, 'a page that is not the last must have a last key');
      const start = `${page.lastKey}\0`;
      page = await this.#storage.list(this.#prefix, { limit: listPageObjects.value, revision, start });
      objects.push(...page.objects);
    }
    this.#objects = new OrderedMap();
    this.#nodeIndex = undefined;
    [this.usage.storedBytes, this.usage.memoryBytes] = [0, 0];
    for (const object of objects) {
      this.#objects.set(object.key, object);
      this.#count(object, 1);
    }
    this.#history.reset(revision);
    this.#ready = true;
    this.#listeners.end('expired');
    // The revision can decrease here if the store was restored from a backup (the exception in W3).
    this.#revision = revision;
    this.#wakeFresh();
  }

  /**
   * Watches from the cached revision and resumes after failures. Returns when that revision has been
   * compacted.
   */
  async #follow(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    while (!signal.aborted) {
      const end = await this.#watchOnce(signal);
      if (signal.aborted) return;
      logger.debug('watch cache lost its watch', { prefix: this.#prefix, reason: end.reason });
      if (end.compactRevision !== undefined) return;
      await clock.sleep(retryMillis, signal);
    }
  }

  async #watchOnce(
    signal: AbortSignal,
  ): Promise<{ readonly compactRevision?: Revision; readonly reason: string }> {
    const ended = Promise.withResolvers<{ readonly compactRevision?: Revision; readonly reason: string }>();
    const aborted = (): void => ended.resolve({ reason: 'stopped' });
    signal.addEventListener('abort', aborted, { once: true });
    const range = { key: `${this.#prefix}/`, rangeEnd: prefixEnd(`${this.#prefix}/`) };
    this.#watch = this.#etcd.watch(
      { ...range, startRevision: this.#revision + 1, progressNotify: true },
      {
        created: () => {},
        events: (events, revision) => {
          try {
            this.#apply(events, revision);
          } catch (error) {
            // The state may lack a change (W1), so no later change may be applied to it.
            this.#watch?.cancel();
            ended.reject(error);
          }
        },
        progress: (revision) => this.#advance(revision),
        closed: (end) => ended.resolve(end),
      },
    );
    try {
      return await ended.promise;
    } finally {
      signal.removeEventListener('abort', aborted);
      this.#watch?.cancel();
      this.#watch = undefined;
    }
  }

  #apply(events: readonly Event[], revision: number): void {
    for (const event of events) {
      assert(event.kv.modRevision > this.#revision, 'watch events must arrive once and in revision order');
      this.#applyOne(event);
    }
    this.#advance(revision);
  }

  #applyOne(event: Event): void {
    const { key, modRevision } = event.kv;
    const previous = this.#objects.get(key);
    let current: EncodedObject | undefined;
    if (event.type === 'put') {
      // Copy the value, so that it does not retain the whole frame that it arrived in.
      const value = compactBytes(event.kv.value);
      current = this.#storage.decode({ ...event.kv, value });
      this.#objects.set(key, current);
    } else if (previous !== undefined) {
      this.#objects.delete(key);
    }
    this.#count(current, 1);
    this.#count(previous, -1);
    // A key that was created and deleted in one transaction was never visible.
    if (current === undefined && previous === undefined) return;
    try {
      this.#nodeIndex?.update(key, previous, current);
    } catch {
      // The next lookup builds the index again, so that a pod that cannot be decoded fails only that request.
      this.#nodeIndex = undefined;
    }
    const change = new CacheEvent(modRevision, current, previous);
    previous?.supersede();
    this.#history.add(change);
    this.#listeners.notify(change);
  }

  #count(object: EncodedObject | undefined, sign: 1 | -1): void {
    if (object === undefined) return;
    const { storedBytes, memoryBytes } = object.usage;
    this.usage.storedBytes += sign * storedBytes;
    this.usage.memoryBytes += sign * memoryBytes;
  }

  #advance(revision: number): void {
    if (revision <= this.#revision) return;
    this.#revision = revision;
    this.#wakeFresh();
  }

  #wakeFresh(): void {
    if (this.#waiters.length === 0) return;
    const waiters = this.#waiters;
    this.#waiters = waiters.filter((waiter) => waiter.revision > this.#revision);
    for (const waiter of waiters) {
      if (waiter.revision <= this.#revision) waiter.done.resolve(true);
    }
  }
}
