/** Applies the settings with which an agent that has joined is started again. */

import { X509Certificate } from 'node:crypto';
import { join } from 'node:path';

import { ApiError, isApiError } from '../../api/meta/status.ts';
import { formatTime } from '../../api/formats/time.ts';
import { must } from '../../base/assert.ts';
import { UserError } from '../../base/user-error.ts';
import { hasAddress, KnownServers } from '../../cluster/agent/known-servers.ts';
import { invalidCertificateError, rejoinAsAgent } from '../../cluster/join/agent-rejoin.ts';
import { discoverCluster, parseServerUrl, type DiscoveredCluster } from '../../cluster/join/discovery.ts';
import { proxyComponent } from '../../cluster/settings.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { Address } from '../../platform/network.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { createComponentPlatform } from '../component.ts';
import { checkNewAddress } from '../machine-address.ts';
import { discoveryAdapters, pinOf } from '../pki/ca-pin.ts';
import { finishRenewals, loadCertificate, reloadCertificates } from '../pki/certificates.ts';
import { hasUntimelyCertificate, nodeCertificateFiles } from '../pki/node-certificate-files.ts';
import { createRejoinProof } from '../pki/rejoin-proof.ts';
import { resolveToken } from '../pki/shared-secret.ts';
import type { AgentConfig } from '../supervisor/cluster-plan.ts';
import { hasPin, parseJoinToken, type JoinToken } from '../../cluster/join/join-token.ts';
import { nodeTrustFiles, readRetiredPins } from '../pki/node-trust-files.ts';
import { certificateBlocks } from '../../base/pem.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';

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
  const { validTo } = new X509Certificate(loadCertificate(nodeName, pkiDirectory).cert);
  if (Date.now() >= Date.parse(validTo)) await rejoinWithToken(config, tokenText, agentId);
}

/**
 * Replaces a running agent's client certificate if it has expired or is not valid yet. `renew` works while a connection
 * from before is open. `reissue` is called only if a server rejects the certificate, because this host's clock may be
 * the wrong one.
 */
export async function ensureValidClient(
  pkiDirectory: string,
  renew: () => Promise<void>,
  reissue: () => Promise<unknown>,
): Promise<void> {
  if (!hasUntimelyCertificate(pkiDirectory)) return;
  try {
    await renew();
  } catch (error) {
    if (!isApiError(error, 'Unauthorized')) throw error;
    await reissue();
  }
  await reloadCertificates(pkiDirectory);
}

/** Replaces a client certificate that has expired or is not valid yet. @throws UserError that says how to rejoin */
export async function rejoinWithToken(
  config: AgentConfig,
  tokenText: string | undefined,
  agentId: () => string,
): Promise<void> {
  const { nodeName, pkiDirectory } = config;
  const previous = loadCertificate(nodeName, pkiDirectory);
  const { validFrom, validTo } = new X509Certificate(previous.cert);
  const problem =
    Date.now() < Date.parse(validFrom)
      ? `is not valid before ${formatTime(Date.parse(validFrom))}`
      : `expired on ${formatTime(Date.parse(validTo))}`;
  const servers = new KnownServers(config).all;
  const invalid = (cause?: Error): UserError =>
    invalidCertificateError(nodeName, problem, must(servers[0]), cause);
  if (tokenText === undefined) throw invalid();
  try {
    const token = { pin: discoveryAdapters.pinOf(previous.ca), ...resolveToken(tokenText) };
    if (token.pin !== discoveryAdapters.pinOf(previous.ca))
      throw new UserError('the token belongs to a different cluster');
    const cluster = await discoverCluster(await findRunning(servers, previous.ca), token, discoveryAdapters);
    await rejoin(config, cluster, token, agentId);
  } catch (error) {
    if (!(error instanceof UserError || error instanceof ApiError || error instanceof NetworkError))
      throw error;
    throw hasUntimelyCertificate(pkiDirectory) ? invalid(error) : error;
  }
}

/**
 * Rejoins the cluster if `tokenText` is for a CA that has replaced the one of the agent's certificate. The token with
 * which the agent first joined may still be configured, and never takes it back to a CA that it has dropped.
 *
 * @throws UserError. Rejects with ApiError or NetworkError
 */
export async function rejoinIfLeftBehind(
  config: AgentConfig,
  tokenText: string | undefined,
  agentId: () => string,
): Promise<void> {
  const { nodeName, pkiDirectory } = config;
  if (tokenText === undefined || !hasPin(tokenText)) return;
  const token = parseJoinToken(tokenText);
  finishRenewals(pkiDirectory);
  const store = nodeTrustFiles(pkiDirectory);
  const { ca } = loadCertificate(nodeName, pkiDirectory);
  const ownPin = pinOf(must(certificateBlocks(ca).find((one) => store.isIssuedBy('client', one))));
  if ([ownPin, ...readRetiredPins(pkiDirectory)].includes(token.pin)) return;
  const servers = new KnownServers(config).all;
  const cluster = await Promise.any(
    servers.map((server) => discoverCluster(server, token, discoveryAdapters)),
  ).catch(({ errors }: AggregateError) => {
    new ConsoleLogger().warn('ignoring --token, which is for another CA', { problem: String(errors[0]) });
  });
  // While the cluster accepts the agent's certificate, the agent follows the rotation without a token.
  if (!cluster?.previousPins.includes(ownPin) || store.isIssuedBy('client', cluster.ca)) return;
  await store.trust(cluster.ca);
  await rejoin(config, cluster, token, agentId);
}

async function rejoin(
  config: AgentConfig,
  cluster: DiscoveredCluster,
  token: JoinToken,
  agentId: () => string,
): Promise<void> {
  const { nodeName, pkiDirectory } = config;
  const previous = loadCertificate(nodeName, pkiDirectory);
  await rejoinAsAgent(
    cluster,
    token,
    { nodeName, address: config.kubeletListen.host },
    {
      certificates: nodeCertificateFiles(pkiDirectory),
      agentId,
      prove: (request) => createRejoinProof(previous, request),
      platformWith: (kind) =>
        createComponentPlatform(
          nodeName,
          kind === 'proxy' ? join(pkiDirectory, proxyComponent) : pkiDirectory,
        ),
    },
  );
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
