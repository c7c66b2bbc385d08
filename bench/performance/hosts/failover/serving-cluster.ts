import { drydockCommand } from '../../../../src/host/program.ts';
import { apiPort, HostedCluster } from '../../../../sim/test-hosts/hosted-cluster.ts';
import {
  Caller,
  createWebService,
  servingWebPods,
  webPort,
} from '../../../../sim/test-hosts/service-calls.ts';
import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import type { TestHosts } from '../../../../sim/test-hosts/test-hosts.ts';
import { isNodeReady } from '../../../../src/api/nodes/node-state.ts';
import type { PodSpec } from '../../../../src/api/types/pod.ts';
import { must } from '../../../../src/base/assert.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { leases, nodes } from '../../../../src/client/resources.ts';
import type { MemberStatus } from '../../../../src/etcd/client/client.ts';
import type { BenchOptions } from '../bench-case.ts';
import { waitUntil } from '../large-cluster/wait-until.ts';
import { clientOn } from '../standard-cluster.ts';

const virtualIp = '10.77.0.100';
/** The store's leader, and the holders of two Leases. */
export const roles = ['store', 'kube-controller-manager', 'drydock-virtual-ip'] as const;

/** Clients that do not depend on the host that is about to fail. */
export interface Clients {
  readonly api: ApiClient;
  readonly inPods: readonly Caller[];
  readonly ofLoadBalancer: Caller;
  readonly ofVirtualIp: Caller;
  /** Resolves once every caller has succeeded for three seconds, counted from now. */
  readonly settle: () => Promise<void>;
}

/**
 * Three hosts with a server, an agent and a pod of one Service each, and a fourth host outside the cluster. The failover
 * profile is the default one, so that each pod is still on its host after a fault.
 */
export class ServingCluster {
  readonly hosts: TestHosts;
  readonly hosted: HostedCluster;
  readonly #clients = new Map<TestHost, ApiClient>();
  #clusterIp = '';

  constructor(hosts: TestHosts, { runtime }: BenchOptions) {
    const serverFlags = [
      '--agent',
      '--virtual-ip',
      virtualIp,
      ...(runtime === undefined ? [] : ['--runtime', runtime]),
    ];
    this.hosts = hosts;
    this.hosted = new HostedCluster({
      drydock: drydockCommand,
      first: must(hosts.all[0]),
      failover: 'default',
      serverFlags,
    });
  }

  get servers(): readonly TestHost[] {
    return this.hosts.all.slice(0, 3);
  }

  /** Returns a client of the first server. */
  async start({
    usesSystemd = false,
    webPod,
  }: { usesSystemd?: boolean; webPod?: PodSpec } = {}): Promise<ApiClient> {
    for (const host of this.servers) {
      await (usesSystemd ? this.hosted.installServer(host) : this.hosted.launchServer(host).ready);
      this.#clients.set(host, await clientOn(this.hosted, host));
    }
    const client = must([...this.#clients.values()][0]);
    await waitUntil('three nodes accept pods', async () => {
      const { items } = await client.resource(nodes).list();
      return items.filter((node) => isNodeReady(node) && (node.spec.taints ?? []).length === 0).length === 3;
    });
    this.#clusterIp = await createWebService(client, webPod);
    return client;
  }

  /** `role` is `store`, or the name of a Lease. */
  async findHolder(role: string): Promise<TestHost> {
    const holds = async (host: TestHost, client: ApiClient): Promise<boolean> => {
      if (role === 'store') {
        const { memberId, leader } = (await client.read('/debug/store')) as MemberStatus;
        return memberId === leader;
      }
      const { spec } = await client.resource(leases).get(role, 'kube-system');
      return spec.holderIdentity?.startsWith(host.name) === true;
    };
    let holder: TestHost | undefined;
    await waitUntil(`${role} has a leader`, async () => {
      for (const [host, client] of this.#clients) if (await holds(host, client)) holder = host;
      return holder !== undefined;
    });
    return must(holder);
  }

  /** Calls `use` once all three pods serve. */
  async withClients<T>(victim: TestHost, use: (clients: Clients) => Promise<T>): Promise<T> {
    const others = this.servers.filter((host) => host !== victim);
    const [survivor, outside] = [must(others[0]), must(this.hosts.all[3])];
    const api = must(this.#clients.get(survivor));
    await waitUntil('each node has a serving pod', async () => (await servingWebPods(api)).size === 3);
    const pods = await servingWebPods(api);
    const inPods = others.map(
      (host) => new Caller(host, this.#clusterIp, webPort, must(pods.get(host.name))),
    );
    const ofLoadBalancer = new Caller(outside, survivor.address, webPort);
    const ofVirtualIp = new Caller(outside, virtualIp, apiPort);
    const callers = [...inPods, ofLoadBalancer, ofVirtualIp];
    const settle = (now = Date.now()) =>
      waitUntil('calls succeed', () => callers.every((each) => each.isSteadySince(now)));
    await settle();
    const result = await use({ api, inPods, ofLoadBalancer, ofVirtualIp, settle });
    await Promise.all(callers.map(({ process }) => process.stop()));
    return result;
  }
}
