/** Checks the cluster before this release first uses a directory that an earlier release has left. */

import { KnownServers } from '../../cluster/agent/known-servers.ts';
import { guardAgentUpgrade, guardServerUpgrade } from '../../cluster/guard/earlier-releases.ts';
import { createOsPlatform } from '../../platform/os/os-platform.ts';
import type { Platform } from '../../platform/platform.ts';
import { readAgentConfig } from '../agent/open-agent.ts';
import { agentDirectoryOf, type HostRole } from '../data-directory.ts';
import { isOfEarlierRelease } from '../files/directory-format.ts';
import { loadCertificate } from '../pki/certificates.ts';
import { readApiAccess, serversOf } from '../server/api-access/api-access.ts';
import { UserError } from '../../base/user-error.ts';
import { readServerConfig } from '../server/server-config.ts';

/**
 * Changes nothing. `otherAgentDirectories` are those of agents that stop together with a server, apart from its own.
 *
 * @throws UserError if a host that is too old for this release is running
 */
export async function guardUpgrade(
  role: HostRole,
  directory: string,
  otherAgentDirectories: readonly string[] = [],
): Promise<void> {
  if (!isOfEarlierRelease(role, directory)) return;
  if (role === 'agent') await guardAgent(directory);
  else await guardServer(directory, [agentDirectoryOf(directory), ...otherAgentDirectories]);
}

async function guardServer(directory: string, agentDirectories: readonly string[]): Promise<void> {
  const config = readServerConfig(directory);
  const platform = config && tryOpenPlatform(config.name, config.pkiDirectory);
  if (config === undefined || platform === undefined) return;
  const access = readApiAccess(directory, config);
  const { name, members, bindHost } = config;
  // The stored members are those from the time of the join. Later ones usually have the same port.
  const port = members.find((member) => member.name === name)?.peerAddress.port;
  const later = access.members.filter((each) => !members.some((member) => member.name === each.name));
  await guardServerUpgrade(platform, {
    name,
    ownNodes: agentDirectories.flatMap((each) => readAgentConfig(each)?.nodeName ?? []),
    // Only the servers of `drydock up` have no `bindHost`, and their list of servers is complete.
    apiServers:
      bindHost === undefined ? config.apiServers : serversOf(access, config).map((each) => each.apiListen),
    peers: [
      ...members,
      ...later.flatMap((each) =>
        port === undefined ? [] : { name: each.name, peerAddress: { host: each.host, port } },
      ),
    ],
  });
}

async function guardAgent(directory: string): Promise<void> {
  const config = readAgentConfig(directory);
  const platform = config && tryOpenPlatform(config.nodeName, config.pkiDirectory);
  if (config === undefined || platform === undefined) return;
  await guardAgentUpgrade(platform, config.nodeName, new KnownServers(config).all);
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
