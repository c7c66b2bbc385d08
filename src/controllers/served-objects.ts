import { defineLimit } from '../base/limits.ts';
import { splitGroupVersion } from '../api/meta/resource.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { ApiClient } from '../client/api-client.ts';
import { discoverResources, type ServedRef } from '../client/discovery.ts';
import { keyOf, type Informer } from '../client/informer.ts';
import { createInformer, type Informers } from '../client/shared-informer.ts';
import type { Logger } from '../platform/logger.ts';
import type { Platform } from '../platform/platform.ts';
import type { ControllerTiming } from './timing.ts';
import { isRequestError } from './request-error.ts';

const discoveryMillisDefault = defineLimit('controllers.discovery-millis', 30_000, [3000, 15_000]);
/** The time from a new CustomResourceDefinition to the discovery of its resource. */
const definitionsMillis = 500;
/** Maximum wait for the first list of a resource, so that one failing resource cannot block the others. */
const syncMillisMax = 30_000;
/** Resources that are not cached. Events are numerous and short-lived, and never own anything. */
const ignored: ReadonlySet<string> = new Set(['events']);

/** A kind and its group, without a version, such as `Deployment.apps`. */
export type KindName = string;

/** Returns the KindName of an object or a resource. */
export function kindNameOf(
  of: Pick<ApiObject, 'kind' | 'apiVersion'> | Pick<ServedRef, 'kind' | 'group'>,
): KindName {
  return `${of.kind}.${'apiVersion' in of ? splitGroupVersion(of.apiVersion).group : of.group}`;
}

/** Returns the name that the CustomResourceDefinition of a resource has. */
function resourceNameOf({ resource, group }: ServedRef): string {
  return `${resource}.${group}`;
}

export interface ServedObjectHandler {
  /** Called for an added or updated object. `before` is undefined if it is new. */
  changed?(before: ApiObject | undefined, object: ApiObject): void;
  deleted?(object: ApiObject): void;
  /** Called for each object of a resource that is no longer served. The object's fate is unknown. */
  lost?(object: ApiObject): void;
}

/** The informer for one resource. */
interface Monitor {
  readonly ref: ServedRef;
  readonly informer: Informer<ApiObject>;
  readonly stop: AbortController;
}

/**
 * Caches the metadata of all objects of all listable and deletable resources, including custom ones
 * (kube-controller-manager's metadata informers). It runs only if a handler is registered.
 */
export class ServedObjects {
  readonly #client: ApiClient;
  readonly #platform: Platform;
  readonly #informers: Informers;
  readonly #timing: ControllerTiming;
  readonly #logger: Logger;
  readonly #handlers: ServedObjectHandler[] = [];
  readonly #monitors = new Map<KindName, Monitor>();
  /**
   * Resources by kind. It retains those that are no longer served, so that work in progress on them ends with
   * NotFound.
   */
  readonly #refs = new Map<KindName, ServedRef>();
  /** By `resource.group`, until when the discovery of a newly defined resource is awaited. */
  readonly #awaited = new Map<string, number>();

  /** Aborted to run discovery before its time. */
  #pause = new AbortController();

  constructor(client: ApiClient, platform: Platform, informers: Informers, timing: ControllerTiming) {
    this.#client = client;
    this.#platform = platform;
    this.#informers = informers;
    this.#timing = timing;
    this.#logger = platform.logger;
  }

  /** Registers a handler. Must be called before `run`. */
  addHandler(handler: ServedObjectHandler): void {
    this.#handlers.push(handler);
  }

  /** Returns the resources that are currently served. */
  refs(): readonly ServedRef[] {
    return [...this.#monitors.values()].map(({ ref }) => ref);
  }

  /** Returns the resource of a kind, even if it is no longer served. */
  refOf(kind: KindName): ServedRef | undefined {
    return this.#refs.get(kind);
  }

  /** Returns an object from the cache. */
  get(kind: KindName, namespace: string | undefined, name: string): ApiObject | undefined {
    const monitor = this.#monitors.get(kind);
    const key = monitor?.ref.namespaced === true ? `${namespace ?? ''}/${name}` : name;
    return monitor?.informer.lister.get(key);
  }

  /** Runs discovery periodically and after a new definition, and updates the informers, until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    if (this.#handlers.length === 0) return;
    signal.addEventListener('abort', () => this.#pause.abort());
    while (!signal.aborted) {
      const pause = (this.#pause = new AbortController());
      let pauseMillis = this.#timing.discoveryMillis ?? discoveryMillisDefault.value;
      try {
        const { served, stale } = await discoverResources(this.#client);
        // The objects of an unavailable API still exist, so their owners and quotas must not forget them.
        const unavailable = this.refs().filter(({ group, version }) => stale.includes(`${group}/${version}`));
        this.#syncMonitors([...unavailable, ...served]);
      } catch (error) {
        if (isRequestError(error)) this.#logger.debug('discovery failed, retrying', { error: error.message });
        else this.#platform.containment.contain('background-task', error, { task: 'discovery' });
        pauseMillis = this.#timing.informerBackoff.baseMillis;
      }
      await this.#platform.clock.sleep(pauseMillis, pause.signal);
      // Definitions are usually installed together.
      if (pause.signal.aborted) await this.#platform.clock.sleep(definitionsMillis, signal);
    }
    for (const { stop } of this.#monitors.values()) stop.abort();
  }

  /**
   * Waits until all informers have synced, because an unknown object could change a decision. The wait ends
   * `syncMillisMax` after the first has synced, so that an outage of the API does not use up that time.
   */
  async waitForSync(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    let deadline = Infinity;
    while (!signal.aborted && clock.monotonicMillis() < deadline) {
      const synced = [...this.#monitors.values()].filter(({ informer }) => informer.synced).length;
      if (synced > 0 && synced === this.#monitors.size) return;
      if (synced > 0) deadline = Math.min(deadline, clock.monotonicMillis() + syncMillisMax);
      await clock.sleep(this.#timing.informerBackoff.baseMillis, signal);
    }
  }

  /** Reports whether a served resource has never been listed. Its informer publishes the cause. */
  hasUnlistedResource(): boolean {
    return this.#monitors.values().some(({ informer }) => !informer.synced);
  }

  /** Reports whether a new definition's resource has not been discovered. Each counts for at most `syncMillisMax`. */
  awaitsDiscovery(): boolean {
    const nowMillis = this.#platform.clock.monotonicMillis();
    for (const [name, deadline] of this.#awaited) if (deadline <= nowMillis) this.#awaited.delete(name);
    for (const { ref } of this.#monitors.values()) this.#awaited.delete(resourceNameOf(ref));
    return this.#awaited.size > 0;
  }

  /** Runs discovery before its time. */
  discoverSoon(): void {
    this.#pause.abort();
  }

  #syncMonitors(served: readonly ServedRef[]): void {
    const requiredVerbs = ['list', 'watch', 'delete'];
    const desired = new Map(
      served
        .filter(
          ({ resource, verbs }) =>
            !ignored.has(resource) && requiredVerbs.every((verb) => verbs.includes(verb)),
        )
        .map((ref) => [kindNameOf(ref), ref]),
    );
    for (const [name, { informer, stop, ref }] of this.#monitors) {
      if (desired.get(name)?.version === ref.version) continue;
      stop.abort();
      this.#monitors.delete(name);
      this.#awaited.delete(resourceNameOf(ref));
      for (const object of informer.lister.list()) this.#notify(object, (handler) => handler.lost?.(object));
    }
    for (const [name, ref] of desired) if (!this.#monitors.has(name)) this.#startMonitor(name, ref);
  }

  #startMonitor(name: KindName, ref: ServedRef): void {
    const partial = { ...ref, isPartial: true };
    // Reuse a controller's full informer if there is one, instead of watching twice.
    const shared = this.#informers.find(ref);
    const backoff = this.#timing.informerBackoff;
    const informer = shared ?? createInformer<ApiObject>(this.#client, this.#platform, partial, { backoff });
    const stop = new AbortController();
    this.#monitors.set(name, { ref, informer, stop });
    this.#refs.set(name, ref);
    informer.addHandler({
      added: (object) => this.#notify(object, (handler) => handler.changed?.(undefined, object)),
      updated: (before, object) => this.#notify(object, (handler) => handler.changed?.(before, object)),
      deleted: (object) => this.#notify(object, (handler) => handler.deleted?.(object)),
    });
    if (ref.resource === 'customresourcedefinitions')
      informer.addHandler({
        added: ({ metadata }) => {
          this.#awaited.set(metadata.name, this.#platform.clock.monotonicMillis() + syncMillisMax);
          this.discoverSoon();
        },
        deleted: ({ metadata }) => void this.#awaited.delete(metadata.name),
      });
    if (shared === undefined) void informer.run(stop.signal);
  }

  #notify(object: ApiObject, callback: (handler: ServedObjectHandler) => void): void {
    for (const handler of this.#handlers) {
      try {
        callback(handler);
      } catch (error) {
        this.#platform.containment.contain('watch', error, { kind: object.kind, key: keyOf(object) });
      }
    }
  }
}
