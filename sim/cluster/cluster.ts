import { embeddedAdmission } from '../../src/apiserver/admission/admission.ts';
import { ApiServer } from '../../src/apiserver/api-server.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { defaultLeaderElectionTiming, fastLeaderElectionTiming } from '../../src/client/leader-elector.ts';
import { ControllerManager } from '../../src/controllers/controller-manager.ts';
import { defaultControllerTiming, fastControllerTiming } from '../../src/controllers/timing.ts';
import type { EtcdClient } from '../../src/etcd/client/client.ts';
import { connectEtcd } from '../../src/etcd/client/link-client.ts';
import { serverCommitMillis } from '../../src/etcd/member/options.ts';
import { Kubelet } from '../../src/kubelet/kubelet.ts';
import { defaultKubeletTiming, fastKubeletTiming } from '../../src/kubelet/kubelet-options.ts';
import type { MachineUsage } from '../../src/kubelet/node/usage.ts';
import type { Address } from '../../src/platform/network.ts';
import type { Platform } from '../../src/platform/platform.ts';
import { mapServiceAddress } from '../../src/proxy/service-address.ts';
import { ServiceProxy } from '../../src/proxy/service-proxy.ts';
import { UserspaceBackend } from '../../src/proxy/userspace-backend.ts';
import type { DecisionRecord } from '../../src/scheduler/decision-record.ts';
import { Scheduler } from '../../src/scheduler/scheduler.ts';
import type { ClientUser } from './cluster-observations.ts';
import type { Host } from '../core/host.ts';
import { helloServer } from './programs.ts';
import { releases } from './releases.ts';
import { simulatedKeyRing } from '../core/simulated-key-ring.ts';
import { StoreHosts, type StoreHostsOptions } from './store-hosts.ts';
import type { World } from '../core/world.ts';

const apiPort = 6443;
const kubeletPort = 10_250;
const serviceCidr = '10.96.0.0/16';
/** Where a node maps the service CIDR: its own loopback. */
const serviceBlock = '127.96.0.0/16';
/** Addresses of pods that a node can have at once. */
const podAddressesPerNode = 120;

const profiles = {
  /** Failover within seconds, so that short stories see it. */
  fast: {
    leaderElection: fastLeaderElectionTiming,
    controllers: fastControllerTiming,
    kubelet: fastKubeletTiming,
  },
  /** Kubernetes' own times: a node renews its lease every ten seconds. */
  default: {
    leaderElection: defaultLeaderElectionTiming,
    controllers: defaultControllerTiming,
    kubelet: defaultKubeletTiming,
  },
} as const;

export type FailoverProfile = keyof typeof profiles;

export interface ClusterOptions extends StoreHostsOptions {
  /** None: members of the store only, without API servers. */
  readonly agents: number | undefined;
  /** Default `fast`. */
  readonly timing?: FailoverProfile;
  /** Stands between the cluster's parts and their clients of the API, and only looks (sim/cluster/cluster-observations.ts). */
  readonly observeClient?: (client: ApiClient, user: ClientUser) => ApiClient;
  /** The same between an API server and its store. */
  readonly observeStore?: (etcd: EtcdClient, server: string) => EtcdClient;
  /** Told what schedulers decide, and why. */
  readonly onDecision?: (record: DecisionRecord) => void;
}

/**
 * The cluster on a World: the classes that `drydock server` and `drydock agent` run, each on a host of
 * its own, talking over the simulated network. An API server reaches its store member through a link on its
 * own host, as it does at sea through the store thread's port.
 */
export class Cluster {
  readonly store: StoreHosts;
  readonly agents: readonly Host[];
  readonly #storeOnly: boolean;
  readonly #timing: (typeof profiles)[FailoverProfile];
  readonly #observeClient: NonNullable<ClusterOptions['observeClient']>;
  readonly #observeStore: NonNullable<ClusterOptions['observeStore']>;
  readonly #onDecision: ClusterOptions['onDecision'];

  constructor(world: World, options: ClusterOptions) {
    world.programs.set('node', helloServer());
    this.#storeOnly = options.agents === undefined;
    const settings = {
      ...(!this.#storeOnly && { backendCommitMillis: serverCommitMillis }),
      ...options.settings,
    };
    this.store = new StoreHosts(world, { ...options, settings });
    this.#timing = profiles[options.timing ?? 'fast'];
    this.#observeClient = options.observeClient ?? ((client) => client);
    this.#observeStore = options.observeStore ?? ((etcd) => etcd);
    this.#onDecision = options.onDecision;
    this.agents = Array.from({ length: options.agents ?? 0 }, (_, i) => {
      const name = `agent-${i + 1}`;
      const addresses = Array.from(
        { length: podAddressesPerNode },
        (_address, n) => `${podBlock(i)}.${n + 1}`,
      );
      return world.addHost(name, {
        identity: { user: `system:node:${name}`, groups: ['system:nodes'] },
        addresses: [nodeAddress(i), ...addresses],
        release: options.release,
      });
    });
  }

  get servers(): readonly Host[] {
    return this.store.hosts;
  }

  /** Switches every host on. */
  boot(): void {
    for (const host of this.store.all) host.boot((platform) => this.#runServer(host, platform));
    for (const [i, host] of this.agents.entries()) {
      host.boot((platform, signal) => this.#runAgent(i, host, platform, signal));
    }
  }

  /** A client of all API servers, beginning with that of index `first`, for a host that has an identity. */
  apiClient(platform: Platform, userAgent: string, first = 0): ApiClient {
    return createApiClient(platform, {
      servers: this.#serversFrom(first % this.servers.length),
      tls: 'mutual',
      userAgent,
      requestTimeoutMillis: 3000,
    });
  }

  async #runServer(host: Host, platform: Platform): Promise<void> {
    const { name } = host;
    const member = await this.store.run(host, platform);
    if (member === undefined || this.#storeOnly) return;
    const etcd = await connectEtcd(platform.network.links, this.store.etcdAddress(host));
    const listen = { host: name, port: apiPort };
    const apiServer = new ApiServer(platform, {
      etcd: this.#observeStore(etcd, name),
      listen,
      advertise: listen,
      tls: 'mutual',
      serviceCidrs: [serviceCidr],
      serviceAccounts: { keys: simulatedKeyRing, issuers: ['https://kubernetes.default.svc'] },
      admission: embeddedAdmission,
      // It would write every few seconds, and no host of the dock asks.
      announces: false,
      version: releases[host.release].kubernetes,
    });
    await apiServer.start();
    const clientFor = (component: string): ApiClient => {
      const client = createApiClient(host.platformAs({ user: `system:${component}`, groups: [] }), {
        servers: this.#serversFrom(this.servers.indexOf(host)),
        tls: 'mutual',
        userAgent: `drydock-server/${name}`,
      });
      return this.#observeClient(client, { host: name, component, isElected: true });
    };
    const never = new AbortController().signal;
    const { leaderElection, controllers } = this.#timing;
    await Promise.all([
      new Scheduler(platform, {
        client: clientFor('kube-scheduler'),
        identity: name,
        leaderElection,
        ...(this.#onDecision !== undefined && { onDecision: this.#onDecision }),
      }).run(never),
      new ControllerManager(platform, {
        client: clientFor('kube-controller-manager'),
        identity: name,
        leaderElection,
        timing: controllers,
        usesServiceAccounts: true,
        tokenKeys: simulatedKeyRing,
      }).run(never),
    ]);
  }

  async #runAgent(index: number, host: Host, platform: Platform, signal: AbortSignal): Promise<void> {
    const { name, release } = host;
    const observe = (client: ApiClient, component: string): ApiClient =>
      this.#observeClient(client, { host: name, component, isElected: false });
    const client = observe(this.apiClient(platform, `drydock-agent/${name}`), 'kubelet');
    const serviceAddress = (clusterIP: string): string =>
      mapServiceAddress(clusterIP, serviceCidr, serviceBlock);
    const kubelet = new Kubelet(platform, {
      nodeName: name,
      client,
      listen: { host: '0.0.0.0', port: kubeletPort },
      advertise: { host: nodeAddress(index), port: kubeletPort },
      tls: 'mutual',
      podCidr: `${podBlock(index)}.0/24`,
      dataDirectory: '/var/lib/drydock/agent',
      capacity: { cpu: '4', memory: '8Gi', pods: '110' },
      nodeInfo: {
        operatingSystem: 'linux',
        architecture: 'amd64',
        osImage: 'drydock-sim',
        kubeletVersion: releases[release].kubernetes,
      },
      machineUsage: () => usageOf(host),
      timing: this.#timing.kubelet,
      serviceAddress,
    });
    const proxyPlatform = this.agents[index]!.platformAs({ user: 'system:kube-proxy', groups: [] });
    const proxyClient = this.apiClient(proxyPlatform, `drydock-agent/${name}`);
    const proxy = new ServiceProxy(platform, {
      client: observe(proxyClient, 'kube-proxy'),
      nodeName: name,
      backend: new UserspaceBackend(platform, { serviceAddress }),
    });
    await Promise.all([kubelet.run(signal), proxy.run(signal)]);
  }

  /** All API servers, beginning with that of index `at`. */
  #serversFrom(at: number): readonly Address[] {
    return [...this.servers.slice(at), ...this.servers.slice(0, at)].map((host) => ({
      host: host.name,
      port: apiPort,
    }));
  }
}

const nodeMemoryBytes = 8 * 1024 ** 3;

/** What an agent's programs use; the agent itself weighs nothing. */
function usageOf({ processes }: Host): MachineUsage {
  const programs = [...processes.running.values()].map(({ usage }) => usage);
  const usedBytes = programs.reduce((sum, { residentBytes }) => sum + residentBytes, 0);
  return {
    cpuUsageNanos: programs.reduce((sum, { cpuNanos }) => sum + cpuNanos, 0),
    memoryTotalBytes: nodeMemoryBytes,
    memoryAvailableBytes: Math.max(0, nodeMemoryBytes - usedBytes),
  };
}

/** Of a node: the API takes no name for an address. */
function nodeAddress(index: number): string {
  return `172.16.${index >> 8}.${index & 255}`;
}

/** The first three numbers of a node's pod addresses: 10.244.0, and a thousand nodes on 10.247.231. */
function podBlock(index: number): string {
  return `10.${244 + (index >> 8)}.${index & 255}`;
}
