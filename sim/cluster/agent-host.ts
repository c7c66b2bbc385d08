/** The settings and adapters with which a simulated host calls `startAgent`. */

import { startAgent, type AgentAdapters } from '../../src/cluster/agent/agent.ts';
import { mustParseQuantity, quantityValue } from '../../src/api/formats/quantity.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { nodes } from '../../src/client/resources.ts';
import {
  proxyComponent,
  serviceBlockDefault,
  serviceCidrDefault,
  type AgentSettings,
} from '../../src/cluster/settings.ts';
import { AddressBlock } from '../../src/kubelet/network/address-block.ts';
import type { MachineUsage } from '../../src/kubelet/node/usage.ts';
import { checkStaticPod } from '../../src/kubelet/pod/static-pod-validation.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { Host } from '../core/host.ts';
import type { World } from '../core/world.ts';
import type { ClusterContainers } from './containers/cluster-containers.ts';
import { NodeContainers } from './containers/node-containers.ts';
import { openSimulatedRuntime } from './containers/open-runtime.ts';
import { overrideResource } from './containers/override-resource.ts';
import { SimulatedImages } from './containers/simulated-images.ts';
import { differences } from './differences.ts';
import type { NodeTemplate } from './node-groups.ts';
import { releases, type Release } from './releases.ts';
import type { ServerObservers } from './server-host.ts';

const kubeletPort = 10_250;
/** How many addresses of its pod CIDR are routed to a node. */
const podAddressesPerNode = 120;
const registrationTimeoutMillis = 3000;
const dataDirectory = '/var/lib/drydock/agent';
const capacityDefault = { cpu: '4', memory: '8Gi', pods: '110', 'ephemeral-storage': '100Gi' };

interface AgentHostOptions
  extends Pick<AgentSettings, 'failover' | 'apiServers'>, Pick<ServerObservers, 'observeClient'> {
  readonly release: Release;
  readonly template: NodeTemplate | undefined;
  readonly containers: ClusterContainers;
}

/** The host `agent-N`, which has already joined the cluster. */
export class AgentHost {
  readonly host: Host;
  readonly #world: World;
  readonly #observeClient: ServerObservers['observeClient'];
  readonly #template: NodeTemplate | undefined;
  readonly #containers: NodeContainers;
  readonly #images: SimulatedImages;
  /** What agent.json holds on a real host. It survives restarts. */
  #settings: AgentSettings;

  constructor(
    world: World,
    index: number,
    { release, failover, apiServers, observeClient, template, containers }: AgentHostOptions,
  ) {
    const nodeName = `agent-${index + 1}`;
    const address = `172.16.${index >> 8}.${index & 255}`;
    const podCidr = `10.${244 + (index >> 8)}.${index & 255}.0/24`;
    this.host = world.addHost(nodeName, {
      identity: { user: `system:node:${nodeName}`, groups: ['system:nodes'] },
      addresses: [address, ...podAddressesOf(podCidr)],
      release,
    });
    this.#world = world;
    this.#observeClient = observeClient;
    this.#template = template;
    this.#containers = new NodeContainers(world, this.host, containers, address);
    this.#images = new SimulatedImages(this.#containers, () => world.now);
    this.#settings = {
      nodeName,
      mode: 'multi-host',
      registration: 'claimed',
      podNetwork: 'cluster',
      apiServers,
      kubeletListen: { host: address, port: kubeletPort },
      podCidr,
      serviceCidr: serviceCidrDefault,
      serviceBlock: serviceBlockDefault,
      failover,
    };
  }

  /** Runs the agent until `signal` aborts. */
  run(platform: Platform, signal: AbortSignal): Promise<void> {
    const { host } = this;
    const capacity = { ...capacityDefault, ...this.#template?.capacity };
    const memoryBytes = quantityValue(mustParseQuantity(capacity.memory));
    const adapters: AgentAdapters = {
      dataDirectory,
      proxyIdentity: host.platformAs({ user: `system:${proxyComponent}`, groups: [] }),
      machine: {
        capacity,
        nodeInfo: {
          operatingSystem: 'linux',
          architecture: 'amd64',
          osImage: 'drydock-sim',
          kubeletVersion: releases[host.release].kubernetes,
        },
        machineUsage: () => usageOf(host, memoryBytes),
      },
      openEmbeddedRuntime: async (podCidr) => ({
        runtime: await openSimulatedRuntime(platform, {
          directory: dataDirectory,
          podCidr,
          containers: this.#containers,
          images: this.#images,
        }),
      }),
      proxyMode: differences.proxyMode.value,
      observeProxy: (backend) => host.serviceRules.follow(backend),
      datagrams: differences.datagrams.value,
      upstreamDnsServers: () => differences.upstreamDnsServers.value,
      opensTunnels: differences.tunnels.value,
      certificates: differences.certificates.value,
      agentId: () => host.name,
      saveApiServers: (apiServers) => {
        this.#settings = { ...this.#settings, apiServers };
      },
      stopPods: async () => {
        const running = [...host.processes.running.values()];
        await Promise.all(
          running.map(({ pid, startId }) => platform.processes.signal(pid, startId, 'SIGKILL')),
        );
      },
      changePodCidr: (_previous, podCidr) => this.#changePodCidr(podCidr),
      checkStaticPod: (manifest) => Promise.resolve(checkStaticPod(manifest)),
      observeClient: (client, component) => {
        const observed = this.#observeClient(client, { host: host.name, component, isElected: false });
        if (component === 'kubelet') return this.#containers.kubeletClient(observed);
        return component === 'registration' ? this.#withTemplate(observed) : observed;
      },
    };
    return startAgent(platform, this.#settings, adapters, signal);
  }

  /**
   * Gives the Node its group's labels and taints as it is created, so that no pod is scheduled without them. An
   * administrator's identity creates it, because a node may not give itself every label.
   */
  #withTemplate(client: ApiClient): ApiClient {
    const { labels = {}, taints = [] } = this.#template ?? {};
    if (Object.keys(labels).length + taints.length === 0) return client;
    const identity = this.host.platformAs({ user: 'node-provisioner', groups: ['system:masters'] });
    const provisioner = createApiClient(identity, {
      servers: () => this.#settings.apiServers,
      tls: 'mutual',
      userAgent: 'node-provisioner',
      requestTimeoutMillis: registrationTimeoutMillis,
    });
    return overrideResource(client, nodes, () => ({
      create: (node) =>
        provisioner.resource(nodes).create({
          ...node,
          metadata: { ...node.metadata, labels },
          spec: { ...node.spec, taints },
        }),
    }));
  }

  /** Routes the addresses of `podCidr` to this host, and away from any host that had them. */
  #changePodCidr(podCidr: string): void {
    for (const address of podAddressesOf(podCidr)) {
      const owner = this.#world.hosts.find(({ addresses }) => addresses.has(address));
      if (owner !== undefined) this.#world.removeAddress(owner, address);
      this.#world.addAddress(this.host, address);
    }
    this.#settings = { ...this.#settings, podCidr };
  }
}

function podAddressesOf(podCidr: string): readonly string[] {
  const block = new AddressBlock(podCidr);
  return Array.from({ length: podAddressesPerNode }, (_, i) => block.at(i + 1));
}

/** Returns what the host's containers use. The agent itself uses nothing. */
function usageOf({ processes }: Host, nodeMemoryBytes: number): MachineUsage {
  const programs = [...processes.running.values()].map(({ usage }) => usage);
  const usedBytes = programs.reduce((sum, { residentBytes }) => sum + residentBytes, 0);
  return {
    cpuUsageNanos: programs.reduce((sum, { cpuNanos }) => sum + cpuNanos, 0),
    memoryTotalBytes: nodeMemoryBytes,
    memoryAvailableBytes: Math.max(0, nodeMemoryBytes - usedBytes),
  };
}
