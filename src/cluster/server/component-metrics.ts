import type { MetricFamily } from '../../base/metrics-text.ts';
import { Metrics } from '../../base/metrics.ts';
import type { Collector } from '../../platform/metrics-page.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ServerComponent } from '../settings.ts';
import type { ServerStore } from './store.ts';

/** A scrape waits this long for the store's thread, so that a stuck store does not hide the other metrics. */
const storeTimeoutMillis = 3000;

/** Keeps the metrics of a server's components apart, so that a scraper can give each the job that dashboards expect. */
export class ComponentMetrics {
  readonly #platform: Platform;
  readonly #store: ServerStore;
  readonly #registries = { 'kube-scheduler': new Metrics(), 'kube-controller-manager': new Metrics() };

  constructor(platform: Platform, store: ServerStore) {
    this.#platform = platform;
    this.#store = store;
  }

  /** Returns `platform` with the component's registry. */
  platformOf(component: ServerComponent, platform: Platform): Platform {
    return this.#platform.metrics === undefined
      ? platform
      : { ...platform, metrics: this.#registries[component] };
  }

  /** The `componentMetrics` option of the API server. */
  get collectors(): ReadonlyMap<string, Collector> {
    return new Map([
      ['etcd', () => this.#collectStore()],
      ...Object.entries(this.#registries).map(
        ([component, metrics]) => [component, () => Promise.resolve(metrics.collect())] as const,
      ),
    ]);
  }

  async #collectStore(): Promise<readonly MetricFamily[] | undefined> {
    const done = new AbortController();
    const timeout = this.#platform.clock.sleep(storeTimeoutMillis, done.signal).then(() => undefined);
    try {
      return await Promise.race([this.#store.collectMetrics?.(), timeout]);
    } finally {
      done.abort();
    }
  }
}
