import type { ApiClient } from '../../client/api-client.ts';
import { endpointSlices, nodes, services } from '../../client/resources.ts';
import { Informers } from '../../client/shared-informer.ts';
import { ClusterZone } from '../../dns/cluster-zone.ts';
import { DnsServer } from '../../dns/dns-server.ts';
import { AddressBlock } from '../../kubelet/network/address-block.ts';
import { backendAnnotations, type PodNetworkBackend } from '../../kubelet/network/backend.ts';
import { BridgeNetwork } from '../../kubelet/network/bridge-network.ts';
import { repairPodNetwork } from '../../kubelet/network/network-repair.ts';
import { NodeRoutes } from '../../kubelet/network/node-routes.ts';
import { findUnderlay } from '../../kubelet/network/vxlan.ts';
import type { ClusterDns } from '../../kubelet/pod/sandbox-config.ts';
import type { PodNetwork } from '../../kubelet/runtime/pod-network.ts';
import type { Runtime } from '../../kubelet/runtime/runtime.ts';
import { cmd, joinScripts } from '../../linux/command-text.ts';
import { parseIpAddress } from '../../linux/command-values.ts';
import { NetworkCommandError, NetworkCommands } from '../../linux/network-commands.ts';
import { deleteTableScript } from '../../linux/nft-family.ts';
import { NftMonitor } from '../../linux/nft-monitor.ts';
import { SavedState } from '../../linux/saved-state.ts';
import { tableName as policyTable } from '../../network-policy/policy-rules.ts';
import { PolicyEnforcer } from '../../network-policy/policy-enforcer.ts';
import { NetworkError, ProcessError } from '../../platform/errors.ts';
import type { Platform } from '../../platform/platform.ts';
import { NftablesBackend } from '../../proxy/nftables-backend.ts';
import { tableName as proxyTable } from '../../proxy/nftables-rules.ts';
import type { ProxyBackend } from '../../proxy/proxy-backend.ts';
import { UserspaceBackend } from '../../proxy/userspace-backend.ts';
import { UserError } from '../../base/user-error.ts';
import type { Datagrams } from '../../platform/datagrams.ts';
import type { PodNetworkMode } from '../settings.ts';

export const proxyModes = ['auto', 'nftables', 'userspace'] as const;
export type ProxyMode = (typeof proxyModes)[number];

const clusterDomain = 'cluster.local';
const dnsPort = 53;
/** By convention, cluster DNS has the tenth address of the service CIDR. */
const dnsAddressIndex = 10;

export interface NetworkAdapters {
  readonly dataDirectory: string;
  readonly proxyMode: ProxyMode;
  /** Defaults to `auto`. */
  readonly podNetworkBackend?: PodNetworkBackend;
  /** The node's ExternalIP, if it has one. */
  readonly externalAddress?: string | undefined;
  /** If undefined, cluster DNS and the userspace proxy serve only TCP. */
  readonly datagrams: Datagrams | undefined;
  /** Returns the host's DNS servers, except for `ownAddress`, on which the cluster DNS listens. */
  readonly upstreamDnsServers: (ownAddress: string) => readonly string[];
}

export interface AgentNetworkOptions {
  readonly nodeName: string;
  /** The node's InternalIP. */
  readonly nodeAddress: string;
  readonly podCidr: string;
  readonly serviceCidr: string;
  readonly podNetwork: PodNetworkMode;
  /** Returns the address at which this node reaches a ClusterIP without nftables. */
  readonly serviceAddress: (clusterIP: string) => string;
  /** A client that may read Services, Nodes, Pods, Namespaces and NetworkPolicies. */
  readonly client: ApiClient;
}

/** The network services of a node: proxy backend, pod network, cluster DNS and their background tasks. */
export interface AgentNetwork {
  readonly backend: ProxyBackend;
  /** Absent if pods use loopback addresses. */
  readonly pods?: PodNetwork;
  readonly dns?: ClusterDns;
  /** The Node annotations from which other nodes decide how to reach this node's pods. */
  readonly annotations?: Readonly<Record<string, string>>;
  readonly tasks: readonly ((signal: AbortSignal) => Promise<void>)[];
  /** Restores the pod network whenever another program changes it, until `signal` aborts. */
  readonly repair?: (runtime: Runtime, signal: AbortSignal) => Promise<void>;
}

/**
 * Sets up the node's network. With nftables, pods are attached to a bridge, and nftables routes Services and
 * enforces NetworkPolicies. With a loopback pod network, or without root, the userspace proxy relays
 * connections and NetworkPolicies are not enforced.
 */
export async function openAgentNetwork(
  platform: Platform,
  options: AgentNetworkOptions,
  adapters: NetworkAdapters,
): Promise<AgentNetwork> {
  const { podCidr, serviceCidr, client, nodeName, nodeAddress, serviceAddress } = options;
  const commands = new NetworkCommands(platform);
  if (!(await usesNftables(platform, commands, adapters.proxyMode, options))) {
    const listen = serviceAddress(dnsAddressOf(serviceCidr));
    const { tasks, dns } = await openDns(platform, adapters, client, listen, serviceAddress);
    const backend = new UserspaceBackend(platform, {
      serviceAddress,
      nodePortHost: nodeAddress,
      datagrams: adapters.datagrams,
    });
    return { backend, tasks, ...(dns !== undefined && { dns }) };
  }
  const address = parseIpAddress(nodeAddress);
  const underlay = address === undefined ? undefined : await findUnderlay(commands, address);
  const { podNetworkBackend = 'auto' } = adapters;
  // With `auto`, a node in another subnet may join while a pod runs.
  const routeMtu = podNetworkBackend === 'host-gw' ? undefined : underlay?.tunnelMtu;
  const pods = await BridgeNetwork.open({ podCidrs: [podCidr], routeMtu, commands, logger: platform.logger });
  const informers = new Informers(client, platform);
  const monitor = new NftMonitor(platform, commands);
  const stateDirectory = `${adapters.dataDirectory}/network`;
  const savedRoutes = new SavedState(platform, stateDirectory, 'routes.json');
  const annotations = backendAnnotations(podNetworkBackend, underlay?.subnet);
  const own = address === undefined ? undefined : { annotations, address };
  const routes = new NodeRoutes(platform, nodeName, pods, informers.get(nodes), savedRoutes, own);
  const hasRunningPods = (await pods.list()).size > 0;
  const policies = new PolicyEnforcer(platform, {
    client,
    nodeName,
    commands,
    monitor,
    stateDirectory,
    hasRunningPods,
  });
  const { tasks, dns } = await openDns(
    platform,
    adapters,
    client,
    pods.gateways[0]!,
    (clusterIP) => clusterIP,
  );
  return {
    backend: new NftablesBackend(platform, {
      commands,
      monitor,
      stateDirectory,
      podCidrs: pods.podCidrs,
      serviceCidrs: [new AddressBlock(serviceCidr).cidr],
    }),
    pods,
    annotations,
    ...(dns !== undefined && { dns }),
    repair: (runtime, signal) =>
      repairPodNetwork(platform, { commands, monitor, network: pods, routes, runtime }, signal),
    tasks: [
      ...tasks,
      (signal) => monitor.run(signal),
      (signal) => informers.run(signal),
      (signal) => routes.run(signal),
      (signal) => policies.run(signal),
    ],
  };
}

/**
 * Opens the pod network that a stopped agent left behind, so that the caller can stop its pods. `remove`
 * deletes the bridge, the routes, and the rules for Services and NetworkPolicies. Returns undefined if the
 * pods use loopback addresses.
 */
export async function openLeftoverNetwork(
  platform: Platform,
  node: Pick<AgentNetworkOptions, 'podCidr' | 'podNetwork'>,
): Promise<{ readonly pods: PodNetwork; readonly remove: () => Promise<void> } | undefined> {
  const commands = new NetworkCommands(platform);
  if (!(await usesNftables(platform, commands, 'auto', node))) return undefined;
  const pods = await BridgeNetwork.open({ podCidrs: [node.podCidr], commands });
  const remove = async (): Promise<void> => {
    await pods.remove();
    await commands.nft(joinScripts([proxyTable, policyTable].map(deleteTableScript)));
  };
  return { pods, remove };
}

async function usesNftables(
  platform: Platform,
  commands: NetworkCommands,
  proxy: ProxyMode,
  { podCidr, podNetwork }: Pick<AgentNetworkOptions, 'podCidr' | 'podNetwork'>,
): Promise<boolean> {
  const isLoopback = podNetwork === 'loopback';
  if (proxy === 'userspace' || (proxy === 'auto' && isLoopback)) return false;
  if (isLoopback) {
    throw new UserError(
      `--proxy nftables requires a pod network, but this node's pods use loopback addresses (${podCidr}): use --proxy userspace`,
    );
  }
  const problem = await checkNftables(commands);
  if (problem === undefined) return true;
  if (proxy === 'nftables') throw new UserError(`--proxy nftables: ${problem.message}`, { cause: problem });
  platform.logger.warn(
    'nftables is unavailable, using the userspace proxy and not enforcing NetworkPolicies',
    {
      problem: problem.message,
      remedy: 'run the agent as root, with nftables installed',
    },
  );
  return false;
}

/** Returns the error that prevents this process from using nftables, or undefined if it can. */
export async function checkNftables(commands: NetworkCommands): Promise<Error | undefined> {
  try {
    await commands.run(['nft', cmd`list`, cmd`tables`]);
    return undefined;
  } catch (error) {
    if (error instanceof ProcessError || error instanceof NetworkCommandError) return error;
    throw error;
  }
}

/**
 * Starts the node's cluster DNS server. If its port is unavailable, pods use the node's resolvers instead.
 */
async function openDns(
  platform: Platform,
  { datagrams, upstreamDnsServers }: NetworkAdapters,
  client: ApiClient,
  host: string,
  serviceAddress: (clusterIP: string) => string,
): Promise<Pick<AgentNetwork, 'dns' | 'tasks'>> {
  const informers = new Informers(client, platform);
  const [serviceInformer, sliceInformer] = [informers.get(services), informers.get(endpointSlices)];
  try {
    const server = await DnsServer.open(platform, {
      listen: { host, port: dnsPort },
      datagrams,
      zone: new ClusterZone({
        domain: clusterDomain,
        services: serviceInformer.lister,
        slices: sliceInformer.lister,
        serviceAddress,
        serverAddress: host,
      }),
      isReady: () => serviceInformer.synced && sliceInformer.synced,
      upstream: upstreamDnsServers(host).map((server) => ({ host: server, port: dnsPort })),
    });
    const run = async (signal: AbortSignal): Promise<void> => {
      try {
        await informers.run(signal);
      } finally {
        await server.close();
      }
    };
    return { dns: { servers: [host], domain: clusterDomain }, tasks: [run] };
  } catch (error) {
    if (!(error instanceof NetworkError)) throw error;
    platform.logger.info(
      'failed to start cluster DNS, pods must find Services through environment variables',
      {
        problem: error.message,
      },
    );
    return { tasks: [] };
  }
}

function dnsAddressOf(serviceCidr: string): string {
  return new AddressBlock(serviceCidr).at(dnsAddressIndex);
}
