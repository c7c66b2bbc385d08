import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { homedir, hostname, networkInterfaces } from 'node:os';
import { join } from 'node:path';

import { UserError } from '../base/user-error.ts';

/** Nobody is there, and nothing is sent: the system only says from which of its addresses it would be. */
const farAway = '192.0.2.1';

/** The address by which others reach this machine: the one from which it would speak to them. @throws UserError when it has none */
export async function machineAddress(): Promise<string> {
  const socket = createSocket('udp4');
  try {
    socket.connect(9, farAway);
    await once(socket, 'connect');
    return socket.address().address;
  } catch {
    // No way out of the local network: its own address there will do.
    const own = Object.values(networkInterfaces())
      .flat()
      .find((one) => one !== undefined && !one.internal && one.family === 'IPv4');
    if (own !== undefined) return own.address;
    throw new UserError(
      'this machine has no address but that of its loopback: name the one by which others reach it with --advertise-address',
    );
  } finally {
    socket.close();
  }
}

/** A name that nodes and certificates can have (RFC 1123). */
export function machineName(): string {
  return hostname()
    .toLowerCase()
    .replaceAll(/[^a-z0-9.-]/g, '-');
}

/** Where a `part` of drydock keeps its data when nobody says: `/var/lib/drydock/server` as root, a folder in the home otherwise. */
export function defaultDataDirectory(part: 'server' | 'agent'): string {
  if (process.getuid?.() === 0) return join('/var/lib/drydock', part);
  return join(process.env['XDG_DATA_HOME'] ?? join(homedir(), '.local/share'), 'drydock', part);
}
