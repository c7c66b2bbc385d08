import { ApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import { emptyBytes } from '../../base/bytes.ts';
import { defineLimit } from '../../base/limits.ts';
import { inParallel } from '../../base/parallel.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { readResponseText } from '../outbound-http.ts';
import type { KubeletClient } from '../kubelets/kubelet-client.ts';
import { readKubeletMetrics } from './kubelet-metrics.ts';
import { updateNodeSeries, windowMillisMax } from './usage.ts';
import type { NodeSeries } from './usage.ts';

const path = '/metrics/resource';
/** How long the result of a scrape is reused, even if it failed. This is metrics-server's resolution. */
const freshMillis = 15_000;
const timeoutMillis = 5_000;
/**
 * The delay between the first two scrapes of a node: long enough to measure a rate, short enough for a client
 * to wait.
 */
const secondScrapeMillis = 1_000;
/** The limit applies to each API request. */
const concurrentScrapesMax = defineLimit('apiserver.kubelet-scrapes', 32, [1, 2]);

/** The result of the last scrape of a node. */
interface Scrape {
  readonly scrapedAtMillis: number;
  /** Undefined if the scrape failed. */
  readonly series: NodeSeries | undefined;
}

/**
 * Measures the resource usage of nodes and containers by scraping kubelets.
 *
 * Kubelets report cumulative counters, so a rate needs two samples. Only those two are kept.
 *
 * Invariants
 *   U1  Kubelets are scraped only on demand, so a cluster that never reads metrics pays nothing.
 *   U2  Each kubelet has at most one scrape in flight, and one request scrapes at most `concurrentScrapesMax`
 *       kubelets at once.
 */
export class UsageMeter {
  readonly #platform: Platform;
  readonly #kubelets: KubeletClient;
  /** Keyed by node name. */
  readonly #known = new Map<string, Scrape>();
  readonly #inFlight = new Map<string, Promise<void>>();

  constructor(platform: Platform, kubelets: KubeletClient) {
    this.#platform = platform;
    this.#kubelets = kubelets;
  }

  /**
   * Returns the series of those `nodes` that are ready and respond. The first call takes `secondScrapeMillis`
   * longer.
   */
  async measure(nodes: readonly Node[]): Promise<ReadonlyMap<string, NodeSeries>> {
    this.#dropOld();
    const due = nodes.filter((node) => isReady(node) && !this.#isFresh(node));
    await this.#scrapeAll(due);
    const sampledOnce = due.filter((node) => this.#needsSecondSample(node));
    if (sampledOnce.length > 0) {
      await this.#platform.clock.sleep(secondScrapeMillis);
      await this.#scrapeAll(sampledOnce);
    }
    return new Map(
      nodes.flatMap(({ metadata: { name } }) => {
        const series = this.#known.get(name)?.series;
        return series === undefined ? [] : [[name, series] as const];
      }),
    );
  }

  /** Drops old results, because nodes get deleted and an old sample is useless for computing a rate. */
  #dropOld(): void {
    const now = this.#platform.clock.monotonicMillis();
    for (const [name, { scrapedAtMillis }] of this.#known)
      if (now - scrapedAtMillis > windowMillisMax) this.#known.delete(name);
  }

  #isFresh(node: Node): boolean {
    const known = this.#known.get(node.metadata.name);
    if (known === undefined || this.#needsSecondSample(node)) return false;
    return this.#platform.clock.monotonicMillis() - known.scrapedAtMillis < freshMillis;
  }

  /** Reports whether the node has only one sample so far. */
  #needsSecondSample({ metadata }: Node): boolean {
    const series = this.#known.get(metadata.name)?.series?.node;
    return series !== undefined && series.earlier === undefined;
  }

  #scrapeAll(nodes: readonly Node[]): Promise<void> {
    return inParallel(nodes, concurrentScrapesMax.value, (node) => {
      const { name } = node.metadata;
      return this.#inFlight.getOrInsertComputed(name, () =>
        this.#scrape(node).finally(() => this.#inFlight.delete(name)),
      );
    });
  }

  async #scrape(node: Node): Promise<void> {
    const { clock, logger } = this.#platform;
    const { name } = node.metadata;
    const scrapedAtMillis = clock.monotonicMillis();
    let series: NodeSeries | undefined;
    try {
      const request = { method: 'GET', path, headers: {}, body: emptyBytes };
      const { body } = await this.#kubelets.requestExpecting(node, request, 200, { timeoutMillis });
      const points = readKubeletMetrics(await readResponseText(body), clock.wallMillis());
      series = updateNodeSeries(this.#known.get(name)?.series, points);
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      logger.debug('failed to scrape kubelet resource metrics', { node: name, error: error.message });
    }
    this.#known.set(name, { scrapedAtMillis, series });
  }
}

/** Nodes that are not ready are skipped, because scraping them would only time out. */
function isReady({ status }: Node): boolean {
  return status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') === true;
}
