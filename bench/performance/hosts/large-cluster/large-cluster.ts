import { copyFileSync } from 'node:fs';
import { join } from 'node:path';

import type { HostProcess } from '../../../../sim/test-hosts/host-process.ts';
import { adminKubeconfig, apiPort, HostedCluster } from '../../../../sim/test-hosts/hosted-cluster.ts';
import type { TestHost } from '../../../../sim/test-hosts/test-host.ts';
import { assert, must } from '../../../../src/base/assert.ts';
import type { ApiClient } from '../../../../src/client/api-client.ts';
import { leases, serviceAccounts } from '../../../../src/client/resources.ts';
import type { MemberStatus } from '../../../../src/etcd/client/client.ts';
import { readKubeconfig } from '../../../../src/host/files/kubeconfig-file.ts';
import { authorityKeyFile, tlsFiles } from '../../../../src/platform/os/net/tls.ts';
import { Http2Client, type LoadClient } from '../../apiserver/client.ts';
import { nodeReports } from './fake-nodes/reports.ts';
import { clusterCidr, pkiDirectory, startKubernetes } from './kubernetes.ts';
import { waitUntil } from './wait-until.ts';
import { allowAgentWatches } from './workloads.ts';

const requestTimeoutMillis = 60_000;
const registrationMillisMax = 300_000;

/** Servers with the default failover profile, and a last test host that runs fake nodes. */
export class LargeCluster {
  readonly hosts: readonly TestHost[];
  readonly servers: readonly TestHost[];
  readonly hosted: HostedCluster;
  readonly #nodeHost: TestHost;
  readonly #ports = new Map<TestHost, number>();
  #nodeProcess: HostProcess | undefined;
  #kubernetes: readonly HostProcess[] | undefined;
  #nodeOutput = '';

  constructor(hosts: readonly TestHost[], drydock: readonly string[]) {
    this.hosts = hosts;
    this.servers = hosts.slice(0, -1);
    this.#nodeHost = must(hosts.at(-1));
    this.hosted = new HostedCluster({ drydock, first: must(hosts[0]), failover: 'default' });
  }

  /** Starts Kubernetes on the only server's host, instead of `startServers`. */
  async startKubernetes(directory: string): Promise<void> {
    const host = must(this.servers[0]);
    this.#ports.set(host, await host.forwardPort(apiPort));
    this.#kubernetes = await startKubernetes(host, directory, () => allowAgentWatches(this.clientOn(host)));
    const client = this.clientOn(host).resource(serviceAccounts);
    await waitUntil(
      'the controllers run',
      async () => (await client.list({ namespace: 'default' })).items.length > 0,
    );
  }

  async startServers(): Promise<void> {
    const first = must(this.servers[0]);
    for (const host of this.servers) {
      await this.hosted.launchServer(host, host === first ? ['--cluster-cidr', clusterCidr] : []).ready;
      this.#ports.set(host, await host.forwardPort(apiPort));
      // That is the worst case, both for its load and for its loss.
      await waitUntil(
        'the first server has all leaders',
        async () => (await this.countLeadersOn(first)) === 3,
      );
    }
  }

  async startNodes(nodes: number, watch: string): Promise<void> {
    const [first, host] = [must(this.servers[0]), this.#nodeHost];
    for (const name of [tlsFiles.ca, authorityKeyFile])
      copyFileSync(first.pathOf(`${pkiDirectory}/${name}`), host.pathOf(`/var/lib/${name}`));
    const addresses = [host, ...this.servers].map(({ address }) => address);
    const args = [
      // The fake nodes share the servers' cores, so they spend memory to collect garbage less often.
      '--min-semi-space-size=64',
      '--max-semi-space-size=64',
      join(import.meta.dirname, 'fake-nodes/main.js'),
      String(nodes),
      watch,
      '/var/lib',
      ...addresses,
    ];
    this.#nodeProcess = host.start(process.execPath, args, (text) => (this.#nodeOutput += text));
    await this.#nodeProcess.waitForOutput(nodeReports.registered, registrationMillisMax);
  }

  /** The PIDs of each server. Throws if one has exited. */
  get pids(): readonly (readonly number[])[] {
    if (this.#kubernetes !== undefined) return [this.#kubernetes.map((each) => running(each).pid)];
    return this.servers.map((host) => [running(this.hosted.processOf(host)).pid]);
  }

  clientOn(host: TestHost): ApiClient {
    const address = { host: '127.0.0.1', port: must(this.#ports.get(host)) };
    return this.hosted.clientAt([address], requestTimeoutMillis);
  }

  /** Returns a client for each server that does not parse responses, because that would delay other requests. */
  openLoadClients(): readonly LoadClient[] {
    const { ca, client } = readKubeconfig('kubeconfig', must(this.servers[0]).pathOf(adminKubeconfig));
    return [...this.#ports.values()].map((port) => new Http2Client(port, { ca, ...client }));
  }

  /** Returns how often the fake nodes have printed a report. */
  countReports(report: keyof typeof nodeReports): number {
    running(must(this.#nodeProcess));
    return this.#nodeOutput.split(nodeReports[report]).length - 1;
  }

  /** Returns how many of the store, the scheduler and the controller manager have their leader on `host`. */
  async countLeadersOn(host: TestHost): Promise<number> {
    const client = this.clientOn(host);
    const { memberId, leader } = (await client.read('/debug/store')) as MemberStatus;
    let count = Number(memberId === leader);
    for (const name of ['kube-scheduler', 'kube-controller-manager']) {
      const { spec } = await client.resource(leases).get(name, 'kube-system');
      if (spec?.holderIdentity?.startsWith(host.name) === true) count++;
    }
    return count;
  }
}

function running(process: HostProcess): HostProcess {
  assert(!process.hasEnded, () => `a process of the cluster exited:\n${process.output}`);
  return process;
}
