import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { connect, isIP, isIPv6 } from 'node:net';
import { hostname, networkInterfaces } from 'node:os';

import { UserError } from '../base/user-error.ts';
import type { DeploymentMode } from '../cluster/settings.ts';
import type { Address } from '../platform/network.ts';
import { deploymentModeOf } from './files/deployment-settings.ts';

/**
 * A documentation address (RFC 5737). Connecting a UDP socket to it sends nothing, but selects a source
 * address.
 */
const probeAddress = '192.0.2.1';
const connectMillisMax = 1000;

/**
 * Returns the address at which other hosts reach this one: the source address of its default route.
 *
 * @throws UserError if the host has only loopback addresses
 */
export async function machineAddress(): Promise<string> {
  const routed = await sourceAddressTo(probeAddress);
  if (routed !== undefined) return routed;
  // There is no default route, so use the first external IPv4 address. A virtual IP has no subnet of its own.
  const candidates = Object.values(networkInterfaces())
    .flatMap((assigned = []) => assigned)
    .filter(({ internal, family }) => !internal && family === 'IPv4');
  const external = candidates.find(({ cidr }) => cidr?.endsWith('/32') === false) ?? candidates[0];
  if (external !== undefined) return external.address;
  throw new UserError(
    'this host has only loopback addresses: specify the address at which other hosts reach it with --advertise-address',
  );
}

/**
 * Returns the address from which the kernel would send to `destination`, or undefined if it has no route. With `from`,
 * also returns undefined if the host cannot send from that address. Nothing is sent.
 */
async function sourceAddressTo(destination: string, from?: string): Promise<string | undefined> {
  const socket = createSocket(isIPv6(destination) ? 'udp6' : 'udp4');
  try {
    if (from !== undefined) await once(socket.bind(0, from), 'listening');
    socket.connect(9, destination);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    return undefined;
  } finally {
    socket.close();
  }
}

/** Reports whether the host has the address, even on a link that is down. Binding alone succeeds with ip_nonlocal_bind. */
export async function isOwnAddress(address: string): Promise<boolean> {
  return (await sourceAddressTo(address, address)) !== undefined;
}

/**
 * Returns `current` if the host still has it. Otherwise returns the address of the same family from which the host
 * can connect to one of the servers, or undefined if there is none. A route alone is not enough, because a host whose
 * private network is still down would move to its public address.
 */
export async function detectAddress(
  current: string,
  servers: () => readonly Address[],
): Promise<string | undefined> {
  if (isIP(current) === 0 || (await isOwnAddress(current))) return current;
  const sources = await Promise.all(servers().map(connectionSourceTo));
  return sources.find(
    (source) =>
      source !== undefined && isIP(source) === isIP(current) && deploymentModeOf(source) === 'multi-host',
  );
}

async function connectionSourceTo({ host, port }: Address): Promise<string | undefined> {
  const socket = connect({ host, port });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(connectMillisMax) });
    return socket.localAddress;
  } catch {
    return undefined;
  } finally {
    socket.destroy();
  }
}

/**
 * Validates the address to which `--advertise-address` moves a server or an agent.
 *
 * @throws UserError unless other hosts can reach this one there
 */
export async function checkNewAddress(
  address: string,
  mode: DeploymentMode,
  { isBehindNat = false } = {},
): Promise<void> {
  const reject = (reason: string): UserError =>
    new UserError(`cannot change --advertise-address to "${address}": ${reason}. Nothing was changed`, {
      exitCode: 2,
    });
  if (isIP(address) === 0 || /^(0\.|::$|2(2[4-9]|[3-5]\d)\.)/.test(address))
    throw reject('expected the IP address of a host, such as 10.0.0.1');
  const isLoopback = deploymentModeOf(address) === 'single-host' || address === '::1';
  if (isLoopback !== (mode === 'single-host')) {
    throw reject(
      isLoopback
        ? 'other hosts cannot reach a loopback address'
        : 'this cluster was created on loopback addresses',
    );
  }
  if (isBehindNat || (await isOwnAddress(address))) return;
  throw reject('this host does not have that address (see `ip -brief address`)');
}

/** Returns the host name, normalized to be valid for nodes and certificates (RFC 1123). */
export function machineName(): string {
  return hostname()
    .toLowerCase()
    .replaceAll(/[^a-z0-9.-]/g, '-');
}

export { defaultDataDirectory } from './data-directory.ts';
