/** Refuses a rolling upgrade from a release before `oldestPeerRelease`. Its data opens once nothing of it runs. */

import { globSync } from 'node:fs';
import { join } from 'node:path';

import { UserError } from '../../base/user-error.ts';
import { tryHttpGet } from '../../client/http-get.ts';
import { httpsUrl } from '../../cluster/address.ts';
import { KnownServers } from '../../cluster/agent/known-servers.ts';
import { isOfOldServer, oldestPeerPath, tooOldMessage } from '../../cluster/join/oldest-peer.ts';
import type { Address } from '../../platform/network.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import { isLaunchedRunning } from '../../platform/os/process/launcher.ts';
import type { Platform } from '../../platform/platform.ts';
import { readAgentConfig } from '../agent/open-agent.ts';
import { agentDirectoryOf, type HostRole } from '../data-directory.ts';
import { isOfEarlierRelease, minorVersionOfOldestPeer } from '../files/directory-format.ts';
import { loadCertificate } from '../pki/certificates.ts';
import { readApiAccess, serversOf } from '../server/api-access/api-access.ts';
import { readServerConfig } from '../server/server-config.ts';

const timeoutMillis = 3000;

/**
 * Changes nothing. A server that does not respond counts as stopped.
 *
 * @throws UserError if this release has not used `directory` yet, and a server or a container that is too old still runs
 */
export async function guardUpgrade(role: HostRole, directory: string): Promise<void> {
  if (role === 'server') await guardUpgrade('agent', agentDirectoryOf(directory));
  if (!isOfEarlierRelease(role, directory)) return;
  await (role === 'server' ? guardServer(directory) : guardAgent(directory));
}

async function guardServer(directory: string): Promise<void> {
  const config = readServerConfig(directory);
  if (config === undefined) return;
  // Only the servers of `drydock up` have no `bindHost`, and their list of servers is complete.
  const servers =
    config.bindHost === undefined
      ? config.apiServers
      : serversOf(readApiAccess(directory, config), config).map((each) => each.apiListen);
  await rejectOldServers(config.name, config.pkiDirectory, servers);
}

async function guardAgent(directory: string): Promise<void> {
  const config = readAgentConfig(directory);
  if (config === undefined) return;
  await rejectOldServers(config.nodeName, config.pkiDirectory, new KnownServers(config).all);
  if (!isOfEarlierRelease('agent', directory, minorVersionOfOldestPeer)) return;
  for (const run of globSync('pods/*/*/*.run', { cwd: directory }))
    if (await isLaunchedRunning(join(directory, run)))
      throw refusal(config.nodeName, 'a container of this host');
}

async function rejectOldServers(
  host: string,
  pkiDirectory: string,
  servers: readonly Address[],
): Promise<void> {
  const platform = tryOpenPlatform(host, pkiDirectory);
  if (platform === undefined) return;
  const responses = await Promise.all(
    servers.map((server) => tryHttpGet(platform, server, oldestPeerPath, { tls: 'mutual', timeoutMillis })),
  );
  const old = servers.find((_, i) => responses[i]?.status === 200 && isOfOldServer(responses[i].text));
  if (old !== undefined) throw refusal(host, `the server ${httpsUrl(old)}`);
}

function refusal(host: string, subject: string): UserError {
  return new UserError(`cannot upgrade ${host}: ${tooOldMessage(subject)}`);
}

/** Returns undefined if the certificate is unusable. The start then repairs or reports that. */
function tryOpenPlatform(hostname: string, pkiDirectory: string): Platform | undefined {
  try {
    return createOsPlatform({ hostname, tls: loadCertificate(hostname, pkiDirectory) });
  } catch (error) {
    if (error instanceof UserError) return undefined;
    throw error;
  }
}
