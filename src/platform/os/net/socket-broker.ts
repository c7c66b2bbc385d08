/**
 * Opens sockets in another network namespace. Node cannot enter one, but a socket stays in the
 * namespace in which it was created. So a child there creates each socket and passes it to this process. The
 * child exits when this process does.
 *
 * Node passes one socket for each iteration of this process's event loop. On a busy machine that can be fewer than a
 * client opens, so a request that is timed must use `exchange`, which passes none.
 *
 * Invariant: each request settles once, at the latest when the child exits.
 */

import { spawn, type ChildProcess } from 'node:child_process';
import type { Socket as UdpSocket } from 'node:dgram';
import type { Server, Socket } from 'node:net';

import { embedFile } from '../../../embed/embed-file.ts';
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
const childProgram = embedFile(import.meta, 'socket-broker-child.cjs');

export interface Exchange {
  /** What to send once the connection is open. */
  readonly text: string;
  /** How much of the response to wait for. With 0, nothing is sent. */
  readonly bytesMin: number;
  /** Covers the connection and the response. */
  readonly timeoutMillis: number;
}

export interface ExchangeResponse {
  /** The first `bytesMin` bytes as Latin-1, or fewer if the connection ended before. */
  readonly head: string;
  readonly error?: string;
}

interface Reply {
  readonly id: number;
  readonly response?: ExchangeResponse;
  readonly error?: { readonly code?: string; readonly message: string };
}

export class SocketBroker {
  readonly #prefix: () => readonly string[];
  readonly #pending = new Map<number, (error: Reply['error'], result: unknown) => void>();
  #child: ChildProcess | undefined;
  #nextId = 0;

  /** `prefix` returns the words that make a command run in the namespace. The child starts when it is needed. */
  constructor(prefix: () => readonly string[]) {
    this.#prefix = prefix;
  }

  /** Like `Streams.connect`, but without TLS. */
  readonly connect: Streams['connect'] = async (address, events, options = {}) => {
    const socket = (await this.#request('tcp', address, options)) as Socket;
    socket.allowHalfOpen = true;
    forwardEvents(socket, events);
    return new SocketStream(socket);
  };

  /** Makes one request on a new connection, all of it in the child. @throws NetworkError if it cannot connect */
  async exchange(address: Address, exchange: Exchange): Promise<ExchangeResponse> {
    return (await this.#request('exchange', address, exchange)) as ExchangeResponse;
  }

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
    protocol: 'tcp' | 'exchange' | 'udp' | 'listen',
    address: Address,
    { timeoutMillis = connectMillisDefault, text, bytesMin }: Partial<Exchange> = {},
  ): Promise<unknown> {
    const id = this.#nextId++;
    const child = (this.#child ??= this.#start());
    return new Promise((resolve, reject) => {
      this.#pending.set(id, (error, result) => {
        this.#pending.delete(id);
        if (result !== undefined) return resolve(result);
        // The kernel drops a passed socket if this process has no descriptor left.
        const failure = Object.assign(new Error(error?.message ?? 'the socket was lost'), {
          code: error?.code,
        });
        reject((protocol === 'udp' || protocol === 'listen' ? listenError : connectError)(failure, address));
      });
      child.send({ id, protocol, ...address, timeoutMillis, text, bytesMin });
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
    child.on('message', ({ id, error, response }: Reply, socket) =>
      this.#pending.get(id)?.(error, socket ?? response),
    );
    return child.on('error', lost).on('exit', lost);
  }
}
