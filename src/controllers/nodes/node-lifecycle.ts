import type { FailoverSettings } from '../../api/nodes/failover-settings.ts';
import { isNodeReady } from '../../api/nodes/node-state.ts';
import { isApiError } from '../../api/meta/status.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { Node, Taint } from '../../api/types/node.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import type { Indexer } from '../../client/informer.ts';
import { leases, nodes as nodeResource, pods as podResource } from '../../client/resources.ts';
import type { Controller, ControllerContext } from '../controller.ts';
import { byNode } from '../indexes.ts';
import { graceMillisOf } from '../timing.ts';
import { EvictionLimiter } from './eviction-limiter.ts';
import { watchFailoverSettings } from './failover-watch.ts';
import {
  backdateHeartbeat,
  hasEvictionTaint,
  heartbeatNamespace,
  isUnresponsive,
  missingPressureTaints,
  nextTaints,
  notReadyTaint,
  observeHeartbeat,
  unknownConditions,
} from './node-health.ts';
import type { Heartbeat } from './node-health.ts';
import { isPodReady } from '../../api/pods/state.ts';
import { createWorkQueue, forEachParallel, reportFailure, runWorkers } from '../reconcile-loop.ts';
import { ZoneMetrics } from './zone-metrics.ts';

/** A node that has become ready gets pods within this time. If the passes are this frequent, they suffice. */
const readyMillisMax = 1000;

/**
 * Monitors node heartbeats. For an unresponsive node it sets Ready=Unknown, adds taints and marks its pods
 * not ready. Evictions are rate-limited.
 *
 * If no node is healthy, the control plane or the store is the likelier cause. Nothing is evicted then, and
 * every node gets a full grace period afterwards.
 */
export const nodeLifecycle: Controller = {
  name: 'node-lifecycle-controller',
  account: 'node-controller',
  start(context) {
    const metrics = context.platform.metrics?.group(ZoneMetrics);
    const monitor = new NodeMonitor(context, metrics);
    const urgent = createWorkQueue(context);
    const enqueue = (node: Node): void => {
      if (monitor.urgentTaintsOf(node) !== undefined) urgent.add(node.metadata.name);
    };
    context.informers.get(nodeResource).addHandler({
      added: (node) => {
        if (monitor.isNewlyReady(node)) enqueue(node);
      },
      updated: (_before, node) => enqueue(node),
    });
    return async (signal) => {
      const tainting = runWorkers(urgent, 1, (name) => monitor.setUrgentTaints(name), context, signal);
      const { clock } = context.platform;
      do {
        await monitor.checkAll();
      } while (await clock.sleep(context.timing.nodeMonitorPeriodMillis, signal));
      if (metrics !== undefined) metrics.zones = new Map();
      await tainting;
    };
  },
};

class NodeMonitor {
  readonly #context: ControllerContext;
  readonly #nodes: ResourceClient<Node>;
  readonly #pods: ResourceClient<Pod>;
  readonly #nodeLister: Indexer<Node>;
  readonly #podLister: Indexer<Pod>;
  readonly #leaseLister: Indexer<Lease>;
  #heartbeats = new Map<string, Heartbeat>();
  readonly #limiter: EvictionLimiter;
  readonly #readSettings: () => FailoverSettings;
  #allUnresponsive = false;

  constructor(context: ControllerContext, metrics: ZoneMetrics | undefined) {
    const { client, informers } = context;
    this.#context = context;
    this.#limiter = new EvictionLimiter(context.timing.evictions, metrics);
    this.#readSettings = watchFailoverSettings(context);
    this.#nodes = client.resource(nodeResource);
    this.#pods = client.resource(podResource);
    this.#nodeLister = informers.get(nodeResource).lister;
    this.#podLister = informers.get(podResource).lister;
    this.#leaseLister = informers.get(leases, { namespace: heartbeatNamespace }).lister;
  }

  async checkAll(): Promise<void> {
    const { platform, timing, standby } = this.#context;
    const nowMillis = platform.clock.monotonicMillis();
    const limits = {
      graceMillis: graceMillisOf(timing, this.#readSettings()),
      startupGraceMillis: timing.nodeStartupGraceMillis,
    };
    const nodes: Node[] = [];
    const heartbeats = new Map<string, Heartbeat>();
    const unresponsive = new Set<string>();
    for (const node of this.#nodeLister.list()) {
      const { name } = node.metadata;
      try {
        const lease = this.#leaseLister.get(`${heartbeatNamespace}/${name}`);
        const before = this.#heartbeats.get(name);
        let heartbeat = observeHeartbeat(before, node, lease, nowMillis);
        if (before === undefined && lease !== undefined) {
          const sinceMillis = standby?.unchangedSinceMillis(lease) ?? nowMillis;
          heartbeat = backdateHeartbeat(heartbeat, node, lease, sinceMillis, limits);
        }
        if (isUnresponsive(node, heartbeat, nowMillis, limits)) unresponsive.add(name);
        heartbeats.set(name, heartbeat);
        nodes.push(node);
      } catch (error) {
        reportFailure(this.#context, 'failed to check node health', error, { node: name });
      }
    }
    this.#heartbeats = heartbeats;
    const wasAllUnresponsive = this.#allUnresponsive;
    this.#allUnresponsive = nodes.length > 0 && unresponsive.size === nodes.length;
    if (wasAllUnresponsive && !this.#allUnresponsive) {
      for (const [name, heartbeat] of this.#heartbeats) {
        this.#heartbeats.set(name, { ...heartbeat, seenMillis: nowMillis });
      }
      unresponsive.clear();
    }
    const evicted = this.#limiter.selectNodesToEvict(nodes, unresponsive, nowMillis);
    // The pods are read together with the nodes, so that a status that a kubelet writes later causes a conflict.
    const podsByNode = new Map(
      nodes
        .filter((node) => unresponsive.has(node.metadata.name) || !isNodeReady(node))
        .map(({ metadata: { name } }) => [name, this.#podLister.byIndex(byNode, name)]),
    );
    await forEachParallel(nodes, async (node) => {
      const { name } = node.metadata;
      // The next pass sees the newer state and decides again.
      const report = (error: unknown): undefined =>
        void reportFailure(this.#context, 'failed to check node health', error, { node: name });
      const updated = await this.#updateNode(node, unresponsive.has(name), evicted.has(name)).catch(report);
      if (!isNodeReady(updated ?? node)) await this.#markNotReady(podsByNode.get(name) ?? []).catch(report);
    });
  }

  /**
   * Returns the node's taints if they must not wait for the next pass. Until then, a kubelet under pressure would
   * reject each replacement of an evicted pod, and a new node would get no pods.
   */
  urgentTaintsOf(node: Node): readonly Taint[] | undefined {
    if (this.isNewlyReady(node)) return nextTaints(node, false, this.#now());
    const missing = missingPressureTaints(node);
    return missing.length === 0 ? undefined : [...(node.spec.taints ?? []), ...missing];
  }

  isNewlyReady(node: Node): boolean {
    return (
      this.#context.timing.nodeMonitorPeriodMillis > readyMillisMax &&
      node.spec.taints?.some(({ key }) => key === notReadyTaint) === true &&
      isNodeReady(node) &&
      !hasEvictionTaint(node)
    );
  }

  async setUrgentTaints(name: string): Promise<void> {
    const node = this.#nodeLister.get(name);
    const taints = node && this.urgentTaintsOf(node);
    if (node !== undefined && taints !== undefined) await this.#setTaints(node, taints);
  }

  async #updateNode(node: Node, unresponsive: boolean, evict: boolean): Promise<Node> {
    const now = this.#now();
    let updated = node;
    const conditions = unresponsive ? unknownConditions(node, now) : undefined;
    if (conditions !== undefined) {
      this.#context.recorder.record(
        node,
        'Normal',
        'NodeNotReady',
        `Node ${node.metadata.name} status is now: NodeNotReady`,
      );
      updated = await this.#nodes.updateStatus({ ...node, status: { ...node.status, conditions } });
    }
    const taints = nextTaints(updated, evict, now);
    if (taints === undefined) return updated;
    return this.#setTaints(updated, taints);
  }

  #setTaints({ metadata: { name, uid, resourceVersion } }: Node, taints: readonly Taint[]): Promise<Node> {
    return this.#nodes.patch(
      name,
      { metadata: { uid, resourceVersion }, spec: { taints } },
      { type: 'merge' },
    );
  }

  /** Marks pods as not ready, because their unresponsive kubelet cannot. */
  async #markNotReady(pods: readonly Pod[]): Promise<void> {
    const now = this.#now();
    await forEachParallel(pods.filter(isPodReady), async (pod) => {
      const conditions = (pod.status?.conditions ?? []).map((condition) =>
        condition.type === 'Ready'
          ? { ...condition, status: 'False' as const, lastTransitionTime: now }
          : condition,
      );
      try {
        await this.#pods.updateStatus({ ...pod, status: { ...pod.status, conditions } });
      } catch (error) {
        if (!isApiError(error, 'NotFound')) throw error;
      }
    });
  }

  #now(): string {
    return formatTime(this.#context.platform.clock.wallMillis());
  }
}
