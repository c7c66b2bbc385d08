import { existsSync } from 'node:fs';
import { join } from 'node:path';

import { ApiError } from '../../api/status.ts';
import type { ApiClient } from '../../client/api-client.ts';
import { DiskError, NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { tlsFiles } from '../../platform/os/tls.ts';
import type { Platform } from '../../platform/platform.ts';
import { CliError } from '../cli-error.ts';
import type { AgentConfig } from '../cluster-plan.ts';
import { writeConfig } from '../config-file.ts';
import { findApiServers } from './api-servers.ts';
import { isDue, nodeCertificates, obtainCertificate } from './node-certificates.ts';
import { agentConfigFile } from './open-agent.ts';

const lookAgainMillis = 30_000;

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

/** Keeps what an agent needs to be one: its certificates, each renewed in time, and where the API servers are. */
export async function keepAgent(
  { clock, logger }: Platform,
  /** The node's own asks for certificates; the proxy's sees where the API servers are. */
  clients: { readonly node: ApiClient; readonly proxy: ApiClient },
  {
    directory,
    config,
    servers,
  }: { readonly directory: string; readonly config: AgentConfig; readonly servers: KnownServers },
  signal: AbortSignal,
): Promise<void> {
  const { nodeName, pkiDirectory, kubeletListen } = config;
  // An agent of `drydock up` got all it has from there.
  if (!existsSync(join(pkiDirectory, tlsFiles.servingCert))) return;
  while (!signal.aborted) {
    try {
      const found = await findApiServers(clients.proxy);
      if (found !== undefined && servers.learn(found)) {
        writeConfig(join(directory, agentConfigFile), { ...config, apiServers: servers.all });
        logger.info('knows the API servers', { servers: servers.all.map(({ host }) => host).join(' ') });
      }
      for (const kind of nodeCertificates) {
        if (!isDue(pkiDirectory, kind, clock.wallMillis())) continue;
        await obtainCertificate(clients.node, kind, {
          nodeName,
          hosts: [nodeName, kubeletListen.host],
          pkiDirectory,
        });
        logger.info('has a new certificate', { kind });
      }
    } catch (error) {
      if (
        !(
          error instanceof ApiError ||
          error instanceof NetworkError ||
          error instanceof DiskError ||
          error instanceof CliError
        )
      )
        throw error;
      logger.warn('cannot look after its certificates now', { problem: error.message });
    }
    await clock.sleep(lookAgainMillis, signal);
  }
}
