import { join } from 'node:path';

import type { Reserved } from '../../kubelet/node/allocatable.ts';
import type { EvictionPolicy } from '../../kubelet/eviction/eviction.ts';
import type { ConfiguredMember } from '../../etcd/membership/cluster.ts';
import type { Address } from '../../platform/network.ts';
import type { FailoverProfile } from '../../cluster/timing.ts';
import type { RuntimeName } from '../runtime/runtime-name.ts';

/** A store member; with the user that its certificate must name: a link without it would let anybody vote. */
export type ServerMember = Required<Pick<ConfiguredMember, 'name' | 'peerAddress' | 'user'>>;

/** What `drydock server --data-dir DIR` finds in DIR/server.json. */
export interface ServerConfig {
  readonly name: string;
  readonly clusterToken: string;
  readonly members: readonly ServerMember[];
  readonly apiListen: Address;
  /** All API servers, this one's first. */
  readonly apiServers: readonly Address[];
  readonly serviceCidr: string;
  /** Of which nodes get a part each for their pods. Absent: each node brings its own. */
  readonly clusterCidr?: string;
  /** Where API and store listen, if not only at the addresses that others are told: `0.0.0.0`. */
  readonly bindHost?: string;
  /** `members` were there when this one came; the store says who is there now. Absent: they found the cluster together. */
  readonly hasJoined?: boolean;
  readonly failover: FailoverProfile;
  /** Folder with ca.crt, host.crt and host.key. */
  readonly pkiDirectory: string;
  /** Where every node keeps the volumes that are folders. Default /var/lib/drydock/volumes. */
  readonly volumesDirectory?: string;
}

/** What `drydock agent --data-dir DIR` finds in DIR/agent.json. */
export interface AgentConfig {
  readonly nodeName: string;
  readonly apiServers: readonly Address[];
  readonly kubeletListen: Address;
  readonly podCidr: string;
  readonly serviceCidr: string;
  /** The block of this machine's loopback onto which this node maps the service CIDR. */
  readonly serviceBlock: string;
  readonly failover: FailoverProfile;
  readonly pkiDirectory: string;
  /** Default: `embedded`. */
  readonly runtime?: RuntimeName;
  /** When the node ends pods for its own sake; what is not named is as usual. */
  readonly eviction?: Partial<EvictionPolicy>;
  /** What is not for pods. Default: nothing. */
  readonly reserved?: Reserved;
}

/** What cluster.json keeps. */
export interface KeptPlan {
  readonly token: string;
  readonly servers: number;
  readonly basePort: number;
  readonly loopbackBlock: number;
}

/** A whole cluster on this machine's loopback. */
export interface ClusterPlan {
  readonly token: string;
  readonly basePort: number;
  readonly loopbackBlock: number;
  readonly servers: readonly ServerConfig[];
  readonly agents: readonly AgentConfig[];
}

const host = '127.0.0.1';

/** Blocks of the loopback that a cluster uses: one per agent for Services, one per agent for pods. */
export const loopbackBlocksPerCluster = 32;

/** Parts of a process that ask the API server in their own name: each has a folder `pki/NAME` with a certificate for `system:NAME`. */
export const serverComponents = ['kube-scheduler', 'kube-controller-manager'] as const;
export const proxyComponent = 'kube-proxy';

/** In each server's pki folder: the same key signs service accounts' tokens everywhere. */
export const tokenKeyFile = 'sa.key';

/** The user that a server's certificate names. */
export function serverUser(name: string): string {
  return `system:server:${name}`;
}

/**
 * Lays out a cluster: API servers at basePort…, peers at basePort + 10…, kubelets at basePort + 20…; with N the
 * loopback block, agent i reaches Services in 127.(N + i).0.0/16 and has its pods in 127.(N + 16 + i).0.0/24.
 */
export function planCluster(options: {
  dataDirectory: string;
  token: string;
  basePort: number;
  loopbackBlock: number;
  servers: number;
  agents: number;
}): ClusterPlan {
  const { dataDirectory, token, basePort, loopbackBlock } = options;
  const names = Array.from({ length: options.servers }, (_, i) => `server-${i + 1}`);
  const apiAddresses = names.map((_, i) => ({ host, port: basePort + i }));
  const members = names.map((name, i) => ({
    name,
    peerAddress: { host, port: basePort + 10 + i },
    user: serverUser(name),
  }));
  const serviceCidr = `127.${loopbackBlock}.0.0/16`;
  return {
    token,
    basePort,
    loopbackBlock,
    servers: names.map((name, i) => ({
      name,
      clusterToken: token,
      members,
      apiListen: apiAddresses[i]!,
      apiServers: [...apiAddresses.slice(i), ...apiAddresses.slice(0, i)],
      serviceCidr,
      failover: 'fast',
      pkiDirectory: join(dataDirectory, name, 'pki'),
      volumesDirectory: join(dataDirectory, 'volumes'),
    })),
    agents: Array.from({ length: options.agents }, (_, i) => ({
      nodeName: `agent-${i + 1}`,
      apiServers: [...apiAddresses.slice(i % names.length), ...apiAddresses.slice(0, i % names.length)],
      kubeletListen: { host, port: basePort + 20 + i },
      podCidr: `127.${loopbackBlock + 16 + i}.0.0/24`,
      serviceCidr,
      serviceBlock: `127.${loopbackBlock + i}.0.0/16`,
      failover: 'fast',
      pkiDirectory: join(dataDirectory, `agent-${i + 1}`, 'pki'),
    })),
  };
}
