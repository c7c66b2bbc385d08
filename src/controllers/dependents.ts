import { isApiError } from '../api/meta/status.ts';
import { matchesLabelSelector } from '../api/meta/selector.ts';
import type { ApiObject, LabelSelector, OwnerReference } from '../api/types/meta.ts';
import type { ResourceClient, ResourceRef } from '../client/api-client.ts';
import { keyOf, type Lister, type ObjectKey } from '../client/informer.ts';
import { listNamespace } from '../client/object-store.ts';
import type { WorkQueue } from '../client/work-queue.ts';
import type { ControllerContext } from './controller.ts';
import { expectationExpiryMillis, Expectations } from './expectations.ts';
import { claimsOf, controllerOf, controllerReference, ownersPatch } from './ownership.ts';
import { forEachParallel } from './reconcile-loop.ts';
import { enqueueFrom } from './triggers.ts';

export interface Relation<O extends ApiObject, D extends ApiObject> {
  readonly owners: ResourceRef<O>;
  readonly dependents: ResourceRef<D>;
  /** By which an owner knows what is its own; undefined selects nothing. */
  readonly selectorOf: (owner: O) => LabelSelector | undefined;
}

/**
 * What belongs to owners of one kind: the pods of replica sets, the replica sets of deployments. Puts an owner's key
 * into the queue when it or anything of its own changes, adopts orphans that match and lets go of what no longer does.
 */
export class Dependents<O extends ApiObject, D extends ApiObject> {
  /** By the owner's key: what was created and deleted and is not seen yet (M2). */
  readonly expectations: Expectations;
  readonly owners: Lister<O>;
  readonly #relation: Relation<O, D>;
  readonly #queue: WorkQueue;
  readonly #ownerClient: ResourceClient<O>;
  readonly #client: ResourceClient<D>;
  /** By the uid of what controls them; `/` and the namespace for those that nobody does. */
  readonly #groups = new Map<string, Map<ObjectKey, D>>();
  /** The group that each is in. */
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
    owners.addHandler({ deleted: (owner) => this.expectations.forget(keyOf(owner)) });
    this.owners = enqueueFrom(owners, queue);
    informers.get(relation.dependents).addHandler({
      added: (object) => {
        this.#place(object);
        this.#added(object);
      },
      updated: (before, after) => {
        this.#place(after);
        this.#updated(before, after);
      },
      deleted: (object) => {
        this.#displace(keyOf(object));
        this.#gone(object);
      },
    });
  }

  /**
   * Whether the cache shows all that was done for the owner. If not, its key comes back when it does, or when that has
   * taken too long: what came and went within a gap of the watch is never seen.
   */
  isSettled(key: ObjectKey): boolean {
    if (this.expectations.satisfied(key)) return true;
    this.#queue.addAfter(key, expectationExpiryMillis);
    return false;
  }

  /** All that the owner controls, those included that end or match no longer. */
  controlledBy(owner: O): readonly D[] {
    const { uid, namespace } = owner.metadata;
    // Anybody may name any uid as an owner.
    return [...(this.#groups.get(uid)?.values() ?? [])].filter(
      ({ metadata }) => metadata.namespace === namespace,
    );
  }

  /** The owner's own among what `counts`, after adoptions and releases. */
  async claim(owner: O, counts: (object: D) => boolean = () => true): Promise<readonly D[]> {
    const orphans = this.#groups.get(`/${owner.metadata.namespace ?? ''}`)?.values() ?? [];
    const candidates = [...this.controlledBy(owner), ...orphans].filter(counts);
    const claims = claimsOf(owner, this.#relation.selectorOf(owner), candidates);
    await forEachParallel(claims.release, (object) => this.#release(owner, object));
    return [...claims.owned, ...(await this.#adopt(owner, claims.adopt))];
  }

  /** Only if the owner still exists by the server's word: the cache may not yet know of its end (M3). */
  async #adopt(owner: O, orphans: readonly D[]): Promise<readonly D[]> {
    if (orphans.length === 0) return [];
    const { name, namespace = '', uid } = owner.metadata;
    const fresh = await this.#ownerClient.get(name, namespace);
    if (fresh.metadata.uid !== uid || fresh.metadata.deletionTimestamp !== undefined) return [];
    const adopted: D[] = [];
    await forEachParallel(orphans, async (object) => {
      const owners = [...(object.metadata.ownerReferences ?? []), controllerReference(owner)];
      const patched = await this.#patchOwners(object, owners);
      if (patched !== undefined) adopted.push(patched);
    });
    return adopted;
  }

  async #release(owner: O, object: D): Promise<void> {
    const owners = (object.metadata.ownerReferences ?? []).filter(({ uid }) => uid !== owner.metadata.uid);
    await this.#patchOwners(object, owners);
  }

  /** undefined if it is gone. */
  async #patchOwners(object: D, owners: readonly OwnerReference[]): Promise<D | undefined> {
    const { name, namespace = '' } = object.metadata;
    try {
      return await this.#client.patch(name, ownersPatch(object, owners), { type: 'merge', namespace });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
      return undefined;
    }
  }

  #added(object: D): void {
    // After a restart an object may be seen for the first time while it goes.
    if (object.metadata.deletionTimestamp !== undefined) return this.#gone(object);
    const owner = this.#ownerOf(object);
    if (owner !== undefined) {
      this.expectations.creationObserved(owner);
      this.#queue.add(owner);
    } else if (controllerOf(object) === undefined) {
      this.#addMatching(object);
    }
  }

  #updated(before: D, after: D): void {
    const isGoing = after.metadata.deletionTimestamp !== undefined;
    if (isGoing && before.metadata.deletionTimestamp === undefined) return this.#gone(after);
    const ownerBefore = this.#ownerOf(before);
    const owner = this.#ownerOf(after);
    if (ownerBefore !== undefined && ownerBefore !== owner) this.#queue.add(ownerBefore);
    if (owner !== undefined) this.#queue.add(owner);
    else if (controllerOf(after) === undefined) this.#addMatching(after);
  }

  #gone(object: D): void {
    const owner = this.#ownerOf(object);
    if (owner === undefined) return;
    this.expectations.deletionObserved(owner, object.metadata.uid);
    this.#queue.add(owner);
  }

  /** The key of the object's controller, if it is one of our owners by that uid. */
  #ownerOf(object: D): ObjectKey | undefined {
    const owner = controllerOf(object);
    if (owner?.kind !== this.#relation.owners.kind) return undefined;
    const key = `${object.metadata.namespace ?? ''}/${owner.name}`;
    return this.owners.get(key)?.metadata.uid === owner.uid ? key : undefined;
  }

  #addMatching(object: D): void {
    for (const owner of listNamespace(this.owners, object.metadata.namespace ?? '')) {
      const selector = this.#relation.selectorOf(owner);
      if (selector !== undefined && matchesLabelSelector(selector, object.metadata.labels)) {
        this.#queue.add(keyOf(owner));
      }
    }
  }

  #place(object: D): void {
    const key = keyOf(object);
    const name = controllerOf(object)?.uid ?? `/${object.metadata.namespace ?? ''}`;
    if (this.#groupOf.get(key) !== name) this.#displace(key);
    const group = this.#groups.get(name) ?? new Map<ObjectKey, D>();
    this.#groups.set(name, group.set(key, object));
    this.#groupOf.set(key, name);
  }

  #displace(key: ObjectKey): void {
    const name = this.#groupOf.get(key);
    if (name === undefined) return;
    this.#groupOf.delete(key);
    const group = this.#groups.get(name);
    group?.delete(key);
    if (group?.size === 0) this.#groups.delete(name);
  }
}
