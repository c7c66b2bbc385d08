import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { homedir, hostname, networkInterfaces } from 'node:os';
import { join } from 'node:path';

import { UserError } from '../base/user-error.ts';

/**
 * A documentation address (RFC 5737). Connecting a UDP socket to it sends nothing, but selects a source
 * address.
 */
const probeAddress = '192.0.2.1';

/**
 * Returns the address at which other hosts reach this one: the source address of its default route.
 *
 * @throws UserError if the host has only loopback addresses
 */
export async function machineAddress(): Promise<string> {
  const socket = createSocket('udp4');
  try {
    socket.connect(9, probeAddress);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    // There is no default route, so use the first external IPv4 address.
    const external = Object.values(networkInterfaces())
      .flat()
      .find((candidate) => candidate !== undefined && !candidate.internal && candidate.family === 'IPv4');
    if (external !== undefined) return external.address;
    throw new UserError(
      'this host has only loopback addresses: specify the address at which other hosts reach it with --advertise-address',
    );
  } finally {
    socket.close();
  }
}

/** Returns the host name, normalized to be valid for nodes and certificates (RFC 1123). */
export function machineName(): string {
  return hostname()
    .toLowerCase()
    .replaceAll(/[^a-z0-9.-]/g, '-');
}

/**
 * Returns the default data directory of a role: under `/var/lib/drydock` for root, and under the XDG data
 * directory for other users.
 */
export function defaultDataDirectory(role: 'server' | 'agent'): string {
  if (process.getuid?.() === 0) return join('/var/lib/drydock', role);
  return join(process.env['XDG_DATA_HOME'] ?? join(homedir(), '.local/share'), 'drydock', role);
}
