import { exponentialBounds, Metrics, type Histogram } from '../base/metrics.ts';
import { addProcessMetrics, type ProcessStats } from '../base/process-metrics.ts';
import { addContainmentMetrics, noContainment, type Containment } from '../platform/containment.ts';

/** The metrics of a standalone proxy process, under kube-proxy's names (pkg/proxy/metrics). */
export class ProxyMetrics {
  readonly #metrics = new Metrics();
  readonly #durations: Histogram;
  #lastSeconds: number | undefined;
  #ruleCount = 0;

  constructor(processStats: () => ProcessStats, containment: Containment = noContainment) {
    addProcessMetrics(this.#metrics, processStats);
    addContainmentMetrics(this.#metrics, containment);
    this.#durations = this.#metrics.histogram(
      'kubeproxy_sync_proxy_rules_duration_seconds',
      'Time taken to apply a change of Services or endpoints, in seconds.',
      exponentialBounds(0.001, 2, 15),
    );
    this.#metrics.gauge(
      'kubeproxy_sync_proxy_rules_last_timestamp_seconds',
      'The last time that proxy rules were successfully synced.',
      () => this.#lastSeconds,
    );
    this.#metrics.gauge(
      'drydock_proxy_rules',
      'Number of Service ports in the proxy table.',
      () => this.#ruleCount,
    );
  }

  /** Records a successful sync that finished at `wallMillis`. */
  applied(ruleCount: number, tookMillis: number, wallMillis: number): void {
    this.#ruleCount = ruleCount;
    this.#durations.observe(tookMillis / 1000);
    this.#lastSeconds = wallMillis / 1000;
  }

  get hasApplied(): boolean {
    return this.#lastSeconds !== undefined;
  }

  text(): string {
    return this.#metrics.text();
  }
}
