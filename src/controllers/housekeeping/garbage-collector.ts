import { defineLimit } from '../../base/limits.ts';
import { equalJson } from '../../api/formats/json.ts';
import { parseTime } from '../../api/formats/time.ts';
import { isApiError } from '../../api/meta/status.ts';
import type { ApiObject, OwnerReference } from '../../api/types/meta.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { keyOf } from '../../client/informer.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { ownersPatch } from '../ownership.ts';
import { forEachParallel, createWorkQueue, runWorkers } from '../reconcile-loop.ts';
import { kindNameOf } from '../served-objects.ts';
import { recheckCreation } from '../triggers.ts';
import { decideDependent, decideOwner, waitsForDependents, type OwnerState } from './garbage-decision.ts';
import { OwnedObjects } from './owned-objects.ts';

const workers = 5;
/** The interval at which an orphaning deletion checks whether new resources have been listed. */
const newResourceMillis = 1000;
/** The longest time for which definitions that are not served delay one orphaning deletion. */
const orphaningMillisMax = 30_000;
/** Capacity of the cache of absent owners. Entries stay valid because uids are never reused. */
const absentMax = defineLimit('controllers.absent-owners', 500, [1, 4]);

/**
 * Deletes objects whose owners are gone (background deletion), and processes the orphan and
 * foregroundDeletion finalizers. It covers every listable resource and needs only metadata. Owners are
 * matched by uid, not name.
 */
export const garbageCollector: Controller = {
  name: 'garbage-collector-controller',
  account: 'generic-garbage-collector',
  start(context) {
    const collector = new GarbageCollector(context);
    return (signal) => collector.run(signal);
  },
};

class GarbageCollector {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #owned = new OwnedObjects();
  readonly #absent = new Set<string>();

  constructor(context: ControllerContext) {
    this.#context = context;
    this.#queue = createWorkQueue(context);
    context.served.addHandler({
      changed: (before, object) => this.#onChange(before, object),
      deleted: (object) => this.#onDelete(object),
      lost: (object) => this.#onLost(object),
    });
  }

  async run(signal: AbortSignal): Promise<void> {
    await this.#context.served.waitForSync(signal);
    await runWorkers(this.#queue, workers, (key) => this.#reconcile(key), this.#context, signal);
  }

  #onChange(before: ApiObject | undefined, object: ApiObject): void {
    this.#owned.update(before, object);
    if (before !== undefined && !equalJson(before.metadata.ownerReferences, object.metadata.ownerReferences))
      this.#enqueueWaitingOwners(before);
    const { ownerReferences = [], deletionTimestamp } = object.metadata;
    if (ownerReferences.length > 0 || deletionTimestamp !== undefined) this.#enqueue(object);
    // Foreground deletion has started, so the dependents must be deleted first.
    if (waitsForDependents(object) && !(before !== undefined && waitsForDependents(before)))
      for (const dependent of this.#owned.of(object)) this.#enqueue(dependent);
  }

  /** The object's informer has stopped. It may be deleted before that of another version starts. */
  #onLost(object: ApiObject): void {
    this.#owned.update(object, undefined);
    for (const dependent of this.#owned.of(object)) recheckCreation(this.#queue, queueKeyOf(dependent));
  }

  #onDelete(object: ApiObject): void {
    this.#owned.update(object, undefined);
    for (const dependent of this.#owned.of(object)) this.#enqueue(dependent);
    this.#enqueueWaitingOwners(object);
  }

  #enqueueWaitingOwners({ metadata: { namespace, ownerReferences = [] } }: ApiObject): void {
    for (const reference of ownerReferences) {
      const owner = this.#cached(reference, namespace);
      if (owner !== undefined && waitsForDependents(owner)) this.#enqueue(owner);
    }
  }

  #enqueue(object: ApiObject): void {
    this.#queue.add(queueKeyOf(object));
  }

  /** `key` consists of the kind, its group and the object's key, as in `Pod. default/web-1`. */
  async #reconcile(key: string): Promise<void> {
    const [kind = ''] = key.split(' ', 1);
    const [name = '', namespace] = key
      .slice(kind.length + 1)
      .split('/')
      .toReversed();
    const object = this.#context.served.get(kind, namespace, name);
    if (object === undefined) return;
    try {
      await this.#reconcileOwner(object);
      await this.#reconcileDependent(object);
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }

  async #reconcileDependent(object: ApiObject): Promise<void> {
    const { name, namespace, ownerReferences = [], uid, resourceVersion } = object.metadata;
    if (ownerReferences.length === 0) return;
    const states: OwnerState[] = [];
    for (const owner of ownerReferences) states.push(await this.#stateOf(owner, namespace));
    // No event may ever report the deletion of an owner that is not cached, or whose kind is not discovered.
    if (
      ownerReferences.some(
        (owner, i) => states[i] !== 'absent' && this.#cached(owner, namespace) === undefined,
      )
    )
      recheckCreation(this.#queue, queueKeyOf(object));
    const decision = decideDependent(object, states, this.#owned.of(object));
    if (decision.action === 'keep') return;
    if (decision.action === 'setOwners') return this.#setOwners(object, decision.ownerReferences);
    if (decision.unblocks) {
      return this.#setOwners(
        object,
        ownerReferences.map((reference) => ({ ...reference, blockOwnerDeletion: false })),
      );
    }
    await this.#resourceOf(object)?.delete(name, {
      ...namespaceOption(object),
      uid,
      // The precondition fails if the object has gained another owner.
      resourceVersion,
      propagationPolicy: decision.policy,
    });
  }

  async #reconcileOwner(owner: ApiObject): Promise<void> {
    const decision = decideOwner(owner, this.#owned.of(owner));
    if (decision.action === 'keep') return;
    const { name, uid, resourceVersion, finalizers = [] } = owner.metadata;
    if (decision.action === 'wait') {
      for (const dependent of decision.dependents)
        if (!waitsForDependents(dependent)) this.#enqueue(dependent);
      // The events of a dependent in another namespace, whose reference is invalid, do not lead to this owner.
      const { namespace } = owner.metadata;
      if (namespace && decision.dependents.some(({ metadata }) => metadata.namespace !== namespace))
        recheckCreation(this.#queue, queueKeyOf(owner));
      return;
    }
    if (decision.action === 'orphan') {
      if (this.#mayHaveUnlistedDependents(owner)) {
        this.#context.served.discoverSoon();
        return this.#queue.addAfter(queueKeyOf(owner), newResourceMillis);
      }
      await forEachParallel(decision.dependents, async (dependent) => {
        const { ownerReferences = [] } = dependent.metadata;
        const remaining = ownerReferences.filter((reference) => reference.uid !== uid);
        try {
          await this.#setOwners(dependent, remaining);
        } catch (error) {
          if (!isApiError(error, 'NotFound')) throw error;
        }
      });
    }
    const finalizer = decision.action === 'orphan' ? 'orphan' : 'foregroundDeletion';
    const patch = {
      metadata: { uid, resourceVersion, finalizers: finalizers.filter((each) => each !== finalizer) },
    };
    await this.#resourceOf(owner)?.patch(name, patch, { type: 'merge', ...namespaceOption(owner) });
  }

  /** A dependent that is first listed after its owner has gone would be collected instead of orphaned. */
  #mayHaveUnlistedDependents({ metadata: { deletionTimestamp = '' } }: ApiObject): boolean {
    const { platform, served } = this.#context;
    const waitedMillis = platform.clock.wallMillis() - (parseTime(deletionTimestamp) ?? 0);
    return served.hasUnlistedResource() || (waitedMillis < orphaningMillisMax && served.awaitsDiscovery());
  }

  async #setOwners(object: ApiObject, owners: readonly OwnerReference[]): Promise<void> {
    const patch = ownersPatch(object, owners);
    await this.#resourceOf(object)?.patch(object.metadata.name, patch, {
      type: 'merge',
      ...namespaceOption(object),
    });
  }

  /** Returns the owner's state. Absence is confirmed with the server, because the cache may be stale. */
  async #stateOf(reference: OwnerReference, namespace: string | undefined): Promise<OwnerState> {
    const { uid, name } = reference;
    // Include the namespace, so that a bad reference from another namespace cannot mark the owner absent
    // everywhere.
    const cacheKey = `${kindNameOf(reference)} ${namespace ?? ''}/${name} ${uid}`;
    if (this.#absent.has(cacheKey)) return 'absent';
    const ref = this.#context.served.refOf(kindNameOf(reference));
    // A cluster-scoped object cannot have a namespaced owner.
    if (ref === undefined || (ref.namespaced && namespace === undefined)) return 'unknown';
    const cached = this.#cached(reference, namespace);
    if (cached !== undefined) return stateOf(cached);
    try {
      const owner = await this.#context.client
        .resource(ref)
        .get(name, ref.namespaced ? namespace : undefined);
      if (owner.metadata.uid === uid) return stateOf(owner);
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
    if (this.#absent.size >= absentMax.value) this.#absent.clear();
    this.#absent.add(cacheKey);
    return 'absent';
  }

  #cached(reference: OwnerReference, namespace: string | undefined): ApiObject | undefined {
    const owner = this.#context.served.get(kindNameOf(reference), namespace, reference.name);
    return owner?.metadata.uid === reference.uid ? owner : undefined;
  }

  /** Returns the client for the object's resource, or undefined if that resource is unknown. */
  #resourceOf(object: ApiObject): ResourceClient<ApiObject> | undefined {
    const ref = this.#context.served.refOf(kindNameOf(object));
    return ref && this.#context.client.resource(ref);
  }
}

function queueKeyOf(object: ApiObject): string {
  return `${kindNameOf(object)} ${keyOf(object)}`;
}

function stateOf(owner: ApiObject): OwnerState {
  return waitsForDependents(owner) ? 'waiting' : 'present';
}

function namespaceOption({ metadata: { namespace } }: ApiObject): { readonly namespace?: string } {
  return namespace === undefined ? {} : { namespace };
}
