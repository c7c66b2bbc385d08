/** Sets up the agent of `drydock server --agent`. It needs no token, because its server has the key of the CA. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';

import { ApiError } from '../../api/meta/status.ts';
import { UserError } from '../../base/user-error.ts';
import { createApiClient } from '../../client/http-api-client.ts';
import { nodes } from '../../client/resources.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { parseServerUrl, discoverCluster } from '../../cluster/join/discovery.ts';
import { formatJoinToken } from '../../cluster/join/join-token.ts';
import { serverAgentId } from '../../cluster/settings.ts';
import { NetworkError } from '../../platform/errors.ts';
import { tlsFiles } from '../../platform/os/net/tls.ts';
import { createComponentPlatform } from '../component.ts';
import { holds } from '../data-directory.ts';
import { readTextIfExists } from '../files/config-file.ts';
import { newJoinToken, pinOf, discoveryAdapters, pinsOf } from '../pki/ca-pin.ts';
import { finishRenewals } from '../pki/certificates.ts';
import { isDue, saveNodeCertificate } from '../pki/node-certificate-files.ts';
import { completeToken } from '../pki/shared-secret.ts';
import { tryBind } from '../ports.ts';
import { readCredential } from '../revocation/certificate-files.ts';
import type { ServerOptions } from '../server/open-server.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { ensureAgentId, readAgentConfig, readAgentId, type AgentOptions } from './open-agent.ts';
import { readRootKeys } from '../pki/root-key-files.ts';
import { nodeTrustFiles } from '../pki/node-trust-files.ts';
import { must } from '../../base/assert.ts';
import { certificateBlocks } from '../../base/pem.ts';
import { setupRecordPath } from '../setup-record.ts';
import { checkDirectoryVersion } from '../files/directory-format.ts';

const controlPlaneLabel = 'node-role.kubernetes.io/control-plane';
const retryMillis = 2000;

/**
 * Checks that the server, which is undefined before its first start, can run an agent in `directory`. A server that
 * joins may keep an agent of the same cluster, as after a recovery.
 *
 * @throws UserError
 */
export async function checkServerAgent(
  directory: string,
  server: ServerConfig | undefined,
  { join: url, token }: Pick<ServerOptions, 'join' | 'token'>,
): Promise<void> {
  if (server !== undefined && server.bindHost === undefined)
    throw new UserError('--agent cannot be used with a server of `drydock up`: use its --agents instead');
  if (!holds('agent', directory)) return;
  checkDirectoryVersion('agent', directory);
  if (server?.copyOf !== undefined && readAgentId(directory) !== serverAgentId(server.name)) {
    throw new UserError(
      `cannot use --agent: this server is a restored copy, and ${directory} holds a node of another cluster. Start it without --agent`,
    );
  }
  const agentCa = readTextIfExists(join(directory, 'pki', tlsFiles.ca));
  const keys = server && readRootKeys(server.pkiDirectory);
  const pins = server === undefined ? [] : [pinOf(caOf(server)), ...(keys === undefined ? [] : pinsOf(keys))];
  const agentPin = agentCa === undefined ? '' : pinOf(agentCa);
  if (server === undefined && url !== undefined && token !== undefined) {
    const address = parseServerUrl('--join', url);
    const complete = await completeToken(token, address);
    if (complete.pin === agentPin) return;
    // The agent may have missed a CA rotation.
    pins.push(...(await discoverCluster(address, complete, discoveryAdapters)).previousPins);
  }
  if (pins.includes(agentPin)) return;
  throw new UserError(
    `cannot use --agent: ${directory} holds an agent of another cluster: ${server === undefined ? 'remove it with `drydock uninstall`' : `move that directory away, and remove ${setupRecordPath('agent', directory)}`}`,
  );
}

/** Issues a client certificate to the agent in `directory` if it needs one. Returns the options for `openAgent`. */
export async function prepareServerAgent(directory: string, server: ServerConfig): Promise<AgentOptions> {
  const name = readAgentConfig(directory)?.nodeName ?? newNodeNameOf(server);
  const pkiDirectory = join(directory, 'pki');
  const ca = caOf(server);
  finishRenewals(pkiDirectory);
  // A certificate from before the server's own is revoked if the server was removed and has joined again.
  const issuedAt = (pki: string): number => readCredential(pki)?.issuedAtMillis ?? 0;
  const store = nodeTrustFiles(pkiDirectory);
  if (
    isDue(pkiDirectory, 'client', Date.now()) ||
    !store.isIssuedBy('client', ca) ||
    issuedAt(pkiDirectory) < issuedAt(server.pkiDirectory)
  ) {
    const { issueCertificate, loadAuthority } = await import('../../platform/os/crypto/pki.ts');
    const subject = { commonName: `system:node:${name}`, organizations: ['system:nodes'], hosts: [] };
    // The agent may be one stage of a CA rotation ahead of its server, so a bundle that works is kept.
    if (!(readTextIfExists(join(pkiDirectory, tlsFiles.ca)) ?? '').includes(must(certificateBlocks(ca)[0])))
      await store.trust(ca);
    saveNodeCertificate(
      pkiDirectory,
      'client',
      await issueCertificate(await loadAuthority(server.pkiDirectory), subject),
    );
  }
  // Server names are unique, so a server that is replaced or restored on an empty host gets its Node back.
  ensureAgentId(directory, serverAgentId(server.name));
  const { host } = server.apiListen;
  // A server behind NAT advertises an address on which the kubelet cannot listen.
  const isOwnAddress = (await tryBind({ host, port: 0 })) === undefined;
  return {
    name,
    isOfServer: true,
    server: httpsUrl(server.apiListen),
    // An agent that has a client certificate uses only the token's pin.
    token: formatJoinToken(newJoinToken(ca)),
    ...(isOwnAddress && { advertiseAddress: host }),
  };
}

/** Gives the Node the role `control-plane`, with the server's credentials because a node may not set it. */
export async function labelControlPlaneNode(
  server: ServerConfig,
  nodeName: string,
  signal: AbortSignal,
): Promise<void> {
  const platform = await createComponentPlatform(server.name, server.pkiDirectory);
  const client = createApiClient(platform, {
    servers: server.apiServers,
    tls: 'mutual',
    userAgent: `drydock-server/${server.name}`,
  });
  const patch = { metadata: { labels: { [controlPlaneLabel]: 'true' } } };
  while (!signal.aborted) {
    try {
      await client.resource(nodes).patch(nodeName, patch, { type: 'merge' });
      return;
    } catch (error) {
      if (!(error instanceof ApiError || error instanceof NetworkError)) throw error;
      await platform.clock.sleep(retryMillis, signal);
    }
  }
}

/** A copy must not take over the Node of an original server, because it would start that node's pods. */
function newNodeNameOf({ name, copyOf }: ServerConfig): string {
  return copyOf?.servers.some((server) => server.name === name) === true ? `${name}-copy` : name;
}

function caOf({ pkiDirectory }: ServerConfig): string {
  return readFileSync(join(pkiDirectory, tlsFiles.ca), 'utf8');
}
