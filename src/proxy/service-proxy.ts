/**
 * The service proxy implements Services on one node, like kube-proxy: a connection to a ClusterIP reaches one
 * of the Service's endpoints.
 *
 * It reads Services, EndpointSlices and its own Node through client/, never writes to the API, and changes
 * the node's network only through a ProxyBackend.
 *
 * Invariants:
 * - X1: The table is a function of the cached Services and EndpointSlices and of the avoided nodes
 *   (`buildProxyTable`), not of events.
 * - X2: Nothing is applied until both caches have synced, so a restart never removes rules because of an
 *   empty cache.
 * - X3: The backend receives incremental changes in order, one call at a time.
 * - X4: Connections to a Service without endpoints are rejected immediately instead of hanging.
 * - X5: While the API server is unavailable, the last table stays in effect.
 * - X6: An invalid value affects only its own Service, and a sync that throws is retried.
 */

import { defineLimit } from '../base/limits.ts';
import type { ApiClient } from '../client/api-client.ts';
import type { Informer, ResourceEventHandler } from '../client/informer.ts';
import { endpointSlices, nodes, services } from '../client/resources.ts';
import { Informers } from '../client/shared-informer.ts';
import { headlessLabel, proxyNameLabel } from '../api/services/endpoint-slices.ts';
import type { ApiObject } from '../api/types/meta.ts';
import type { Node } from '../api/types/node.ts';
import type { EndpointSlice, Service } from '../api/types/service.ts';
import { SkippedValueLog } from '../linux/skipped-values.ts';
import type { SkippedValue } from '../linux/skipped-values.ts';
import type { Counter } from '../base/metrics.ts';
import type { Timer } from '../platform/clock.ts';
import type { Platform } from '../platform/platform.ts';
import type { IsReserved } from './address-conflicts.ts';
import type { NodeTopology } from './endpoint-selection.ts';
import { HealthCheckServers, healthChecksOf } from './health-checks.ts';
import { ProxyMetrics } from './proxy-metrics.ts';
import type { ProxyBackend } from './proxy-backend.ts';
import { buildProxyTable, diffProxyTables } from './proxy-table.ts';
import type { BuiltRules, ProxyTable, ProxyTableChange } from './proxy-table.ts';

/** The node label that names its zone. */
const zoneLabel = 'topology.kubernetes.io/zone';
const scaleDownTaint = 'ToBeDeletedByClusterAutoscaler';
/** The proxy is unhealthy if a change is unapplied for this long. kube-proxy allows twice its sync period. */
const syncLagMillisMax = 60_000;
/** Changes within this interval are batched into one sync. kube-proxy's minSyncPeriod is 1 s. */
const minSyncMillis = 100;
/** The delay before a sync is retried that threw or could not bind a health check port. */
const retryMillis = defineLimit('proxy.retry-millis', 5_000, [100, 5000]);

export interface ServiceProxyOptions {
  readonly client: ApiClient;
  readonly nodeName: string;
  readonly backend: ProxyBackend;
  /** Informers that the caller shares and runs. If unset, the proxy runs its own. */
  readonly informers?: {
    readonly services: Informer<Service>;
    readonly slices: Informer<EndpointSlice>;
    readonly node: Informer<Node>;
  };
  /** Enables zone hints for topology-aware routing, which requires watching the node's labels. */
  readonly usesTopology?: boolean;
  /** The address on which healthCheckNodePorts are served. If unset, they are not served. */
  readonly healthCheckHost?: string;
  /** The node's ExternalIP and InternalIP, if it has both. */
  readonly addresses?: NodeTopology['addresses'] | undefined;
  readonly isReserved?: IsReserved;
}

export class ServiceProxy {
  readonly #platform: Platform;
  readonly #options: ServiceProxyOptions;
  readonly #metrics: ProxyMetrics | undefined;
  #table: ProxyTable = [];
  /** Keys of a change that threw. The backend may have applied any part of it, so they are sent again. */
  #uncertainKeys: ReadonlySet<string> = new Set();
  #dirty = true;
  #behindSinceMillis: number | undefined;
  #hasSynced = false;
  #isNodeEligible = true;
  #avoidedNodes: ReadonlySet<string> = new Set();
  #wake = (): void => {};

  constructor(platform: Platform, options: ServiceProxyOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#metrics = platform.metrics?.group(ProxyMetrics);
    this.#behindSinceMillis = platform.clock.monotonicMillis();
  }

  /**
   * How long the oldest unapplied change has been waiting, or 0 if the proxy is in sync. Before the first
   * sync, it is the time since startup.
   */
  get behindMillis(): number {
    const since = this.#behindSinceMillis;
    return since === undefined ? 0 : Math.max(1, this.#platform.clock.monotonicMillis() - since);
  }

  /** False until the first rules are applied, so that load balancers send no traffic here. */
  get isHealthy(): boolean {
    return this.#hasSynced && this.behindMillis < syncLagMillisMax;
  }

  /** False if the node is about to be deleted, so that load balancers drain it. Requires `usesTopology`. */
  get isNodeEligible(): boolean {
    return this.#isNodeEligible;
  }

  /** Replaces the nodes to which a Service sends new connections only if it has no other endpoint. */
  avoidNodes(names: readonly string[]): void {
    if (names.length === this.#avoidedNodes.size && names.every((name) => this.#avoidedNodes.has(name)))
      return;
    this.#avoidedNodes = new Set(names);
    this.#queueSync();
  }

  #queueSync(): void {
    this.#dirty = true;
    this.#metrics?.queued(this.#platform.clock.wallMillis());
    this.#behindSinceMillis ??= this.#platform.clock.monotonicMillis();
    this.#wake();
  }

  /** Runs until `signal` aborts, then closes the backend. */
  async run(signal: AbortSignal): Promise<void> {
    const {
      client,
      informers: shared,
      backend,
      nodeName,
      usesTopology = false,
      healthCheckHost,
      addresses,
      isReserved,
    } = this.#options;
    const stopController = new AbortController();
    const onAbort = (): void => {
      stopController.abort();
      this.#wake();
    };
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    const own = new Informers(client, this.#platform);
    const serviceInformer = shared?.services ?? own.get(services);
    const sliceInformer = shared?.slices ?? own.get(endpointSlices);
    const changed = (): void => this.#queueSync();
    const handlerOf = (changes: Counter | undefined): ResourceEventHandler<ApiObject> => {
      const handle = (): void => {
        changes?.add();
        changed();
      };
      return { added: handle, updated: handle, deleted: handle };
    };
    serviceInformer.addHandler(handlerOf(this.#metrics?.serviceChanges));
    sliceInformer.addHandler(handlerOf(this.#metrics?.endpointChanges));
    const nodeInformer = usesTopology
      ? (shared?.node ?? own.get(nodes, { fieldSelector: `metadata.name=${nodeName}` }))
      : undefined;
    const zoneOf = (): string | undefined => nodeInformer?.lister.get(nodeName)?.metadata.labels?.[zoneLabel];
    let knownZone: string | undefined;
    const nodeChanged = (): void => {
      if (zoneOf() !== knownZone) changed();
      knownZone = zoneOf();
      const node = nodeInformer?.lister.get(nodeName);
      const isScaledDown = node?.spec?.taints?.some(({ key }) => key === scaleDownTaint) === true;
      this.#isNodeEligible =
        node !== undefined && node.metadata.deletionTimestamp === undefined && !isScaledDown;
    };
    nodeInformer?.addHandler({ added: nodeChanged, updated: nodeChanged, deleted: nodeChanged });
    const healthChecks =
      healthCheckHost === undefined ? undefined : new HealthCheckServers(this.#platform, healthCheckHost);
    let bindRetry: Timer | undefined;
    const built: BuiltRules = new Map();
    const skippedLog = new SkippedValueLog(this.#platform.logger);
    const sync = async (): Promise<void> => {
      if (!(await serviceInformer.waitForSync(stopController.signal))) return;
      if (!(await sliceInformer.waitForSync(stopController.signal))) return;
      await this.#syncLoop(stopController.signal, async () => {
        const known = withoutLabel(serviceInformer.lister.list(), proxyNameLabel);
        const slices = withoutLabel(sliceInformer.lister.list(), headlessLabel);
        const zone = zoneOf();
        await healthChecks?.apply(healthChecksOf(known, slices, nodeName));
        bindRetry?.cancel();
        if (healthChecks?.hasUnboundPorts)
          bindRetry = this.#platform.clock.setTimer(retryMillis.value, changed);
        const skipped: SkippedValue[] = [];
        const table = buildProxyTable(
          known,
          slices,
          {
            nodeName,
            avoidedNodes: this.#avoidedNodes,
            ...(zone !== undefined && { zone }),
            ...(addresses !== undefined && { addresses }),
          },
          built,
          skipped,
          isReserved,
        );
        skippedLog.update(skipped);
        return table;
      });
    };
    const tasks = [own.run(stopController.signal), sync()];
    try {
      await Promise.all(tasks);
    } finally {
      // If one task fails, stop the others.
      onAbort();
      await Promise.allSettled(tasks);
      signal.removeEventListener('abort', onAbort);
      bindRetry?.cancel();
      await healthChecks?.close();
      await backend.close();
    }
  }

  async #syncLoop(signal: AbortSignal, desired: () => Promise<ProxyTable>): Promise<void> {
    const { clock, containment } = this.#platform;
    while (!signal.aborted) {
      if (!this.#dirty) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        if (!(await clock.sleep(minSyncMillis, signal))) return;
      }
      this.#dirty = false;
      try {
        const startMillis = clock.monotonicMillis();
        const table = await desired();
        const change = diffProxyTables(this.#table, table, this.#uncertainKeys);
        if (change.set.length > 0 || change.removed.length > 0) await this.#apply(table, change);
        this.#metrics?.synced(table.length, clock.monotonicMillis() - startMillis, clock.wallMillis());
        this.#hasSynced = true;
        if (!this.#dirty) this.#behindSinceMillis = undefined;
      } catch (error) {
        containment.contain('background-task', error, {
          task: 'service-proxy',
          retryMillis: retryMillis.value,
        });
        this.#dirty = true;
        await clock.sleep(retryMillis.value, signal);
      }
    }
  }

  async #apply(table: ProxyTable, change: ProxyTableChange): Promise<void> {
    const { backend, nodeName } = this.#options;
    const { logger } = this.#platform;
    this.#uncertainKeys = new Set([...change.removed, ...change.set.map(({ key }) => key)]);
    await backend.apply(change);
    this.#uncertainKeys = new Set();
    this.#table = table;
    logger.debug('proxy table applied', {
      node: nodeName,
      rules: table.length,
      set: change.set.length,
      removed: change.removed.length,
    });
  }
}

function withoutLabel<T extends ApiObject>(objects: readonly T[], label: string): readonly T[] {
  return objects.filter(({ metadata }) => metadata.labels?.[label] === undefined);
}
