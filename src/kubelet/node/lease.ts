import { isApiError } from '../../api/meta/status.ts';
import { formatMicroTime } from '../../api/formats/time.ts';
import { plannedStopAnnotation } from '../../api/nodes/planned-stop.ts';
import type { Lease } from '../../api/types/coordination.ts';
import type { Node } from '../../api/types/node.ts';
import type { ResourceClient } from '../../client/api-client.ts';
import { Backoff } from '../../client/backoff.ts';
import { leases, nodes } from '../../client/resources.ts';
import type { Platform } from '../../platform/platform.ts';
import { containFailure } from '../failures.ts';
import type { KubeletOptions } from '../kubelet-options.ts';

const leaseNamespace = 'kube-node-lease';
/**
 * Far shorter than the timeout of other requests, so that a renewal reaches another server before the lease
 * expires.
 */
const leaseTimeoutMillisMax = 3_000;
/**
 * A node's grace period can be as short as four renewal intervals. One passes before a renewal starts, and
 * the retry at another server needs the last one.
 */
const leaseTimeoutIntervalsMax = 2;

type LeaseOptions = Pick<KubeletOptions, 'client' | 'nodeName' | 'timing'>;

/** Renews the Lease `kube-node-lease/NODE`, which is a much smaller heartbeat than the node's status. */
export class NodeLease {
  /** If set when `run` is aborted, it announces that the node's pods keep running without the kubelet. */
  isStopPlanned = false;
  readonly #platform: Platform;
  readonly #options: LeaseOptions;
  readonly #leases: ResourceClient<Lease>;
  readonly #nodes: ResourceClient<Node>;
  readonly #backoff: Backoff;
  /** The last Lease returned by the API server, cached so that a renewal takes one request. */
  #lease: Lease | undefined;

  constructor(platform: Platform, options: LeaseOptions) {
    this.#platform = platform;
    this.#options = options;
    const { leaseRenewMillis } = options.timing;
    const timeoutMillis = Math.min(leaseTimeoutMillisMax, leaseTimeoutIntervalsMax * leaseRenewMillis);
    const client = options.client.withTimeout?.(timeoutMillis) ?? options.client;
    this.#leases = client.resource(leases);
    this.#nodes = client.resource(nodes);
    this.#backoff = new Backoff(platform.random, { baseMillis: 200, maxMillis: leaseRenewMillis });
  }

  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#platform;
    while (!signal.aborted) {
      let delayMillis = this.#options.timing.leaseRenewMillis;
      try {
        this.#lease = await this.#renew();
        this.#backoff.reset();
        this.#platform.lastingErrors?.clear('kubelet', 'Node lease');
      } catch (error) {
        this.#lease = undefined;
        delayMillis = this.#backoff.nextMillis();
        // NotFound means that the Node does not exist yet. A conflict is resolved by reading the Lease again.
        const expected = isApiError(error, 'NotFound') || isApiError(error, 'Conflict');
        const problem = containFailure(this.#platform, 'background-task', error, { task: 'node lease' });
        this.#platform.lastingErrors?.publish({ component: 'kubelet', object: 'Node lease', cause: problem });
        const fields = { problem, retryMillis: Math.round(delayMillis) };
        if (expected) logger.debug('node lease not renewed yet', fields);
        else logger.warn('failed to renew node lease, retrying', fields);
      }
      await clock.sleep(delayMillis, signal);
    }
    if (this.isStopPlanned) await this.#announceStop();
  }

  async #announceStop(): Promise<void> {
    try {
      const lease = this.#lease ?? (await this.#read());
      if (lease === undefined) return;
      const renewTime = formatMicroTime(this.#platform.clock.wallMillis());
      // The UID keeps a delayed request from changing a later Lease with the same name.
      const metadata = { uid: lease.metadata.uid, annotations: { [plannedStopAnnotation]: renewTime } };
      const patch = { metadata, spec: { renewTime } };
      await this.#leases.patch(this.#options.nodeName, patch, { type: 'merge', namespace: leaseNamespace });
    } catch (error) {
      const problem = containFailure(this.#platform, 'background-task', error, { task: 'node lease' });
      this.#platform.logger.info('stopping without a last renewal of the node lease', { problem });
    }
  }

  async #renew(): Promise<Lease> {
    const { nodeName, timing } = this.#options;
    const lease = this.#lease ?? (await this.#read());
    const spec = {
      holderIdentity: nodeName,
      leaseDurationSeconds: timing.leaseDurationSeconds,
      renewTime: formatMicroTime(this.#platform.clock.wallMillis()),
    };
    if (lease !== undefined) return await this.#leases.update({ ...lease, spec: { ...lease.spec, ...spec } });
    const node = await this.#nodes.get(nodeName);
    return await this.#leases.create({
      apiVersion: 'coordination.k8s.io/v1',
      kind: 'Lease',
      metadata: {
        name: nodeName,
        namespace: leaseNamespace,
        ownerReferences: [{ apiVersion: 'v1', kind: 'Node', name: nodeName, uid: node.metadata.uid }],
      },
      spec,
    });
  }

  async #read(): Promise<Lease | undefined> {
    try {
      return await this.#leases.get(this.#options.nodeName, leaseNamespace);
    } catch (error) {
      if (isApiError(error, 'NotFound')) return undefined;
      throw error;
    }
  }
}
