import { ApiError } from '../../api/meta/status.ts';
import { isPodTerminal } from '../../api/pods/state.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { ResourceList } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ApiClient, ResourceRef } from '../../client/api-client.ts';
import { nodes, podMetrics } from '../../client/resources.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ObjectInput } from '../core.ts';
import type { NodeUsage } from '../jobs/queue-policy.ts';
import { listedAmounts } from '../state/amounts.ts';
import { sumOf, usageIntervalMillis, withSample } from '../state/node-usage.ts';
import { PodViews } from '../state/pod-view.ts';

interface NodeMetrics extends ApiObject {
  readonly timestamp: string;
  readonly usage: ResourceList;
}

const { group, version } = podMetrics;
const nodeMetrics = { ...nodes, group, version, kind: 'NodeMetrics' } as unknown as ResourceRef<NodeMetrics>;
/** A node's usage is withdrawn after this many polls without a sample of it. */
const missedPollsMax = 5;
/** The first decisions wait at most this long for usage, so that a slow metrics API does not stop scheduling. */
const firstPollMillisMax = 3000;

/** Reads the nodes' usage from the resource metrics API, which has no watch. */
export class UsagePoller {
  readonly #platform: Platform;
  readonly #client: ApiClient;
  readonly #listPods: () => readonly Pod[];
  readonly #emit: (input: ObjectInput) => void;
  readonly #views = new PodViews();
  readonly #latest = new Map<string, { readonly value: NodeUsage; readonly poll: number }>();
  #polls = 0;

  constructor(
    platform: Platform,
    client: ApiClient,
    listPods: () => readonly Pod[],
    emit: (input: ObjectInput) => void,
  ) {
    this.#platform = platform;
    this.#client = client;
    this.#listPods = listPods;
    this.#emit = emit;
  }

  /** Polls until `signal` aborts. Calls `onReady`, possibly several times, once decisions need not wait any more. */
  async run(signal: AbortSignal, onReady: () => void): Promise<void> {
    const { clock } = this.#platform;
    const timer = clock.setTimer(firstPollMillisMax, onReady);
    do {
      await this.poll().catch((error: unknown) => signal.aborted || this.#reportFailure(error));
      this.#withdrawStale();
      timer.cancel();
      onReady();
    } while (await clock.sleep(usageIntervalMillis, signal));
  }

  /** Takes one sample. Rejects with NetworkError or ApiError. */
  async poll(): Promise<void> {
    const poll = ++this.#polls;
    const { items } = await this.#client.resource(nodeMetrics).list();
    const podsByNode = Map.groupBy(this.#listPods(), ({ spec }) => spec.nodeName);
    for (const { metadata, timestamp, usage } of items) {
      const { name } = metadata;
      const measured = (podsByNode.get(name) ?? []).filter(
        (pod) => !isPodTerminal(pod) && Date.parse(pod.status?.startTime ?? '') < Date.parse(timestamp),
      );
      const requested = sumOf(measured.map((pod) => this.#views.of(pod).shape.requests));
      const value = withSample(this.#latest.get(name)?.value, listedAmounts(usage), requested);
      this.#latest.set(name, { value, poll });
      this.#emit({ type: 'object', kind: 'usage', name, value });
    }
    this.#platform.lastingErrors?.clear('scheduler', 'node usage');
  }

  #withdrawStale(): void {
    for (const [name, { poll }] of this.#latest) {
      if (this.#polls - poll < missedPollsMax) continue;
      this.#latest.delete(name);
      this.#emit({ type: 'object', kind: 'usage', name });
    }
  }

  #reportFailure(error: unknown): void {
    const { containment, logger, lastingErrors } = this.#platform;
    if (!(error instanceof ApiError || error instanceof NetworkError))
      return void containment.contain('scheduling-cycle', error);
    logger.warn('failed to read node usage from metrics.k8s.io, retrying', { error: error.message });
    const lifetimeMillis = 2 * usageIntervalMillis;
    lastingErrors?.publish({
      component: 'scheduler',
      object: 'node usage',
      cause: error.message,
      lifetimeMillis,
    });
  }
}
