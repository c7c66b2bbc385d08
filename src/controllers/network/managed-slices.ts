import { isApiError } from '../../api/meta/status.ts';
import { suspectEndpointsAnnotation } from '../../api/services/suspect-addresses.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { EndpointSlice } from '../../api/types/service.ts';
import { keyOf, type Indexer, type ObjectKey } from '../../client/informer.ts';
import { endpointSlices } from '../../client/resources.ts';
import type { WorkQueue } from '../../client/work-queue.ts';
import type { ControllerContext } from '../controller.ts';
import { findCandidates } from '../indexes.ts';
import { expectationExpiryMillis, Expectations } from '../expectations.ts';
import { managedByLabel, serviceNameLabel, type SliceChanges } from './slice-changes.ts';

/** How long to wait for the event of a new slice before asking the server. */
const recheckMillis = 5000;

/** The EndpointSlices that one controller manages, by Service key. */
export class ManagedSlices {
  readonly #context: ControllerContext;
  readonly #queue: WorkQueue;
  readonly #managedBy: string;
  readonly #expectations: Expectations;
  readonly #lister: Indexer<EndpointSlice>;

  /** Adds a Service's key to `queue` whenever one of its slices changes. */
  constructor(context: ControllerContext, queue: WorkQueue, managedBy: string) {
    this.#context = context;
    this.#queue = queue;
    this.#managedBy = managedBy;
    this.#expectations = new Expectations(context.platform.clock);
    const informer = context.informers.get(endpointSlices);
    this.#lister = informer.lister;
    informer.addHandler({
      added: (slice) => this.#onSliceEvent(slice, (key) => this.#expectations.creationObserved(key)),
      updated: (before, slice) => {
        if (this.#serviceOf(before) !== this.#serviceOf(slice)) this.#onSliceEvent(before, () => {});
        this.#onSliceEvent(slice, () => {});
      },
      deleted: (slice) =>
        this.#onSliceEvent(slice, (key) => this.#expectations.deletionObserved(key, slice.metadata.uid)),
    });
  }

  /**
   * Returns the Service's slices, or undefined if the cache does not reflect the last writes yet (M2 in
   * controller-manager.ts). The caller then calls `retry`.
   */
  of(key: ObjectKey): readonly EndpointSlice[] | undefined {
    if (!this.#expectations.satisfied(key)) return undefined;
    const [namespace = '', name = ''] = key.split('/');
    const slices = findCandidates(this.#lister, namespace, name === '' ? {} : { [serviceNameLabel]: name });
    return slices.filter((slice) => this.#serviceOf(slice) === key && !slice.metadata.deletionTimestamp);
  }

  /**
   * Requeues a key that waits for the cache. A slice that is created and deleted during a watch gap is never
   * observed, and the Service would have no endpoints until the expectation expires.
   */
  async retry(key: ObjectKey): Promise<void> {
    this.#queue.addAfter(key, recheckMillis);
    if (this.#expectations.remainingMillis(key) > expectationExpiryMillis - recheckMillis) return;
    const [namespace = '', name = ''] = key.split('/');
    const labelSelector = `${serviceNameLabel}=${name},${managedByLabel}=${this.#managedBy}`;
    const { items } = await this.#context.client.resource(endpointSlices).list({ namespace, labelSelector });
    if (items.some((slice) => this.#lister.get(keyOf(slice)) === undefined)) return;
    this.forget(key);
    this.#queue.add(key);
  }

  forget(key: ObjectKey): void {
    this.#expectations.forget(key);
  }

  async write(key: ObjectKey, wanted: SliceChanges, owner?: ApiObject): Promise<void> {
    // The garbage collector may be deleting the slices of a terminating owner.
    const changes = owner?.metadata.deletionTimestamp === undefined ? wanted : { ...wanted, create: [] };
    const client = this.#context.client.resource(endpointSlices);
    // Suspect endpoints leave only after their substitutes have been written.
    const emptied = changes.update.filter(hasOnlySuspectEndpoints);
    for (const slice of changes.update) if (!emptied.includes(slice)) await client.update(slice);
    if (changes.create.length > 0) this.#expectations.expectCreations(key, changes.create.length);
    let created = 0;
    try {
      for (; created < changes.create.length; created++) await client.create(changes.create[created]!);
    } finally {
      for (; created < changes.create.length; created++) this.#expectations.creationObserved(key);
    }
    if (changes.create.length > 0) this.#queue.addAfter(key, recheckMillis);
    for (const slice of emptied) await client.update(slice);
    for (const { metadata } of changes.delete) {
      const { name, namespace = '', uid, resourceVersion } = metadata;
      try {
        await client.delete(name, { namespace, uid, resourceVersion });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    }
  }

  #onSliceEvent(slice: EndpointSlice, observe: (key: ObjectKey) => void): void {
    const key = this.#serviceOf(slice);
    if (key === undefined) return;
    observe(key);
    this.#queue.add(key);
  }

  /** Returns the key of the slice's Service, if this controller manages the slice. */
  #serviceOf({ metadata }: EndpointSlice): ObjectKey | undefined {
    const { labels = {}, namespace = '' } = metadata;
    if (labels[managedByLabel] !== this.#managedBy) return undefined;
    return `${namespace}/${labels[serviceNameLabel] ?? ''}`;
  }
}

function hasOnlySuspectEndpoints({ metadata, endpoints }: EndpointSlice): boolean {
  return (
    metadata.annotations?.[suspectEndpointsAnnotation] !== undefined &&
    (endpoints ?? []).every(({ conditions }) => conditions?.ready === false)
  );
}
