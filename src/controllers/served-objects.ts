import { splitGroupVersion } from '../api/meta/resource.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { ApiClient } from '../client/api-client.ts';
import { discoverResources, type ServedRef } from '../client/discovery.ts';
import { keyOf, type Informer } from '../client/informer.ts';
import { createInformer, type Informers } from '../client/shared-informer.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import { isRefusal } from './reconcile-loop.ts';
import type { ControllerTiming } from './timing.ts';

/** How often it is looked which resources there are. */
const discoveryMillis = 30_000;
/** What cannot be listed for so long holds up nothing else any more. */
const syncMillisMax = 30_000;
/** They come and go by the thousands, and own nothing. */
const ignored: ReadonlySet<string> = new Set(['events']);

/** A kind in whichever version: `Deployment.apps`. */
export type KindName = string;

/** Of an object, or of a resource. */
export function kindNameOf(
  of: Pick<ApiObject, 'kind' | 'apiVersion'> | Pick<ServedRef, 'kind' | 'group'>,
): KindName {
  return `${of.kind}.${'apiVersion' in of ? splitGroupVersion(of.apiVersion).group : of.group}`;
}

export interface ServedObjectHandler {
  /** `before` undefined: it was not known. */
  changed?(before: ApiObject | undefined, object: ApiObject): void;
  gone?(object: ApiObject): void;
  /** Its resource is served no more: nobody can tell what becomes of it. */
  lost?(object: ApiObject): void;
}

/** One resource, and what is known of its objects. */
interface Monitor {
  readonly ref: ServedRef;
  readonly informer: Informer<ApiObject>;
  readonly stop: AbortController;
}

/**
 * The metadata of every object of every resource that can be listed and deleted, those that clients define included
 * (kube-controller-manager's metadata informers). Runs only when somebody has a handler.
 */
export class ServedObjects {
  readonly #client: ApiClient;
  readonly #platform: Platform;
  readonly #informers: Informers;
  readonly #timing: ControllerTiming;
  readonly #logger: Logger;
  readonly #handlers: ServedObjectHandler[] = [];
  readonly #monitors = new Map<KindName, Monitor>();
  /** Also of those that are served no more: what is under way with them ends with NotFound. */
  readonly #refs = new Map<KindName, ServedRef>();

  constructor(client: ApiClient, platform: Platform, informers: Informers, timing: ControllerTiming) {
    this.#client = client;
    this.#platform = platform;
    this.#informers = informers;
    this.#timing = timing;
    this.#logger = platform.logger;
  }

  /** Before `run`. */
  addHandler(handler: ServedObjectHandler): void {
    this.#handlers.push(handler);
  }

  /** What is served now. */
  refs(): readonly ServedRef[] {
    return [...this.#monitors.values()].map(({ ref }) => ref);
  }

  /** Where objects of a kind are, or were. */
  refOf(kind: KindName): ServedRef | undefined {
    return this.#refs.get(kind);
  }

  /** As the caches have it. */
  get(kind: KindName, namespace: string | undefined, name: string): ApiObject | undefined {
    const monitor = this.#monitors.get(kind);
    const key = monitor?.ref.namespaced === true ? `${namespace ?? ''}/${name}` : name;
    return monitor?.informer.lister.get(key);
  }

  /** Follows what is served until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#handlers.length === 0) return;
    while (!signal.aborted) {
      let pauseMillis = discoveryMillis;
      try {
        this.#follow((await discoverResources(this.#client)).served);
      } catch (error) {
        if (isRefusal(error))
          this.#logger.debug('resources not discovered, will try again', { error: error.message });
        else this.#platform.containment.contain('background-task', error, { task: 'discovery' });
        pauseMillis = this.#timing.informerBackoff.baseMillis;
      }
      await this.#platform.clock.sleep(pauseMillis, signal);
    }
    for (const { stop } of this.#monitors.values()) stop.abort();
  }

  /** Until all objects are known, or long enough: what is not known yet could be what matters. */
  async waitForSync(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    const deadline = clock.monotonicMillis() + syncMillisMax;
    const isSynced = (): boolean =>
      this.#monitors.size > 0 && [...this.#monitors.values()].every(({ informer }) => informer.synced);
    while (!signal.aborted && !isSynced() && clock.monotonicMillis() < deadline) {
      await clock.sleep(this.#timing.informerBackoff.baseMillis, signal);
    }
  }

  #follow(served: readonly ServedRef[]): void {
    const needed = ['list', 'watch', 'delete'];
    const wanted = new Map(
      served
        .filter(
          ({ resource, verbs }) => !ignored.has(resource) && needed.every((verb) => verbs.includes(verb)),
        )
        .map((ref) => [kindNameOf(ref), ref]),
    );
    for (const [name, { informer, stop, ref }] of this.#monitors) {
      if (wanted.get(name)?.version === ref.version) continue;
      stop.abort();
      this.#monitors.delete(name);
      for (const object of informer.lister.list()) this.#notify(object, (handler) => handler.lost?.(object));
    }
    for (const [name, ref] of wanted) if (!this.#monitors.has(name)) this.#monitor(name, ref);
  }

  #monitor(name: KindName, ref: ServedRef): void {
    const partial = { ...ref, isPartial: true };
    // What a controller watches whole is not watched twice.
    const shared = this.#informers.find(ref);
    const backoff = this.#timing.informerBackoff;
    const informer = shared ?? createInformer<ApiObject>(this.#client, this.#platform, partial, { backoff });
    const stop = new AbortController();
    this.#monitors.set(name, { ref, informer, stop });
    this.#refs.set(name, ref);
    informer.addHandler({
      added: (object) => this.#notify(object, (handler) => handler.changed?.(undefined, object)),
      updated: (before, object) => this.#notify(object, (handler) => handler.changed?.(before, object)),
      deleted: (object) => this.#notify(object, (handler) => handler.gone?.(object)),
    });
    if (shared === undefined) void informer.run(stop.signal);
  }

  #notify(object: ApiObject, what: (handler: ServedObjectHandler) => void): void {
    for (const handler of this.#handlers) {
      try {
        what(handler);
      } catch (error) {
        this.#platform.containment.contain('watch', error, { kind: object.kind, key: keyOf(object) });
      }
    }
  }
}
