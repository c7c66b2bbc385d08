/** The socket through which a later process ends a keeper that has outlived its server. Only root can connect. */

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { connect, createServer, type Server } from 'node:net';
import { resolve } from 'node:path';

/** With `replace`, the keeper leaves its addresses assigned, for its successor on this host. */
export type Dismissal = 'replace' | 'release';

/** A keeper that hangs for longer finds the request when it resumes. */
const dismissalMillisMax = 5000;

/** The path does not contain the data directory, because the path of a socket has at most 107 bytes. */
function socketPathOf(serverDirectory: string): string {
  const hash = createHash('sha256').update(resolve(serverDirectory)).digest('hex');
  return `/run/drydock-keeper-${hash.slice(0, 12)}.sock`;
}

/** Resolves when the keeper of a server has exited, or at once if there is none. */
export function dismissKeeper(serverDirectory: string, dismissal: Dismissal): Promise<void> {
  return new Promise((done) => {
    const socket = connect(socketPathOf(serverDirectory));
    socket.setTimeout(dismissalMillisMax, () => socket.destroy());
    socket.on('error', () => {}).once('close', () => done());
    socket.resume().write(dismissal);
  });
}

/** Replaces the server's running keeper, if there is one, and listens in its place. */
export async function succeedKeeper(
  serverDirectory: string,
  dismiss: (dismissal: Dismissal) => void,
): Promise<Server> {
  await dismissKeeper(serverDirectory, 'replace');
  const path = socketPathOf(serverDirectory);
  rmSync(path, { force: true });
  // The connection stays open until this process exits, which is what its peer waits for.
  const server = createServer((socket) => {
    socket.unref().on('error', () => {});
    socket.once('data', (bytes) => dismiss(String(bytes) === 'replace' ? 'replace' : 'release'));
  });
  process.umask(0o077);
  await once(server.listen(path), 'listening');
  return server;
}
