/**
 * Opens sockets in another network namespace. Node cannot enter one, but a socket stays in the
 * namespace in which it was created. So a child there creates each socket and passes it to this process. No
 * data passes through the child, which exits when this process does.
 *
 * Invariant: each request settles once, at the latest when the child exits.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import type { Socket as UdpSocket } from 'node:dgram';
import type { Server, Socket } from 'node:net';

import type { Datagrams } from '../../datagrams.ts';
import type { Address } from '../../network.ts';
import type { Streams } from '../../streams.ts';
import { inlineNodeCommand } from '../process/signals.ts';
import { connectError, listenError } from '../system-errors.ts';
import { wrapDatagramSocket } from './os-datagrams.ts';
import { listenForStreams } from './os-streams.ts';
import { forwardEvents, SocketStream } from './socket-stream.ts';

/** Enough for a connection whose first two packets are lost. */
const connectMillisDefault = 5000;

/** A paused socket reads nothing, so the child does not take the greeting of a server that speaks first. */
const childProgram = `
process.on('disconnect', () => process.exit(0));
process.on('message', ({ id, protocol, host, port, timeoutMillis }) => {
  const fail = ({ code, message }) => process.send({ id, error: { code, message } });
  if (protocol === 'udp') {
    const socket = require('node:dgram').createSocket('udp4').on('error', fail);
    return socket.bind(port, host, () => process.send({ id }, socket, () => socket.close()));
  }
  if (protocol === 'listen') {
    const server = require('node:net').createServer((early) => early.resetAndDestroy()).on('error', fail);
    return server.listen(port, host, () => process.send({ id }, server, () => server.close()));
  }
  const socket = require('node:net').connect({ host, port, noDelay: true }).pause();
  const timeout = { code: 'ETIMEDOUT', message: 'no response within ' + timeoutMillis + ' ms' };
  const timer = setTimeout(() => socket.destroy(timeout), timeoutMillis);
  socket.on('error', (error) => (clearTimeout(timer), fail(error)));
  socket.on('connect', () => (clearTimeout(timer), process.send({ id }, socket)));
});`;

interface Reply {
  readonly id: number;
  readonly error?: { readonly code?: string; readonly message: string };
}

export class SocketBroker {
  readonly #prefix: () => readonly string[];
  readonly #pending = new Map<number, (error: Reply['error'], socket: unknown) => void>();
  #child: ChildProcess | undefined;
  #nextId = 0;

  /** `prefix` returns the words that make a command run in the namespace. The child starts when it is needed. */
  constructor(prefix: () => readonly string[]) {
    this.#prefix = prefix;
  }

  /** Like `Streams.connect`, but without TLS. */
  readonly connect: Streams['connect'] = async (address, events, options = {}) => {
    const socket = (await this.#request('tcp', address, options.timeoutMillis)) as Socket;
    socket.allowHalfOpen = true;
    forwardEvents(socket, events);
    return new SocketStream(socket);
  };

  readonly listen: Streams['listen'] = async (address, accept) =>
    listenForStreams(address, accept, (await this.#request('listen', address)) as Server);

  /** IPv4 only. */
  readonly datagrams: Datagrams = {
    open: async (address, receive) =>
      wrapDatagramSocket((await this.#request('udp', address)) as UdpSocket, address.host, receive),
  };

  /** Stops the child, and fails the pending requests. Open sockets stay open, and a later request starts a new child. */
  close(): void {
    this.#child?.kill('SIGKILL');
    this.#child = undefined;
    for (const settle of this.#pending.values())
      settle({ message: 'the socket broker has exited' }, undefined);
  }

  #request(
    protocol: 'tcp' | 'udp' | 'listen',
    address: Address,
    timeoutMillis = connectMillisDefault,
  ): Promise<unknown> {
    const id = this.#nextId++;
    const child = (this.#child ??= this.#start());
    return new Promise((resolve, reject) => {
      this.#pending.set(id, (error, socket) => {
        this.#pending.delete(id);
        if (socket !== undefined) return resolve(socket);
        // The kernel drops a passed socket if this process has no descriptor left.
        const failure = Object.assign(new Error(error?.message ?? 'the socket was lost'), {
          code: error?.code,
        });
        reject((protocol === 'tcp' ? connectError : listenError)(failure, address));
      });
      child.send({ id, protocol, ...address, timeoutMillis });
    });
  }

  #start(): ChildProcess {
    const [program, ...args] = [...this.#prefix(), ...inlineNodeCommand(childProgram)];
    const child = spawn(program!, args, {
      env: { PATH: process.env['PATH'] },
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
      detached: true,
    });
    const lost = (): void => void (this.#child === child && this.close());
    child.on('message', ({ id, error }: Reply, socket) =>
      this.#pending.get(id)?.(error, socket ?? undefined),
    );
    return child.on('error', lost).on('exit', lost);
  }
}
