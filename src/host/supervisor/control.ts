/**
 * The Unix socket through which commands reach the supervisor of a running local cluster. A connection carries one
 * request and one response, each as JSON. Only the cluster's owner can connect.
 */

import { once } from 'node:events';
import { chmodSync, closeSync, openSync, rmSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';

import { UserError } from '../../base/user-error.ts';
import { systemCode } from '../../platform/os/system-errors.ts';
import type { Missing } from '../namespaces/support.ts';
import type { HostState } from './cluster-hosts.ts';
import type { RelayedPort } from './service-relays.ts';

export const controlSocket = 'control.sock';
/** Allows for an operation on a host that waits for one other. */
const changeMillisMax = 120_000;
/** A description needs no work, so a supervisor that takes longer hangs or is paused. */
const describeMillisMax = 5000;

export type HostAction = 'start' | 'stop' | 'kill' | 'disconnect' | 'connect';

/** Without a change, the request only describes the cluster. */
export interface ControlRequest {
  /** Delays the description for a short time, or until the cluster has started. */
  readonly waits?: true;
  readonly change?: { readonly action: HostAction; readonly host: string };
}

/** The field names appear in the JSON output of `drydock local`. */
export interface RunningCluster {
  readonly state: 'starting' | 'running' | 'stopping';
  /** The supervisor's. */
  readonly pid: number;
  readonly nodes: readonly HostDescription[];
  readonly ports: readonly RelayedPort[];
  readonly missing: readonly Missing[];
  /** What else the user should know about this start. */
  readonly notices: readonly string[];
}

export interface HostDescription {
  readonly name: string;
  readonly role: 'server' | 'agent';
  readonly state: HostState;
  /** That of the server or agent, while it runs. */
  readonly pid?: number | undefined;
}

type Response = { readonly cluster: RunningCluster } | { readonly error: string; readonly exitCode: number };

/** Returns the function that stops serving. The caller must hold the lock of `dataDirectory`. */
export async function serveControl(
  dataDirectory: string,
  handle: (request: ControlRequest) => Promise<RunningCluster>,
): Promise<() => void> {
  const respond = async (socket: Socket): Promise<Response> => {
    try {
      return { cluster: await handle(JSON.parse(await readToEnd(socket)) as ControlRequest) };
    } catch (error) {
      return { error: (error as Error).message, exitCode: error instanceof UserError ? error.exitCode : 1 };
    }
  };
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    void respond(socket).then((response) => socket.end(JSON.stringify(response)));
  });
  const directory = openSync(dataDirectory, 'r');
  rmSync(socketPath(directory), { force: true });
  await once(server.listen(socketPath(directory)), 'listening');
  chmodSync(socketPath(directory), 0o600);
  return () => {
    server.close();
    closeSync(directory);
  };
}

/** Returns undefined if the cluster does not run. @throws UserError */
export async function requestControl(
  dataDirectory: string,
  request: ControlRequest = {},
): Promise<RunningCluster | undefined> {
  const directory = openSync(dataDirectory, 'r');
  const millisMax = request.change === undefined ? describeMillisMax : changeMillisMax;
  let text: string;
  try {
    const socket = connect(socketPath(directory));
    socket.setTimeout(millisMax, () => socket.destroy(new Error(`no response within ${millisMax / 1000} s`)));
    text = await readToEnd(socket.end(JSON.stringify(request)));
  } catch (error) {
    if (['ENOENT', 'ECONNREFUSED', 'ECONNRESET'].includes(systemCode(error))) return undefined;
    const message = `failed to reach the supervisor of ${dataDirectory}: ${(error as Error).message}`;
    throw new UserError(message, { cause: error });
  } finally {
    closeSync(directory);
  }
  if (text === '') return undefined;
  const response = JSON.parse(text) as Response;
  if ('error' in response) throw new UserError(response.error, { exitCode: response.exitCode });
  return response.cluster;
}

/** The path of a Unix socket has at most 107 bytes, so it leads through the descriptor of its directory. */
function socketPath(directory: number): string {
  return `/proc/self/fd/${directory}/${controlSocket}`;
}

function readToEnd(socket: Socket): Promise<string> {
  let text = '';
  socket.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
  return new Promise((resolve, reject) => socket.on('error', reject).on('end', () => resolve(text)));
}
