import { lstat, rm } from 'node:fs/promises';
import { createConnection, isIP, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';

import { NetworkError } from '../../errors.ts';
import { systemCode } from '../system-errors.ts';

/** The length of `sun_path` on Linux, without its terminator. Node truncates a longer path silently. */
const pathBytesMax = 107;

/**
 * Prepares `path` for a listener: removes a socket that a killed process has left behind. Any other file, and a
 * socket that accepts connections, stay, so that binding fails.
 *
 * @throws NetworkError if the path is too long
 */
export async function prepareSocketPath(path: string): Promise<void> {
  if (Buffer.byteLength(path) > pathBytesMax) {
    const message = `cannot listen on ${path}: the path of a Unix socket has at most ${pathBytesMax} bytes`;
    throw new NetworkError('EOTHER', message);
  }
  // Binding reports what is wrong with a path that cannot be examined or removed.
  const stats = await lstat(path).catch(() => undefined);
  if (stats?.isSocket() === true && (await isAbandoned(path))) await rm(path).catch(() => {});
}

function isAbandoned(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createConnection({ path }, () => {
      socket.destroy();
      resolve(false);
    });
    socket.once('error', (error) => resolve(systemCode(error) === 'ECONNREFUSED'));
  });
}

/**
 * Connects to the socket at `path`. With `tls`, the server's certificate must be valid for HOST if the socket
 * is named HOST:PORT, as in etcd, and otherwise for `localhost`.
 */
export function connectUnixSocket(path: string, tls: ConnectionOptions | undefined): Socket {
  if (tls === undefined) return createConnection({ path });
  const host = /^\.\/([^/:]+):\d+$/.exec(path)?.[1] ?? 'localhost';
  return connectTls({ ...tls, path, host, ...(isIP(host) === 0 && { servername: host }) });
}
