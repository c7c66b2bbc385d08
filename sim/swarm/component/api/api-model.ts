import { equalJson, mapOf } from '../../../../src/api/formats/json.ts';
import { formatTime } from '../../../../src/api/formats/time.ts';
import {
  alreadyExists,
  badRequest,
  conflict,
  invalid,
  namespaceTerminating,
  notFound,
  rejectedPatch,
  unknownResource,
} from '../../../../src/api/meta/errors.ts';
import {
  apiVersionOf,
  type Resource,
  type Strategy,
  type WriteContext,
} from '../../../../src/api/meta/resource.ts';
import { builtinResources, findResource } from '../../../../src/api/meta/resources.ts';
import { applyOperations } from '../../../../src/api/patch/json-patch.ts';
import { applyMergePatch } from '../../../../src/api/patch/merge-patch.ts';
import { strategicMerge } from '../../../../src/api/patch/strategic-merge-patch.ts';
import type { ApiObject, ObjectMeta } from '../../../../src/api/types/meta.ts';
import type { FieldError } from '../../../../src/api/validation/field-error.ts';
import { generateName } from '../../../../src/api/validation/names.ts';
import { decideDeletion, isReadyForRemoval } from '../../../../src/apiserver/registry/deletion.ts';
import { checkUid } from '../../../../src/apiserver/registry/object-version.ts';
import { preserveSystemMetadata } from '../../../../src/apiserver/registry/preparation.ts';
import type { DeleteOptions } from '../../../../src/apiserver/requests/delete-options.ts';
import { assert, must } from '../../../../src/base/assert.ts';
import type { PatchType, ResourceRef } from '../../../../src/client/api-client.ts';
import { keyOf, type ObjectKey } from '../../../../src/client/informer.ts';
import type { Selection } from '../../../../src/client/reflector.ts';
import { namespaces } from '../../../../src/client/resources.ts';
import type { RandomStream } from '../../../engine/core/random-streams.ts';
import { ObjectHistory, type Change } from './object-history.ts';

type AnyRef = ResourceRef<ApiObject>;

/** An object as a generator writes it. The model adds its kind and the rest of its metadata. */
export type Draft = ApiObject | { readonly metadata: Partial<ObjectMeta>; readonly [field: string]: unknown };

/**
 * A synchronous API in memory. It uses the API server's defaults, validation, patches and deletion rules, but has no
 * admission plugins, allocators or managedFields. Objects are frozen, and shared with all readers. Methods throw
 * ApiError.
 */
export class ApiModel {
  /** The resources that exist. */
  resources: readonly Resource[] = builtinResources;
  /** The resources that discovery lists. Defaults to all. Fewer make a run cheaper. */
  discovered: readonly AnyRef[] | undefined;
  /** Stands in for admission. It returns the object to store, or throws ApiError. */
  admit: (object: ApiObject, old: ApiObject | undefined) => ApiObject = (object) => object;
  /**
   * Responds to what is not stored, by `resource` for a creation, `resource/subresource`, a group for its lists,
   * or the prefix of a path. A handler receives the body, and the object's key or the path.
   */
  readonly handlers = new Map<string, (body: unknown, key: string) => unknown>();
  /** Called with each change, during the write. */
  readonly listeners = new Set<(change: Change) => void>();
  readonly wallMillis: () => number;
  readonly #histories = new Map<string, ObjectHistory>();
  readonly #names: RandomStream;
  #revision = 100;
  #uids = 0;

  constructor(wallMillis: () => number, names: RandomStream) {
    this.wallMillis = wallMillis;
    this.#names = names;
  }

  get revision(): number {
    return this.#revision;
  }

  /** Returns the resource with a plural name. */
  refOf(name: string): AnyRef {
    const found = this.resources.find(({ resource }) => resource === name);
    if (found === undefined) throw unknownResource();
    return found;
  }

  historyOf({ group, version, resource }: AnyRef): ObjectHistory {
    const name = group === '' ? resource : `${resource}.${group}`;
    const known = this.#histories.get(name);
    if (known !== undefined) return known;
    const served = findResource(this.resources, group, version, resource);
    if (served === undefined) throw unknownResource();
    const history = new ObjectHistory(served);
    this.#histories.set(name, history);
    return history;
  }

  find<T extends ApiObject>(ref: ResourceRef<T>, key: ObjectKey): T | undefined {
    return this.historyOf(ref).objects.get(key) as T | undefined;
  }

  get<T extends ApiObject>(ref: ResourceRef<T>, key: ObjectKey): T {
    const found = this.find(ref, key);
    if (found === undefined) throw notFound(ref, key.slice(key.indexOf('/') + 1));
    return found;
  }

  list<T extends ApiObject>(ref: ResourceRef<T>, selection?: Selection): T[] {
    return this.historyOf(ref).list(selection) as T[];
  }

  create<T extends ApiObject>(ref: ResourceRef<T>, draft: Draft): T {
    const { strategy } = this.historyOf(ref).resource;
    const { uid: _uid, creationTimestamp: _time, deletionTimestamp: _deletion, ...metadata } = draft.metadata;
    const given = this.#complete(ref, { ...draft, metadata });
    const { name, namespace = '' } = given.metadata;
    if (this.find(namespaces, namespace)?.metadata.deletionTimestamp !== undefined)
      throw namespaceTerminating(ref, name, namespace);
    const admitted = this.admit(strategy.applyDefaults(given), undefined);
    const object = strategy.prepareForCreate(admitted, { nowMillis: this.wallMillis() });
    this.#validate(ref, name, strategy.validate(object));
    if (this.find(ref, keyOf(object)) !== undefined) throw alreadyExists(ref, name);
    return this.#store(ref, object);
  }

  /** Updates the object, its `status`, or another subresource that has the object's kind. */
  update<T extends ApiObject>(ref: ResourceRef<T>, next: T, subresource = ''): T {
    const { strategy } = this.historyOf(ref).resource;
    const old = this.get(ref, keyOf(next));
    const { name } = old.metadata;
    this.checkPreconditions(ref, next.metadata, old);
    const metadata = preserveSystemMetadata(next.metadata, old.metadata);
    const given = this.admit(strategy.applyDefaults({ ...next, metadata }, old), old);
    const context = { nowMillis: this.wallMillis() };
    const { object, problems } = prepareUpdate(strategy, given, old, subresource, context);
    this.#validate(ref, name, problems);
    return equalJson(object, old) ? old : this.#store(ref, object, isReadyForRemoval(object));
  }

  checkPreconditions(ref: AnyRef, given: Partial<ObjectMeta>, old: ApiObject): void {
    checkUid(this.historyOf(ref).resource, given, old);
    if (given.resourceVersion && given.resourceVersion !== old.metadata.resourceVersion)
      throw conflict(ref, old.metadata.name);
  }

  patch<T extends ApiObject>(
    ref: ResourceRef<T>,
    key: ObjectKey,
    patch: unknown,
    subresource = '',
    type: PatchType = 'merge',
  ): T {
    assert(type !== 'apply', 'the API model has no server-side apply');
    const old = mapOf(this.get(ref, key));
    if (type === 'merge')
      return this.update(ref, applyMergePatch(old, mapOf(patch)) as unknown as T, subresource);
    if (type === 'json') {
      const result = applyOperations(old, patch as unknown[]);
      if (result === undefined) throw rejectedPatch();
      return this.update(ref, result.value as T, subresource);
    }
    const merged = strategicMerge(old, mapOf(patch), this.historyOf(ref).resource.schema);
    if (!merged.ok) throw badRequest(merged.error.message);
    return this.update(ref, merged.value as unknown as T, subresource);
  }

  delete(ref: AnyRef, key: ObjectKey, options: Partial<Omit<DeleteOptions, 'dryRun'>> = {}): void {
    const { resource } = this.historyOf(ref);
    const decision = decideDeletion(
      resource,
      this.get(ref, key),
      options as DeleteOptions,
      this.wallMillis(),
    );
    if (decision.type === 'keep') return;
    if (decision.type === 'write') this.#store(ref, decision.object);
    if (decision.type === 'delete' || isReadyForRemoval(decision.object)) this.remove(ref, key);
  }

  /** Stores an object with its status, without defaults, validation or preconditions. It is the cheapest write. */
  put<T extends ApiObject>(ref: ResourceRef<T>, draft: Draft): T {
    const { name = '', namespace = 'default' } = draft.metadata;
    const old = this.find(ref, ref.namespaced ? `${namespace}/${name}` : name);
    return this.#store(ref, this.#complete(ref, draft, old));
  }

  /** Removes an object if it exists, whatever its finalizers. */
  remove(ref: AnyRef, key: ObjectKey): void {
    const object = this.find(ref, key);
    if (object !== undefined) this.#store(ref, object, true);
  }

  #complete(ref: AnyRef, draft: Draft, old?: ApiObject): ApiObject {
    const { name, generateName: base = '', namespace = 'default', uid, creationTimestamp } = draft.metadata;
    const metadata = {
      ...draft.metadata,
      name: name || generateName(base, (bound) => this.#names.integer(bound)),
      ...(ref.namespaced && { namespace }),
      uid: old?.metadata.uid ?? uid ?? `uid-${++this.#uids}`,
      creationTimestamp:
        creationTimestamp ?? old?.metadata.creationTimestamp ?? formatTime(this.wallMillis()),
    };
    return { kind: ref.kind, apiVersion: apiVersionOf(ref), ...draft, metadata } as ApiObject;
  }

  #validate(ref: AnyRef, name: string, errors: readonly FieldError[]): void {
    if (errors.length > 0) throw invalid(ref, name, errors);
  }

  #store<T extends ApiObject>(ref: ResourceRef<T>, given: ApiObject, removes = false): T {
    const { objects, changes, listeners } = this.historyOf(ref);
    const revision = ++this.#revision;
    const object = freeze({ ...given, metadata: { ...given.metadata, resourceVersion: `${revision}` } });
    const key = keyOf(object);
    const after = removes ? undefined : object;
    const change = { resource: ref.resource, key, revision, before: objects.get(key), after, object };
    if (removes) objects.delete(key);
    else objects.set(key, object);
    changes.push(change);
    for (const listener of this.listeners) listener(change);
    for (const listener of listeners) listener(change);
    return object as T;
  }
}

/** An object as a write would store it, and its validation errors. */
export interface Prepared {
  readonly object: ApiObject;
  readonly problems: readonly FieldError[];
}

export function prepareUpdate(
  strategy: Strategy,
  given: ApiObject,
  old: ApiObject,
  subresource: string,
  context: WriteContext,
): Prepared {
  if (subresource === '') {
    const object = strategy.prepareForUpdate(given, old);
    return { object, problems: strategy.validateUpdate(object, old) };
  }
  if (subresource !== 'status') return must(strategy.updatePart?.(subresource, given, old, context));
  const object = must(strategy.prepareForStatusUpdate?.(given, old, context));
  return { object, problems: strategy.validateStatusUpdate?.(object, old) ?? [] };
}

/** Returns a frozen copy of plain data, without undefined fields. It reuses the parts that are frozen already. */
export function freeze<T>(value: T): T {
  if (typeof value !== 'object' || Object.isFrozen(value)) return value;
  if (Array.isArray(value)) return Object.freeze(value.map(freeze)) as T;
  const copy: Partial<T> = {};
  for (const key in value) if (value[key] !== undefined) copy[key] = freeze(value[key]);
  return Object.freeze(copy) as T;
}
