import { defineLimit } from '../../base/limits.ts';
import type { Counter } from '../../base/metrics.ts';
import { TokenBucket } from '../../base/token-bucket.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { postToWebhook } from '../webhook.ts';
import type { Webhook } from '../webhook.ts';
import { DeliveryGate, type AuditMode } from './audit-mode.ts';
import { bytesOf, truncateEvent } from './truncation.ts';

/** Configures the webhook audit backend. */
export interface AuditWebhookOptions extends Webhook {
  readonly mode: AuditMode;
  /** The delay before the first retry. */
  readonly initialBackoffMillis: number;
  /** The maximum number of buffered events. Further events are dropped. */
  readonly bufferSize: number;
  /** The maximum number of events in one batch. */
  readonly batchMax: number;
  /** The longest time that an event waits for its batch to fill. */
  readonly waitMillisMax: number;
  /** Limits the rate of batches. If unset, there is no limit. */
  readonly throttle?: { readonly burst: number; readonly perSecond: number };
  /** Limits the size of events and batches. If unset, events are not truncated. */
  readonly sizes?: { readonly eventBytesMax: number; readonly batchBytesMax: number };
}

/** The retry schedule of kube-apiserver: five attempts, each delay 1.5 times the previous one. */
const [attemptsMax, backoffFactor, backoffJitter] = [5, 1.5, 0.2];
/** Limits the batches in flight, so that a webhook that hangs cannot make them pile up. */
const sendingMax = defineLimit('apiserver.audit-batches', 15, [1, 2]);
/** Limits the events in flight in the blocking modes, which send each event alone. */
const unbatchedMax = defineLimit('apiserver.audit-unbatched-events', 1000, [4, 16]);
/** Limits the characters of all events that are buffered or in flight, because an event can have megabytes. */
const heldLengthMax = defineLimit('apiserver.audit-held-characters', 32 * 1024 * 1024, [8192, 262_144]);
/** Above this share of it, events do not wait for a full batch, so that a webhook that works loses none. */
const flushShare = 1 / 4;
/** How long a stopping server waits for its remaining events to be delivered. */
const flushTimeoutMillis = 5_000;

/**
 * Sends audit events to a webhook as EventLists.
 *
 * Invariants
 *   W1  In `batch` mode no request blocks. At most `bufferSize` events are buffered and `sendingMax` batches
 *       are in flight.
 *   W2  Every event that is not delivered is counted in `lost`, whatever the cause.
 */
export class AuditWebhook {
  readonly #platform: Platform;
  readonly #options: AuditWebhookOptions;
  readonly #lost: Counter;
  readonly #bucket: TokenBucket | undefined;
  readonly #stop = new AbortController();
  readonly #sending = new Set<Promise<unknown>>();
  readonly #gate: DeliveryGate;
  #buffer: string[] = [];
  #heldLength = 0;
  #working: Promise<void> | undefined;
  /** Interrupts the wait for a full batch. */
  #wake = new AbortController();

  constructor(platform: Platform, options: AuditWebhookOptions, lost: Counter) {
    this.#platform = platform;
    this.#options = options;
    this.#lost = lost;
    this.#gate = new DeliveryGate(platform.clock, options.mode);
    const { throttle } = options;
    this.#bucket =
      throttle && new TokenBucket(throttle.burst, throttle.perSecond, platform.clock.monotonicMillis());
  }

  /**
   * Accepts an event as JSON. If it returns a promise, the request must wait for it, and fail if it resolves
   * false.
   */
  write(line: string): Promise<boolean> | undefined {
    const { mode, sizes, bufferSize: waitingMax } = this.#options;
    const event = sizes === undefined ? line : truncateEvent(line, sizes.eventBytesMax);
    const isFull =
      mode === 'batch' ? this.#buffer.length >= waitingMax : this.#sending.size >= unbatchedMax.value;
    if (event === undefined || isFull || this.#heldLength >= heldLengthMax.value) {
      this.#lost.add();
      return this.#gate.waitFor(Promise.resolve(false));
    }
    this.#heldLength += event.length;
    if (mode !== 'batch') return this.#gate.waitFor(this.#startSending([event]));
    this.#buffer.push(event);
    if (this.#isBatchReady()) this.#wake.abort();
    this.#working ??= this.#work();
    return undefined;
  }

  /** Makes a last attempt to deliver the buffered events. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#wake.abort();
    const last = async (): Promise<void> => {
      await this.#working;
      await Promise.all(this.#sending);
    };
    const flushed = new AbortController();
    await Promise.race([last(), this.#platform.clock.sleep(flushTimeoutMillis, flushed.signal)]);
    flushed.abort();
  }

  /** Sends batches until the buffer is empty. */
  async #work(): Promise<void> {
    const { clock } = this.#platform;
    const { signal } = this.#stop;
    while (this.#buffer.length > 0) {
      await this.#waitForBatch();
      if (this.#sending.size >= sendingMax.value) await Promise.race(this.#sending);
      const pause = this.#bucket?.millisUntilToken(clock.monotonicMillis()) ?? 0;
      if (pause > 0) await clock.sleep(pause, signal);
      this.#bucket?.take(clock.monotonicMillis());
      void this.#startSending(this.#nextBatch());
    }
    this.#working = undefined;
  }

  #startSending(events: readonly string[]): Promise<boolean> {
    const sending = this.#send(events).finally(() => {
      this.#sending.delete(sending);
      for (const { length } of events) this.#heldLength -= length;
    });
    this.#sending.add(sending);
    return sending;
  }

  #isBatchReady(): boolean {
    return (
      this.#buffer.length >= this.#options.batchMax || this.#heldLength >= flushShare * heldLengthMax.value
    );
  }

  /** Waits until a batch is full or its first event has waited `waitMillisMax`. */
  async #waitForBatch(): Promise<void> {
    const { waitMillisMax } = this.#options;
    if (this.#isBatchReady() || this.#stop.signal.aborted) return;
    this.#wake = new AbortController();
    await this.#platform.clock.sleep(waitMillisMax, this.#wake.signal);
  }

  /** Removes and returns the oldest events that fit in one batch. */
  #nextBatch(): readonly string[] {
    const { batchMax, sizes } = this.#options;
    if (sizes === undefined) return this.#buffer.splice(0, batchMax);
    let bytes = 0;
    const end = this.#buffer.findIndex((event, i) => {
      bytes += bytesOf(event);
      return i === batchMax || (i > 0 && bytes > sizes.batchBytesMax);
    });
    return this.#buffer.splice(0, end < 0 ? batchMax : end);
  }

  /** Sends a batch, with retries, and reports whether the webhook accepted it. Never rejects. */
  async #send(events: readonly string[]): Promise<boolean> {
    const { clock, random, logger } = this.#platform;
    const list = `{"kind":"EventList","apiVersion":"audit.k8s.io/v1","metadata":{},"items":[${events.join(',')}]}`;
    let pause = this.#options.initialBackoffMillis;
    for (let attempt = 1; ; attempt++) {
      try {
        await postToWebhook(this.#platform, this.#options, list);
        this.#platform.lastingErrors?.clear('apiserver', 'audit webhook');
        return true;
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        this.#platform.lastingErrors?.publish({
          component: 'apiserver',
          object: 'audit webhook',
          cause: error.message,
        });
        const shouldRetry =
          attempt < attemptsMax &&
          (await clock.sleep(pause * (1 + backoffJitter * random.float()), this.#stop.signal));
        if (!shouldRetry) {
          this.#lost.add(events.length);
          logger.warn('failed to send audit events, dropping them', {
            events: events.length,
            error: error.message,
          });
          return false;
        }
        pause *= backoffFactor;
      }
    }
  }
}
