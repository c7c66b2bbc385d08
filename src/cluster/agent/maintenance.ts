import { ApiError } from '../../api/meta/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { DiskError, NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { UserError } from '../../base/user-error.ts';
import { findApiServers } from '../api-servers.ts';
import { isKubeletCaPublished } from '../certificates/kubelet-ca-rollout.ts';
import {
  nodeCertificates,
  obtainCertificate,
  type NodeCertificateStore,
} from '../certificates/node-certificates.ts';
import type { AgentSettings } from '../settings.ts';

const pollMillis = 30_000;

/**
 * The API servers that an agent knows. The list follows the endpoints of the `kubernetes` Service, but never
 * becomes empty, so that a disconnected agent can reconnect.
 */
export class KnownServers {
  #servers: readonly Address[];

  constructor(servers: readonly Address[]) {
    this.#servers = servers;
  }

  get all(): readonly Address[] {
    return this.#servers;
  }

  /**
   * Replaces the list and reports whether it changed. A server that remains keeps its object identity and its
   * order.
   */
  update(found: readonly Address[]): boolean {
    const isSame = (a: Address, b: Address): boolean => a.host === b.host && a.port === b.port;
    const remaining = this.#servers.filter((one) => found.some((other) => isSame(one, other)));
    const added = found.filter((one) => !remaining.some((other) => isSame(one, other)));
    if (added.length === 0 && remaining.length === this.#servers.length) return false;
    this.#servers = [...remaining, ...added];
    return true;
  }
}

interface MaintenanceClients {
  /** The node's own identity, which requests certificates. */
  readonly node: ApiClient;
  /** The identity of kube-proxy, which may read the API servers' endpoints. */
  readonly proxy: ApiClient;
}

export interface MaintenanceAdapters {
  /** Undefined if the environment has no X.509 certificates. */
  readonly certificates: NodeCertificateStore | undefined;
  /** Persists the API servers, so that the agent finds them after a restart. */
  readonly saveApiServers: (servers: readonly Address[]) => void;
}

/** Renews an agent's certificates before they expire, and tracks the addresses of the API servers. */
export async function runAgentMaintenance(
  { clock, logger }: Platform,
  {
    clients,
    settings,
    servers,
  }: {
    readonly clients: MaintenanceClients;
    readonly settings: AgentSettings;
    readonly servers: KnownServers;
  },
  { certificates, saveApiServers }: MaintenanceAdapters,
  signal: AbortSignal,
): Promise<void> {
  const updateServers = async (): Promise<void> => {
    const found = await findApiServers(clients.proxy);
    if (found === undefined || !servers.update(found)) return;
    saveApiServers(servers.all);
    logger.info('updated the list of API servers', {
      servers: servers.all.map(({ host }) => host).join(' '),
    });
  };
  const renewCertificates = async (store: NodeCertificateStore): Promise<void> => {
    const { nodeName, kubeletListen } = settings;
    const requester = { clock, client: clients.node, store, nodeName, address: kubeletListen.host };
    for (const kind of nodeCertificates) {
      const isDue = store.isDue(kind, clock.wallMillis());
      if (!isDue && !(store.isLegacy(kind) && (await isKubeletCaPublished(clients.node)))) continue;
      await obtainCertificate(requester, kind, signal);
      if (signal.aborted) return;
      logger.info('renewed a node certificate', { kind });
    }
  };
  while (!signal.aborted) {
    try {
      await updateServers();
      if (certificates !== undefined) await renewCertificates(certificates);
    } catch (error) {
      if (![ApiError, NetworkError, DiskError, UserError].some((type) => error instanceof type)) throw error;
      logger.warn('failed to renew certificates or to find the API servers, retrying', {
        problem: (error as Error).message,
      });
    }
    await clock.sleep(pollMillis, signal);
  }
}
