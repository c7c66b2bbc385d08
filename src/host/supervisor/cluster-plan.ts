import { join } from 'node:path';

import type { RuntimeName } from '../runtime/runtime-name.ts';
import { serverUser, type AgentSettings, type ServerSettings } from '../../cluster/settings.ts';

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
}

/** The content of cluster.json. */
export interface SavedPlan extends Pick<ServerSettings, 'appliesManifestSubdirectories'> {
  readonly token: string;
  readonly servers: number;
  readonly basePort: number;
  readonly loopbackBlock: number;
  /** The value of `--policy`, with absolute paths. */
  readonly policy?: string;
}

/** The layout of a cluster that runs on this host's loopback interface. */
export interface ClusterPlan {
  readonly token: string;
  readonly basePort: number;
  readonly loopbackBlock: number;
  readonly servers: readonly ServerConfig[];
  readonly agents: readonly AgentConfig[];
}

const host = '127.0.0.1';

export const agentsMax = 16;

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
 * Lays out a cluster. API servers use ports from basePort, peers from basePort + 10 and kubelets from
 * basePort + 20. With loopback block N, agent i reaches Services in 127.(N + i).0.0/16 and runs its pods in
 * 127.(N + 16 + i).0.0/24.
 */
export function planCluster(options: {
  dataDirectory: string;
  token: string;
  basePort: number;
  loopbackBlock: number;
  servers: number;
  agents: number;
  policy?: string | undefined;
  appliesManifestSubdirectories?: boolean | undefined;
}): ClusterPlan {
  const { dataDirectory, token, basePort, loopbackBlock, policy, appliesManifestSubdirectories } = options;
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
      mode: 'single-host',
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
    agents: Array.from({ length: options.agents }, (_, i) => ({
      nodeName: `agent-${i + 1}`,
      mode: 'single-host',
      registration: 'planned',
      podNetwork: 'loopback',
      apiServers: [...apiAddresses.slice(i % names.length), ...apiAddresses.slice(0, i % names.length)],
      kubeletListen: { host, port: basePort + 20 + i },
      podCidr: `127.${loopbackBlock + agentsMax + i}.0.0/24`,
      serviceCidr,
      serviceBlock: plannedServiceBlocks(serviceCidr)[i]!,
      failover: 'fast',
      pkiDirectory: join(dataDirectory, `agent-${i + 1}`, 'pki'),
    })),
  };
}
