import { join } from 'node:path';

import type { IsolationRecord } from '../agent/isolation-record.ts';
import type { RuntimeName } from '../runtime/runtime-name.ts';
import { serverUser, serviceBlockDefault, serviceCidrDefault } from '../../cluster/settings.ts';
import type { AgentSettings, ServerSettings } from '../../cluster/settings.ts';
import { sharedEvictionThresholds } from '../../kubelet/eviction/eviction.ts';
import type { Address } from '../../platform/network.ts';
import type { IdMapping } from '../namespaces/user-namespace.ts';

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

/** The /24 of hosts in namespaces. The switch has the address 1, servers start at 11, and agents at 21. */
const hostSubnet = '10.77.0';
export const switchAddress = `${hostSubnet}.1`;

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
const namespaceLayout: Layout = {
  mode: 'multi-host',
  serviceCidr: serviceCidrDefault,
  api: (i) => ({ host: `${hostSubnet}.${11 + i}`, port: 6443 }),
  peer: (i) => ({ host: `${hostSubnet}.${11 + i}`, port: 2380 }),
  agent: (i) => ({
    podNetwork: 'cluster',
    kubeletListen: { host: `${hostSubnet}.${21 + i}`, port: 10_250 },
    podCidr: `10.244.${1 + i}.0/24`,
    serviceBlock: serviceBlockDefault,
    // The nodes share the memory and the disk with the user's other programs.
    eviction: { hard: sharedEvictionThresholds },
  }),
};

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
  const layout = loopbackBlock === undefined ? namespaceLayout : loopbackLayout(basePort, loopbackBlock);
  const { mode, serviceCidr } = layout;
  const names = Array.from({ length: settings.servers }, (_, i) => `server-${i + 1}`);
  const apiAddresses = names.map((_, i) => layout.api(i));
  const members = names.map((name, i) => ({ name, peerAddress: layout.peer(i), user: serverUser(name) }));
  return {
    settings,
    servers: names.map((name, i) => ({
      name,
      mode,
      clusterToken: token,
      members,
      apiListen: apiAddresses[i]!,
      apiServers: [...apiAddresses.slice(i), ...apiAddresses.slice(0, i)],
      serviceCidr,
      failover: 'fast',
      pkiDirectory: join(dataDirectory, name, 'pki'),
      volumesDirectory: join(dataDirectory, 'volumes'),
      appliesManifestSubdirectories,
      ...(policy !== undefined && { policy }),
    })),
    agents: Array.from({ length: settings.agents }, (_, i) => ({
      nodeName: `agent-${i + 1}`,
      mode,
      registration: 'planned',
      apiServers: [...apiAddresses.slice(i % names.length), ...apiAddresses.slice(0, i % names.length)],
      serviceCidr,
      ...layout.agent(i),
      failover: 'fast',
      pkiDirectory: join(dataDirectory, `agent-${i + 1}`, 'pki'),
    })),
  };
}

/** Returns the name of each server and agent, and the address of its API server or kubelet. */
export function hostsOf({ servers, agents }: ClusterPlan): readonly { name: string; listen: Address }[] {
  return [
    ...servers.map(({ name, apiListen }) => ({ name, listen: apiListen })),
    ...agents.map(({ nodeName, kubeletListen }) => ({ name: nodeName, listen: kubeletListen })),
  ];
}
