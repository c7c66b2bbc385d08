import type { CounterFamily, GaugeFamily, Metrics } from '../../base/metrics.ts';

/** Where a scheduled snapshot is written. */
type Destination = 'local' | 's3';

/** The results of a server's scheduled snapshots. Kubernetes has no such metrics, so the names are drydock's. */
export class SnapshotMetrics {
  readonly #attempts: CounterFamily;
  readonly #lastFailed: GaugeFamily;
  readonly #lastSuccess: GaugeFamily;

  constructor(metrics: Metrics) {
    this.#attempts = metrics.counters(
      'drydock_snapshots_total',
      'Scheduled snapshots since the server started, by destination and result.',
      ['destination', 'result'],
    );
    this.#lastFailed = metrics.gauges(
      'drydock_snapshot_last_attempt_failed',
      '1 if the latest scheduled snapshot could not be written, verified or uploaded, and 0 otherwise.',
      ['destination'],
    );
    this.#lastSuccess = metrics.gauges(
      'drydock_snapshot_last_success_timestamp_seconds',
      'The Unix time of the newest verified snapshot, or 0 if none is known.',
      ['destination'],
    );
  }

  /** Exports the series of a destination, because an alert cannot fire for one that is absent. */
  register(destination: Destination): void {
    this.#lastFailed.of(destination);
    this.#lastSuccess.of(destination);
  }

  /** Records the wall-clock time of the newest snapshot that exists when the server starts. */
  found(destination: Destination, atMillis: number): void {
    this.#lastSuccess.of(destination).value = atMillis / 1000;
  }

  succeeded(destination: Destination, atMillis: number): void {
    this.#attempts.of(destination, 'success').add();
    this.recovered(destination);
    this.found(destination, atMillis);
  }

  recovered(destination: Destination): void {
    this.#lastFailed.of(destination).value = 0;
  }

  failed(destination: Destination): void {
    this.#attempts.of(destination, 'failure').add();
    this.#lastFailed.of(destination).value = 1;
  }
}
