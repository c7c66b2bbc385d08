import { RandomStream } from '../../../../../sim/engine/core/random-streams.ts';
import { FakePod } from '../../../../../sim/test-control-plane/fake-pod.ts';
import { formatTime } from '../../../../../src/api/formats/time.ts';
import { isNodeReady } from '../../../../../src/api/nodes/node-state.ts';
import { isPodReady, isPodTerminating } from '../../../../../src/api/pods/state.ts';
import type { NewObject } from '../../../../../src/api/types/meta.ts';
import type { Node } from '../../../../../src/api/types/node.ts';
import type { Pod } from '../../../../../src/api/types/pod.ts';
import type { ApiClient } from '../../../../../src/client/api-client.ts';
import { keyOf, type Informer } from '../../../../../src/client/informer.ts';
import { nodes, pods, serviceAccounts } from '../../../../../src/client/resources.ts';
import { createInformer } from '../../../../../src/client/shared-informer.ts';
import { WorkQueue } from '../../../../../src/client/work-queue.ts';
import { isRequestError } from '../../../../../src/controllers/request-error.ts';
import { defaultKubeletTiming as timing } from '../../../../../src/kubelet/kubelet-options.ts';
import { NodeLease } from '../../../../../src/kubelet/node/lease.ts';
import { statusPatch } from '../../../../../src/kubelet/pod/status-writer.ts';
import { AddressPool } from '../../../../../src/kubelet/runtime/address-pool.ts';
import type { Platform } from '../../../../../src/platform/platform.ts';
import { create } from '../workloads.ts';
import { nodeReports } from './reports.ts';

const models = { behaviours: [], random: new RandomStream('containers'), originMillis: 0 };
/** The queue's key for the node's own status. The other keys are those of pods. */
const nodeKey = 'node';

/**
 * Sends a kubelet's requests, with a node's credentials and its own connection. It renews its Lease, reports its
 * status, and watches its Node and its pods. Each pod gets a token and is ready at once.
 */
export class FakeNode {
  readonly #platform: Platform;
  readonly #client: ApiClient;
  readonly #address: string;
  readonly #nodes: Informer<Node>;
  readonly #pods: Informer<Pod>;
  readonly #queue: WorkQueue;
  #podAddresses: AddressPool | undefined;

  constructor(platform: Platform, client: ApiClient, address: string) {
    const { hostname, clock } = platform;
    this.#platform = platform;
    this.#client = client;
    this.#address = address;
    this.#nodes = createInformer(client, platform, nodes, { fieldSelector: `metadata.name=${hostname}` });
    this.#pods = createInformer(client, platform, pods, { fieldSelector: `spec.nodeName=${hostname}` });
    this.#queue = new WorkQueue(clock, {
      baseDelayMillis: timing.podStatusRetryMillis,
      maxDelayMillis: timing.podStatusRetryMaxMillis,
    });
  }

  /** Registers the node, which then runs until the process exits. */
  async start(node: NewObject<Node>): Promise<void> {
    const [platform, client, queue] = [this.#platform, this.#client, this.#queue];
    const addresses = [{ type: 'InternalIP' as const, address: this.#address }];
    const registered = { ...node, spec: {}, status: { ...node.status, addresses } };
    await create(client, nodes, registered);
    this.#nodes.addHandler({
      updated(before, after) {
        if (!isNodeReady(before) || isNodeReady(after)) return;
        console.log(nodeReports.nodeUnready);
        queue.add(nodeKey);
      },
    });
    this.#pods.addHandler({
      added: (pod) => queue.add(keyOf(pod)),
      updated(before, after) {
        if (!isEvicted(before) && isEvicted(after)) console.log(nodeReports.podEvicted);
        if (isPodReady(before) && !isPodReady(after)) console.log(nodeReports.podUnready);
        queue.add(keyOf(after));
      },
      deleted: ({ status }) => {
        if (status?.podIP !== undefined) this.#podAddresses?.release(status.podIP);
      },
    });
    queue.addAfter(nodeKey, platform.random.integer(timing.statusReportMillis));
    const { signal } = new AbortController();
    const lease = new NodeLease(platform, { client, nodeName: platform.hostname, timing });
    void Promise.all([lease.run(signal), this.#nodes.run(signal), this.#pods.run(signal), this.#work()]);
  }

  async #work(): Promise<void> {
    const queue = this.#queue;
    for (let key = await queue.get(); key !== undefined; key = await queue.get()) {
      try {
        await (key === nodeKey ? this.#reportStatus() : this.#syncPod(key));
        queue.forget(key);
      } catch (error) {
        if (!isRequestError(error)) throw error;
        queue.addRateLimited(key);
      }
      queue.done(key);
    }
  }

  async #reportStatus(): Promise<void> {
    const conditions = [{ type: 'Ready', status: 'True', lastHeartbeatTime: formatTime(Date.now()) }];
    const options = { type: 'strategic', subresource: 'status' } as const;
    await this.#client.resource(nodes).patch(this.#platform.hostname, { status: { conditions } }, options);
    this.#queue.addAfter(nodeKey, timing.statusReportMillis);
  }

  async #syncPod(key: string): Promise<void> {
    const pod = this.#pods.lister.get(key);
    if (pod === undefined) return;
    const { name, namespace = '', uid } = pod.metadata;
    const client = this.#client.resource(pods);
    if (isPodTerminating(pod)) return client.delete(name, { namespace, uid, gracePeriodSeconds: 0 });
    if (isPodReady(pod)) return;
    const ip = pod.status?.podIP ?? this.#allocateAddress();
    if (ip === undefined) return this.#queue.addAfter(key, timing.podStatusRetryMillis);
    const spec = { boundObjectRef: { apiVersion: 'v1', kind: 'Pod', name, uid } };
    const body = { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec };
    await this.#client.resource(serviceAccounts).subresource('POST', 'default', 'token', { namespace, body });
    const { status } = new FakePod(models, this.#address, ip).sync(pod, Date.now(), undefined);
    const patch = { metadata: { uid }, status: statusPatch(status, pod.status) };
    await client.patch(name, patch, { type: 'strategic', namespace, subresource: 'status' });
  }

  /** Returns undefined until the node has a pod CIDR. */
  #allocateAddress(): string | undefined {
    const cidr = this.#nodes.lister.get(this.#platform.hostname)?.spec.podCIDR;
    if (cidr !== undefined) this.#podAddresses ??= new AddressPool(cidr);
    return this.#podAddresses?.allocate();
  }
}

function isEvicted({ status }: Pod): boolean {
  return status?.conditions?.some(({ type }) => type === 'DisruptionTarget') === true;
}
