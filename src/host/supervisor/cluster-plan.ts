import { join } from 'node:path';

import type { RuntimeName } from '../runtime/runtime-name.ts';
import { serverUser, type AgentSettings, type ServerSettings } from '../../cluster/settings.ts';

/** The content of a server's server.json. */
export interface ServerConfig extends ServerSettings {
  /** The directory with ca.crt, host.crt and host.key. */
  readonly pkiDirectory: string;
}

/** The content of an agent's agent.json. */
export interface AgentConfig extends AgentSettings {
  readonly pkiDirectory: string;
  /** Defaults to `embedded`. */
  readonly runtime?: RuntimeName;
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

/** In each server's pki folder: the same key signs service accounts' tokens everywhere. */
export const tokenKeyFile = 'sa.key';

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
      mode: 'single-host',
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
      mode: 'single-host',
      registration: 'planned',
      podNetwork: 'loopback',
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
