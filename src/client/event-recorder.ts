import { defineLimit } from '../base/limits.ts';
import { ApiError, isApiError, isNamespaceTerminating } from '../api/meta/status.ts';
import { formatTime } from '../api/formats/time.ts';
import type { CoreEvent } from '../api/types/core.ts';
import type { ApiObject, NewObject, ObjectReference } from '../api/types/meta.ts';
import { NetworkError } from '../platform/errors.ts';
import type { Platform } from '../platform/platform.ts';
import type { ApiClient, ResourceClient } from './api-client.ts';
import { EventCorrelator, type Correlated } from './event-correlator.ts';
import { events } from './resources.ts';

interface Posted {
  readonly name: string;
  readonly count: number;
}

const queuedMax = defineLimit('client.queued-events', 1000, [1, 8]);
const cacheSizeMax = defineLimit('client.recorded-events', 4096, [1, 8]);
/** A large rollout drops an event for nearly every pod. */
const overflowsPerWarning = 1000;
const attemptsMax = defineLimit('client.event-attempts', 3, [1, 2]);
const retryMillis = 2_000;
/** How long Normal events are held back while the component is busy, and how often that is checked. */
const holdMillisMax = 30_000;
const holdCheckMillis = 250;

/**
 * Posts core/v1 Events. Recording never blocks or fails: an event that overflows the queue or cannot be
 * posted is logged and dropped. A repeated event increments the count of the existing Event. EventCorrelator
 * limits the rate per object.
 */
export class EventRecorder {
  readonly #platform: Platform;
  readonly #events: ResourceClient<CoreEvent>;
  readonly #component: string;
  readonly #isBusy: () => boolean;
  readonly #host: string | undefined;
  readonly #correlator = new EventCorrelator();
  readonly #queue: Correlated[] = [];
  /** The posted Events by deduplication key, least recently used first. */
  readonly #posted = new Map<string, Posted>();
  #wake = (): void => {};
  #overflowed = 0;
  /** The monotonic time at which the queue was last empty. */
  #emptyAtMillis = 0;

  /**
   * Only node components set `source.host`. While `isBusy` returns true, Normal events are held back, so that they
   * do not compete with the component's work.
   */
  constructor(
    platform: Platform,
    client: ApiClient,
    source: { component: string; host?: string },
    isBusy = (): boolean => false,
  ) {
    this.#platform = platform;
    this.#events = client.resource(events);
    this.#component = source.component;
    this.#host = source.host;
    this.#isBusy = isBusy;
  }

  /** Queues an event. `component` overrides the recorder's source component. */
  record(
    object: ApiObject,
    type: 'Normal' | 'Warning',
    reason: string,
    message: string,
    component = this.#component,
  ): void {
    const { namespace, name, uid, resourceVersion } = object.metadata;
    const involvedObject: ObjectReference = {
      apiVersion: object.apiVersion,
      kind: object.kind,
      name,
      uid,
      resourceVersion,
      ...(namespace === undefined ? {} : { namespace }),
    };
    const atMillis = this.#platform.clock.wallMillis();
    const occurrence = { involvedObject, type, reason, message, component, atMillis };
    const correlated = this.#correlator.correlate(occurrence);
    if (correlated === undefined) return;
    if (this.#queue.length >= queuedMax.value) {
      const level = this.#overflowed++ % overflowsPerWarning === 0 ? 'warn' : 'debug';
      const fields = { reason, message, droppedInTotal: this.#overflowed };
      this.#platform.logger[level]('event dropped: the queue is full', fields);
      return;
    }
    if (this.#queue.length === 0) this.#emptyAtMillis = this.#platform.clock.monotonicMillis();
    this.#queue.push(correlated);
    this.#wake();
  }

  /** Posts recorded events until `signal` aborts. */
  async run(signal: AbortSignal): Promise<void> {
    const onAbort = (): void => this.#wake();
    signal.addEventListener('abort', onAbort);
    while (!signal.aborted) {
      const occurrence = this.#takeNext();
      if (occurrence !== undefined) {
        await this.#post(occurrence, signal);
        continue;
      }
      if (this.#queue.length > 0) {
        await this.#platform.clock.sleep(holdCheckMillis, signal);
        continue;
      }
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    signal.removeEventListener('abort', onAbort);
  }

  #takeNext(): Correlated | undefined {
    const heldMillis = this.#platform.clock.monotonicMillis() - this.#emptyAtMillis;
    const mayHold = heldMillis < holdMillisMax && this.#queue.length < queuedMax.value / 2;
    if (!mayHold || !this.#isBusy()) return this.#queue.shift();
    const index = this.#queue.findIndex(({ type }) => type === 'Warning');
    return index === -1 ? undefined : this.#queue.splice(index, 1)[0];
  }

  async #post(occurrence: Correlated, signal: AbortSignal): Promise<void> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#postOnce(occurrence);
      } catch (error) {
        if (!(error instanceof ApiError || error instanceof NetworkError)) {
          this.#platform.containment.contain('background-task', error, { task: 'event-recorder' });
          return;
        }
        if (error instanceof ApiError || attempt === attemptsMax.value) {
          const { reason, message } = occurrence;
          // Deleting a namespace stops its pods, and their events are then always rejected.
          const level = isNamespaceTerminating(error) || isApiError(error, 'NotFound') ? 'debug' : 'warn';
          this.#platform.logger[level]('event dropped', { reason, message, error: error.message });
          return;
        }
        if (!(await this.#platform.clock.sleep(retryMillis, signal))) return;
      }
    }
  }

  async #postOnce(occurrence: Correlated): Promise<void> {
    const { involvedObject, type, reason, message, component, key } = occurrence;
    // Events of cluster-scoped objects live in `default`.
    const namespace = involvedObject.namespace ?? 'default';
    const time = formatTime(occurrence.atMillis);
    const before = this.#posted.get(key);
    if (before !== undefined) {
      try {
        const count = before.count + 1;
        const change = { count, message, lastTimestamp: time };
        await this.#events.patch(before.name, change, { type: 'merge', namespace });
        this.#remember(key, { name: before.name, count });
        return;
      } catch (error) {
        // The Event has expired, so create a new one.
        if (!isApiError(error, 'NotFound')) throw error;
      }
    }
    const event: NewObject<CoreEvent> = {
      apiVersion: 'v1',
      kind: 'Event',
      metadata: { namespace, name: `${involvedObject.name ?? ''}.${this.#suffix()}` },
      involvedObject,
      type,
      reason,
      message,
      source: { component, ...(this.#host === undefined ? {} : { host: this.#host }) },
      firstTimestamp: time,
      lastTimestamp: time,
      count: 1,
      reportingComponent: component,
      reportingInstance: this.#host ?? '',
    };
    const created = await this.#events.create(event);
    this.#remember(key, { name: created.metadata.name, count: 1 });
  }

  #remember(key: string, posted: Posted): void {
    this.#posted.delete(key);
    this.#posted.set(key, posted);
    if (this.#posted.size <= cacheSizeMax.value) return;
    for (const oldest of this.#posted.keys()) {
      this.#posted.delete(oldest);
      return;
    }
  }

  #suffix(): string {
    return this.#platform.random.bytes(8).toHex();
  }
}
