/** The settings and adapters with which a simulated host calls `startAgent`. */

import { startAgent, type AgentAdapters } from '../../src/cluster/agent/agent.ts';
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
import { differences } from './differences.ts';
import { releases, type Release } from './releases.ts';
import type { ServerObservers } from './server-host.ts';

const kubeletPort = 10_250;
/** How many addresses of its pod CIDR are routed to a node. */
const podAddressesPerNode = 120;
const nodeMemoryBytes = 8 * 1024 ** 3;

interface AgentHostOptions
  extends Pick<AgentSettings, 'failover' | 'apiServers'>, Pick<ServerObservers, 'observeClient'> {
  readonly release: Release;
}

/** The host `agent-N`, which has already joined the cluster. */
export class AgentHost {
  readonly host: Host;
  readonly #world: World;
  readonly #observeClient: ServerObservers['observeClient'];
  /** What agent.json holds on a real host. It survives restarts. */
  #settings: AgentSettings;

  constructor(
    world: World,
    index: number,
    { release, failover, apiServers, observeClient }: AgentHostOptions,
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
    const adapters: AgentAdapters = {
      dataDirectory: '/var/lib/drydock/agent',
      proxyIdentity: host.platformAs({ user: `system:${proxyComponent}`, groups: [] }),
      machine: {
        capacity: { cpu: '4', memory: '8Gi', pods: '110' },
        nodeInfo: {
          operatingSystem: 'linux',
          architecture: 'amd64',
          osImage: 'drydock-sim',
          kubeletVersion: releases[host.release].kubernetes,
        },
        machineUsage: () => usageOf(host),
      },
      proxyMode: differences.proxyMode.value,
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
      observeClient: (client, component) =>
        this.#observeClient(client, { host: host.name, component, isElected: false }),
    };
    return startAgent(platform, this.#settings, adapters, signal);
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
function usageOf({ processes }: Host): MachineUsage {
  const programs = [...processes.running.values()].map(({ usage }) => usage);
  const usedBytes = programs.reduce((sum, { residentBytes }) => sum + residentBytes, 0);
  return {
    cpuUsageNanos: programs.reduce((sum, { cpuNanos }) => sum + cpuNanos, 0),
    memoryTotalBytes: nodeMemoryBytes,
    memoryAvailableBytes: Math.max(0, nodeMemoryBytes - usedBytes),
  };
}
