/**
 * Node cannot enter a network namespace, but a socket stays in the namespace in which it was created. So a short-lived
 * child binds each socket there, and passes it to this process. What arrives before the child has exited may be lost.
 */

import { spawn } from 'node:child_process';
import type { Socket } from 'node:dgram';
import type { Server } from 'node:net';

import { embedFile } from '../../../embed/embed-file.ts';
import type { NamespaceSockets } from '../../namespace-sockets.ts';
import type { Address } from '../../network.ts';
import { inlineNodeCommand } from '../process/signals.ts';
import { listenError } from '../system-errors.ts';
import { wrapDatagramSocket } from './os-datagrams.ts';
import { listenForStreams } from './os-streams.ts';

const childMillisMax = 30_000;

const childProgram = embedFile(import.meta, 'bind-socket-child.cjs');

/** `searchPath` is the PATH on which `nsenter` is found. */
export function osNamespaceSockets(namespacePath: string, searchPath: string): NamespaceSockets {
  const bind = (protocol: 'tcp' | 'udp', address: Address): Promise<unknown> =>
    new Promise((resolve, reject) => {
      const node = [...inlineNodeCommand(childProgram), protocol, address.host, String(address.port)];
      const child = spawn('nsenter', [`--net=${namespacePath}`, ...node], {
        env: { PATH: searchPath },
        stdio: ['ignore', 'ignore', 'pipe', 'ipc'],
        signal: AbortSignal.timeout(childMillisMax),
      });
      let socket: unknown;
      let stderr = '';
      child.stderr?.on('data', (bytes: Buffer) => (stderr += bytes.toString()));
      child.on('message', (_, handle) => (socket = handle));
      child.on('error', (error) => reject(listenError(error, address)));
      child.on('close', (code, signal) => {
        if (socket !== undefined) return resolve(socket);
        reject(listenError(new Error(stderr.trim() || `nsenter exited with ${signal ?? code}`), address));
      });
    });
  return {
    datagrams: {
      open: async (address, receive) =>
        wrapDatagramSocket((await bind('udp', address)) as Socket, address.host, receive),
    },
    streams: {
      listen: async (address, accept) =>
        listenForStreams(address, accept, (await bind('tcp', address)) as Server),
    },
  };
}
