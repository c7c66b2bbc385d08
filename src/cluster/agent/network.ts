import type { Node } from '../../api/types/node.ts';
import type { ApiClient } from '../../client/api-client.ts';
import type { Informer } from '../../client/informer.ts';
import { nodes } from '../../client/resources.ts';
import type { Informers } from '../../client/shared-informer.ts';
import { AddressBlock } from '../../kubelet/network/address-block.ts';
import { backendAnnotations, type PodNetworkBackend } from '../../kubelet/network/backend.ts';
import { BridgeNetwork } from '../../kubelet/network/bridge-network.ts';
import { repairPodNetwork } from '../../kubelet/network/network-repair.ts';
import { NodeRoutes } from '../../kubelet/network/node-routes.ts';
import { findUnderlay } from '../../kubelet/network/vxlan.ts';
import { readIdMaps } from '../../kubelet/runtime/isolation/id-maps.ts';
import type { PodNetwork } from '../../kubelet/runtime/pod-network.ts';
import type { Runtime } from '../../kubelet/runtime/runtime.ts';
import { cmd, joinScripts } from '../../linux/command-text.ts';
import { parseIpAddress, parseIpPrefix } from '../../linux/command-values.ts';
import { resetConnections } from '../../linux/connection-reset.ts';
import { NetworkCommands } from '../../linux/network-commands.ts';
import { deleteTableScript } from '../../linux/nft-family.ts';
import { NftMonitor } from '../../linux/nft-monitor.ts';
import { SavedState } from '../../linux/saved-state.ts';
import { FlushBarrier } from '../../network-policy/flush-barrier.ts';
import { tableName as policyTable } from '../../network-policy/policy-rules.ts';
import { PolicyEnforcer } from '../../network-policy/policy-enforcer.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { LoopbackPorts, loopbackTable } from '../../proxy/loopback-ports.ts';
import { NftablesBackend } from '../../proxy/nftables-backend.ts';
import { tableName as proxyTable } from '../../proxy/nftables-rules.ts';
import type { ProxyBackend } from '../../proxy/proxy-backend.ts';
import { UserspaceBackend } from '../../proxy/userspace-backend.ts';
import { must } from '../../base/assert.ts';
import { hasExternalCni } from '../cluster-network.ts';
import type { AgentSettings } from '../settings.ts';
import { canRewritePackets, probeNftables } from './nftables-probe.ts';
import {
  localDnsAddressOf,
  openPodNetworkDns,
  openRelayedDns,
  removePodNetworkDns,
  type DnsAdapters,
  type NodeDns,
} from './node-dns.ts';
import { strongestWithoutNftables, type ProxyMode } from './proxy-mode.ts';
import { UnenforcedPolicies } from './unenforced-policies.ts';
import { openProbeLink, type ProbeLink } from './probes/probe-link.ts';

export interface NetworkAdapters extends DnsAdapters {
  readonly dataDirectory: string;
  /** The caller has checked that the host supports it. */
  readonly proxyMode: ProxyMode;
  /** Whether pods that a NetworkPolicy restricts need nftables. The simulator models those policies instead. */
  readonly guardsPolicies?: boolean;
  /** Defaults to `auto`. */
  readonly podNetworkBackend?: PodNetworkBackend;
  /** The node's ExternalIP, if it has one. */
  readonly externalAddress?: string | undefined;
  /** Carries the probes of a node without the bridge. Only the simulator has one. */
  readonly probeLinkOf?: ((podCidr: string) => ProbeLink) | undefined;
}

type NetworkSettings = Pick<
  AgentSettings,
  'podCidr' | 'clusterCidr' | 'serviceCidr' | 'podNetwork' | 'network'
>;

export interface AgentNetworkOptions extends NetworkSettings {
  readonly nodeName: string;
  /** The node's InternalIP. */
  readonly nodeAddress: string;
  /** The runtime that calls CNI plugins, if the node has one. */
  readonly containerd: Runtime | undefined;
  /** Returns the address at which this node reaches a ClusterIP without nftables. */
  readonly serviceAddress: (clusterIP: string) => string;
  /** A client that may read Pods, Namespaces and NetworkPolicies. */
  readonly client: ApiClient;
  /** The agent's informers of Services, EndpointSlices and Nodes. The caller runs them. */
  readonly informers: Informers;
}

/** The network services of a node: proxy backend, pod network, cluster DNS and their background tasks. */
export interface AgentNetwork extends NodeDns {
  /** Undefined if the service proxy is disabled. */
  readonly backend: ProxyBackend | undefined;
  /** Whether Services are at loopback addresses instead of their ClusterIPs. */
  readonly isRelayed: boolean;
  /** Absent if pods use loopback addresses or an external CNI plugin. */
  readonly pods?: PodNetwork;
  /** Absent if NetworkPolicies are not enforced. The caller runs it. */
  readonly policies?: PolicyEnforcer;
  /** Present if the cluster has NetworkPolicies enabled, but this node cannot enforce them. The caller runs it. */
  readonly unenforcedPolicies?: UnenforcedPolicies;
  /** The Node annotations from which other nodes decide how to reach this node's pods. */
  readonly annotations?: Readonly<Record<string, string>>;
  /** Undefined if the node neither sends nor returns probes. */
  readonly probes: ProbeLink | undefined;
  /** Resets the connections that nftables has led through a Service to a port of a host. */
  readonly resetServiceConnections?: (endpoint: Address) => Promise<void>;
  /** Restores the pod network whenever another program changes it, until `signal` aborts. */
  readonly repair?: (runtime: Runtime, signal: AbortSignal) => Promise<void>;
}

/**
 * Sets up the node's network in the mode that `adapters` names.
 */
export async function openAgentNetwork(
  platform: Platform,
  options: AgentNetworkOptions,
  adapters: NetworkAdapters,
): Promise<AgentNetwork> {
  const { podCidr, clusterCidr = podCidr, serviceCidr, client, nodeName, network = {} } = options;
  const commands = new NetworkCommands(platform);
  if (adapters.proxyMode !== 'nftables') {
    const opened =
      adapters.proxyMode === 'userspace'
        ? openRelayedNetwork(platform, options, adapters)
        : openPlainBridge(platform, commands, options, adapters);
    if (adapters.guardsPolicies !== true || network.disableNetworkPolicy === true) return opened;
    return { ...(await opened), unenforcedPolicies: new UnenforcedPolicies(platform, client, nodeName) };
  }
  const canRewrite = (await readIdMaps(platform.disk)).isInitial || (await canRewritePackets(commands));
  if (!canRewrite)
    platform.logger.info(
      'probes, DNS failover and Services on 127.0.0.1 are unavailable in this user namespace',
    );
  const monitor = new NftMonitor(platform, commands);
  const host = { commands, monitor, stateDirectory: stateDirectoryOf(adapters.dataDirectory) };
  const cluster = { ...host, nodes: options.informers.get(nodes), hasFailover: canRewrite };
  const { flannelBackend = 'auto' } = network;
  const { podNetworkBackend: chosen = 'auto' } = adapters;
  const bridge =
    flannelBackend === 'none'
      ? undefined
      : await openBridge(platform, cluster, options, chosen === 'auto' ? flannelBackend : chosen);
  const hasRunningPods =
    bridge === undefined
      ? (await must(options.containerd).listPodSandbox()).some(({ state }) => state === 'Ready')
      : (await bridge.pods.list()).size > 0;
  const { nameserver, ...dns } = await openPodNetworkDns(platform, adapters, options, cluster, bridge?.pods);
  const cidrs = {
    podCidrs: bridge?.pods.podCidrs ?? [must(parseIpPrefix(clusterCidr))],
    serviceCidrs: [new AddressBlock(serviceCidr).cidr],
  };
  return {
    ...bridge,
    ...dns,
    isRelayed: false,
    async resetServiceConnections({ host: text, port }) {
      const ip = parseIpAddress(text);
      if (ip !== undefined) await resetConnections(commands, ip, { port });
    },
    probes:
      bridge === undefined || network.disableKubeProxy === true || !canRewrite
        ? undefined
        : await openProbeLink(platform, commands, bridge.pods, must(adapters.socketsIn), bridge.tunnelMtu),
    backend:
      network.disableKubeProxy === true
        ? undefined
        : new NftablesBackend(platform, {
            ...host,
            ...cidrs,
            ...(canRewrite && {
              loopback: new LoopbackPorts(platform, {
                commands,
                monitor,
                nodeAddress: options.nodeAddress,
                datagrams: adapters.datagrams,
              }),
            }),
          }),
    tasks: [...dns.tasks, (signal) => monitor.run(signal), ...(bridge?.tasks ?? [])],
    ...(network.disableNetworkPolicy !== true && {
      policies: new PolicyEnforcer(platform, {
        ...host,
        client,
        nodeName,
        hasRunningPods,
        nameserver,
        podCidrs: cidrs.podCidrs,
      }),
    }),
  };
}

async function openRelayedNetwork(
  platform: Platform,
  options: AgentNetworkOptions,
  adapters: NetworkAdapters,
): Promise<AgentNetwork> {
  const { serviceAddress, nodeAddress } = options;
  const dns = await openRelayedDns(
    platform,
    adapters,
    options,
    options.containerd === undefined ? 'loopback' : 'containerd',
  );
  const backend = new UserspaceBackend(platform, {
    serviceAddress,
    nodePortHost: nodeAddress,
    servesLoopback: true,
    datagrams: adapters.datagrams,
  });
  return { ...dns, backend, isRelayed: true, probes: adapters.probeLinkOf?.(options.podCidr) };
}

/** Sets up a bridge without nftables. The whole service CIDR is local, so the userspace proxy can bind ClusterIPs. */
async function openPlainBridge(
  platform: Platform,
  commands: NetworkCommands,
  options: AgentNetworkOptions,
  adapters: NetworkAdapters,
): Promise<AgentNetwork> {
  const { informers, nodeAddress, serviceCidr } = options;
  const stateDirectory = stateDirectoryOf(adapters.dataDirectory);
  const host = { commands, monitor: undefined, stateDirectory, nodes: informers.get(nodes) };
  // VXLAN needs the bridge's table, which guards its port.
  const bridge = await openBridge(platform, host, options, 'host-gw');
  const local = [new AddressBlock(serviceCidr).cidr, localDnsAddressOf(options) ?? []].flat();
  await commands.ip(local.map((prefix) => cmd`route replace local ${prefix} dev lo`));
  const serviceAddress = (clusterIP: string): string => clusterIP;
  const dns = await openRelayedDns(platform, adapters, { ...options, serviceAddress }, 'bridge');
  const tasks = [...dns.tasks, ...bridge.tasks];
  const backend = new UserspaceBackend(platform, {
    serviceAddress,
    nodePortHost: nodeAddress,
    servesLoopback: true,
    datagrams: adapters.datagrams,
  });
  return { ...bridge, ...dns, tasks, backend, isRelayed: false, probes: undefined };
}

/** Sets up the built-in pod network: the bridge, and the routes to other nodes. */
async function openBridge(
  platform: Platform,
  {
    commands,
    monitor,
    stateDirectory,
    nodes: nodeInformer,
  }: {
    readonly nodes: Informer<Node>;
    readonly commands: NetworkCommands;
    /** Undefined without nftables. */
    readonly monitor: NftMonitor | undefined;
    readonly stateDirectory: string;
  },
  { podCidr, nodeName, nodeAddress }: AgentNetworkOptions,
  podNetworkBackend: PodNetworkBackend,
): Promise<
  Pick<AgentNetwork, 'annotations' | 'repair' | 'tasks'> & {
    readonly pods: BridgeNetwork;
    readonly tunnelMtu: number | undefined;
  }
> {
  const address = parseIpAddress(nodeAddress);
  const underlay = address === undefined ? undefined : await findUnderlay(commands, address);
  // With `auto`, a node in another subnet may join while a pod runs.
  const routeMtu = podNetworkBackend === 'host-gw' ? undefined : underlay?.tunnelMtu;
  const pods = await BridgeNetwork.open({
    podCidrs: [podCidr],
    routeMtu,
    commands,
    hasTable: monitor !== undefined,
    logger: platform.logger,
  });
  const savedRoutes = new SavedState(platform, stateDirectory, 'routes.json');
  const annotations = backendAnnotations(podNetworkBackend, underlay?.subnet);
  const own = address === undefined ? undefined : { annotations, address };
  const routes = new NodeRoutes(platform, nodeName, pods, nodeInformer, savedRoutes, own);
  return {
    pods,
    tunnelMtu: underlay?.tunnelMtu,
    annotations,
    repair: (runtime, signal) =>
      repairPodNetwork(platform, { commands, monitor, network: pods, routes, runtime }, signal),
    tasks: [(signal) => routes.run(signal)],
  };
}

/**
 * Opens the pod network that a stopped agent left behind, so that the caller can stop its pods. `remove`
 * deletes the bridge, the routes, cluster DNS, and the rules for Services and NetworkPolicies. Returns
 * undefined if the pods use loopback addresses.
 */
export async function openLeftoverNetwork(
  platform: Platform,
  node: NetworkSettings,
  dataDirectory: string,
): Promise<{ readonly pods: PodNetwork | undefined; readonly remove: () => Promise<void> } | undefined> {
  const commands = new NetworkCommands(platform);
  const { network = {} } = node;
  if (node.podNetwork === 'loopback') return undefined;
  const problem = await probeNftables(commands, { needsBridge: !hasExternalCni(network) });
  const kind = problem === undefined ? 'nftables' : await strongestWithoutNftables(platform);
  if (kind === 'userspace') return undefined;
  const pods = hasExternalCni(network)
    ? undefined
    : await BridgeNetwork.open({ podCidrs: [node.podCidr], commands, hasTable: kind === 'nftables' });
  // Kubernetes' kube-proxy, which may replace the built-in proxy, uses the same table.
  const tables = network.disableKubeProxy === true ? [policyTable] : [proxyTable, loopbackTable, policyTable];
  const remove = async (): Promise<void> => {
    await pods?.remove();
    if (kind === 'userspace-bridge')
      return await commands.ip([
        cmd`route flush table local type local ${new AddressBlock(node.serviceCidr).cidr}`,
      ]);
    const barrier = new FlushBarrier(platform, commands, stateDirectoryOf(dataDirectory), []);
    await barrier.set(false);
    await barrier.close();
    await commands.nft(joinScripts(tables.map(deleteTableScript)));
    await removePodNetworkDns(commands, node);
  };
  return { pods, remove };
}

function stateDirectoryOf(dataDirectory: string): string {
  return `${dataDirectory}/network`;
}
