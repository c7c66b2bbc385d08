import { isApiError } from '../../api/meta/status.ts';
import type { Node } from '../../api/types/node.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { Backoff } from '../../client/backoff.ts';
import type { EventRecorder } from '../../client/event-recorder.ts';
import type { Informer } from '../../client/informer.ts';
import { nodes } from '../../client/resources.ts';
import { causeOf } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { Wakeup } from '../../platform/wakeup.ts';
import type { DeviceInventory } from '../devices/inventory.ts';
import { containFailure, problemOf } from '../failures.ts';
import type { KubeletOptions } from '../kubelet-options.ts';
import { extendedResourcesIn } from './allocatable.ts';
import { recordNodeChanges } from './events.ts';
import { RuntimeHealth } from './runtime-health.ts';
import { nodeFeatures, nodeImages, nodeLabels, nodeStatus, sameEntries, sameNodeStatus } from './status.ts';
import type { NodeConditionState } from './status.ts';
import type { RuntimeFeatures } from '../runtime/features.ts';
import type { Runtime } from '../runtime/runtime.ts';

/** How often the runtime is checked while it keeps the node from being Ready. */
const notReadyCheckMillis = 1_000;

/**
 * Maintains this node's Node object. It creates the object, sets its labels and pod CIDR, and writes its
 * status at least every `statusReportMillis` and whenever the stored status differs, for example after the
 * node controller has marked it Unknown.
 */
export class NodeRegistrar {
  readonly #platform: Platform;
  readonly #options: KubeletOptions;
  readonly #nodes: ResourceClient<Node>;
  readonly #informer: Informer<Node>;
  readonly #runtime: Runtime;
  readonly #runtimeVersion: string;
  readonly #events: EventRecorder;
  readonly #health: RuntimeHealth;
  readonly #wakeup: Wakeup;
  readonly #backoff: Backoff;
  #reportedAtMillis = Number.NEGATIVE_INFINITY;
  #hasReportedProviderId = false;
  #recordedDnsProblem: string | undefined;
  /** Returns additional conditions to report. A Ready condition in the result replaces the default one. */
  conditions: () => readonly NodeConditionState[] = () => [];
  features: RuntimeFeatures | undefined;
  devices: Pick<DeviceInventory, 'capacity' | 'allocatable'> | undefined;

  /** `informer` must watch only this node. */
  constructor(
    platform: Platform,
    options: KubeletOptions,
    informer: Informer<Node>,
    runtime: Runtime,
    runtimeVersion: string,
    events: EventRecorder,
  ) {
    this.#events = events;
    this.#platform = platform;
    this.#options = options;
    this.#nodes = options.client.resource(nodes);
    this.#informer = informer;
    this.#runtime = runtime;
    this.#runtimeVersion = runtimeVersion;
    this.#health = new RuntimeHealth(platform.clock, options);
    this.#wakeup = new Wakeup(platform.clock);
    this.#backoff = new Backoff(platform.random, {
      baseMillis: 200,
      maxMillis: options.timing.statusUpdateMillis,
    });
    const notify = (): void => this.notify();
    if (options.dnsHealth !== undefined) options.dnsHealth.changed = notify;
    informer.addHandler({
      ...(options.registerNode === false && { added: notify }),
      updated: notify,
      deleted: notify,
    });
  }

  /** Triggers a status update because the node's conditions or devices have changed. */
  notify(): void {
    this.#wakeup.notify();
  }

  async run(signal: AbortSignal): Promise<void> {
    const { timing } = this.#options;
    let node: Node | undefined;
    while (!signal.aborted) {
      try {
        if (this.#options.checkRuntime !== undefined) await this.#health.check();
        // Until the informer has synced, use the Node returned by the last write.
        const cached = this.#informer.lister.get(this.#options.nodeName);
        const before = node;
        node = await this.#reconcile(this.#informer.synced ? cached : node);
        recordNodeChanges(this.#events, before, node);
        this.#backoff.reset();
        this.#platform.lastingErrors?.clear('kubelet', 'Node status');
        const isHealthy = this.#health.condition === undefined;
        await this.#wakeup.wait(isHealthy ? timing.statusUpdateMillis : notReadyCheckMillis, signal);
      } catch (error) {
        const retryMillis = this.#backoff.nextMillis();
        this.#platform.logger.warn('failed to register node or update its status, retrying', {
          problem: containFailure(this.#platform, 'background-task', error, { task: 'node status' }),
          retryMillis: Math.round(retryMillis),
        });
        this.#platform.lastingErrors?.publish({
          component: 'kubelet',
          object: 'Node status',
          cause: causeOf(error),
        });
        await this.#platform.clock.sleep(retryMillis, signal);
      }
    }
  }

  async #reconcile(cached: Node | undefined): Promise<Node> {
    const node = await this.#reconcileSpec(cached ?? (await this.#register()));
    const { clock } = this.#platform;
    this.#recordDnsChange(node);
    const images = await this.#imagesOf(node);
    const conditions = this.#withHealth(this.conditions());
    const own = nodeStatus(this.#options, this.#runtimeVersion, node.status, clock.wallMillis(), conditions);
    const status = {
      images,
      ...own,
      ...nodeFeatures(this.features, node.status),
      capacity: { ...own.capacity, ...this.devices?.capacity },
      allocatable: {
        ...extendedResourcesIn(node.status?.capacity),
        ...own.allocatable,
        ...this.devices?.allocatable,
      },
    };
    const removed = Object.keys(extendedResourcesIn(node.status?.allocatable)).filter(
      (name) => !(name in status.allocatable),
    );
    const isDue = clock.monotonicMillis() - this.#reportedAtMillis >= this.#options.timing.statusReportMillis;
    if (sameNodeStatus(status, node.status) && removed.length === 0 && !isDue) return node;
    // A strategic merge patch merges addresses by type, so it would keep one that the node no longer has.
    const { addresses = [] } = status;
    const replacesAddresses = (node.status?.addresses?.length ?? addresses.length) !== addresses.length;
    const written = await this.#nodes.patch(
      this.#options.nodeName,
      {
        status: {
          ...status,
          allocatable: { ...status.allocatable, ...Object.fromEntries(removed.map((name) => [name, null])) },
          ...(replacesAddresses && { addresses: [...addresses, { $patch: 'replace' }] }),
        },
      },
      { type: 'strategic', subresource: 'status' },
    );
    this.#reportedAtMillis = clock.monotonicMillis();
    return written;
  }

  #recordDnsChange(node: Node): void {
    const problem = this.#options.dnsHealth?.problem;
    if (problem === this.#recordedDnsProblem) return;
    this.#recordedDnsProblem = problem;
    if (problem === undefined)
      this.#events.record(node, 'Normal', 'ClusterDNSReady', 'cluster DNS is available again');
    else this.#events.record(node, 'Warning', 'ClusterDNSUnavailable', problem);
  }

  #withHealth(measured: readonly NodeConditionState[]): readonly NodeConditionState[] {
    const { dnsHealth } = this.#options;
    const conditions = dnsHealth === undefined ? measured : [dnsHealth.condition, ...measured];
    const { condition } = this.#health;
    return condition === undefined || conditions.some(({ type }) => type === condition.type)
      ? conditions
      : [...conditions, condition];
  }

  /**
   * Returns the node's images. If the runtime fails, returns those last reported, so that the rest of the
   * status is still written.
   */
  async #imagesOf(node: Node): Promise<ReturnType<typeof nodeImages>> {
    try {
      return nodeImages(await this.#runtime.listImages());
    } catch (error) {
      this.#platform.logger.debug('failed to list images', { problem: problemOf(error) });
      return node.status?.images ?? [];
    }
  }

  /** Returns the stored Node, creating it first unless `registerNode` is false. */
  async #register(): Promise<Node> {
    const { nodeName, podCidr, registerNode } = this.#options;
    if (registerNode === false) return await this.#nodes.get(nodeName);
    try {
      const created = await this.#nodes.create({
        apiVersion: 'v1',
        kind: 'Node',
        metadata: {
          name: nodeName,
          labels: nodeLabels(this.#options),
          ...(this.#options.annotations !== undefined && { annotations: this.#options.annotations }),
        },
        spec: { podCIDR: podCidr },
        status: nodeStatus(
          this.#options,
          this.#runtimeVersion,
          undefined,
          this.#platform.clock.wallMillis(),
          this.#withHealth([]),
        ),
      });
      this.#platform.logger.info('node registered', { node: nodeName });
      return created;
    } catch (error) {
      // The Node usually exists already after a restart.
      if (!isApiError(error, 'AlreadyExists')) throw error;
      return await this.#nodes.get(nodeName);
    }
  }

  #providerIdChange({ spec: { providerID: stored = '' } }: Node): Node['spec'] {
    const { providerId = stored } = this.#options;
    if (providerId === stored) return {};
    if (stored === '') return { providerID: providerId };
    if (!this.#hasReportedProviderId)
      this.#platform.logger.warn("ignoring --provider-id, because a Node's ID cannot change", { stored });
    this.#hasReportedProviderId = true;
    return {};
  }

  async #reconcileSpec(node: Node): Promise<Node> {
    const { nodeName, podCidr, annotations = {} } = this.#options;
    const labels = nodeLabels(this.#options);
    const isSame =
      sameEntries(labels, node.metadata.labels) && sameEntries(annotations, node.metadata.annotations);
    const setsPodCidr = node.spec.podCIDR === undefined && this.#options.registerNode !== false;
    const changes = { ...(setsPodCidr && { podCIDR: podCidr }), ...this.#providerIdChange(node) };
    const spec = Object.keys(changes).length > 0 ? { spec: changes } : undefined;
    if (isSame && spec === undefined) return node;
    return await this.#nodes.patch(
      nodeName,
      { metadata: { labels, annotations }, ...spec },
      { type: 'merge' },
    );
  }
}
