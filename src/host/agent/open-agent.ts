import { randomUUID, X509Certificate } from 'node:crypto';
import { join } from 'node:path';

import { revocationsFile } from '../../cluster/revocation/host-revocations.ts';
import { tlsFiles } from '../../platform/os/net/tls.ts';
import { removeDurably, writeFileAtomically } from '../files/atomic-file.ts';
import { finishRenewals, loadCertificate } from '../pki/certificates.ts';
import { UserError } from '../../base/user-error.ts';
import { deploymentModeOf, proxyComponent, serviceBlockDefault } from '../../cluster/settings.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { createComponentPlatform } from '../component.ts';
import { agentConfigSchema } from '../files/config-schemas.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { readConfig } from '../files/read-config.ts';
import { discoverCluster, parseServerUrl } from '../../cluster/join/discovery.ts';
import { guardJoin } from '../../cluster/join/oldest-peer.ts';
import { joinAsAgent } from '../../cluster/join/agent-join.ts';
import { completeToken } from '../pki/shared-secret.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { nodes } from '../../client/resources.ts';
import { chooseAgentAddress, rejectTakenAddress } from '../join-address.ts';
import { machineName } from '../machine-address.ts';
import { isDue, nodeCertificateFiles } from '../pki/node-certificate-files.ts';
import { fullIsolation } from './isolation-record.ts';
import { discoveryAdapters } from '../pki/ca-pin.ts';
import { hasAddress } from '../../cluster/agent/known-servers.ts';
import type { NodeMetadata } from '../../cluster/agent/node-metadata.ts';
import { changedAddresses, rejoinIfExpired, rejoinIfLeftBehind } from './reopen-agent.ts';
import { removeTreeSync } from '../../platform/os/disk/remove-tree.ts';
import { hasExternalCni } from '../../cluster/cluster-network.ts';
import { checkNodeNetwork, type NodeNetworkOptions } from './node-network-check.ts';
import { checkJoinedRanges } from '../range-overlap.ts';
import { checkDirectoryVersion, migrateHostConfig, writeHostConfig } from '../files/directory-format.ts';

/** File name in the agent's data directory. */
export const agentConfigFile = 'agent.json';
const agentIdFile = 'agent-id';

/**
 * Reads the configuration of the agent in `directory`. Returns undefined if it has not joined a cluster.
 *
 * @throws UserError if the file is corrupt or from a newer release
 */
export function readAgentConfig(directory: string): AgentConfig | undefined {
  checkDirectoryVersion('agent', directory);
  return readConfig(
    join(directory, agentConfigFile),
    agentConfigSchema,
    'remove it so that this host can join again; for an agent of `drydock up`, run that or `drydock init` again to regenerate it',
    (stored) => migrateHostConfig('agent', directory, stored),
  );
}

/** Changes fields of agent.json and keeps the others as they are on disk. `running` is used if the file is gone. */
export function updateAgentConfig(
  directory: string,
  running: AgentConfig,
  changes: Partial<AgentConfig>,
): void {
  writeHostConfig('agent', directory, { ...(readAgentConfig(directory) ?? running), ...changes });
}

export function readAgentId(directory: string): string | undefined {
  return readTextIfExists(join(directory, agentIdFile))?.trim();
}

/** Returns the ID of the agent in `directory`, and sets it to `id` on first use. */
export function ensureAgentId(directory: string, id: string = randomUUID()): string {
  const stored = readAgentId(directory);
  if (stored !== undefined && stored !== '') return stored;
  writeFileAtomically(join(directory, agentIdFile), `${id}\n`);
  return id;
}

/** The settings of `drydock agent` that determine its identity. */
export interface AgentOptions extends NodeNetworkOptions {
  readonly server?: string;
  readonly token?: string;
  readonly name?: string;
  readonly advertiseAddress?: string;
  readonly port?: number;
  /** Takes precedence over `port`. */
  readonly kubeletPort?: number;
  readonly nodeMetadata?: NodeMetadata;
  /** Set for the agent of `drydock server --agent`, whose host is already part of the cluster. */
  readonly isOfServer?: boolean;
}

/** Pod CIDR of a non-root agent. It is on the loopback, because the agent cannot assign cluster addresses. */
const loopbackPodCidr = '127.112.0.0/24';

/** Returns the pod network of an agent that joins as this process's user. */
export function podNetworkOfUser(): AgentConfig['podNetwork'] {
  return process.getuid?.() === 0 ? 'cluster' : 'loopback';
}

/**
 * Returns the stored configuration of the agent in `directory` (H2 in cluster/join/join-service.ts), with the
 * addresses in `options`. Without one, joins the cluster at `server`.
 *
 * @throws UserError
 */
export async function openAgent(directory: string, options: AgentOptions): Promise<AgentConfig> {
  const stored = readAgentConfig(directory);
  if (stored !== undefined) return reopenAgent(directory, stored, options);
  if (options.server === undefined || options.token === undefined) {
    throw new UserError(
      `${directory} is not an agent data directory (${agentConfigFile} is missing): to join a cluster, run the command that \`drydock token create\` prints on a server; for an agent of \`drydock up\`, specify its --data-dir, such as .drydock/agent-1`,
      { exitCode: 2 },
    );
  }
  const nodeName = options.name ?? machineName();
  const port = options.kubeletPort ?? options.port ?? 10_250;
  const url = parseServerUrl('--server', options.server);
  const token = await completeToken(options.token, url);
  const cluster = await discoverCluster(url, token, discoveryAdapters);
  await guardJoin(cluster, token);
  const { server, ca, platform, serviceCidr, clusterCidr, failover, network } = cluster;
  checkNodeNetwork(network, options);
  platform.logger.info('joining cluster', { server: `${server.host}:${server.port}`, node: nodeName });
  const pkiDirectory = join(directory, 'pki');
  writeFileAtomically(join(pkiDirectory, tlsFiles.ca), ca);
  // The directory may have belonged to another cluster.
  removeDurably(join(directory, revocationsFile));
  const podNetwork = podNetworkOfUser();
  const { apiServers, podCidr, address } = await joinAsAgent(
    cluster,
    token,
    {
      nodeName,
      podCidr: podNetwork === 'loopback' ? loopbackPodCidr : undefined,
      podNetwork,
      nodeMetadata: options.nodeMetadata,
    },
    {
      certificates: nodeCertificateFiles(pkiDirectory),
      hasClientCertificate: () => hasClientCertificate(pkiDirectory, nodeName),
      platformWith: (certificate) =>
        createComponentPlatform(
          nodeName,
          certificate === 'proxy' ? join(pkiDirectory, proxyComponent) : pkiDirectory,
        ),
      async chooseAddress(servers, client) {
        const host = await chooseAgentAddress(cluster, servers, options.advertiseAddress);
        rejectTakenAddress((await client.resource(nodes).list()).items, nodeName, { host, port });
        if (podNetwork === 'cluster' && options.isOfServer !== true)
          await checkJoinedRanges(platform, cluster, host, servers);
        return host;
      },
      discardCertificates: () => removeTreeSync(pkiDirectory),
      agentId: () => ensureAgentId(directory),
    },
  );
  const config: AgentConfig = {
    nodeName,
    mode: deploymentModeOf(address),
    registration: 'claimed',
    podNetwork,
    apiServers,
    ...(!hasAddress(apiServers, server) && { fallbackServer: server }),
    kubeletListen: { host: address, port },
    podCidr,
    serviceCidr,
    network,
    ...(hasExternalCni(network) && { clusterCidr }),
    serviceBlock: serviceBlockDefault,
    failover,
    pkiDirectory,
    isolation: podNetwork === 'loopback' ? { ...fullIsolation, proxy: 'userspace' } : fullIsolation,
  };
  writeHostConfig('agent', directory, config);
  return config;
}

async function reopenAgent(
  directory: string,
  stored: AgentConfig,
  options: AgentOptions,
): Promise<AgentConfig> {
  const changes = await changedAddresses(stored, options);
  const config = { ...stored, ...changes };
  const isChanged = Object.keys(changes).length > 0;
  if (isChanged) await (await import('../server/server-files.ts')).requireStopped(directory, 'agent');
  await rejoinIfLeftBehind(config, options.token, () => ensureAgentId(directory));
  await rejoinIfExpired(config, options.token, () => ensureAgentId(directory));
  if (isChanged) updateAgentConfig(directory, stored, changes);
  if (options.name !== undefined && options.name !== stored.nodeName) {
    new ConsoleLogger().warn('ignoring --name, because a node cannot be renamed', { node: stored.nodeName });
  }
  const port = options.kubeletPort ?? options.port ?? stored.kubeletListen.port;
  return { ...config, kubeletListen: { ...config.kubeletListen, port } };
}

/** Reports whether an interrupted join left a client certificate that is still usable. */
async function hasClientCertificate(pkiDirectory: string, nodeName: string): Promise<boolean> {
  finishRenewals(pkiDirectory);
  try {
    const { subject } = new X509Certificate(loadCertificate(nodeName, pkiDirectory).cert);
    return (
      subject.split('\n').includes(`CN=system:node:${nodeName}`) && !isDue(pkiDirectory, 'client', Date.now())
    );
  } catch (error) {
    if (error instanceof UserError) return false;
    throw error;
  }
}
