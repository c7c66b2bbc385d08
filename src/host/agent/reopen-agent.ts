/** Applies the settings with which an agent that has joined is started again. */

import { join } from 'node:path';

import { ApiError } from '../../api/meta/status.ts';
import { formatTime } from '../../api/formats/time.ts';
import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import { hasAddress, KnownServers } from '../../cluster/agent/known-servers.ts';
import { certificateExpiredError, rejoinAsAgent } from '../../cluster/join/agent-rejoin.ts';
import { discoverCluster, parseServerUrl } from '../../cluster/join/discovery.ts';
import { proxyComponent } from '../../cluster/settings.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { createComponentPlatform } from '../component.ts';
import { checkNewAddress } from '../machine-address.ts';
import { discoveryAdapters } from '../pki/ca-pin.ts';
import { finishRenewals, loadCertificate } from '../pki/certificates.ts';
import { nodeCertificateFiles } from '../pki/node-certificate-files.ts';
import { createRejoinProof } from '../pki/rejoin-proof.ts';
import { resolveToken } from '../pki/shared-secret.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';

const probeTimeoutMillis = 3000;

/**
 * Returns the fields of agent.json that `--advertise-address` and `--server` change.
 *
 * @throws UserError if one of them is invalid
 */
export async function changedAddresses(
  stored: AgentConfig,
  { advertiseAddress, server }: { readonly advertiseAddress?: string; readonly server?: string },
): Promise<Partial<AgentConfig>> {
  const { kubeletListen, apiServers, fallbackServer } = stored;
  const host = advertiseAddress === kubeletListen.host ? undefined : advertiseAddress;
  if (host !== undefined) await checkNewAddress(host, stored.mode);
  const given = server === undefined ? undefined : parseServerUrl('--server', server);
  const known = fallbackServer === undefined ? apiServers : [...apiServers, fallbackServer];
  return {
    ...(host !== undefined && { kubeletListen: { ...kubeletListen, host } }),
    ...(given !== undefined && !hasAddress(known, given) && { fallbackServer: given }),
  };
}

/**
 * Rejoins the cluster with `tokenText` if the agent's client certificate has expired. Otherwise the token is not used.
 *
 * @throws UserError that says how to rejoin
 */
export async function rejoinIfExpired(
  config: AgentConfig,
  tokenText: string | undefined,
  agentId: () => string,
): Promise<void> {
  const { nodeName, pkiDirectory } = config;
  finishRenewals(pkiDirectory);
  const previous = await loadCertificate(nodeName, pkiDirectory);
  const certificates = nodeCertificateFiles(pkiDirectory);
  const expiryMillis = must(certificates.expiryMillis('client'));
  if (Date.now() < expiryMillis) return;
  const servers = new KnownServers(config).all;
  const expired = (cause?: Error): UserError =>
    certificateExpiredError(nodeName, formatTime(expiryMillis), must(servers[0]), cause);
  if (tokenText === undefined) throw expired();
  try {
    const token = { pin: discoveryAdapters.pinOf(previous.ca), ...resolveToken(tokenText) };
    if (token.pin !== discoveryAdapters.pinOf(previous.ca))
      throw new UserError('the token belongs to a different cluster');
    const cluster = await discoverCluster(await findRunning(servers, previous.ca), token, discoveryAdapters);
    await rejoinAsAgent(
      cluster,
      token,
      { nodeName, address: config.kubeletListen.host },
      {
        certificates,
        agentId,
        prove: (request) => createRejoinProof(previous, request),
        platformWith: (kind) =>
          createComponentPlatform(
            nodeName,
            kind === 'proxy' ? join(pkiDirectory, proxyComponent) : pkiDirectory,
          ),
      },
    );
  } catch (error) {
    if (!(error instanceof UserError || error instanceof ApiError || error instanceof NetworkError))
      throw error;
    throw Date.now() < must(certificates.expiryMillis('client')) ? error : expired(error);
  }
}

/** Returns the first server that responds, or the last one if none does. */
async function findRunning(servers: readonly Address[], ca: string): Promise<Address> {
  const platform = discoveryAdapters.platformTrusting(ca);
  for (const server of servers.slice(0, -1)) {
    const options = { tls: 'mutual', timeoutMillis: probeTimeoutMillis } as const;
    if ((await tryHttpGet(platform, server, '/readyz', options))?.status === 200) return server;
  }
  return must(servers.at(-1));
}
