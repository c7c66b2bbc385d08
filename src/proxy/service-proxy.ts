/**
 * proxy/: makes Services work on one node: what connects to a ClusterIP reaches one of the service's
 * endpoints.
 *
 * Boundary: reads Services, EndpointSlices and its own Node through client/, writes nothing to the API, and reaches the
 * node's network only through a ProxyBackend.
 *
 * Invariants
 *   X1  The table is a function of the cached Services and EndpointSlices (`buildProxyTable`), not of events.
 *   X2  Before both caches have synced nothing is applied: a restart never takes rules away for lack of news.
 *   X3  The backend is told differences, one call at a time, in order.
 *   X4  A service without endpoints refuses at once; it never hangs.
 *   X5  An API that does not answer leaves the last table in force.
 *   X6  An invalid value affects only its own Service, and a sync that throws is retried.
 */

import type { ApiClient } from '../client/api-client.ts';
import type { ResourceEventHandler } from '../client/informer.ts';
import { endpointSlices, nodes, services } from '../client/resources.ts';
import { createInformer } from '../client/shared-informer.ts';
import type { ApiObject } from '../api/types/meta.ts';
import { SkippedValueLog } from '../linux/skipped-values.ts';
import type { SkippedValue } from '../linux/skipped-values.ts';
import type { Platform } from '../platform/platform.ts';
import { HealthCheckServers, healthChecksOf } from './health-checks.ts';
import type { ProxyMetrics } from './proxy-metrics.ts';
import type { ProxyBackend } from './proxy-backend.ts';
import { buildProxyTable, diffProxyTables } from './proxy-table.ts';
import type { BuiltRules, ProxyTable, ProxyTableChange } from './proxy-table.ts';

/** Of nodes. */
const zoneLabel = 'topology.kubernetes.io/zone';
/** The delay before a sync that threw is retried. */
const retryMillis = 5_000;

export interface ServiceProxyOptions {
  readonly client: ApiClient;
  readonly nodeName: string;
  readonly backend: ProxyBackend;
  /** Changes within this time are applied together. Default 100; kube-proxy's minSyncPeriod is 1000. */
  readonly minSyncMillis?: number;
  /** Whether endpoints near the node's zone are preferred where a Service asks for it: then the node's labels are watched. */
  readonly usesTopology?: boolean;
  /** Where load balancers ask whether this node has endpoints (healthCheckNodePort). Absent: nowhere. */
  readonly healthCheckHost?: string;
  readonly metrics?: ProxyMetrics;
}

export class ServiceProxy {
  readonly #platform: Platform;
  readonly #options: ServiceProxyOptions;
  #table: ProxyTable = [];
  /** Keys of a change that threw. The backend may have applied any part of it, so they are sent again. */
  #uncertainKeys: ReadonlySet<string> = new Set();
  #dirty = true;
  #behindSinceMillis: number | undefined;
  #wake = (): void => {};

  constructor(platform: Platform, options: ServiceProxyOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#behindSinceMillis = platform.clock.monotonicMillis();
  }

  /** For how long there has been something that is not in force yet: from the start until the first table is. 0: all is. */
  get behindMillis(): number {
    const since = this.#behindSinceMillis;
    return since === undefined ? 0 : Math.max(1, this.#platform.clock.monotonicMillis() - since);
  }

  /** Runs until `signal` aborts, then closes the backend. */
  async run(signal: AbortSignal): Promise<void> {
    const { client, backend, nodeName, usesTopology = false, healthCheckHost } = this.#options;
    const ended = new AbortController();
    const onAbort = (): void => {
      ended.abort();
      this.#wake();
    };
    signal.addEventListener('abort', onAbort, { once: true });
    if (signal.aborted) onAbort();
    const serviceInformer = createInformer(client, this.#platform, services);
    const sliceInformer = createInformer(client, this.#platform, endpointSlices);
    const changed = (): void => {
      this.#dirty = true;
      this.#behindSinceMillis ??= this.#platform.clock.monotonicMillis();
      this.#wake();
    };
    const handler: ResourceEventHandler<ApiObject> = { added: changed, updated: changed, deleted: changed };
    serviceInformer.addHandler(handler);
    sliceInformer.addHandler(handler);
    const nodeInformer = usesTopology
      ? createInformer(client, this.#platform, nodes, { fieldSelector: `metadata.name=${nodeName}` })
      : undefined;
    const zoneOf = (): string | undefined => nodeInformer?.lister.get(nodeName)?.metadata.labels?.[zoneLabel];
    let knownZone: string | undefined;
    const nodeChanged = (): void => {
      if (zoneOf() !== knownZone) changed();
      knownZone = zoneOf();
    };
    nodeInformer?.addHandler({ added: nodeChanged, updated: nodeChanged, deleted: nodeChanged });
    const healthChecks =
      healthCheckHost === undefined ? undefined : new HealthCheckServers(this.#platform, healthCheckHost);
    const built: BuiltRules = new Map();
    const skippedLog = new SkippedValueLog(this.#platform.logger);
    const sync = async (): Promise<void> => {
      if (!(await serviceInformer.waitForSync(ended.signal))) return;
      if (!(await sliceInformer.waitForSync(ended.signal))) return;
      await this.#syncLoop(ended.signal, async () => {
        const [known, slices, zone] = [serviceInformer.lister.list(), sliceInformer.lister.list(), zoneOf()];
        await healthChecks?.apply(healthChecksOf(known, slices, nodeName));
        const skipped: SkippedValue[] = [];
        const table = buildProxyTable(
          known,
          slices,
          { nodeName, ...(zone !== undefined && { zone }) },
          built,
          skipped,
        );
        skippedLog.update(skipped);
        return table;
      });
    };
    const tasks = [serviceInformer.run(ended.signal), sliceInformer.run(ended.signal), sync()];
    if (nodeInformer !== undefined) tasks.push(nodeInformer.run(ended.signal));
    try {
      await Promise.all(tasks);
    } finally {
      // The first to fail takes the others with it.
      onAbort();
      await Promise.allSettled(tasks);
      signal.removeEventListener('abort', onAbort);
      await healthChecks?.close();
      await backend.close();
    }
  }

  async #syncLoop(signal: AbortSignal, desired: () => Promise<ProxyTable>): Promise<void> {
    const { minSyncMillis = 100 } = this.#options;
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
        if (change.set.length > 0 || change.removed.length > 0) await this.#apply(table, change, startMillis);
        if (!this.#dirty) this.#behindSinceMillis = undefined;
      } catch (error) {
        containment.contain('background-task', error, { task: 'service-proxy', retryMillis });
        this.#dirty = true;
        await clock.sleep(retryMillis, signal);
      }
    }
  }

  async #apply(table: ProxyTable, change: ProxyTableChange, startMillis: number): Promise<void> {
    const { backend, nodeName, metrics } = this.#options;
    const { clock, logger } = this.#platform;
    this.#uncertainKeys = new Set([...change.removed, ...change.set.map(({ key }) => key)]);
    await backend.apply(change);
    this.#uncertainKeys = new Set();
    this.#table = table;
    metrics?.applied(table.length, clock.monotonicMillis() - startMillis, clock.wallMillis());
    logger.debug('proxy table applied', {
      node: nodeName,
      rules: table.length,
      set: change.set.length,
      removed: change.removed.length,
    });
  }
}
