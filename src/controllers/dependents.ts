import { conflict } from '../api/meta/errors.ts';
import { isApiError } from '../api/meta/status.ts';
import { matchesLabelSelector } from '../api/meta/selector.ts';
import type { ApiObject, LabelSelector, OwnerReference } from '../api/types/meta.ts';
import type { ResourceClient, ResourceRef } from '../client/api-client.ts';
import { keyOf, type Indexer, type ObjectKey } from '../client/informer.ts';
import type { WorkQueue } from '../client/work-queue.ts';
import type { ControllerContext } from './controller.ts';
import { Expectations } from './expectations.ts';
import { claimsOf, controllerOf, controllerReference, ownersPatch } from './ownership.ts';
import { forEachParallel } from './reconcile-loop.ts';
import { enqueueFrom } from './triggers.ts';

export interface Relation<O extends ApiObject, D extends ApiObject> {
  readonly owners: ResourceRef<O>;
  readonly dependents: ResourceRef<D>;
  /** Returns the selector for an owner's dependents. Undefined selects nothing. */
  readonly selectorOf: (owner: O) => LabelSelector | undefined;
}

/**
 * Tracks the dependents of one kind of owner, such as the pods of ReplicaSets. It enqueues an owner when the
 * owner or one of its dependents changes, adopts matching orphans and releases dependents that no longer
 * match.
 */
export class Dependents<O extends ApiObject, D extends ApiObject> {
  /**
   * Creations and deletions not yet observed (M2 in controller-manager.ts). They are kept by the owner's uid, so
   * that a successor with the same name does not wait for them.
   */
  readonly expectations: Expectations;
  readonly owners: Indexer<O>;
  readonly #relation: Relation<O, D>;
  readonly #queue: WorkQueue;
  readonly #ownerClient: ResourceClient<O>;
  readonly #client: ResourceClient<D>;
  /** Dependents by their controller's uid. Orphans are grouped under `/NAMESPACE`. */
  readonly #groups = new Map<string, Map<ObjectKey, D>>();
  /** The group of each dependent. */
  readonly #groupOf = new Map<ObjectKey, string>();

  constructor(
    { platform, client, informers }: ControllerContext,
    queue: WorkQueue,
    relation: Relation<O, D>,
  ) {
    this.#relation = relation;
    this.#queue = queue;
    this.#ownerClient = client.resource(relation.owners);
    this.#client = client.resource(relation.dependents);
    this.expectations = new Expectations(platform.clock);
    const owners = informers.get(relation.owners);
    owners.addHandler({ deleted: (owner) => this.expectations.forget(owner.metadata.uid) });
    this.owners = enqueueFrom(owners, queue);
    informers.get(relation.dependents).addHandler({
      added: (object) => {
        this.#addToGroup(object);
        this.#onAdd(object);
      },
      updated: (before, after) => {
        this.#addToGroup(after);
        this.#onUpdate(before, after);
      },
      deleted: (object) => {
        this.#removeFromGroup(keyOf(object));
        this.#onDelete(object);
      },
    });
  }

  /**
   * Reports whether the cache reflects all actions for the owner. If not, the key is requeued when it does or
   * when the expectations expire, because an object created and deleted during a watch gap is never observed.
   */
  expectationsSatisfied(key: ObjectKey): boolean {
    const uid = this.owners.get(key)?.metadata.uid;
    if (uid === undefined) return false;
    if (this.expectations.satisfied(uid)) return true;
    this.#queue.addAfter(key, this.expectations.remainingMillis(uid));
    return false;
  }

  /** Returns all objects that the owner controls, including those that are terminating or no longer match. */
  controlledBy(owner: O): readonly D[] {
    const { uid, namespace } = owner.metadata;
    // Check the namespace, because any object can name any uid as its owner.
    return [...(this.#groups.get(uid)?.values() ?? [])].filter(
      ({ metadata }) => metadata.namespace === namespace,
    );
  }

  /**
   * Adopts and releases objects that pass `filter`, and returns those that the owner then controls. Of those that
   * it already controls, only `controlled` are considered.
   */
  async claim(
    owner: O,
    filter: (object: D) => boolean = () => true,
    controlled = this.controlledBy(owner),
  ): Promise<readonly D[]> {
    const orphans = this.#groups.get(`/${owner.metadata.namespace ?? ''}`)?.values() ?? [];
    const candidates = [...controlled, ...orphans].filter(filter);
    const claims = claimsOf(owner, this.#relation.selectorOf(owner), candidates);
    await forEachParallel(claims.release, (object) => this.#release(owner, object));
    return [...claims.owned, ...(await this.#adopt(owner, claims.adopt))];
  }

  /**
   * Adopts orphans after confirming with the server that the owner still exists (M3 in
   * controller-manager.ts). Otherwise it ends the reconcile, which would create replacements for the orphans.
   */
  async #adopt(owner: O, orphans: readonly D[]): Promise<readonly D[]> {
    if (orphans.length === 0) return [];
    const { name, namespace = '', uid } = owner.metadata;
    const fresh = await this.#ownerClient.get(name, namespace);
    if (fresh.metadata.uid !== uid || fresh.metadata.deletionTimestamp !== undefined)
      throw conflict(this.#relation.owners, name, 'it has been deleted, so it cannot adopt');
    const adopted: D[] = [];
    await forEachParallel(orphans, async (object) => {
      const others = (object.metadata.ownerReferences ?? []).filter((one) => one.uid !== uid);
      const owners = [...others, controllerReference(owner)];
      const patched = await this.#patchOwners(object, owners);
      if (patched !== undefined) adopted.push(patched);
    });
    return adopted;
  }

  async #release(owner: O, object: D): Promise<void> {
    const owners = (object.metadata.ownerReferences ?? []).filter(({ uid }) => uid !== owner.metadata.uid);
    await this.#patchOwners(object, owners);
  }

  /** Returns the patched object, or undefined if it no longer exists. */
  async #patchOwners(object: D, owners: readonly OwnerReference[]): Promise<D | undefined> {
    const { name, namespace = '' } = object.metadata;
    try {
      return await this.#client.patch(name, ownersPatch(object, owners), { type: 'merge', namespace });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      return undefined;
    }
  }

  #onAdd(object: D): void {
    // After a restart, an object may already be terminating when it is first observed.
    if (object.metadata.deletionTimestamp !== undefined) return this.#onDelete(object);
    const owner = this.#ownerOf(object);
    if (owner !== undefined) {
      this.expectations.creationObserved(controllerOf(object)!.uid);
      this.#queue.add(owner);
    } else if (controllerOf(object) === undefined) {
      this.#enqueueMatchingOwners(object);
    }
  }

  #onUpdate(before: D, after: D): void {
    const owner = this.#ownerOf(after);
    // The previous owner may expect a deletion, which no later event would attribute to it.
    const previous = this.#ownerOf(before);
    if (previous !== undefined && previous !== owner) this.#onDelete(before);
    const isTerminating = after.metadata.deletionTimestamp !== undefined;
    if (isTerminating && before.metadata.deletionTimestamp === undefined) return this.#onDelete(after);
    if (owner !== undefined) this.#queue.add(owner);
    else if (controllerOf(after) === undefined) this.#enqueueMatchingOwners(after);
  }

  #onDelete(object: D): void {
    const owner = this.#ownerOf(object);
    if (owner !== undefined) {
      this.expectations.deletionObserved(controllerOf(object)!.uid, object.metadata.uid);
      this.#queue.add(owner);
    } else if (controllerOf(object) === undefined) {
      // An owner can adopt and delete an orphan during a watch gap, so that the cache never shows the adoption.
      for (const one of this.owners.inNamespace(object.metadata.namespace ?? ''))
        if (this.expectations.deletionObserved(one.metadata.uid, object.metadata.uid))
          this.#queue.add(keyOf(one));
    }
  }

  /** Returns the key of the object's controller, if that is a known owner with the same uid. */
  #ownerOf(object: D): ObjectKey | undefined {
    const owner = controllerOf(object);
    if (owner?.kind !== this.#relation.owners.kind) return undefined;
    const key = `${object.metadata.namespace ?? ''}/${owner.name}`;
    return this.owners.get(key)?.metadata.uid === owner.uid ? key : undefined;
  }

  #enqueueMatchingOwners(object: D): void {
    for (const owner of this.owners.inNamespace(object.metadata.namespace ?? '')) {
      const selector = this.#relation.selectorOf(owner);
      if (selector !== undefined && matchesLabelSelector(selector, object.metadata.labels)) {
        this.#queue.add(keyOf(owner));
      }
    }
  }

  #addToGroup(object: D): void {
    const key = keyOf(object);
    const name = controllerOf(object)?.uid ?? `/${object.metadata.namespace ?? ''}`;
    if (this.#groupOf.get(key) !== name) this.#removeFromGroup(key);
    const group = this.#groups.get(name) ?? new Map<ObjectKey, D>();
    this.#groups.set(name, group.set(key, object));
    this.#groupOf.set(key, name);
  }

  #removeFromGroup(key: ObjectKey): void {
    const name = this.#groupOf.get(key);
    if (name === undefined) return;
    this.#groupOf.delete(key);
    const group = this.#groups.get(name);
    group?.delete(key);
    if (group?.size === 0) this.#groups.delete(name);
  }
}
