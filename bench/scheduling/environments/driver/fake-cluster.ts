import { fakeHeartbeat } from '../../../../sim/cluster/containers/fake-status.ts';
import type { ApiObject, NewObject } from '../../../../src/api/types/meta.ts';
import { must } from '../../../../src/base/assert.ts';
import { inParallel } from '../../../../src/base/parallel.ts';
import type { ApiClient, ResourceRef } from '../../../../src/client/api-client.ts';
import { listAllPages, type Selection } from '../../../../src/client/reflector.ts';
import { namespaces, nodes, pods, serviceAccounts } from '../../../../src/client/resources.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import { Requests } from './requests.ts';
import { labelSelectorOf, runLabel, type RunScope } from './run-scope.ts';
import type { PriorityClass, TraceObjects } from './trace-objects.ts';

const priorityClasses: ResourceRef<PriorityClass> = {
  group: 'scheduling.k8s.io',
  version: 'v1',
  resource: 'priorityclasses',
  kind: 'PriorityClass',
  namespaced: false,
};
const concurrency = 32;
/** Half of the shortest time after which a node lifecycle controller considers a node unreachable. */
const heartbeatMillis = 2000;

/** An API server on which a run takes place. */
export interface ClusterAccess {
  readonly platform: Platform;
  readonly client: ApiClient;
  readonly scope: RunScope;
}

/** The namespace, the priority classes and the nodes of a run. The nodes have no kubelets. */
export class FakeCluster {
  readonly #access: ClusterAccess;
  readonly #objects: TraceObjects;
  readonly #requests: Requests;

  constructor(access: ClusterAccess, objects: TraceObjects, requests: Requests) {
    this.#access = access;
    this.#objects = objects;
    this.#requests = requests;
  }

  /** @throws UserError */
  async create(): Promise<void> {
    const { namespace } = this.#access.scope;
    const metadata = { name: namespace, labels: { [runLabel]: namespace } };
    await this.#create(namespaces, { apiVersion: 'v1', kind: 'Namespace', metadata });
    // Admission rejects pods until the account exists, and the cluster may have no controller that creates it.
    const account = { name: 'default', namespace };
    await this.#create(serviceAccounts, { apiVersion: 'v1', kind: 'ServiceAccount', metadata: account });
    await inParallel(this.#objects.priorityClasses, concurrency, async (priorityClass) => {
      await this.#create(priorityClasses, priorityClass);
    });
    await inParallel([...this.#objects.nodes.keys()], concurrency, (name) => this.addNode(name));
  }

  /** Registers the node that has this name in the trace. */
  async addNode(traceName: string): Promise<void> {
    const node = must(this.#objects.nodes.get(traceName));
    const name = must(node.metadata.name);
    const created = await this.#create(nodes, {
      ...node,
      status: { ...node.status, conditions: [fakeHeartbeat(this.#access.platform.clock.wallMillis())] },
    });
    if (created?.spec.taints?.length === node.spec.taints?.length) return;
    // Admission adds the not-ready taint, and the cluster may have no controller that removes it.
    const patch = { spec: { taints: node.spec.taints } };
    await this.#requests.send(`update node ${name}`, () =>
      this.#access.client.resource(nodes).patch(name, patch, { type: 'merge' }),
    );
  }

  async removeNode(traceName: string): Promise<void> {
    const name = must(this.#objects.nodes.get(traceName)?.metadata.name);
    const send = (): Promise<void> => this.#access.client.resource(nodes).delete(name);
    await this.#requests.send(`delete node ${name}`, send, 'NotFound');
  }

  /** Reports every node as ready until `signal` aborts, so that the cluster's controllers do not evict its pods. */
  async sendHeartbeats(signal: AbortSignal): Promise<void> {
    const { platform, client } = this.#access;
    const names = [...this.#objects.nodes.values()].map(({ metadata }) => must(metadata.name));
    const options = { type: 'strategic', subresource: 'status' } as const;
    while (await platform.clock.sleep(heartbeatMillis, signal)) {
      const patch = { status: { conditions: [fakeHeartbeat(platform.clock.wallMillis())] } };
      await inParallel(names, 4, async (name) => {
        const send = (): Promise<unknown> => client.resource(nodes).patch(name, patch, options);
        await this.#requests.send(`update the status of node ${name}`, send, 'NotFound');
      });
    }
  }

  #create<T extends ApiObject>(ref: ResourceRef<T>, object: NewObject<T>): Promise<T | undefined> {
    const send = (): Promise<T> => this.#access.client.resource(ref).create(object);
    return this.#requests.send(`create ${ref.kind} ${object.metadata.name}`, send, 'AlreadyExists');
  }
}

/** Deletes every object that has the run's label. @throws UserError */
export async function removeFakeCluster({ platform, client, scope }: ClusterAccess): Promise<void> {
  const requests = new Requests(platform, new AbortController().signal);
  const removeAll = async (ref: ResourceRef<ApiObject>, where: Selection = {}): Promise<void> => {
    const resource = client.resource(ref);
    const selection = { ...where, labelSelector: labelSelectorOf(scope) };
    const list = await requests.send(`list ${ref.resource}`, () => listAllPages(resource, selection));
    await inParallel(must(list).items, concurrency, async ({ metadata: { name } }) => {
      const send = (): Promise<void> => resource.delete(name, { ...where, gracePeriodSeconds: 0 });
      await requests.send(`delete ${ref.kind} ${name}`, send, 'NotFound');
    });
  };
  // Each kind is attempted even if the user may not list or delete an earlier one.
  const steps = [
    () => removeAll(pods, { namespace: scope.namespace }),
    () => removeAll(nodes),
    () => removeAll(priorityClasses),
    () => removeAll(namespaces),
  ];
  await inParallel(steps, 1, (step) => step());
}
