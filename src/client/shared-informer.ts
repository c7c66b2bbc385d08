import { assert, unreachable } from '../base/assert.ts';
import { finish, type Sliced } from '../base/sliced.ts';
import type { ApiObject, WatchEvent } from '../api/types/meta.ts';
import type { Containment } from '../platform/containment.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import type { ApiClient, ResourceRef } from './api-client.ts';
import { reflectorBackoff } from './backoff.ts';
import type { BackoffOptions } from './backoff.ts';
import { keyOf } from './informer.ts';
import type { Indexer, Informer, Lister, ResourceEventHandler } from './informer.ts';
import { ObjectStore } from './object-store.ts';
import { Reflector } from './reflector.ts';
import type { Selection } from './reflector.ts';
import { runTogether } from './run-together.ts';

/** What an informer passes to `Platform.inspect`. */
export interface InspectedInformer {
  readonly type: 'informer';
  readonly ref: ResourceRef<ApiObject>;
  readonly selection: Selection;
  readonly lister: Lister<ApiObject>;
  revision(): number;
}

export interface InformerOptions extends Selection {
  /** The retry backoff. Defaults to client-go's 800 ms to 30 s. */
  readonly backoff?: BackoffOptions;
}

/**
 * Creates an unshared informer. Use `Informers` if several components in a process need the same resource.
 */
export function createInformer<T extends ApiObject>(
  client: ApiClient,
  platform: Platform,
  ref: ResourceRef<T>,
  options: InformerOptions = {},
): Informer<T> {
  return new SharedInformer(client, platform, ref, options);
}

/**
 * Lets `subset` receive its events from `all` instead of from a watch of its own. That watch ends once `all` runs and
 * has caught up with it, so the cache of `subset` neither pauses nor goes back. From then on, `all` must run for as long
 * as `subset` is used. Call it before `subset` runs. `selects` must match the selection of `subset`.
 */
export function shareWatch<T extends ApiObject>(
  all: Informer<T>,
  subset: Informer<T>,
  selects: (object: T) => boolean,
): void {
  assert(all instanceof SharedInformer && subset instanceof SharedInformer, 'a view has no watch to share');
  subset.follow(all, selects);
}

/**
 * Keeps a store in sync with a reflector and notifies handlers of the changes. An object that was recreated
 * under the same name is reported as deleted and then added, even if both events were missed.
 */
class SharedInformer<T extends ApiObject> implements Informer<T> {
  readonly #store = new ObjectStore<T>();
  readonly #handlers: ResourceEventHandler<T>[] = [];
  /** The reflector whose results the store holds. After `follow`, it can be that of another informer. */
  #reflector: Reflector<T>;
  readonly #ownWatch = new AbortController();
  /** Called whenever the store has reached the reflector's revision. */
  readonly #onProgress = new Set<() => void>();
  readonly #waiters = new Set<PromiseWithResolvers<boolean>>();
  readonly #containment: Containment;
  readonly #logger: Logger;
  readonly #resource: string;
  #running = false;
  #synced = false;
  #isReplacing = false;

  constructor(client: ApiClient, platform: Platform, ref: ResourceRef<T>, options: InformerOptions) {
    const { backoff, ...selection } = options;
    this.#containment = platform.containment;
    this.#logger = platform.logger;
    this.#resource = ref.resource;
    const sink = {
      replace: (objects: readonly T[]) => {
        this.#isReplacing = true;
        return this.#replace(objects);
      },
      apply: (event: WatchEvent<T>): void => {
        this.#apply(event);
        for (const listener of this.#onProgress) listener();
      },
    };
    this.#reflector = new Reflector(platform, client, ref, selection, sink, backoff ?? reflectorBackoff);
    platform.inspect?.<InspectedInformer>({
      type: 'informer',
      ref,
      selection,
      lister: this.#store,
      revision: () => this.#reflector.revision,
    });
  }

  get lister(): Indexer<T> {
    return this.#store;
  }

  get synced(): boolean {
    return this.#synced;
  }

  async waitForSync(signal?: AbortSignal): Promise<boolean> {
    if (this.#synced || signal?.aborted === true) return this.#synced;
    const waiter = Promise.withResolvers<boolean>();
    const onAbort = (): void => waiter.resolve(false);
    this.#waiters.add(waiter);
    signal?.addEventListener('abort', onAbort);
    try {
      return await waiter.promise;
    } finally {
      this.#waiters.delete(waiter);
      signal?.removeEventListener('abort', onAbort);
    }
  }

  addHandler(handler: ResourceEventHandler<T>): void {
    this.#handlers.push(handler);
    for (const object of this.#store.list()) this.#notify(object, () => handler.added?.(object));
  }

  async run(signal: AbortSignal): Promise<void> {
    assert(!this.#running, 'an informer can only be run once');
    this.#running = true;
    if (signal.aborted) return;
    const stopped = Promise.withResolvers<void>();
    const stop = (): void => {
      this.#ownWatch.abort();
      stopped.resolve();
    };
    signal.addEventListener('abort', stop, { once: true });
    await this.#reflector.run(this.#ownWatch.signal);
    if (!signal.aborted) await stopped.promise;
  }

  /** Implements `shareWatch`. */
  follow(all: SharedInformer<T>, selects: (object: T) => boolean): void {
    const update = (object: T): void => (selects(object) ? this.#set(object) : this.#delete(keyOf(object)));
    const switchIfCaughtUp = (): void => {
      if (!all.#synced || all.#isReplacing || this.#isReplacing) return;
      if (all.#reflector.revision < this.#reflector.revision) return;
      for (const informer of [all, this]) informer.#onProgress.delete(switchIfCaughtUp);
      this.#ownWatch.abort();
      this.#reflector = all.#reflector;
      this.#logger.info('switching to the watch of all objects', { resource: this.#resource });
      finish(this.#replace(all.#store.list().filter(selects)));
      all.#handlers.push({
        added: update,
        updated: (_before, after) => update(after),
        deleted: (object) => this.#delete(keyOf(object), object),
      });
    };
    for (const informer of [all, this]) informer.#onProgress.add(switchIfCaughtUp);
  }

  *#replace(objects: readonly T[]): Sliced<void> {
    const listed = new Set(objects.map(keyOf));
    for (const key of this.#store.keys().filter((each) => !listed.has(each))) {
      this.#delete(key);
      yield;
    }
    for (const object of objects) {
      this.#set(object);
      yield;
    }
    this.#synced = true;
    this.#isReplacing = false;
    for (const waiter of this.#waiters) waiter.resolve(true);
    for (const listener of this.#onProgress) listener();
  }

  #apply(event: WatchEvent<T>): void {
    switch (event.type) {
      case 'ADDED':
      case 'MODIFIED':
        return this.#set(event.object);
      case 'DELETED':
        return this.#delete(keyOf(event.object), event.object);
      case 'BOOKMARK':
        return;
      default:
        unreachable(event.type);
    }
  }

  #set(object: T): void {
    const key = keyOf(object);
    const before = this.#store.get(key);
    if (before !== undefined && before.metadata.uid !== object.metadata.uid) {
      this.#delete(key);
      return this.#set(object);
    }
    if (before?.metadata.resourceVersion === object.metadata.resourceVersion) return;
    this.#store.set(key, object);
    for (const handler of this.#handlers) {
      this.#notify(object, () =>
        before === undefined ? handler.added?.(object) : handler.updated?.(before, object),
      );
    }
  }

  /**
   * Removes an object. `last` is its final state from the server. If the deletion was missed, the cached
   * state is used instead.
   */
  #delete(key: string, last?: T): void {
    const before = this.#store.get(key);
    if (before === undefined) return;
    this.#store.delete(key);
    for (const handler of this.#handlers) this.#notify(before, () => handler.deleted?.(last ?? before));
  }

  /** A handler that throws affects neither the cache, nor other handlers, nor other objects. */
  #notify(object: T, call: () => void): void {
    try {
      call();
    } catch (error) {
      this.#containment.contain('watch', error, { resource: this.#resource, key: keyOf(object) });
    }
  }
}

/** Shares one informer per resource and selection within a process (client-go's SharedInformerFactory). */
export class Informers {
  readonly #client: ApiClient;
  readonly #platform: Platform;
  readonly #backoff: BackoffOptions;
  readonly #informers = new Map<string, Informer<ApiObject>>();

  constructor(client: ApiClient, platform: Platform, backoff: BackoffOptions = reflectorBackoff) {
    this.#client = client;
    this.#platform = platform;
    this.#backoff = backoff;
  }

  /** Returns the shared informer, creating it if needed. All informers must be requested before `run`. */
  get<T extends ApiObject>(ref: ResourceRef<T>, selection: Selection = {}): Informer<T> {
    const key = informerKey(ref, selection);
    const informer = this.#informers.getOrInsertComputed(key, () =>
      createInformer<ApiObject>(this.#client, this.#platform, ref, {
        ...selection,
        backoff: this.#backoff,
      }),
    );
    // The cast is safe because the key includes the resource, which determines T.
    return informer as Informer<T>;
  }

  /** Returns the unfiltered informer for a resource, if one has been requested. */
  find(ref: ResourceRef<ApiObject>): Informer<ApiObject> | undefined {
    return this.#informers.get(informerKey(ref, {}));
  }

  /** Runs all informers until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const informers = [...this.#informers.values()];
    await runTogether(
      informers.map((informer) => (each) => informer.run(each)),
      signal,
    );
  }

  /** Resolves true when all are synced, or false if the signal aborts first. */
  async waitForSync(signal?: AbortSignal): Promise<boolean> {
    for (const informer of this.#informers.values()) {
      if (!(await informer.waitForSync(signal))) return false;
    }
    return true;
  }
}

function informerKey(
  { group, version, resource }: ResourceRef<ApiObject>,
  { namespace, labelSelector, fieldSelector }: Selection,
): string {
  return JSON.stringify([group, version, resource, namespace, labelSelector, fieldSelector]);
}
