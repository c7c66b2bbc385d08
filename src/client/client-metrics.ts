/** The metrics that client-go gives every component: API requests, leader election and work queues. */

import { exponentialBounds } from '../base/metrics.ts';
import type { Counter, CounterFamily, Histogram, HistogramFamily, Metrics } from '../base/metrics.ts';
import type { Clock } from '../platform/clock.ts';
import type { Address } from '../platform/network.ts';

export class RestClientMetrics {
  readonly #requests: CounterFamily;
  readonly #durations: HistogramFamily;

  constructor(metrics: Metrics) {
    this.#requests = metrics.counters(
      'rest_client_requests_total',
      'Requests to API servers, by status code, server and method.',
      ['code', 'host', 'method'],
    );
    this.#durations = metrics.histograms(
      'rest_client_request_duration_seconds',
      'Latency of requests to API servers, excluding watches.',
      ['host', 'verb'],
      [0.005, 0.025, 0.1, 0.25, 0.5, 1, 2, 4, 8, 15, 30, 60],
    );
  }

  /** `status` is undefined if no response arrived, and `millis` is undefined for a watch. */
  observe({ host, port }: Address, method: string, status: number | undefined, millis?: number): void {
    const server = host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
    this.#requests.of(String(status ?? '<error>'), server, method).add();
    if (millis !== undefined) this.#durations.of(server, method).observe(millis / 1000);
  }
}

export class LeaderElectionMetrics {
  /** The latest elector for each lease name. */
  readonly electors = new Map<string, { readonly isLeader: boolean }>();

  constructor(metrics: Metrics) {
    metrics.labelled(
      'leader_election_master_status',
      '1 if this process holds the named lease, and 0 if it is a candidate.',
      'gauge',
      ['name'],
      () => Array.from(this.electors, ([name, { isLeader }]) => [[name], isLeader ? 1 : 0]),
    );
  }
}

export class WorkQueueMetrics {
  /** The latest queue of each name. A new leadership term replaces the queues of the previous one. */
  readonly #queues = new Map<string, QueueMeter>();
  readonly #adds: CounterFamily;
  readonly #retries: CounterFamily;
  readonly #waits: HistogramFamily;
  readonly #work: HistogramFamily;

  constructor(metrics: Metrics) {
    const bounds = exponentialBounds(1e-8, 10, 10);
    this.#adds = metrics.counters('workqueue_adds_total', 'Keys added to a work queue.', ['name']);
    this.#retries = metrics.counters('workqueue_retries_total', 'Keys requeued after a failure.', ['name']);
    this.#waits = metrics.histograms(
      'workqueue_queue_duration_seconds',
      'How long a key waits for a worker.',
      ['name'],
      bounds,
    );
    this.#work = metrics.histograms(
      'workqueue_work_duration_seconds',
      'How long a worker processes a key.',
      ['name'],
      bounds,
    );
    const gauge = (name: string, help: string, read: (queue: QueueMeter) => number): void =>
      metrics.labelled(name, help, 'gauge', ['name'], () =>
        Array.from(this.#queues, ([queueName, queue]) => [[queueName], read(queue)]),
      );
    gauge('workqueue_depth', 'Keys that wait for a worker.', (queue) => queue.depth);
    gauge('workqueue_unfinished_work_seconds', 'Total time spent on the keys in progress.', (queue) =>
      queue.runningSeconds().reduce((sum, seconds) => sum + seconds, 0),
    );
    gauge(
      'workqueue_longest_running_processor_seconds',
      'Time spent on the oldest key in progress.',
      (queue) => Math.max(0, ...queue.runningSeconds()),
    );
  }

  createMeter(name: string, clock: Clock): QueueMeter {
    const meter = new QueueMeter(clock, {
      adds: this.#adds.of(name),
      retries: this.#retries.of(name),
      waits: this.#waits.of(name),
      work: this.#work.of(name),
    });
    this.#queues.set(name, meter);
    return meter;
  }
}

interface QueueSeries {
  readonly adds: Counter;
  readonly retries: Counter;
  readonly waits: Histogram;
  readonly work: Histogram;
}

/** Measures one work queue. */
export class QueueMeter {
  readonly #clock: Clock;
  readonly #series: QueueSeries;
  readonly #addedAtMillis = new Map<string, number>();
  readonly #startedAtMillis = new Map<string, number>();

  constructor(clock: Clock, series: QueueSeries) {
    this.#clock = clock;
    this.#series = series;
  }

  get depth(): number {
    return this.#addedAtMillis.size;
  }

  /** Returns for how long each key in progress has been processed. */
  runningSeconds(): readonly number[] {
    const nowMillis = this.#clock.monotonicMillis();
    return Array.from(this.#startedAtMillis.values(), (atMillis) => (nowMillis - atMillis) / 1000);
  }

  /** As in client-go, adding a key that is already waiting does not count. */
  added(key: string): void {
    if (this.#addedAtMillis.has(key)) return;
    this.#addedAtMillis.set(key, this.#clock.monotonicMillis());
    this.#series.adds.add();
  }

  retried(): void {
    this.#series.retries.add();
  }

  started(key: string): void {
    this.#startedAtMillis.set(key, this.#finish(this.#addedAtMillis, key, this.#series.waits));
  }

  done(key: string): void {
    this.#finish(this.#startedAtMillis, key, this.#series.work);
  }

  /** Forgets the waiting keys, which a queue drops when it shuts down. */
  dropped(): void {
    this.#addedAtMillis.clear();
  }

  /** Records the time that `key` spent in a stage, and returns the current time. */
  #finish(stage: Map<string, number>, key: string, durations: Histogram): number {
    const nowMillis = this.#clock.monotonicMillis();
    durations.observe((nowMillis - stage.get(key)!) / 1000);
    stage.delete(key);
    return nowMillis;
  }
}
