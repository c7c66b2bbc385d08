import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { existsSync, readFileSync } from 'node:fs';
import { connect, isIP, isIPv6 } from 'node:net';
import { hostname, networkInterfaces, type NetworkInterfaceInfo } from 'node:os';

import { ipOf } from '../api/formats/ip.ts';
import { UserError } from '../base/user-error.ts';
import { deploymentModeOf, type DeploymentMode } from '../cluster/settings.ts';
import type { Address } from '../platform/network.ts';

/**
 * Documentation addresses (RFC 5737 and RFC 3849). Connecting a UDP socket to one sends nothing, but selects a source
 * address.
 */
const probeAddresses = ['192.0.2.1', '2001:db8::1'];
const connectMillisMax = 1000;
const ipv6AddressesFile = '/proc/net/if_inet6';
/** IFA_F_TEMPORARY, IFA_F_DEPRECATED and IFA_F_TENTATIVE. */
const unstableFlags = 0x01 | 0x20 | 0x40;

/**
 * Returns the address at which other hosts reach this one: the source address of its route to `neighbor`, or else of
 * its default route. IPv4 comes before IPv6.
 *
 * @throws UserError if the host has only loopback and link-local addresses
 */
export async function machineAddress(neighbor?: string): Promise<string> {
  for (const destination of neighbor === undefined ? probeAddresses : [neighbor, ...probeAddresses]) {
    const routed = await sourceAddressTo(destination);
    if (routed !== undefined && routed !== neighbor && isRoutable(routed)) return stableAddressFor(routed);
  }
  // There is no default route, so use the first external address. A virtual IP has no subnet of its own.
  const candidates = assignedAddresses()
    .filter(({ internal, address }) => !internal && isRoutable(address))
    .toSorted((a, b) => isIP(a.address) - isIP(b.address));
  const external = candidates.find(({ cidr }) => cidr?.endsWith('/32') === false) ?? candidates[0];
  if (external !== undefined) return stableAddressFor(external.address);
  throw new UserError(
    'this host has only loopback and link-local addresses: specify the address at which other hosts reach it with --advertise-address',
  );
}

function assignedAddresses(): readonly NetworkInterfaceInfo[] {
  return Object.values(networkInterfaces()).flatMap((assigned = []) => assigned);
}

/** Excludes loopback and link-local addresses, and those of the IPv4 translator of an IPv6 host (RFC 7335). */
export function isRoutable(address: string): boolean {
  return !/^(127\.|169\.254\.|192\.0\.0\.[0-7]$|::1$|fe80:)/.test(address);
}

/** Replaces a temporary IPv6 address (RFC 8981), which the kernel prefers as a source, with a lasting one of its /64. */
function stableAddressFor(source: string): string {
  if (!isIPv6(source) || !existsSync(ipv6AddressesFile)) return source;
  const hexOf = (address: string): string => (ipOf(address)?.value ?? 0n).toString(16).padStart(32, '0');
  const stable = readFileSync(ipv6AddressesFile, 'utf8')
    .split('\n')
    .filter((line) => line.startsWith(hexOf(source).slice(0, 16)))
    .map((line) => line.split(/\s+/))
    .filter((fields) => (Number(`0x${fields[4]}`) & unstableFlags) === 0);
  const candidates = [source, ...assignedAddresses().map(({ address }) => address)];
  return candidates.find((address) => stable.some(([hex]) => hex === hexOf(address))) ?? source;
}

/** Reports whether `address` is the host's main address in a subnet, unlike a virtual IP that it has at the moment. */
export async function isPrimaryAddress(address: string): Promise<boolean> {
  const cidr = assignedAddresses().find((each) => each.address === address)?.cidr;
  if (cidr === undefined || cidr === `${address}/${isIPv6(address) ? 128 : 32}`) return false;
  return (await sourceAddressTo(address)) === address;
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
  const sources = await Promise.all(servers().map((server) => connectionSourceTo(server, connectMillisMax)));
  return sources.find(
    (source) => source !== undefined && isIP(source) === isIP(current) && isRoutable(source),
  );
}

/** Connects to a server, optionally `from` an address. Returns this host's address, or undefined if that fails. */
export async function connectionSourceTo(
  { host, port }: Address,
  timeoutMillis: number,
  from?: string,
): Promise<string | undefined> {
  const socket = connect({ host, port, ...(from !== undefined && { localAddress: from }) });
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(timeoutMillis) });
    return socket.localAddress && stableAddressFor(socket.localAddress);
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
