import { defaultBounds } from '../base/metrics.ts';
import type { CounterFamily, Histogram, HistogramFamily, Metrics } from '../base/metrics.ts';

/** The metrics that pod workers and the evictor update, under the upstream kubelet's names. */
export class KubeletMetrics {
  readonly podStartSeconds: Histogram;
  /** By `operation_type`: `create` for a pod's first sync, and `sync` for later ones. */
  readonly podWorkerSeconds: HistogramFamily;
  /** By `eviction_signal`. */
  readonly evictions: CounterFamily;
  readonly #storageSeconds: HistogramFamily;

  constructor(metrics: Metrics) {
    this.podStartSeconds = metrics.histogram(
      'kubelet_pod_start_duration_seconds',
      'Time from when the kubelet first sees a pending pod until it is running.',
      [
        0.5, 1, 2, 3, 4, 5, 6, 8, 10, 20, 30, 45, 60, 120, 180, 240, 300, 360, 480, 600, 900, 1200, 1800,
        2700, 3600,
      ],
    );
    this.podWorkerSeconds = metrics.histograms(
      'kubelet_pod_worker_duration_seconds',
      'Duration of one sync of a pod.',
      ['operation_type'],
      defaultBounds,
    );
    this.evictions = metrics.counters('kubelet_evictions', 'Number of evicted pods, by eviction signal.', [
      'eviction_signal',
    ]);
    this.#storageSeconds = metrics.histograms(
      'storage_operation_duration_seconds',
      'Duration of setting up a volume.',
      ['migrated', 'operation_name', 'status', 'volume_plugin'],
      [0.1, 0.25, 0.5, 1, 2.5, 5, 10, 15, 25, 50, 120, 300, 600],
    );
  }

  observeMount(plugin: string, isSuccess: boolean, millis: number): void {
    const status = isSuccess ? 'success' : 'fail-unknown';
    this.#storageSeconds.of('false', 'volume_mount', status, plugin).observe(millis / 1000);
  }
}
