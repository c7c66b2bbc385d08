import { defineLimit } from '../../base/limits.ts';
import {
  alreadyExists,
  beingDeleted,
  conflict,
  generateNameConflict,
  internal,
  notFound,
  timeoutTooLargeResourceVersion,
  tooManyRequests,
  unclassified,
  definitionTerminating,
} from '../../api/meta/errors.ts';
import { equalJson } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { withTimesOf } from '../../api/managed/entries.ts';
import { generateName } from '../../api/validation/names.ts';
import type { Resource } from '../../api/meta/resource.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiError } from '../../api/meta/status.ts';
import type { ApiObject, NewObject } from '../../api/types/meta.ts';
import type { Key } from '../../etcd/client/client.ts';
import type { Platform } from '../../platform/platform.ts';
import type { AdmissionChain } from '../admission/attributes.ts';
import type { DeleteOptions } from '../requests/delete-options.ts';
import { decideDeletion, isReadyForRemoval } from './deletion.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import { isTooLarge } from '../storage/etcd-failure.ts';
import type { ListOptions } from '../requests/list-options.ts';
import { CompanionWrites } from './companion-writes.ts';
import type { Kinds } from './conversions.ts';
import { Lister } from './lister.ts';
import type { ListResult } from './lister.ts';
import { findParent, type ParentRegistry } from './parents.ts';
import { Preparation } from './preparation.ts';
import type { SentObject, UpdateOptions } from './preparation.ts';
import type { RevisionReader } from '../storage/revision-reader.ts';
import type { Decision, Settled, Storage } from '../storage/storage.ts';
import type { Change, Claims, Parent } from '../storage/claims.ts';
import type { WatchCache } from '../watch/watch-cache.ts';
import type { WriteOptions } from '../requests/write-options.ts';
import type { RegistryHooks } from '../storage/claims.ts';
import { runAtOnce } from '../../platform/step-pacer.ts';

/** The number of generated names to try before returning a conflict. */
const generateNameAttemptsMax = defineLimit('apiserver.generated-name-attempts', 8, [1, 2]);
/** The number of attempts to claim unique values before returning an error. */
const claimAttemptsMax = defineLimit('apiserver.claim-attempts', 16, [4, 8]);
type Owners = NonNullable<UpdateOptions['owners']>;

const deleteCollectionPage = defineLimit('apiserver.delete-page-objects', 500, [1, 4]);

/**
 * Implements the API verbs for one resource on top of its storage and watch cache, like the Store of
 * Kubernetes' generic registry. Every write goes through a Registry, and it knows nothing about HTTP.
 *
 * Methods take and return decoded objects. They reject with ApiError for client errors and EtcdError for
 * store failures.
 */
export class Registry {
  readonly resource: Resource;
  readonly cache: WatchCache;
  readonly #platform: Platform;
  readonly #storage: Storage;
  readonly #revisions: RevisionReader;
  readonly #lister: Lister;
  readonly #preparation: Preparation;
  readonly #hooks: RegistryHooks;
  readonly #definitions: ParentRegistry | undefined;

  constructor(
    platform: Platform,
    resource: Resource,
    parts: {
      readonly storage: Storage;
      readonly cache: WatchCache;
      readonly revisions: RevisionReader;
      readonly admission: AdmissionChain;
      readonly kinds: Kinds;
      readonly hooks: RegistryHooks;
      /** Set for a custom resource. */
      readonly definitions: ParentRegistry | undefined;
    },
  ) {
    this.resource = resource;
    this.cache = parts.cache;
    this.#platform = platform;
    this.#storage = parts.storage;
    this.#revisions = parts.revisions;
    this.#lister = new Lister(resource, parts.storage, parts.cache);
    this.#preparation = new Preparation(platform, resource, parts.admission, parts.kinds);
    this.#hooks = parts.hooks;
    this.#definitions = parts.definitions;
  }

  /**
   * Reads an object. A `resourceVersion` of 0 allows a cached state, and N requires a state not older than N.
   */
  async get(namespace: string | undefined, name: string, resourceVersion?: number): Promise<ApiObject> {
    return (await this.read(namespace, name, resourceVersion)).object;
  }

  /** Reads from the cache synchronously. Also returns undefined until the cache is filled. */
  peek(namespace: string | undefined, name: string): ApiObject | undefined {
    return this.cached(namespace, name)?.object;
  }

  /** Like `peek`, but returns the encoded object. */
  cached(namespace: string | undefined, name: string): EncodedObject | undefined {
    return this.cache.get(this.#storage.keyOf(namespace, name));
  }

  /** Like `get`, but returns the encoded object. */
  async read(namespace: string | undefined, name: string, resourceVersion?: number): Promise<EncodedObject> {
    const key = this.#storage.keyOf(namespace, name);
    if (resourceVersion === 0 && this.cache.ready) {
      const cached = this.cache.get(key);
      if (cached === undefined) throw notFound(this.resource, name);
      return cached;
    }
    const { modRevision, revision } = await this.#revisions.read(key);
    if (resourceVersion !== undefined && resourceVersion > revision) {
      throw timeoutTooLargeResourceVersion(resourceVersion, revision);
    }
    if (modRevision === 0) throw notFound(this.resource, name);
    const cached = this.cache.get(key);
    if (cached?.revision === modRevision) return cached;
    // The cache is behind.
    const { object } = await this.#storage.get(key);
    if (object === undefined) throw notFound(this.resource, name);
    return object;
  }

  /**
   * Lists objects in key order, with Kubernetes' semantics for resourceVersion, resourceVersionMatch, limit
   * and continue.
   */
  list(options: ListOptions, runStep = runAtOnce): Promise<ListResult> {
    return this.#lister.list({ ...options, runStep });
  }

  async create(
    body: NewObject<ApiObject>,
    namespace: string | undefined,
    options: WriteOptions,
  ): Promise<EncodedObject> {
    const { generateName: base } = body.metadata;
    const generated = (body.metadata.name ?? '') === '' && base !== undefined && base !== '';
    const attempts = generated ? generateNameAttemptsMax.value : 1;
    for (let attempt = 0; attempt < attempts; attempt++) {
      const { random } = this.#platform;
      const name = generated
        ? generateName(base, (below) => random.integer(below))
        : (body.metadata.name ?? '');
      const result = await retryWithoutManagedFields(options, (owners) =>
        this.#createOnce(body, name, namespace, options, owners),
      );
      if (result.type === 'created') return result.object;
      if (!generated) throw this.#existsError(result.object.object);
    }
    throw generateNameConflict(this.resource, base ?? '');
  }

  /**
   * Replaces the object with the result of `next`, which runs again if another writer gets in first. A
   * resourceVersion or UID in the result must match the current one, or the update fails with a Conflict.
   *
   * With `mayCreate`, a missing object is created, and `next` then receives undefined.
   */
  async update(
    namespace: string | undefined,
    name: string,
    next: (current: ApiObject | undefined) => ApiObject | Promise<ApiObject>,
    options: UpdateOptions & { readonly mayCreate?: boolean },
  ): Promise<{ readonly object: EncodedObject; readonly created: boolean }> {
    const { scope = 'object', mayCreate = false } = options;
    let companions = new CompanionWrites();
    const decide = async (current: ApiObject | undefined, owners: Owners): Promise<Decision> => {
      companions.finish();
      companions = new CompanionWrites();
      const attemptOptions = { ...options, owners, companions };
      if (current === undefined) {
        if (!mayCreate) throw notFound(this.resource, name);
        if (this.#definitions !== undefined)
          companions.parents.push(await this.#findDefinition(this.#definitions, name));
        const object = await this.#preparation.create(await next(undefined), name, namespace, attemptOptions);
        return { type: 'write', ...(await this.#allocate(object, undefined, companions)) };
      }
      const prepared = await this.#preparation.update(await next(current), current, attemptOptions);
      const object = (await options.runStep(() => this.#isUnchanged(prepared, current, owners)))
        ? current
        : prepared;
      if (isReadyForRemoval(object)) {
        return { type: 'delete', object, claims: this.#hooks.release?.(current) ?? {} };
      }
      if (scope === 'object')
        return { type: 'write', ...(await this.#allocate(object, current, companions)) };
      return { type: 'write', object, claims: { change: companions.changes } };
    };
    try {
      const outcome = await retryWithoutManagedFields(options, (owners) =>
        this.#modify(namespace, name, (current) => decide(current, owners), options),
      );
      return { object: outcome.object, created: outcome.created };
    } finally {
      companions.finish();
    }
  }

  /** Prepares an update of `current` to `next` for another object's transaction. Rejects with ApiError. */
  async changeTo(next: ApiObject, current: ApiObject, options: UpdateOptions): Promise<Change> {
    const object = await this.#preparation.update(next, current, options);
    return this.#storage.changeTo(object, Number(current.metadata.resourceVersion));
  }

  /**
   * Runs admission on the body of a subresource request and returns the mutated object. Rejects with
   * ApiError.
   */
  admit(sent: SentObject, options: WriteOptions): Promise<ApiObject> {
    return this.#preparation.admit(sent, options);
  }

  /** `removed` is false while a grace period or a finalizer keeps the object. */
  async delete(
    namespace: string | undefined,
    name: string,
    deletion: DeleteOptions,
    options: WriteOptions,
  ): Promise<{ readonly object: EncodedObject; readonly removed: boolean }> {
    const decide = async (current: ApiObject | undefined): Promise<Decision> => {
      if (current === undefined) throw notFound(this.resource, name);
      await this.#preparation.admitDeletion(current, deletion, options);
      const nowMillis = this.#platform.clock.wallMillis();
      const decision = decideDeletion(this.resource, current, deletion, nowMillis);
      return decision.type === 'delete' ? this.#removalOf(current) : decision;
    };
    const { type, object } = await this.#modify(namespace, name, decide, options);
    const isGraceful = this.resource.strategy.gracefulDeletion !== undefined;
    if (!isGraceful || type !== 'written' || !isReadyForRemoval(object.object))
      return { object, removed: type === 'deleted' };
    return { object: options.dryRun ? object : await this.#removeMarked(object, options), removed: true };
  }

  /**
   * The second write of a deletion with a grace period of 0. If the server stops before it, the object stays
   * marked until the kubelet or the pod garbage collector deletes it again, as in Kubernetes.
   */
  async #removeMarked(marked: EncodedObject, options: WriteOptions): Promise<EncodedObject> {
    const { namespace, name, uid } = marked.object.metadata;
    const decide = (current: ApiObject | undefined): Decision => {
      if (current?.metadata.uid !== uid) throw notFound(this.resource, name);
      return this.#removalOf(current);
    };
    try {
      return (await this.#modify(namespace, name, decide, options, marked)).object;
    } catch (error) {
      // Another client saw the mark and removed the object first.
      if (isApiError(error, 'NotFound')) return marked;
      throw error;
    }
  }

  #removalOf(object: ApiObject): Decision {
    return { type: 'delete', object, claims: this.#hooks.release?.(object) ?? {} };
  }

  /**
   * Deletes the selected objects page by page, or only one page if there is a limit. Objects that disappear
   * meanwhile are ignored. Returns the objects as they were listed.
   */
  async deleteCollection(
    selection: ListOptions,
    deletion: DeleteOptions,
    options: WriteOptions,
  ): Promise<ListResult> {
    const listed: EncodedObject[] = [];
    let page: ListResult;
    let { continueToken } = selection;
    const limit = selection.limit > 0 ? selection.limit : deleteCollectionPage.value;
    do {
      page = await this.list({ ...selection, limit, continueToken }, options.runStep);
      for (const object of page.objects) {
        const { namespace, name } = object.outline.metadata;
        listed.push(object);
        try {
          await this.delete(namespace, name, deletion, options);
        } catch (error) {
          if (!isApiError(error, 'NotFound')) throw error;
        }
      }
      continueToken = page.continueToken;
    } while (continueToken !== undefined && selection.limit <= 0);
    return { ...page, objects: listed };
  }

  /** Returns the key prefix of all objects, or of those in one namespace. */
  keyPrefixOf(namespace: string | undefined): Key {
    return this.#storage.prefixOf(namespace);
  }

  /** Returns all cached objects in key order. The cache must be ready. */
  cachedObjects(): readonly ApiObject[] {
    return this.cache.snapshot(this.keyPrefixOf(undefined)).objects.map(({ object }) => object);
  }

  /** Waits until the cache is filled. Rejects with ApiError TooManyRequests on timeout. */
  async waitUntilReady(): Promise<void> {
    if (!(await this.cache.waitUntilFresh(0))) throw tooManyRequests('storage is (re)initializing', 1);
  }

  /** Waits until the cache has caught up with the store's current revision. */
  async waitUntilConsistent(): Promise<void> {
    const current = await this.#storage.currentRevision();
    if (!(await this.cache.waitUntilFresh(current))) {
      throw timeoutTooLargeResourceVersion(current, this.cache.revision);
    }
  }

  /**
   * Detects no-op updates that a byte comparison misses: those that change only a field manager's timestamp
   * or the key order of a custom resource.
   */
  #isUnchanged(object: ApiObject, current: ApiObject, owners: Owners): boolean {
    const [now, live] = [object as unknown as JsonMap, current as unknown as JsonMap];
    const timeless = withTimesOf(now, live);
    if (this.resource.isCustom === true) return equalJson(timeless, live);
    if (timeless === now) return false;
    // Most updates change a timestamp, so avoid encoding them twice.
    return owners === 'given'
      ? this.#storage.isSame(timeless as unknown as ApiObject, current)
      : equalJson(timeless, live);
  }

  async #modify(
    namespace: string | undefined,
    name: string,
    decide: (current: ApiObject | undefined) => Decision | Promise<Decision>,
    { dryRun, fence, runStep, user }: WriteOptions,
    justWritten?: EncodedObject,
  ): Promise<Settled> {
    const key = this.#storage.keyOf(namespace, name);
    for (let attempt = 0; attempt < claimAttemptsMax.value; attempt++) {
      const known = justWritten ?? this.cache.get(key);
      const outcome = await this.#storage.modify(key, decide, { dryRun, fence, known, runStep, user });
      if (outcome.type === 'contended') throw conflict(this.resource, name);
      if (outcome.type !== 'claimed') return outcome;
    }
    throw internal('failed to allocate: concurrent writes claimed every value that was tried');
  }

  async #createOnce(
    body: NewObject<ApiObject>,
    name: string,
    namespace: string | undefined,
    options: WriteOptions,
    owners: Owners,
  ): Promise<{ readonly type: 'created' | 'exists'; readonly object: EncodedObject }> {
    const { dryRun, fence, user } = options;
    for (let attempt = 0; attempt < claimAttemptsMax.value; attempt++) {
      const companions = new CompanionWrites();
      try {
        const attemptOptions = { ...options, owners, companions };
        if (this.#definitions !== undefined)
          companions.parents.push(await this.#findDefinition(this.#definitions, name));
        const prepared = await this.#preparation.create(body, name, namespace, attemptOptions);
        if (!dryRun && Number(body.metadata.resourceVersion ?? 0) > 0) {
          throw unclassified('resourceVersion should not be set on objects to be created');
        }
        const key = this.#storage.keyOf(prepared.metadata.namespace, prepared.metadata.name);
        const { object, claims } = await this.#allocate(prepared, undefined, companions);
        const result = await options.runStep(() =>
          this.#storage.create(key, object, { claims, dryRun, fence, user }),
        );
        if (result.type !== 'claimed') return result;
      } finally {
        companions.finish();
      }
    }
    throw internal('failed to allocate: concurrent writes claimed every value that was tried');
  }

  #findDefinition(definitions: ParentRegistry, objectName: string): Parent | Promise<Parent> {
    const { resource, group } = this.resource;
    return findParent(definitions, `${resource}.${group}`, () =>
      definitionTerminating(this.resource, objectName),
    );
  }

  async #allocate(
    object: ApiObject,
    old: ApiObject | undefined,
    { changes, parents }: CompanionWrites,
  ): Promise<{ readonly object: ApiObject; readonly claims: Claims }> {
    if (this.#hooks.allocate === undefined) return { object, claims: { change: changes, parents } };
    const allocated = await this.#hooks.allocate(object, old);
    const claims = { ...allocated.claims, change: changes, parents };
    if (allocated.object === object) return { object, claims };
    // Restore the canonical form, so that allocated fields are where a client would have put them.
    return { object: this.resource.strategy.applyDefaults(allocated.object), claims };
  }

  #existsError(existing: ApiObject): ApiError {
    const { name, deletionTimestamp } = existing.metadata;
    return deletionTimestamp === undefined
      ? alreadyExists(this.resource, name)
      : beingDeleted(this.resource, name);
  }
}

/** Runs a write, and retries it without managedFields if the object is too large for the store. */
async function retryWithoutManagedFields<T>(
  { owners = 'tracked' }: UpdateOptions,
  write: (owners: Owners) => Promise<T>,
): Promise<T> {
  try {
    return await write(owners);
  } catch (error) {
    if (owners !== 'tracked' || !isTooLarge(error)) throw error;
    return write('forgotten');
  }
}
