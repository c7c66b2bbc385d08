import { isApiError } from '../../src/api/meta/status.ts';
import type { ApiObject } from '../../src/api/types/meta.ts';
import type { Node } from '../../src/api/types/node.ts';
import type { Pod } from '../../src/api/types/pod.ts';
import { parseCidr } from '../../src/base/ipv4.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { keyOf, type Informer, type Lister, type ObjectKey } from '../../src/client/informer.ts';
import { configMaps, nodes, pods, secrets } from '../../src/client/resources.ts';
import type { WorkQueue } from '../../src/client/work-queue.ts';
import type { Controller } from '../../src/controllers/controller.ts';
import { reconcilingController } from '../../src/controllers/reconcile-loop.ts';
import { enqueueFrom } from '../../src/controllers/triggers.ts';
import { statusPatch } from '../../src/kubelet/pod/status-writer.ts';
import { isTerminal } from '../../src/kubelet/pod/status.ts';
import { AddressPool } from '../../src/kubelet/runtime/address-pool.ts';
import type { Clock } from '../../src/platform/clock.ts';
import { referencesIn } from '../manifests/placeholders.ts';
import { fakeNodeLabel, sparePodCidr } from './fake-nodes.ts';
import { FakePod, type ContainerModels } from './fake-pod.ts';

const workers = 8;
/** How often a pod that lacks a ConfigMap, a Secret or an address is checked again. */
const blockedMillis = 100;

/** Returns the kubelet of all fake nodes. It reports the status of their pods, and completes their deletion. */
export function fakeKubelet(models: ContainerModels): Controller {
  return reconcilingController(
    'fake-kubelet',
    workers,
    ({ platform: { clock }, client, informers }, queue) => {
      const needed = { ConfigMap: informers.get(configMaps).lister, Secret: informers.get(secrets).lister };
      const watched = { pods: informers.get(pods), nodes: informers.get(nodes) };
      const kubelet = new FakeKubelet({ clock, client, models, ...watched, needed }, queue);
      return (key) => kubelet.sync(key);
    },
  );
}

interface FakeKubeletOptions {
  readonly clock: Clock;
  readonly client: ApiClient;
  readonly models: ContainerModels;
  readonly pods: Informer<Pod>;
  readonly nodes: Informer<Node>;
  /** The ConfigMaps and Secrets that pods wait for, by kind. Without it, pods wait for none. */
  readonly needed?: Readonly<Record<string, Lister<ApiObject>>>;
  /** Called before a pod starts. If it rejects, so does the sync. */
  readonly prepare?: (pod: Pod) => Promise<unknown>;
}

interface RunningPod {
  readonly uid: string;
  readonly containers: FakePod;
  /** Returns the pod's address to its pool. */
  release(): void;
  /** The last status that was written, as JSON. A test's own change to the status stays until this one changes. */
  written: string;
  /** The next sync must write the status even if it has not changed. */
  needsRestore: boolean;
}

/** Runs the pods of the fake nodes that its informers report. The caller passes the keys of `queue` to `sync`. */
export class FakeKubelet {
  readonly #options: FakeKubeletOptions;
  readonly #queue: WorkQueue;
  readonly #pods: Lister<Pod>;
  readonly #nodes: Lister<Node>;
  readonly #running = new Map<ObjectKey, RunningPod>();
  readonly #poolsByCidr = new Map<string, AddressPool>();

  constructor(options: FakeKubeletOptions, queue: WorkQueue) {
    this.#options = options;
    this.#queue = queue;
    this.#pods = enqueueFrom(options.pods, queue);
    this.#nodes = enqueueFrom(options.nodes, queue, ({ metadata }) =>
      this.#pods
        .list()
        .filter(({ spec }) => spec.nodeName === metadata.name)
        .map(keyOf),
    );
  }

  /** Writes the pod's status again, to undo another client's change. */
  restoreStatus(key: ObjectKey): void {
    const running = this.#running.get(key);
    if (running !== undefined) running.needsRestore = true;
    this.#queue.add(key);
  }

  async sync(key: ObjectKey): Promise<void> {
    const pod = this.#pods.get(key);
    const known = this.#running.get(key);
    if (known !== undefined && (known.uid !== pod?.metadata.uid || isTerminal(pod.status))) {
      known.release();
      this.#running.delete(key);
    }
    const node = this.#nodes.get(pod?.spec.nodeName ?? '');
    if (pod === undefined || node?.metadata.labels?.[fakeNodeLabel] !== 'true') return;
    try {
      const isTerminated = isTerminal(pod.status) || (await this.#run(key, pod, node));
      const {
        name,
        namespace = 'default',
        uid,
        deletionTimestamp,
        deletionGracePeriodSeconds,
      } = pod.metadata;
      // With a grace period of 0, only finalizers still hold the pod.
      if (isTerminated && deletionTimestamp !== undefined && deletionGracePeriodSeconds !== 0)
        await this.#options.client.resource(pods).delete(name, { namespace, uid, gracePeriodSeconds: 0 });
    } catch (error) {
      if (!isApiError(error, 'NotFound')) throw error;
    }
  }

  /** Advances the pod's containers and writes its status. Returns whether they have all stopped for a deletion. */
  async #run(key: ObjectKey, pod: Pod, node: Node): Promise<boolean> {
    if (!this.#running.has(key)) await this.#options.prepare?.(pod);
    const running = this.#running.get(key) ?? this.#admit(key, pod, node);
    if (running === undefined) {
      this.#queue.addAfter(key, blockedMillis);
      return true;
    }
    const nowMillis = Math.ceil(this.#options.clock.wallMillis());
    const missing = this.#findMissing(pod);
    const { status, isTerminated, wakeAtMillis } = running.containers.sync(pod, nowMillis, missing);
    if (missing !== undefined && status.podIP === undefined) this.#queue.addAfter(key, blockedMillis);
    else if (wakeAtMillis < Infinity) this.#queue.addAfter(key, wakeAtMillis - nowMillis);
    const text = JSON.stringify(status);
    if (running.needsRestore) running.written = '';
    running.needsRestore = false;
    if (text !== running.written) {
      const { name, namespace = 'default', uid } = pod.metadata;
      const patch = { metadata: { uid }, status: statusPatch(status, pod.status) };
      const options = { type: 'strategic', namespace, subresource: 'status' } as const;
      await this.#options.client.resource(pods).patch(name, patch, options);
      running.written = text;
    }
    return isTerminated;
  }

  /** Returns undefined if the node has no free address. */
  #admit(key: ObjectKey, pod: Pod, { spec, status }: Node): RunningPod | undefined {
    const hostIP = status?.addresses?.find(({ type }) => type === 'InternalIP')?.address ?? '';
    const cidr = (parseCidr(spec.podCIDR ?? '')?.size ?? 0) >= 4 ? spec.podCIDR! : sparePodCidr;
    const pool = this.#poolsByCidr.getOrInsertComputed(cidr, () => new AddressPool(cidr));
    const ip = pool.allocate();
    if (ip === undefined) return undefined;
    const running = {
      uid: pod.metadata.uid,
      containers: new FakePod(
        this.#options.models,
        hostIP,
        pod.spec.hostNetwork === true && hostIP !== '' ? hostIP : ip,
      ),
      release: () => pool.release(ip),
      written: '',
      needsRestore: false,
    };
    this.#running.set(key, running);
    return running;
  }

  /** Returns the first ConfigMap or Secret that the pod requires and that does not exist. */
  #findMissing({ metadata, spec }: Pod): string | undefined {
    const { needed } = this.#options;
    if (needed === undefined) return undefined;
    const missing = referencesIn(spec).find(
      ({ resource, name }) => needed[resource.kind]?.get(`${metadata.namespace}/${name}`) === undefined,
    );
    return missing && `${missing.resource.kind.toLowerCase()} "${missing.name}"`;
  }
}
