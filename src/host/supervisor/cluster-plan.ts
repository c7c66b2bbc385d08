import { join } from 'node:path';

import type { IsolationRecord } from '../agent/isolation-record.ts';
import type { RuntimeName } from '../runtime/runtime-name.ts';
import { serverUser, serviceBlockDefault, serviceCidrDefault } from '../../cluster/settings.ts';
import type { AgentSettings, ServerSettings } from '../../cluster/settings.ts';
import { sharedEvictionThresholds } from '../../kubelet/eviction/eviction.ts';
import type { Address } from '../../platform/network.ts';
import type { IdMapping } from '../namespaces/user-namespace.ts';
import type { ClusterDefinition, FixedDefinition, NodeTemplate, PlannedNode } from './cluster-definition.ts';
import { plainNode } from './number-nodes.ts';
import { must } from '../../base/assert.ts';
import { formatIpv4, parseCidr } from '../../base/ipv4.ts';

/** The content of a server's server.json. */
export interface ServerConfig extends ServerSettings {
  /** The directory with ca.crt, host.crt and host.key. */
  readonly pkiDirectory: string;
  /** The value of `--policy`, with absolute paths. */
  readonly policy?: string;
}

/** The content of an agent's agent.json. */
export interface AgentConfig extends AgentSettings {
  readonly pkiDirectory: string;
  /** Defaults to `embedded`. */
  readonly runtime?: RuntimeName;
  /** The isolation of the last start. The agents of a local cluster record none. */
  readonly isolation?: IsolationRecord;
  /** What a node of a local cluster reports in place of the machine's resources. */
  readonly capacity?: NodeTemplate['capacity'];
}

/** The settings of a cluster whose hosts run in namespaces. */
export interface NamespaceSettings {
  /** The cluster's files belong to these IDs. */
  readonly ids: IdMapping;
  /** The values of `--publish`. */
  readonly publish: readonly string[];
}

/** The content of cluster.json. It has either `loopbackBlock` or `namespaces`. */
export interface SavedPlan extends Pick<ServerSettings, 'appliesManifestSubdirectories'> {
  readonly version: number;
  readonly token: string;
  readonly servers: number;
  /** The number of agents of the last start. */
  readonly agents: number;
  /** Absent if the agents are numbered from 1, and have no labels, taints or capacity. */
  readonly nodes?: readonly PlannedNode[] | undefined;
  /** The nodes that have left the plan, and whose directories wait for their return. Absent if there are none. */
  readonly removedNodes?: readonly PlannedNode[] | undefined;
  readonly definition?: ClusterDefinition | undefined;
  readonly basePort: number;
  readonly loopbackBlock?: number | undefined;
  readonly namespaces?: NamespaceSettings | undefined;
  /** The value of `--policy`, with absolute paths. */
  readonly policy?: string | undefined;
}

/** The layout of a local cluster. */
export interface ClusterPlan {
  readonly settings: SavedPlan;
  readonly servers: readonly ServerConfig[];
  readonly agents: readonly AgentConfig[];
}

const host = '127.0.0.1';

export const agentsMax = 16;

export const planDefaults = { servers: 3, agents: 2, basePort: 16_440, loopbackBlock: 96 } as const;

/** The address ranges of a cluster in namespaces. */
export const rangeDefaults = {
  hostCidr: '10.77.0.0/16',
  serviceCidr: serviceCidrDefault,
  clusterCidr: '10.244.0.0/16',
} as const;

/**
 * Returns an address in the range of the hosts. They are in its first /24, where the switch has the address 1, servers
 * start at 11, and agents at 21. The gateway has the last /24.
 */
export function hostAddressOf(
  { hostCidr = rangeDefaults.hostCidr }: FixedDefinition = {},
  offset: number,
): string {
  return formatIpv4(must(parseCidr(hostCidr)).base + offset);
}

/** Number of 127.N.0.0/16 blocks that a cluster reserves: two per agent, for Services and for pods. */
export const loopbackBlocksPerCluster = 2 * agentsMax;

/** File name in each server's pki directory. All servers sign service account tokens with the same key. */
export const tokenKeyFile = 'sa.key';

/** Returns the CIDR in which each agent reaches Services, including the agents that a later start may add. */
export function plannedServiceBlocks(serviceCidr: string): readonly string[] {
  return Array.from({ length: agentsMax }, (_, i) =>
    serviceCidr.replace(/(?<=^127\.)\d+/, (block) => String(Number(block) + i)),
  );
}

/**
 * Returns the addresses at which this machine reaches the API. `front` is the address in the kubeconfig. In namespaces,
 * it leads to any server that works, and the servers' own ports follow it. On the loopback, it is the first server's.
 */
export function apiAddressesOf({ basePort, servers, namespaces }: SavedPlan): {
  readonly front: Address;
  readonly servers: readonly Pick<ServerConfig, 'name' | 'apiListen'>[];
} {
  const first = namespaces === undefined ? basePort : basePort + 1;
  return {
    front: { host, port: basePort },
    servers: Array.from({ length: servers }, (_, i) => ({
      name: `server-${i + 1}`,
      apiListen: { host, port: first + i },
    })),
  };
}

/** What differs between the two kinds of local cluster. The functions take the index of a server or an agent. */
interface Layout {
  readonly mode: ServerSettings['mode'];
  readonly serviceCidr: string;
  api(index: number): Address;
  peer(index: number): Address;
  agent(
    index: number,
  ): Pick<AgentSettings, 'podNetwork' | 'kubeletListen' | 'podCidr' | 'serviceBlock' | 'eviction'>;
}

/** Each host has its own address, and the ports of real hosts. */
function namespaceLayout(ranges: FixedDefinition = {}): Layout {
  const pods = must(parseCidr(ranges.clusterCidr ?? rangeDefaults.clusterCidr));
  return {
    mode: 'multi-host',
    serviceCidr: ranges.serviceCidr ?? rangeDefaults.serviceCidr,
    api: (i) => ({ host: hostAddressOf(ranges, 11 + i), port: 6443 }),
    peer: (i) => ({ host: hostAddressOf(ranges, 11 + i), port: 2380 }),
    agent: (i) => ({
      podNetwork: 'cluster',
      kubeletListen: { host: hostAddressOf(ranges, 21 + i), port: 10_250 },
      podCidr: `${formatIpv4(pods.base + 256 * (1 + i))}/24`,
      serviceBlock: serviceBlockDefault,
      // The nodes share the memory and the disk with the user's other programs.
      eviction: { hard: sharedEvictionThresholds },
    }),
  };
}

/**
 * API servers use ports from basePort, peers from basePort + 10 and kubelets from basePort + 20. With loopback block N,
 * agent i reaches Services in 127.(N + i).0.0/16 and runs its pods in 127.(N + 16 + i).0.0/24.
 */
function loopbackLayout(basePort: number, loopbackBlock: number): Layout {
  const serviceCidr = `127.${loopbackBlock}.0.0/16`;
  return {
    mode: 'single-host',
    serviceCidr,
    api: (i) => ({ host, port: basePort + i }),
    peer: (i) => ({ host, port: basePort + 10 + i }),
    agent: (i) => ({
      podNetwork: 'loopback',
      kubeletListen: { host, port: basePort + 20 + i },
      podCidr: `127.${loopbackBlock + agentsMax + i}.0.0/24`,
      serviceBlock: plannedServiceBlocks(serviceCidr)[i]!,
    }),
  };
}

/** Lays out the cluster in `dataDirectory`. If the number of agents is unknown, the plan has all that may exist. */
export function planCluster(dataDirectory: string, settings: SavedPlan): ClusterPlan {
  const { token, basePort, loopbackBlock, policy, appliesManifestSubdirectories } = settings;
  const { definition } = settings;
  const layout =
    loopbackBlock === undefined ? namespaceLayout(definition) : loopbackLayout(basePort, loopbackBlock);
  const { mode, serviceCidr } = layout;
  const { clusterCidr, network, failover = 'fast' } = definition ?? {};
  const shared = {
    mode,
    serviceCidr,
    failover,
    ...(clusterCidr !== undefined && { clusterCidr }),
    ...(network && { network }),
  };
  const names = Array.from({ length: settings.servers }, (_, i) => `server-${i + 1}`);
  const apiAddresses = names.map((_, i) => layout.api(i));
  const members = names.map((name, i) => ({ name, peerAddress: layout.peer(i), user: serverUser(name) }));
  return {
    settings,
    servers: names.map((name, i) => ({
      name,
      ...shared,
      clusterToken: token,
      members,
      apiListen: apiAddresses[i]!,
      apiServers: [...apiAddresses.slice(i), ...apiAddresses.slice(0, i)],
      pkiDirectory: join(dataDirectory, name, 'pki'),
      volumesDirectory: join(dataDirectory, 'volumes'),
      appliesManifestSubdirectories,
      ...(policy !== undefined && { policy }),
    })),
    agents: nodesOf(settings).map((node) => {
      const [nodeName, first] = [agentNameOf(node), (node.number - 1) % names.length];
      return {
        nodeName,
        ...shared,
        registration: 'planned',
        apiServers: [...apiAddresses.slice(first), ...apiAddresses.slice(0, first)],
        ...layout.agent(node.number - 1),
        ...(Object.keys(node.capacity).length > 0 && { capacity: node.capacity }),
        pkiDirectory: join(dataDirectory, nodeName, 'pki'),
      };
    }),
  };
}

export function nodesOf({ nodes, agents }: Pick<SavedPlan, 'nodes' | 'agents'>): readonly PlannedNode[] {
  return nodes ?? Array.from({ length: agents }, (_, i) => ({ ...plainNode, number: i + 1 }));
}

export function agentNameOf({ number }: PlannedNode): string {
  return `agent-${number}`;
}

/** Returns the values of `--publish`, and those of the file. */
export function publicationsOf({ namespaces, definition }: SavedPlan): readonly string[] {
  return [...new Set([...(namespaces?.publish ?? []), ...(definition?.publish ?? [])])];
}

/** Returns the name of each server and agent, and the address of its API server or kubelet. */
export function hostsOf({ servers, agents }: ClusterPlan): readonly { name: string; listen: Address }[] {
  return [
    ...servers.map(({ name, apiListen }) => ({ name, listen: apiListen })),
    ...agents.map(({ nodeName, kubeletListen }) => ({ name: nodeName, listen: kubeletListen })),
  ];
}
