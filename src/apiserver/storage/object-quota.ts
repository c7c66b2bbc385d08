/**
 * Rejects the writes that would make the objects too large for the store, or for the memory of the smallest server.
 * The store's own quota is higher, so that a full cluster still runs and can be reduced.
 *
 * Invariants:
 * - Q1: Except for Events, a write that adds nothing is never rejected. Neither is the start of a deletion, or a
 *   component's small update of a running workload, a node or a Lease.
 * - Q2: All other writes that one server admits to a full store add at most the reserves, also if it was far above its
 *   quota at the start.
 * - Q3: Events never fill the store (event-quota.ts).
 * - Q4: Only components use the reserve for pods (controller-reserve.ts).
 */

import { forbidden, internal, tooManyRequests } from '../../api/meta/errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { noSpaceError } from '../../etcd/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { User } from '../authentication/user.ts';
import { serviceAccountOf, serviceAccountUser } from '../authentication/well-known-users.ts';
import { isComponent } from '../limits/controller-users.ts';
import type { EncodedObject } from '../serialization/encoded-object.ts';
import { ControllerReserve, type Dependent } from './controller-reserve.ts';
import { EventQuota } from './event-quota.ts';
import { usageOf, type Usage } from './object-usage.ts';

/** What small writes may add to a full store, as parts of the quota. Each kind leaves room for the next. */
const reserveShares = {
  creation: 0,
  leaseCreation: 0.0125,
  systemCreation: 0.025,
  update: 0.05,
  essentialUpdate: 0.075,
};
const smallWriteBytesMax = 32 * 1024;
/** From here on, `drydock status` names the largest objects. */
const reportedShare = 0.9;
/** Finding the largest objects reads all keys, so it runs at most this often. */
const surveyMillis = 5000;
/** The store counts as full for this long after a write did not fit, unless objects are deleted. */
const rejectionMillis = 60_000;
const essentialResources = new Set(['leases.coordination.k8s.io', 'nodes', 'pods']);
/** What components create to replace a pod, to start it and to route requests to it. */
const dependentResources = new Set([
  'endpoints',
  'endpointslices.discovery.k8s.io',
  'persistentvolumeclaims',
  'pods',
  'resourceclaims.resource.k8s.io',
  'volumeattachments.storage.k8s.io',
]);
/** What components update meanwhile. */
const runningResources = new Set([
  ...essentialResources,
  ...dependentResources,
  'daemonsets.apps',
  'deployments.apps',
  'jobs.batch',
  'persistentvolumes',
  'poddisruptionbudgets.policy',
  'replicasets.apps',
  'replicationcontrollers',
  'statefulsets.apps',
]);

export interface QuotaOptions {
  readonly storedBytes: number;
  /** What the objects may use of this server's memory. Undefined if the operator has chosen `storedBytes`. */
  readonly memoryBytes: number | undefined;
}

export interface Write {
  readonly object: ApiObject;
  readonly bytes: number;
  /** The object before, if it existed. */
  readonly previous: Pick<EncodedObject, 'byteLength' | 'outline'> | undefined;
  readonly user: User;
}

/** The objects of one resource in one version. */
export interface Holder {
  readonly resource: Resource;
  readonly cache: {
    readonly ready: boolean;
    readonly usage: Usage;
    /** Returns the objects of one namespace, or all of them. */
    objectsIn(namespace?: string): readonly EncodedObject[];
  };
}

export class ObjectQuota {
  readonly options: QuotaOptions;
  readonly #platform: Platform;
  readonly #holders: () => Iterable<Holder>;
  readonly #events: EventQuota;
  readonly #controllerReserve: ControllerReserve;
  /** The lowest `memoryBytes` of the other servers. */
  peerMemoryBytes = Infinity;
  /** What this server has admitted beyond the quota, as a part of it (Q2). */
  #spentShare = 0;
  #rejectedAtMillis = -Infinity;
  #surveyedAtMillis = -Infinity;

  constructor(platform: Platform, options: QuotaOptions, holders: () => Iterable<Holder>) {
    this.#platform = platform;
    this.options = options;
    this.#holders = holders;
    this.#events = new EventQuota(platform);
    this.#controllerReserve = new ControllerReserve(platform.clock);
  }

  /** The used part of the quota, which is 1 or more in a full store. */
  get share(): number {
    return this.#shareOf(this.#usage());
  }

  /** @throws ApiError if the write does not fit */
  admit({ resource, cache }: Holder, write: Write): void {
    const { object, bytes, previous, user } = write;
    const name = nameOf(resource);
    const isUpdate = previous !== undefined;
    const addedBytes = bytes - (previous?.byteLength ?? 0);
    const isSmall = addedBytes <= smallWriteBytesMax;
    const { namespace = '', deletionTimestamp } = object.metadata;
    const isDeleting = isUpdate && deletionTimestamp !== undefined;
    if (isDeleting && (addedBytes < 0 || previous.outline.metadata.deletionTimestamp === undefined)) return;
    if (isEvent(resource)) return this.#admitEvent(resource, write);
    const isTrusted = isComponent(user) || user.groups.includes('system:masters');
    if (isSmall && isUpdate && isTrusted && (isDeleting || runningResources.has(name))) return;
    if (!isSmall && !cache.ready) throw tooManyRequests('the size of the stored objects is not known yet', 1);
    const before = this.#usage();
    const share = this.#shareAfter(before, resource, write);
    if (share <= 1) this.#controllerReserve.reset();
    const spentShare = Math.max(0, Math.min(this.#spentShare + share - this.#shareOf(before), share - 1));
    const reserve = isSmall ? reserveShares[purposeOf(name, write)] : 0;
    if (share > 1 && !isUpdate && isComponent(user) && dependentResources.has(name)) {
      const created = { object, share: this.#shareOf(usageOf(resource, bytes)) };
      if (this.#controllerReserve.take(created, this.#findDependents(namespace))) return;
    }
    if (spentShare <= reserve || addedBytes <= 0) {
      this.#spentShare = spentShare;
      return;
    }
    const { clock } = this.#platform;
    if (!this.#hasRejected) this.#surveyedAtMillis = -Infinity;
    this.#rejectedAtMillis = clock.monotonicMillis();
    this.report();
    throw internal(`${noSpaceError().message}: delete objects; \`drydock status\` names the largest`);
  }

  /** Publishes or clears the error of a store that is nearly full. */
  report(): void {
    const { clock, lastingErrors } = this.#platform;
    const { share } = this;
    if (share < reportedShare) this.#controllerReserve.reset();
    const isFull = share >= 1 || (share >= reportedShare && this.#hasRejected);
    if (!isFull) lastingErrors?.clear('full store', 'quota');
    if (isFull || share < reportedShare) lastingErrors?.clear('store', 'quota');
    if (share < reportedShare || clock.monotonicMillis() - this.#surveyedAtMillis < surveyMillis) return;
    this.#surveyedAtMillis = clock.monotonicMillis();
    const { resource, namespace, count, bytes } = this.#findLargest();
    const [place, flag] =
      namespace === '' ? ['', ''] : [` in the namespace ${namespace}`, ` -n ${namespace}`];
    const command = `kubectl get ${resource}${flag} -o yaml >saved.yaml`;
    const limit =
      this.#usage().storedBytes / this.options.storedBytes === share
        ? 'restart the servers one at a time with a larger --etcd-quota-backend-bytes'
        : 'give the smallest server more memory';
    lastingErrors?.publish({
      component: isFull ? 'full store' : 'store',
      object: 'quota',
      cause: `the objects use ${Math.floor(100 * share)}% of it, and new ones are rejected at 100%; the largest part is ${count} ${resource}${place}, with ${Math.ceil(bytes / 1e6)} MB`,
      remedy: `stop what creates them, and ${limit}; or save them with \`${command}\`, and then delete those that you do not need`,
      isImmediate: true,
    });
  }

  #admitEvent(resource: Resource, write: Write): void {
    // A tenant can create any number of service accounts, so those of a namespace count as one user.
    const account = isComponent(write.user) ? undefined : serviceAccountOf(write.user.name);
    const user = account === undefined ? write.user.name : serviceAccountUser({ ...account, name: '*' });
    const { storedBytes, memoryBytes } = usageOf(resource, write.bytes);
    const fits = this.#events.take({
      user,
      // Each of the two API groups caches the Event.
      share: this.#shareOf({ storedBytes, memoryBytes: 2 * memoryBytes }),
      eventsShare: this.#shareAfter(this.#usage(isEvent), resource, write),
      objectsShare: this.#shareAfter(this.#usage(), resource, write),
    });
    if (fits) return;
    const why = `the store has no room for more Events of user "${user}": send fewer, or wait until older ones expire`;
    throw forbidden(resource, write.object.metadata.name, why);
  }

  #findDependents(namespace: string): readonly Dependent[] {
    return [...this.#holders()]
      .filter(
        ({ resource }) =>
          dependentResources.has(nameOf(resource)) && resource.namespaced === (namespace !== ''),
      )
      .flatMap(({ cache }) => cache.objectsIn(namespace || undefined))
      .map(({ outline, usage }) => ({ object: outline, share: this.#shareOf(usage) }));
  }

  #shareAfter(before: Usage, resource: Resource, { bytes, previous }: Write): number {
    const [removed, added] = [previous && usageOf(resource, previous.byteLength), usageOf(resource, bytes)];
    return this.#shareOf({
      storedBytes: before.storedBytes + added.storedBytes - (removed?.storedBytes ?? 0),
      memoryBytes: before.memoryBytes + added.memoryBytes - (removed?.memoryBytes ?? 0),
    });
  }

  get #hasRejected(): boolean {
    return this.#platform.clock.monotonicMillis() - this.#rejectedAtMillis < rejectionMillis;
  }

  #shareOf({ storedBytes, memoryBytes }: Usage): number {
    const { options } = this;
    const memoryBytesMax =
      options.memoryBytes === undefined ? Infinity : Math.min(options.memoryBytes, this.peerMemoryBytes);
    return Math.max(storedBytes / options.storedBytes, memoryBytes / memoryBytesMax);
  }

  /** Each served version of a resource has its own cache, but all share the stored objects. */
  #usage(isCounted = (_resource: Resource) => true): Usage {
    const counted = new Set<string>();
    let [storedBytes, memoryBytes] = [0, 0];
    for (const { resource, cache } of this.#holders()) {
      if (!isCounted(resource)) continue;
      const { usage } = cache;
      memoryBytes += usage.memoryBytes;
      if (usage.storedBytes === 0 || counted.has(resource.storagePrefix)) continue;
      counted.add(resource.storagePrefix);
      storedBytes += usage.storedBytes;
    }
    return { storedBytes, memoryBytes };
  }

  #findLargest(): { resource: string; namespace: string; count: number; bytes: number } {
    let largest = { resource: '', namespace: '', count: 0, bytes: 0, memoryBytes: 0 };
    for (const { resource, cache } of this.#holders()) {
      const parts = new Map<string, typeof largest>();
      for (const { key, byteLength } of cache.objectsIn()) {
        const namespace = resource.namespaced ? key.split('/').at(-2)! : '';
        const part = parts.getOrInsertComputed(namespace, () => ({
          resource: nameOf(resource),
          namespace,
          count: 0,
          bytes: 0,
          memoryBytes: 0,
        }));
        part.count++;
        part.bytes += byteLength;
        part.memoryBytes += usageOf(resource, byteLength).memoryBytes;
        if (part.memoryBytes > largest.memoryBytes) largest = part;
      }
    }
    return largest;
  }
}

function purposeOf(resource: string, { object, previous }: Write): keyof typeof reserveShares {
  const { namespace = '', deletionTimestamp } = object.metadata;
  if (previous !== undefined)
    return deletionTimestamp !== undefined || essentialResources.has(resource) ? 'essentialUpdate' : 'update';
  // Servers that start, nodes that join and the removal of volumes create such objects.
  if (namespace === '' || namespace.startsWith('kube-')) return 'systemCreation';
  return resource === 'leases.coordination.k8s.io' ? 'leaseCreation' : 'creation';
}

function isEvent({ group, resource }: Resource): boolean {
  return resource === 'events' && (group === '' || group === 'events.k8s.io');
}

function nameOf({ group, resource }: Resource): string {
  return group === '' ? resource : `${resource}.${group}`;
}
