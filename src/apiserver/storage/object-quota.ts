/**
 * Rejects the writes that would make the objects too large for the store, or for the memory of the smallest server.
 * The store's own quota is higher, so that a full cluster still runs and can be reduced.
 *
 * Invariants:
 * - Q1: A write that adds nothing is never rejected, and neither is a small update of a Lease, a node, a pod or an
 *   object that is being deleted.
 * - Q2: All other writes that one server admits to a full store add at most the reserve, also if it was far above its quota at the start.
 */

import { internal, tooManyRequests } from '../../api/meta/errors.ts';
import type { Resource } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { noSpaceError } from '../../etcd/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { usageOf, type Usage } from './object-usage.ts';

/** What small writes may add to a full store, as a part of the quota. Creations get only half, so that updates go on. */
const reserveShare = 0.05;
const smallWriteBytesMax = 32 * 1024;
/** From here on, `drydock status` names the largest objects. */
const reportedShare = 0.9;
/** Finding the largest objects reads all keys, so it runs at most this often. */
const surveyMillis = 5000;
/** The store counts as full for this long after a write did not fit, unless objects are deleted. */
const rejectionMillis = 60_000;
const essentialResources = new Set(['leases.coordination.k8s.io', 'nodes', 'pods']);

export interface QuotaOptions {
  readonly storedBytes: number;
  /** What the objects may use of this server's memory. Undefined if the operator has chosen `storedBytes`. */
  readonly memoryBytes: number | undefined;
}

export interface Write {
  readonly object: ApiObject;
  readonly bytes: number;
  /** The stored size of the object before, if it existed. */
  readonly previousBytes: number | undefined;
}

/** The objects of one resource in one version. */
export interface Holder {
  readonly resource: Resource;
  readonly cache: {
    readonly ready: boolean;
    readonly usage: Usage;
    /** Each object's key and stored size. */
    sizes(): Iterable<{ readonly key: string; readonly byteLength: number }>;
  };
}

export class ObjectQuota {
  readonly options: QuotaOptions;
  readonly #platform: Platform;
  readonly #holders: () => Iterable<Holder>;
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
  }

  /** The used part of the quota, which is 1 or more in a full store. */
  get share(): number {
    return this.#shareOf(this.#usage());
  }

  /** @throws ApiError if the write does not fit */
  admit({ resource, cache }: Holder, { object, bytes, previousBytes }: Write): void {
    const isUpdate = previousBytes !== undefined;
    const isSmall = bytes - (previousBytes ?? 0) <= smallWriteBytesMax;
    const { namespace = '', deletionTimestamp } = object.metadata;
    if (isSmall && isUpdate && (deletionTimestamp !== undefined || essentialResources.has(nameOf(resource))))
      return;
    if (!isSmall && !cache.ready) throw tooManyRequests('the size of the stored objects is not known yet', 1);
    const before = this.#usage();
    const [removed, added] = [
      isUpdate ? usageOf(resource, previousBytes) : undefined,
      usageOf(resource, bytes),
    ];
    const share = this.#shareOf({
      storedBytes: before.storedBytes + added.storedBytes - (removed?.storedBytes ?? 0),
      memoryBytes: before.memoryBytes + added.memoryBytes - (removed?.memoryBytes ?? 0),
    });
    const spentShare = Math.max(0, Math.min(this.#spentShare + share - this.#shareOf(before), share - 1));
    // Servers that start, nodes that join and the removal of volumes create such objects.
    const isOfSystem = namespace === '' || namespace.startsWith('kube-') || resource.resource === 'leases';
    const reserve = !isSmall ? 0 : isUpdate ? reserveShare : isOfSystem ? reserveShare / 2 : 0;
    if (spentShare <= reserve || bytes <= (previousBytes ?? 0)) {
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
    const isFull = share >= 1 || (share >= reportedShare && this.#hasRejected);
    if (!isFull) lastingErrors?.clear('full store', 'quota');
    if (isFull || share < reportedShare) lastingErrors?.clear('store', 'quota');
    if (share < reportedShare || clock.monotonicMillis() - this.#surveyedAtMillis < surveyMillis) return;
    this.#surveyedAtMillis = clock.monotonicMillis();
    const { resource, namespace, count, bytes } = this.#findLargest();
    const [place, flag] =
      namespace === '' ? ['', ''] : [` in the namespace ${namespace}`, ` -n ${namespace}`];
    // With --all, kubectl would read every object into its memory.
    const command = `kubectl get ${resource}${flag} --no-headers | cut -d' ' -f1 | xargs kubectl delete ${resource}${flag} --wait=false`;
    const limit =
      this.#usage().storedBytes / this.options.storedBytes === share
        ? 'restart the servers one at a time with a larger --etcd-quota-backend-bytes'
        : 'give the smallest server more memory';
    lastingErrors?.publish({
      component: isFull ? 'full store' : 'store',
      object: 'quota',
      cause: `the objects use ${Math.floor(100 * share)}% of it, and new ones are rejected at 100%; the largest part is ${count} ${resource}${place}, with ${Math.ceil(bytes / 1e6)} MB`,
      remedy: `stop what creates them, and delete those that you do not need (\`${command}\` deletes all of them), or ${limit}`,
      isImmediate: true,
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
  #usage(): Usage {
    const counted = new Set<string>();
    let [storedBytes, memoryBytes] = [0, 0];
    for (const { resource, cache } of this.#holders()) {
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
      for (const { key, byteLength } of cache.sizes()) {
        const namespace = resource.namespaced ? key.split('/').at(-2)! : '';
        const part = parts.get(namespace) ?? {
          resource: nameOf(resource),
          namespace,
          count: 0,
          bytes: 0,
          memoryBytes: 0,
        };
        parts.set(namespace, part);
        part.count++;
        part.bytes += byteLength;
        part.memoryBytes += usageOf(resource, byteLength).memoryBytes;
        if (part.memoryBytes > largest.memoryBytes) largest = part;
      }
    }
    return largest;
  }
}

function nameOf({ group, resource }: Resource): string {
  return group === '' ? resource : `${resource}.${group}`;
}
