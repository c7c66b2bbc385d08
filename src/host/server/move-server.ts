/** Changes the address of a server. Its peers then update the membership (etcd/membership/moved-peers.ts). */

import { UserError } from '../../base/user-error.ts';
import type { Address } from '../../platform/network.ts';
import { ConsoleLogger } from '../../platform/os/console-logger.ts';
import { checkNewAddress, isOwnAddress } from '../machine-address.ts';
import type { ServerConfig } from '../supervisor/cluster-plan.ts';
import { requireStopped } from './server-files.ts';
import { writeHostConfig } from '../files/directory-format.ts';

const wildcards = new Set(['0.0.0.0', '::']);

/**
 * Records `advertiseAddress` in server.json if it is new, and returns the configuration. The server issues
 * certificates for it when it starts. An explicit `bindAddress` allows an address that the host does not have, as
 * behind NAT.
 *
 * @throws UserError, before anything is changed
 */
export async function moveServer(
  directory: string,
  stored: ServerConfig,
  {
    advertiseAddress: host,
    bindAddress,
  }: { readonly advertiseAddress?: string; readonly bindAddress?: string },
): Promise<ServerConfig> {
  const previous = stored.apiListen.host;
  const logger = new ConsoleLogger();
  if (host === undefined || host === previous) {
    if (host === undefined && /^[\d.]+$|:/.test(previous) && !(await isOwnAddress(previous))) {
      logger.warn('this host does not have the advertised address', {
        address: previous,
        remedy: 'unless it is behind NAT, restart with --advertise-address and its current address',
      });
    }
    return stored;
  }
  if (stored.bindHost === undefined) {
    throw new UserError(
      `cannot change --advertise-address of the server in ${directory}: \`drydock up\` manages its addresses`,
    );
  }
  await checkNewAddress(host, stored.mode, { isBehindNat: bindAddress !== undefined });
  await requireStopped(directory, 'server');
  const moved = (address: Address): Address => (address.host === previous ? { ...address, host } : address);
  const wildcard = host.includes(':') ? '::' : '0.0.0.0';
  const keptBindHost = stored.bindHost === previous ? host : stored.bindHost;
  const config: ServerConfig = {
    ...stored,
    apiListen: moved(stored.apiListen),
    apiServers: stored.apiServers.map(moved),
    members: stored.members.map((member) =>
      member.name === stored.name ? { ...member, peerAddress: { ...member.peerAddress, host } } : member,
    ),
    bindHost: bindAddress ?? (wildcards.has(keptBindHost) ? wildcard : keptBindHost),
  };
  writeHostConfig('server', directory, config);
  logger.info('changed the advertised address', { previous, address: host });
  return config;
}

/** Returns the peer addresses at which the server of `--join` may listen: at each port that a known member uses. */
export function peerHintsOf({ members }: ServerConfig, { host }: Address): readonly Address[] {
  return [...new Set(members.map(({ peerAddress }) => peerAddress.port))].map((port) => ({ host, port }));
}
