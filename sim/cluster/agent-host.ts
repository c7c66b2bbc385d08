/** The settings and adapters with which a simulated host calls `startAgent`. */

import type { Node } from '../../src/api/types/node.ts';
import { defaultEvictionThresholds } from '../../src/kubelet/eviction/eviction.ts';
import { allocatableOf } from '../../src/kubelet/node/allocatable.ts';
import { followNodeAddress, type AddressAdapters } from '../../src/cluster/agent/address-change.ts';
import { startAgent, type AgentAdapters } from '../../src/cluster/agent/agent.ts';
import { createApiClient } from '../../src/client/http-api-client.ts';
import type { ApiClient } from '../../src/client/api-client.ts';
import { nodes } from '../../src/client/resources.ts';
import { nodeCertificates, obtainCertificate } from '../../src/cluster/certificates/node-certificates.ts';
import { joinAsAgent } from '../../src/cluster/join/agent-join.ts';
import { rejoinAsAgent } from '../../src/cluster/join/agent-rejoin.ts';
import type { DiscoveredCluster } from '../../src/cluster/join/discovery.ts';
import type { JoinToken } from '../../src/cluster/join/join-token.ts';
import { HostRevocations } from '../../src/cluster/revocation/host-revocations.ts';
import {
  proxyComponent,
  serviceBlockDefault,
  serviceCidrDefault,
  type AgentSettings,
} from '../../src/cluster/settings.ts';
import { AddressBlock } from '../../src/kubelet/network/address-block.ts';
import type { MachineUsage } from '../../src/kubelet/node/usage.ts';
import { checkStaticPod } from '../../src/kubelet/pod/static-pod-validation.ts';
import { openCsi } from '../../src/kubelet/volumes/csi/manager.ts';
import type { Platform } from '../../src/platform/platform.ts';
import type { Release } from '../engine/fault-target.ts';
import type { Host } from '../engine/host.ts';
import type { World } from '../engine/world.ts';
import { withProxyFaults, withRuntimeFaults } from './backend-faults.ts';
import type { ClusterContainers } from './containers/cluster-containers.ts';
import { NodeContainers } from './containers/node-containers.ts';
import { openSimulatedRuntime } from './containers/open-runtime.ts';
import { overrideResource } from './containers/override-resource.ts';
import { SimulatedImages } from './containers/simulated-images.ts';
import type { CertificateExpiry } from './credentials/certificate-expiry.ts';
import { isRequestFailure, JoinCommand, simulatedPinOf } from './credentials/join-command.ts';
import { SimulatedCertificates } from './credentials/simulated-certificates.ts';
import { createSimulatedProof } from './credentials/simulated-pki.ts';
import { agentDirectory } from './cluster-model.ts';
import { observeProxy } from './cluster-observations.ts';
import type { FactSink } from './observations.ts';
import { differences } from './differences.ts';
import type { NodePool } from './pools/pool.ts';
import { amountOf } from './input/ranges.ts';
import type { Capacity } from './load/capacity.ts';
import type { ClusterCapacities } from './load/cluster-capacities.ts';
import { nodeNameOf, type NodeTemplate } from './node-groups.ts';
import { releases } from './releases.ts';
import type { ServerObservers } from './server-host.ts';
import type { Cloud } from './cloud/cloud.ts';
import { SimulatedNodeTrust } from './credentials/simulated-root-keys.ts';
import { NodePlugin } from './cloud/node-plugin.ts';
import { simulatedProbeLink } from './traffic/probe-link.ts';

const kubeletPort = 10_250;
/** How many addresses of its pod CIDR are routed to a node. */
const podAddressesPerNode = 120;
const registrationTimeoutMillis = 3000;
const capacityDefault = { cpu: '4', memory: '8Gi', pods: '110', 'ephemeral-storage': '100Gi' };

export interface AgentHostOptions
  extends
    Pick<AgentSettings, 'failover' | 'apiServers'>,
    Pick<AgentAdapters, 'kubeletTiming' | 'opensTunnels'>,
    Pick<ServerObservers, 'observeClient'> {
  readonly release: Release;
  readonly revokes: boolean;
  readonly rotatesCa: boolean;
  readonly cloud: Cloud | undefined;
  readonly template: NodeTemplate | undefined;
  readonly pool: NodePool | undefined;
  readonly containers: ClusterContainers;
  readonly facts: FactSink | undefined;
}

/** The host of a node. Unless its template says otherwise, it has already joined the cluster. */
export class AgentHost {
  readonly host: Host;
  readonly #world: World;
  readonly #revokes: boolean;
  readonly #opensTunnels: boolean;
  readonly #cloud: Cloud | undefined;
  readonly #facts: FactSink | undefined;
  readonly #observeClient: ServerObservers['observeClient'];
  readonly #template: NodeTemplate | undefined;
  readonly #pool: NodePool | undefined;
  readonly #kubeletTiming: AgentAdapters['kubeletTiming'];
  readonly #containers: NodeContainers;
  readonly #capacities: ClusterCapacities;
  readonly #images: SimulatedImages;
  readonly #certificates: SimulatedCertificates;
  readonly #proxyIdentity = { user: `system:${proxyComponent}`, groups: [] };
  readonly #trust: SimulatedNodeTrust | undefined;
  /** Undefined once the agent has joined. */
  #join: JoinCommand | undefined;
  /** Set while the agent's certificates have expired. */
  #rejoin: JoinCommand | undefined;
  /** The address that the host has now. */
  #address: string;
  /** What agent.json holds on a real host. It survives restarts. */
  #settings: AgentSettings;

  constructor(
    world: World,
    index: number,
    {
      cloud,
      release,
      revokes,
      opensTunnels,
      rotatesCa,
      failover,
      apiServers,
      observeClient,
      template,
      pool,
      containers,
      kubeletTiming,
      facts,
    }: AgentHostOptions,
  ) {
    const nodeName = nodeNameOf(template, index);
    const address = agentAddressOf(index, 0);
    this.#address = address;
    const podCidr = `10.${244 + (index >> 8)}.${index & 255}.0/24`;
    this.host = world.addHost(nodeName, {
      identity: { user: `system:node:${nodeName}`, groups: ['system:nodes'] },
      addresses: [address, ...podAddressesOf(podCidr)],
      release,
    });
    this.#world = world;
    this.#revokes = revokes;
    this.#opensTunnels = opensTunnels;
    this.#cloud = cloud;
    this.#facts = facts;
    this.#observeClient = observeClient;
    this.#template = template;
    this.#pool = pool;
    this.#kubeletTiming = kubeletTiming;
    const { cpu, memory, 'ephemeral-storage': disk } = { ...capacityDefault, ...template?.capacity };
    const size = { cpus: amountOf(cpu), memoryBytes: amountOf(memory), diskBytes: amountOf(disk) };
    this.#containers = new NodeContainers(world, this.host, containers, () => this.#address, size);
    this.#capacities = containers.load.capacities;
    this.#images = new SimulatedImages(this.#containers, () => world.now, cloud, nodeName);
    this.#certificates = new SimulatedCertificates(template?.joined !== false, address);
    this.#trust = rotatesCa ? new SimulatedNodeTrust(this.#certificates, facts) : undefined;
    if (template?.joined === false) this.#join = new JoinCommand(() => apiServers);
    this.host.commands.join = (token) => this.#join?.start(token);
    this.host.commands.renewCertificates = () => this.#renewCertificates();
    this.host.commands.expireCertificates = (token) => this.#expireCertificates(token);
    this.host.commands.changeAddress = () => {
      const next = agentAddressOf(index, ++this.host.moves);
      world.replaceAddress(this.host, this.#address, next);
      this.#address = next;
    };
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

  /** Lets the servers check the agent's client certificates. */
  registerCertificates(expiry: CertificateExpiry): void {
    const { identity, commands, clock } = this.host;
    // The agent's clock counts too, because it checks the server's certificate, which has about the same dates.
    const isValid = (kind: 'client' | 'proxy', nowMillis: number): boolean =>
      this.#certificates.isValid(kind, nowMillis) && this.#certificates.isValid(kind, clock.wallMillis());
    expiry.addClient(identity, (nowMillis) => isValid('client', nowMillis));
    expiry.addClient(this.#proxyIdentity, (nowMillis) => isValid('proxy', nowMillis));
    // A rejoin must succeed, so the checkers do not treat it as a fault.
    commands.hasInvalidCertificate = (nowMillis) =>
      this.#rejoin === undefined && !isValid('client', nowMillis);
    commands.leaveCertificatesExpired = () => {
      this.#certificates.expire(clock.wallMillis());
      return this.#certificates.has('client');
    };
  }

  /** Runs the agent until `signal` aborts. */
  async run(platform: Platform, signal: AbortSignal): Promise<void> {
    if (this.#cloud?.hasDriver === true) {
      const plugin = new NodePlugin(this.host, this.#cloud.state, this.#facts);
      this.host.runTask('csi driver', () => plugin.run());
    }
    await this.#join?.run(platform, signal, (cluster, token) => this.#joinCluster(cluster, token));
    await this.#rejoin?.run(platform, signal, (cluster, token) => this.#rejoinCluster(cluster, token));
    if (this.#join !== undefined || this.#rejoin !== undefined) return;
    const addresses: AddressAdapters = {
      detectAddress: () => Promise.resolve(this.#address),
      saveAddress: (host) => {
        this.#settings = { ...this.#settings, kubeletListen: { host, port: kubeletPort } };
      },
    };
    const start = (_address: string, each: AbortSignal): Promise<void> => this.#start(platform, each);
    await followNodeAddress(platform, this.#settings.kubeletListen.host, addresses, start, signal);
  }

  async #start(platform: Platform, signal: AbortSignal): Promise<void> {
    const { host } = this;
    const capacity = { ...capacityDefault, ...this.#template?.capacity };
    const memoryBytes = Math.ceil(amountOf(capacity.memory));
    const hasDriver = this.#cloud?.hasDriver === true;
    const adapters: AgentAdapters = {
      ...(hasDriver && { openCsi }),
      dataDirectory: agentDirectory,
      revocations: this.#revokes
        ? { host: await HostRevocations.open(platform, agentDirectory), readCertificate: () => undefined }
        : undefined,
      proxyIdentity: host.platformAs(this.#proxyIdentity),
      machine: {
        capacity,
        nodeInfo: {
          operatingSystem: 'linux',
          architecture: this.#template?.labels['kubernetes.io/arch'] ?? 'amd64',
          osImage: 'drydock-sim',
          kubeletVersion: releases[host.release].kubernetes,
        },
        machineUsage: () => usageOf(host, memoryBytes, this.#capacities.ofNode(host.name, 'pids')),
      },
      openEmbeddedRuntime: async (podCidr) => ({
        runtime: withRuntimeFaults(
          await openSimulatedRuntime(platform, {
            directory: agentDirectory,
            podCidr,
            containers: this.#containers,
            images: this.#images,
            cloud: this.#cloud,
            limitAddresses: (network) =>
              this.#pool?.limitAddresses(network, host.name, this.#world) ?? network,
          }),
          host,
        ),
      }),
      proxyMode: differences.proxyMode.value,
      observeProxy: (backend) =>
        observeProxy(withProxyFaults(host.serviceRules.follow(backend), host), this.#facts, host),
      datagrams: differences.datagrams.value,
      upstreamDnsServers: () => differences.upstreamDnsServers.value,
      kubeletTiming: this.#kubeletTiming,
      opensTunnels: this.#opensTunnels,
      sendsHeartbeats: this.#opensTunnels,
      probeLinkOf: this.#opensTunnels
        ? (podCidr) =>
            simulatedProbeLink(
              this.#world,
              host,
              platform.clock,
              podAddressesOf(podCidr).at(-1)!,
              this.#facts,
            )
        : undefined,
      certificates: this.#certificates,
      trust: this.#trust?.open(platform),
      agentId: () => host.name,
      saveApiServers: (servers) => {
        this.#settings = { ...this.#settings, ...servers };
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
        const observed = this.#observeClient(client, { host: host.name, component });
        if (component === 'kubelet') return this.#containers.kubeletClient(observed, hasDriver);
        return component === 'registration'
          ? this.#withTemplate(observed)
          : this.#containers.serviceClient(observed);
      },
    };
    await startAgent(platform, this.#settings, adapters, signal);
  }

  async #joinCluster(cluster: DiscoveredCluster, token: JoinToken): Promise<void> {
    const { host } = this;
    const certificates = this.#certificates;
    const { nodeName, kubeletListen, podNetwork } = this.#settings;
    const node = { nodeName, podCidr: undefined, podNetwork };
    const { apiServers, podCidr } = await joinAsAgent(cluster, token, node, {
      certificates,
      hasClientCertificate: () => Promise.resolve(certificates.has('client')),
      platformWith: (kind) => this.#platformWith(kind),
      chooseAddress: () => Promise.resolve(kubeletListen.host),
      discardCertificates: () => certificates.discard(),
      agentId: () => host.name,
      observeClient: (client) => this.#withTemplate(client),
    });
    this.#changePodCidr(podCidr);
    this.#settings = { ...this.#settings, apiServers };
    if (this.#trust !== undefined) this.#trust.bundle = cluster.ca;
    this.#join = undefined;
  }

  #platformWith(kind: 'client' | 'proxy'): Promise<Platform> {
    return Promise.resolve(kind === 'proxy' ? this.host.platformAs(this.#proxyIdentity) : this.host.platform);
  }

  #expireCertificates(token: JoinToken): boolean {
    if (this.#join !== undefined) return false;
    this.host.kill();
    this.#certificates.expire();
    this.#rejoin = new JoinCommand(() => this.#settings.apiServers);
    this.#rejoin.start({ ...token, ...(this.#trust && { pin: simulatedPinOf(this.#trust.bundle) }) });
    this.host.restart();
    return true;
  }

  async #rejoinCluster(cluster: DiscoveredCluster, token: JoinToken): Promise<void> {
    const nodeName = this.host.name;
    await rejoinAsAgent(
      cluster,
      token,
      { nodeName, address: this.#address },
      {
        certificates: this.#certificates,
        platformWith: (kind) => this.#platformWith(kind),
        agentId: () => nodeName,
        prove: (request) => createSimulatedProof(`system:node:${nodeName}`, request),
      },
    );
    this.#rejoin = undefined;
  }

  /** Requests new certificates now. Those that it fails to obtain stay due, so the agent retries them. */
  #renewCertificates(): void {
    if (this.#join !== undefined) return;
    const store = this.#certificates;
    store.age();
    if (!this.host.isUp) return;
    const { platform } = this.host;
    const { clock, logger } = platform;
    const { nodeName, kubeletListen, apiServers: servers } = this.#settings;
    const client = createApiClient(platform, { servers, tls: 'mutual', userAgent: 'drydock-certs' });
    const renew = async (): Promise<void> => {
      try {
        for (const kind of nodeCertificates)
          await obtainCertificate({ clock, client, store, nodeName, address: kubeletListen.host }, kind);
        logger.info('renewed the node certificates');
      } catch (error) {
        if (!isRequestFailure(error)) throw error;
        logger.warn('failed to renew the node certificates', { problem: error.message });
      }
    };
    this.host.runTask('certs rotate', renew);
  }

  /**
   * Gives the Node its group's labels and taints as it is created, so that no pod is scheduled without them. An
   * administrator's identity creates it, because a node may not give itself every label.
   */
  #withTemplate(client: ApiClient): ApiClient {
    const { labels = {}, taints = [], isCordoned = false } = this.#template ?? {};
    if (Object.keys(labels).length + taints.length === 0 && !isCordoned) return client;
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
          spec: { ...node.spec, taints, ...(isCordoned && { unschedulable: true }) },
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

/** Returns the Node that an agent with this template would register. */
export function plannedNodeOf({ labels, taints, capacity }: NodeTemplate, name: string): Node {
  const own = { 'kubernetes.io/os': 'linux', 'kubernetes.io/arch': 'amd64', 'kubernetes.io/hostname': name };
  const total = { ...capacityDefault, ...capacity };
  const allocatable = allocatableOf({ capacity: total, eviction: { hard: defaultEvictionThresholds } });
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: { name, uid: name, resourceVersion: '', creationTimestamp: '', labels: { ...own, ...labels } },
    spec: { taints },
    status: { capacity: total, allocatable },
  } as Node;
}

/** Returns an agent's address after `moves` changes. 172.17.0.0/16 belongs to the servers. */
function agentAddressOf(index: number, moves: number): string {
  return `172.${moves === 0 ? 16 : 18 + ((moves - 1) % 14)}.${index >> 8}.${index & 255}`;
}

function podAddressesOf(podCidr: string): readonly string[] {
  const block = new AddressBlock(podCidr);
  return Array.from({ length: podAddressesPerNode }, (_, i) => block.at(i + 1));
}

/** Returns what the host's containers use. The agent itself uses nothing. */
function usageOf({ processes }: Host, nodeMemoryBytes: number, pids: Capacity | undefined): MachineUsage {
  const programs = [...processes.running.values()].map(({ usage }) => usage);
  return {
    cpuUsageNanos: programs.reduce((sum, { cpuNanos }) => sum + cpuNanos, 0),
    memoryTotalBytes: nodeMemoryBytes,
    memoryAvailableBytes: Math.max(0, nodeMemoryBytes - processes.residentBytes),
    ...(pids && { processes: { running: Math.round(pids.used), max: pids.size } }),
  };
}
