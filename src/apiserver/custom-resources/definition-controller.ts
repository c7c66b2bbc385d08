import { defineLimit } from '../../base/limits.ts';
import { resourceOf } from '../../api/custom/custom-resource.ts';
import { withCondition } from '../../api/meta/conditions.ts';
import type { Condition } from '../../api/meta/conditions.ts';
import { claimedNamesOf, cleanupFinalizer, statusOf } from '../../api/custom/definition-status.ts';
import { hasCondition } from '../../api/custom/definition.ts';
import { equalJson, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { customResourceDefinitions } from '../../api/kinds/customresourcedefinitions.ts';
import { notFound } from '../../api/meta/errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { isApiError } from '../../api/meta/status.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { must } from '../../base/assert.ts';
import { appended } from '../../base/lists.ts';
import { compareStrings } from '../../base/order.ts';
import { Semaphore } from '../../base/semaphore.ts';
import type { Platform } from '../../platform/platform.ts';
import { runSliced, StepPacer } from '../../platform/step-pacer.ts';
import type { StepRunner } from '../../platform/step-pacer.ts';
import { decodeAll } from '../serialization/list-run.ts';
import { ChangeSignal } from './change-signal.ts';
import { StatusDelay } from './status-delay.ts';
import type { DeleteOptions } from '../requests/delete-options.ts';
import type { ListOptions } from '../requests/list-options.ts';
import { Retries } from '../registry/retries.ts';
import type { Registries } from '../registry/registries.ts';
import type { Registry } from '../registry/registry.ts';
import { ownWrites } from '../requests/write-options.ts';

const retryMillis = 200;
/** Limits concurrency, because a Helm chart can install hundreds of definitions of up to a megabyte each. */
const statusWritesAtOnceMax = defineLimit('apiserver.crd-status-writes', 16, [1, 2]);
/** The interval for checking whether objects with finalizers are gone. */
const cleanupPollMillis = defineLimit('apiserver.crd-cleanup-millis', 500, [50, 1000]);

const everything: ListOptions = {
  matches: undefined,
  pin: undefined,
  namespace: undefined,
  limit: 0,
  continueToken: undefined,
  resourceVersion: undefined,
  resourceVersionMatch: undefined,
  sendInitialEvents: undefined,
  allowWatchBookmarks: false,
  timeoutSeconds: undefined,
};
const withoutConditions: DeleteOptions = {
  gracePeriodSeconds: undefined,
  uid: undefined,
  resourceVersion: undefined,
  propagationPolicy: undefined,
  dryRun: false,
};

const inProgress: Condition = {
  type: 'Terminating',
  status: 'True',
  reason: 'InstanceDeletionInProgress',
  message: 'CustomResource deletion is in progress',
};
const completed: Condition = {
  type: 'Terminating',
  status: 'False',
  reason: 'InstanceDeletionCompleted',
  message: 'removed all instances',
};

/** The resources served for a definition, and its latest revision with their spec and names. */
interface Served {
  readonly definition: JsonMap;
  readonly resources: readonly Resource[];
}

/**
 * Serves the resources that CustomResourceDefinitions define. Every API server runs this controller. They all
 * compute the same status, so it does not matter which one writes first.
 *
 * Invariants
 *   D1  A definition becomes Established only after this server serves its versions. They are served until it
 *       is gone.
 *   D2  A deleted definition is removed only after its last object.
 *   D3  A request for an established resource never gets 404 because this server lags. Clients such as the
 *       garbage collector would conclude that the object is gone.
 *   D4  A server that lags changes neither a later definition with the same name nor that definition's objects.
 */
export class DefinitionController {
  readonly statusDelay: StatusDelay;
  readonly #platform: Platform;
  readonly #registries: Registries;
  readonly #definitions: Registry;
  /** Keyed by the name of the definition. */
  readonly #served = new Map<string, Served>();
  readonly #cleanups = new Set<string>();
  readonly #statusWrites = new Semaphore(statusWritesAtOnceMax.value);
  readonly #announce: () => Promise<void>;
  readonly #changes: ChangeSignal;
  readonly #runStep: StepRunner;
  #isSynced = false;

  /** `announce` publishes the served group versions. It is called on every pass, so it must be idempotent. */
  constructor(platform: Platform, registries: Registries, announce: () => Promise<void>) {
    this.#platform = platform;
    this.#registries = registries;
    this.#definitions = registries.of(customResourceDefinitions);
    this.#announce = announce;
    this.#changes = new ChangeSignal(this.#definitions.cache);
    this.statusDelay = new StatusDelay(platform.clock);
    this.#runStep = new StepPacer(platform.clock).runnerOf('reconcile CustomResourceDefinitions');
  }

  /** Whether all definitions that existed at startup are served. */
  get isSynced(): boolean {
    return this.#isSynced;
  }

  /**
   * Resolves once this server serves every definition of `group` that is established in the store. Rejects with
   * ApiError or EtcdError if the server cannot catch up.
   */
  async catchUp(group: string): Promise<void> {
    await this.#definitions.waitUntilConsistent();
    await this.#serveEstablished((definition) => groupOf(definition) === group);
  }

  /**
   * Resolves once this server serves the definitions that were established when it started. Until then discovery
   * would omit them, and the namespace controller would leave their objects behind. Rejects with ApiError
   * TooManyRequests if they cannot be loaded in time.
   */
  async waitUntilLoaded(): Promise<void> {
    if (this.#isSynced) return;
    await this.#definitions.waitUntilReady();
    await this.#serveEstablished(() => true);
  }

  async #serveEstablished(isNeeded: (definition: JsonMap) => boolean): Promise<void> {
    await this.#decodeDefinitions();
    for (const object of this.#definitions.cachedObjects().toSorted(byAge)) {
      const definition = object as unknown as JsonMap;
      if (!isNeeded(definition) || !hasCondition(definition, 'Established')) continue;
      const { name } = object.metadata;
      const served = this.#served.get(name)?.definition;
      // `run` may already serve the names that it is about to accept.
      if (served === undefined || !hasSameSpec(served, definition)) this.#serve(name, definition);
    }
  }

  async run(signal: AbortSignal): Promise<void> {
    const changes = this.#changes;
    const { clock } = this.#platform;
    signal.addEventListener('abort', () => changes.stop(), { once: true });
    const retries = new Retries(this.#platform, retryMillis);
    while (!signal.aborted) {
      try {
        await this.#definitions.waitUntilReady();
        await this.#decodeDefinitions();
        if (signal.aborted) return;
        changes.begin();
        const writes = [...this.#reconcile(signal), this.#announce()];
        // A rejected write must not block the other writes or the server's readiness.
        await Promise.allSettled(writes);
        this.#isSynced = true;
        await Promise.all(writes);
        retries.succeeded();
        await changes.next();
      } catch (error) {
        const delayMillis = retries.failed('failed to reconcile CustomResourceDefinitions, retrying', error);
        // A change ends a longer wait, so that one failing definition does not delay the others.
        await clock.sleep(retryMillis, signal);
        if (delayMillis > retryMillis)
          await Promise.race([changes.next(), clock.sleep(delayMillis - retryMillis, signal)]);
      }
    }
  }

  /** Decodes the cached definitions in slices, so that the synchronous pass that follows is short. */
  async #decodeDefinitions(): Promise<void> {
    const { objects } = this.#definitions.cache.snapshot(this.#definitions.keyPrefixOf(undefined));
    await runSliced(this.#runStep, decodeAll(objects));
  }

  /** Serves the current definitions and starts the status writes that are needed. */
  #reconcile(signal: AbortSignal): readonly Promise<void>[] {
    const all = this.#definitions.cachedObjects().toSorted(byAge);
    const names = new Set(all.map(({ metadata }) => metadata.name));
    for (const [name, served] of this.#served) {
      if (names.has(name)) continue;
      this.#withdraw(served);
      this.#served.delete(name);
    }
    const writes: Promise<void>[] = [];
    // The names accepted for one definition affect the conflict checks of later ones.
    const current = all.map((object) => object as unknown as JsonMap);
    const rivals = rivalsOf(current);
    for (const [index, object] of all.entries()) {
      try {
        const definition = current[index]!;
        const others = rivals[index]!.map((other) => current[other]!);
        const status = statusOf(definition, others, this.#now());
        current[index] = { ...definition, status };
        if (hasCondition(current[index], 'Established')) this.#serve(object.metadata.name, current[index]);
        if (!equalJson(status, definition['status']) && this.#isStatusDue(object))
          writes.push(this.#writeStatus(object, () => status));
      } catch (error) {
        this.#platform.containment.contain('reconcile', error, { definition: object.metadata.name });
      }
      // Also after an exception, so that the definition that caused it can be deleted.
      if (isTerminating(object)) this.#cleanUp(object, signal);
    }
    return writes;
  }

  #isStatusDue({ metadata }: ApiObject): boolean {
    const stored = must(this.#definitions.cached(undefined, metadata.name));
    return !this.#isSynced || this.statusDelay.isDue(stored, () => this.#changes.wake());
  }

  /** Serves the versions of a definition, replacing the registries if it has changed. */
  #serve(name: string, definition: JsonMap): void {
    const before = this.#served.get(name);
    const isSame =
      before !== undefined &&
      hasSameSpec(before.definition, definition) &&
      equalJson(namesOf(before.definition), namesOf(definition));
    if (isSame) {
      // The next pass then compares the spec by identity.
      this.#served.set(name, { ...before, definition });
      return;
    }
    if (before !== undefined) this.#withdraw(before);
    this.#served.delete(name);
    const resources = versionsOf(definition)
      .filter((version) => version['served'] === true)
      .map((version) => resourceOf(definition, textOf(version['name'])))
      .filter((resource) => !this.#isTaken(resource));
    for (const resource of resources) this.#registries.add(resource);
    this.#served.set(name, { definition, resources });
  }

  /** Kubernetes accepts a definition that shadows a built-in resource, but keeps serving the built-in one. */
  #isTaken({ group, version, resource, storagePrefix }: Resource): boolean {
    return (
      this.#registries.find(group, version, resource) !== undefined ||
      this.#registries.resources.some((one) => one.storagePrefix === storagePrefix)
    );
  }

  #withdraw({ resources }: Served): void {
    for (const resource of resources) this.#registries.remove(resource);
  }

  async #writeStatus(object: ApiObject, next: (status: JsonMap) => JsonMap): Promise<void> {
    const change = (current: ApiObject | undefined): ApiObject => {
      const definition = requireSame(object, current) as unknown as JsonMap;
      return { ...definition, status: next(mapOf(definition['status'])) } as unknown as ApiObject;
    };
    const options = { ...ownWrites, scope: 'status', subresource: 'status', runStep: this.#runStep } as const;
    await this.#statusWrites.run(() =>
      this.#definitions.update(undefined, object.metadata.name, change, options),
    );
  }

  /**
   * Deletes all objects of a terminating definition, waits until they are gone, and removes its finalizer.
   */
  #cleanUp(object: ApiObject, signal: AbortSignal): void {
    const { uid, name } = object.metadata;
    if (this.#cleanups.has(uid)) return;
    this.#cleanups.add(uid);
    void this.#deleteObjects(object, signal).finally(() => {
      this.#cleanups.delete(uid);
      this.#platform.logger.debug('finished cleanup of CustomResourceDefinition', { name });
    });
  }

  async #deleteObjects(definition: ApiObject, signal: AbortSignal): Promise<void> {
    const { name, uid } = definition.metadata;
    // Compare UIDs, because a client may remove the finalizer and create a new definition with the same name.
    const exists = (): boolean =>
      this.#definitions.cachedObjects().some(({ metadata }) => metadata.uid === uid);
    const setCondition = (condition: Condition): Promise<void> =>
      this.#writeStatus(definition, (status) => withCondition(status, condition, this.#now()));
    let isReported = false;
    const retries = new Retries(this.#platform, retryMillis);
    while (!signal.aborted && exists()) {
      try {
        if (await this.#deleteRemaining(name, exists)) {
          if (!isReported && exists()) await setCondition(inProgress);
          isReported = true;
          await this.#platform.clock.sleep(cleanupPollMillis.value, signal);
          continue;
        }
        await setCondition(completed);
        await this.#removeFinalizer(definition);
        return;
      } catch (error) {
        if (isApiError(error, 'NotFound')) return;
        const delayMillis = retries.failed(`failed to remove the definition ${name}, retrying`, error);
        await this.#platform.clock.sleep(delayMillis, signal);
      }
    }
  }

  /** Deletes the definition's objects. Returns true if some remain because of finalizers. */
  async #deleteRemaining(name: string, exists: () => boolean): Promise<boolean> {
    const served = this.#served.get(name);
    if (served === undefined) return false;
    const { definition, resources } = served;
    // Use the storage version, even if it is not served, because it needs no conversion webhook.
    const stored = versionsOf(definition).find((version) => version['storage'] === true);
    const resource = resourceOf(definition, textOf(stored?.['name']));
    if (resources.length === 0 && this.#isTaken(resource)) return false;
    const registry = this.#registries.unserved(resource);
    const { objects } = await registry.list(everything);
    // The objects belong to this definition only if it still exists after they were listed (D4).
    await this.#definitions.waitUntilConsistent();
    if (!exists()) return false;
    // Skip admission, as Kubernetes does, because an operator's webhook is often removed before its
    // definitions.
    const options = { ...ownWrites, isAdmitted: true } as const;
    for (const {
      object: { metadata },
    } of objects) {
      try {
        await registry.delete(
          metadata.namespace,
          metadata.name,
          { ...withoutConditions, uid: metadata.uid },
          options,
        );
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    }
    return objects.length > 0 && (await registry.list(everything)).objects.length > 0;
  }

  async #removeFinalizer(definition: ApiObject): Promise<void> {
    const change = (current: ApiObject | undefined): ApiObject => {
      const { metadata, ...rest } = requireSame(definition, current);
      const finalizers = (metadata.finalizers ?? []).filter((one) => one !== cleanupFinalizer);
      return { ...rest, metadata: { ...metadata, finalizers } };
    };
    await this.#definitions.update(undefined, definition.metadata.name, change, {
      ...ownWrites,
      scope: 'raw',
      runStep: this.#runStep,
    });
  }

  #now(): string {
    return formatTime(this.#platform.clock.wallMillis());
  }
}

/** Returns, for each definition, the indexes of the others that claim one of its names. */
function rivalsOf(definitions: readonly JsonMap[]): readonly (readonly number[])[] {
  const claims = definitions.map(claimedNamesOf);
  const claimants = new Map<string, number[]>();
  for (const [index, names] of claims.entries())
    for (const name of names) claimants.set(name, appended(claimants.get(name), index));
  return claims.map((names, index) =>
    [...new Set(names.flatMap((name) => claimants.get(name)!))].filter((other) => other !== index),
  );
}

/** Returns `current`. Throws NotFound if it is a later definition with the same name (D4). */
function requireSame({ metadata }: ApiObject, current: ApiObject | undefined): ApiObject {
  if (current?.metadata.uid !== metadata.uid) throw notFound(customResourceDefinitions, metadata.name);
  return current;
}

function versionsOf(definition: JsonMap): readonly JsonMap[] {
  return listOf(mapOf(definition['spec'])['versions']).map(mapOf);
}

function hasSameSpec(a: JsonMap, b: JsonMap): boolean {
  return uidOf(a) === uidOf(b) && equalJson(a['spec'], b['spec']);
}

function uidOf(definition: JsonMap): unknown {
  return mapOf(definition['metadata'])['uid'];
}

function groupOf(definition: JsonMap): unknown {
  return mapOf(definition['spec'])['group'];
}

function namesOf(definition: JsonMap): unknown {
  return mapOf(definition['status'])['acceptedNames'];
}

function isTerminating({ metadata }: ApiObject): boolean {
  return metadata.deletionTimestamp !== undefined && metadata.finalizers?.includes(cleanupFinalizer) === true;
}

function byAge({ metadata: a }: ApiObject, { metadata: b }: ApiObject): number {
  return compareStrings(a.creationTimestamp, b.creationTimestamp) || compareStrings(a.name, b.name);
}
