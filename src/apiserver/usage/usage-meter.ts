import { ApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import { emptyBytes } from '../../base/bytes.ts';
import { inParallel } from '../../base/parallel.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { answerText } from '../foreign-server.ts';
import type { KubeletClient } from '../kubelets/kubelet-client.ts';
import { readKubeletMetrics } from './kubelet-metrics.ts';
import { continuedNode, windowMillisMax } from './usage.ts';
import type { NodeSeries } from './usage.ts';

const path = '/metrics/resource';
/** What was heard of a node counts for so long, even that it did not answer (metrics-server's resolution). */
const freshMillis = 15_000;
const timeoutMillis = 5_000;
/** Between the first two looks at a node: long enough to measure, short enough for somebody to wait. */
const secondLookMillis = 1_000;
/** For each request that wants to know. */
const kubeletsAskedAtOnceMax = 32;

/** A node as it was last heard of. */
interface Known {
  readonly askedAtMillis: number;
  /** Absent: it did not answer. */
  readonly series: NodeSeries | undefined;
}

/**
 * usage/: how much nodes and their containers use, as their kubelets tell it.
 *
 * Boundary: kubelets count what was used since something began; how fast it is used takes two looks, and those are all that is kept.
 *
 * Invariants
 *   U1  Kubelets are asked when somebody wants to know, and never otherwise: a cluster in which nobody does pays nothing.
 *   U2  A kubelet is asked by one request at a time, and those of one request at most `kubeletsAskedAtOnceMax` at once.
 */
export class UsageMeter {
  readonly #platform: Platform;
  readonly #kubelets: KubeletClient;
  /** By the names of nodes. */
  readonly #known = new Map<string, Known>();
  readonly #asking = new Map<string, Promise<void>>();

  constructor(platform: Platform, kubelets: KubeletClient) {
    this.#platform = platform;
    this.#kubelets = kubelets;
  }

  /** Of those `nodes` that are ready and answer. The first time it takes `secondLookMillis` more than their answers do. */
  async measure(nodes: readonly Node[]): Promise<ReadonlyMap<string, NodeSeries>> {
    this.#forget();
    const due = nodes.filter((node) => isReady(node) && !this.#isFresh(node));
    await this.#ask(due);
    const begun = due.filter((node) => this.#hasBegun(node));
    if (begun.length > 0) {
      await this.#platform.clock.sleep(secondLookMillis);
      await this.#ask(begun);
    }
    return new Map(
      nodes.flatMap(({ metadata: { name } }) => {
        const series = this.#known.get(name)?.series;
        return series === undefined ? [] : [[name, series] as const];
      }),
    );
  }

  /** Nodes go, and what one used long ago is nothing to compare with. */
  #forget(): void {
    const now = this.#platform.clock.monotonicMillis();
    for (const [name, { askedAtMillis }] of this.#known)
      if (now - askedAtMillis > windowMillisMax) this.#known.delete(name);
  }

  #isFresh(node: Node): boolean {
    const known = this.#known.get(node.metadata.name);
    if (known === undefined || this.#hasBegun(node)) return false;
    return this.#platform.clock.monotonicMillis() - known.askedAtMillis < freshMillis;
  }

  /** Whether there is nothing yet to compare the last look with. */
  #hasBegun({ metadata }: Node): boolean {
    const series = this.#known.get(metadata.name)?.series?.node;
    return series !== undefined && series.earlier === undefined;
  }

  #ask(nodes: readonly Node[]): Promise<void> {
    return inParallel(nodes, kubeletsAskedAtOnceMax, (node) => {
      const { name } = node.metadata;
      const asking = this.#asking.get(name) ?? this.#look(node).finally(() => this.#asking.delete(name));
      this.#asking.set(name, asking);
      return asking;
    });
  }

  async #look(node: Node): Promise<void> {
    const { clock, logger } = this.#platform;
    const { name } = node.metadata;
    const askedAtMillis = clock.monotonicMillis();
    let series: NodeSeries | undefined;
    try {
      const request = { method: 'GET', path, headers: {}, body: emptyBytes };
      const { body } = await this.#kubelets.ask(node, request, 200, { timeoutMillis });
      const points = readKubeletMetrics(await answerText(body), clock.wallMillis());
      series = continuedNode(this.#known.get(name)?.series, points);
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      logger.debug('a kubelet does not say what its node uses', { node: name, error: error.message });
    }
    this.#known.set(name, { askedAtMillis, series });
  }
}

/** Whoever is not would only be waited for. */
function isReady({ status }: Node): boolean {
  return status?.conditions?.some((one) => one.type === 'Ready' && one.status === 'True') === true;
}
