import { ApiError } from '../../api/meta/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { DiskError, NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { UserError } from '../../base/user-error.ts';
import type { AgentConfig } from '../../host/supervisor/cluster-plan.ts';
import { findApiServers } from '../api-servers.ts';
import { isKubeletCaPublished } from '../certificates/kubelet-ca-rollout.ts';
import {
  isDue,
  isLegacyCertificate,
  nodeCertificates,
  obtainCertificate,
  type NodeCertificate,
} from '../certificates/node-certificates.ts';
import { updateAgentConfig } from '../../host/agent/open-agent.ts';

const pollMillis = 30_000;

/**
 * The API servers that an agent knows: those that were there when it started, and those that have come since. What is gone is forgotten,
 * but never all: an agent that is cut off finds its way back.
 */
export class KnownServers {
  #servers: readonly Address[];

  constructor(servers: readonly Address[]) {
    this.#servers = servers;
  }

  get all(): readonly Address[] {
    return this.#servers;
  }

  /** Whether anything is new. Who stays is the same object as before, and keeps its place. */
  learn(found: readonly Address[]): boolean {
    const isSame = (a: Address, b: Address): boolean => a.host === b.host && a.port === b.port;
    const staying = this.#servers.filter((one) => found.some((other) => isSame(one, other)));
    const coming = found.filter((one) => !staying.some((other) => isSame(one, other)));
    if (coming.length === 0 && staying.length === this.#servers.length) return false;
    this.#servers = [...staying, ...coming];
    return true;
  }
}

/** Renews an agent's certificates in time, and records where the API servers are. */
export async function keepAgent(
  { clock, logger }: Platform,
  /** The node's client requests certificates. The proxy's client may read the API servers' endpoints. */
  clients: { readonly node: ApiClient; readonly proxy: ApiClient },
  {
    directory,
    config,
    servers,
  }: { readonly directory: string; readonly config: AgentConfig; readonly servers: KnownServers },
  signal: AbortSignal,
): Promise<void> {
  const { nodeName, pkiDirectory, kubeletListen } = config;
  const updateServers = async (): Promise<void> => {
    const found = await findApiServers(clients.proxy);
    if (found === undefined || !servers.learn(found)) return;
    updateAgentConfig(directory, config, { apiServers: servers.all });
    logger.info('updated the list of API servers', {
      servers: servers.all.map(({ host }) => host).join(' '),
    });
  };
  const needsRenewal = async (kind: NodeCertificate): Promise<boolean> =>
    isDue(pkiDirectory, kind, clock.wallMillis()) ||
    (isLegacyCertificate(pkiDirectory, kind) && (await isKubeletCaPublished(clients.node)));
  while (!signal.aborted) {
    try {
      await updateServers();
      for (const kind of nodeCertificates) {
        if (!(await needsRenewal(kind))) continue;
        const request = { nodeName, hosts: [nodeName, kubeletListen.host], pkiDirectory };
        await obtainCertificate(clients.node, kind, request, signal);
        if (signal.aborted) return;
        logger.info('has a new certificate', { kind });
      }
    } catch (error) {
      if (![ApiError, NetworkError, DiskError, UserError].some((type) => error instanceof type)) throw error;
      logger.warn('failed to renew certificates or to find the API servers, retrying', {
        problem: (error as Error).message,
      });
    }
    await clock.sleep(pollMillis, signal);
  }
}
