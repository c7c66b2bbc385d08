/**
 * Lets a node of a local cluster connect to the loopback of the machine, which is in another network namespace. The
 * supervisor opens each connection, and passes the socket to the agent over their IPC channel. That channel has no
 * address and no file, so a pod cannot use it.
 *
 * Invariant: the supervisor connects only to loopback addresses.
 */

import type { ChildProcess } from 'node:child_process';
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';

import { isLoopback } from '../../../base/ip.ts';
import type { HttpRequestOptions } from '../../http.ts';
import type { Address } from '../../network.ts';
import { messageOf, systemCode } from '../system-errors.ts';

/** Opens a TCP connection. Rejects with Node's error. */
export type Connect = (address: Address) => Promise<Socket>;

/** Servers that listen on `localhost` often bind only one of these. */
export const loopbackAddresses = ['127.0.0.1', '::1'] as const;
/** On the loopback, only a full queue of the listener delays a connection. */
const connectMillisMax = 5000;

interface Request extends Address {
  readonly id: number;
}

interface Reply {
  readonly id: number;
  readonly error?: { readonly code: string; readonly message: string };
}

/** In the supervisor: serves the requests of an agent, while its node is connected. */
export function serveMachineLoopback(agent: ChildProcess, isConnected: () => boolean): void {
  const open: Connect = async (address) => {
    if (!isLoopback(address.host)) throw new Error('the address is not on the loopback');
    if (!isConnected()) throw new Error('the node is disconnected');
    return await connectToLoopback(address);
  };
  agent.on('message', ({ id, host, port }: Request) => {
    // Sending fails only if the agent has exited.
    open({ host, port }).then(
      (socket) => agent.send({ id }, socket, (error) => error && socket.destroy()),
      (error) => agent.send({ id, error: { code: systemCode(error), message: messageOf(error) } }, () => {}),
    );
  });
}

async function connectToLoopback({ host, port }: Address): Promise<Socket> {
  const errors: unknown[] = [];
  for (const each of host === 'localhost' ? loopbackAddresses : [host]) {
    // A paused socket reads nothing, so that all bytes reach the process that uses it.
    const socket = connect({ host: each, port, noDelay: true }).pause();
    try {
      await once(socket, 'connect', { signal: AbortSignal.timeout(connectMillisMax) });
      return socket;
    } catch (error) {
      socket.destroy();
      errors.push(error);
    }
  }
  throw errors[0];
}

/** Has one entry for each connection that an HTTP request waits for. Undefined outside a local cluster. */
let pending: Map<number, (reply: Reply, socket: Socket | undefined) => void> | undefined;
let nextId = 0;

/** In the agent: makes `selectConnect` use the supervisor, if this process has a channel to it. */
export function useMachineLoopback(): void {
  if (process.channel === undefined || pending !== undefined) return;
  pending = new Map();
  process.on('message', (reply: Reply, socket) => pending?.get(reply.id)?.(reply, socket as Socket));
  process.channel.unref();
}

/** Returns how a request connects to its server or its proxy, or undefined if it does so as usual. */
export function selectConnect(
  { host }: Address,
  options: Pick<HttpRequestOptions, 'proxy' | 'reachesMachine'>,
  proxy: URL | undefined,
): Connect | undefined {
  if (pending === undefined) return undefined;
  if (proxy !== undefined) return options.proxy === 'environment' ? connectToProxy : undefined;
  return options.reachesMachine === true && isLoopback(host) ? connectToNodeOrMachine : undefined;
}

/** The proxy variables are the machine's. Its own name often resolves to a loopback address. */
async function connectToProxy({ host, port }: Address): Promise<Socket> {
  const resolved = isLoopback(host) ? host : (await lookup(host)).address;
  if (isLoopback(resolved)) return await connectToMachine({ host: resolved, port });
  const socket = connect({ host, port, noDelay: true });
  await once(socket, 'connect');
  return socket;
}

/** The node comes first, because a registry in the cluster can have a port on each node's own loopback. */
function connectToNodeOrMachine(address: Address): Promise<Socket> {
  return connectToLoopback(address).then(
    (socket) => socket.resume(),
    () => connectToMachine(address),
  );
}

function connectToMachine({ host, port }: Address): Promise<Socket> {
  const id = nextId++;
  return new Promise((resolve, reject) => {
    const settle = ({ error }: Omit<Reply, 'id'>, socket?: Socket): void => {
      pending?.delete(id);
      if (socket) return resolve(socket);
      // The kernel drops a passed socket if this process has no descriptor left.
      const { code = '', message = 'the socket was lost' } = error ?? {};
      reject(Object.assign(new Error(`${message}, on the machine of this local cluster`), { code }));
    };
    pending?.set(id, settle);
    process.send?.({ id, host, port } satisfies Request, undefined, {}, (error) => {
      if (error) settle({ error: { code: systemCode(error), message: error.message } });
    });
  });
}
