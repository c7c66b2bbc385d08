/** Limits the connections of each listener, and those of all listeners together, and reports the client at fault. */

import type { Server, Socket } from 'node:net';
import { isMainThread } from 'node:worker_threads';

import type { Metrics } from '../../../base/metrics.ts';
import type { Platform } from '../../platform.ts';
import { ownLimits } from '../process/own-limits.ts';
import { ConnectionPool, type Connection } from './connection-pool.ts';
import { deferHandshakes } from './deferred-handshake.ts';
import { breakSocket, endsOf } from './socket-stream.ts';
import { peerIdentity } from './tls.ts';

export const connectionsPerListenerMax = 8_192;
/**
 * The share of the process's file descriptors for this thread's listeners. A server's store has its own thread, so
 * its peers have their own share. The remaining quarter is for files and outgoing connections.
 */
const descriptorShare = isMainThread ? 5 / 8 : 1 / 8;
/** Above this load, a pool's largest client is reported. */
const reportedLoad = 0.75;
/** A client with this many connections that send nothing is reported, although timeouts keep it below the limit. */
const reportedSilentConnections = 256;
const reportMillis = 5_000;
/** The lasting error outlives its cause by this time, so that it also shows a client that comes in bursts. */
const errorLifetimeMillis = 60_000;

let reporter: Pick<Platform, 'logger' | 'lastingErrors'> | undefined;
/** The limit that this thread's listeners share, by capacity. There is one, unless the limit on open files changes. */
const sharedLimits = new Map<number, Limit>();
const evictionsByPort = new Map<number, number>();

/** The limits belong to the thread, so the latest of its platforms reports for all of them. */
export function reportConnectionLimitsTo(platform: NonNullable<typeof reporter>): void {
  reporter = platform;
}

export function addConnectionMetric(metrics: Metrics): void {
  const help = 'Connections that were closed to make room for new ones.';
  metrics.labelled('drydock_evicted_connections_total', help, 'counter', ['port'], () =>
    Array.from(evictionsByPort, ([port, count]) => [[String(port)], count] as const),
  );
}

/** `descriptors` is the number of file descriptors that serving one connection takes. */
export function limitConnections(server: Server, descriptors: number): void {
  const own = new Limit(connectionsPerListenerMax, 'connections that the port allows');
  const shared = sharedLimit();
  /** Node does not expose which TCP socket a TLS socket belongs to. */
  const byEnds = new Map<string, AcceptedConnection>();
  const admit = (connection: Connection): void => {
    own.admit(connection, 1);
    shared.admit(connection, descriptors);
  };
  const isTls = 'setSecureContext' in server;
  if (isTls) {
    deferHandshakes(server, (socket) => {
      const connection = byEnds.get(endsOf(socket));
      if (connection !== undefined) own.noteSilence(connection);
    });
  }
  server.on('connection', (socket: Socket) => {
    if (socket.destroyed) return;
    const ends = endsOf(socket);
    const release = (): void => {
      if (byEnds.get(ends) === connection) byEnds.delete(ends);
      own.release(connection);
      shared.release(connection);
    };
    const connection = new AcceptedConnection(socket, isTls, release);
    if (socket.remoteAddress !== undefined) byEnds.set(ends, connection);
    socket.once('close', release);
    admit(connection);
  });
  server.on('secureConnection', (socket: Socket) => {
    const connection = socket.destroyed ? undefined : byEnds.get(endsOf(socket));
    if (connection === undefined) return;
    connection.secure(socket);
    admit(connection);
  });
}

function sharedLimit(): Limit {
  const capacity = Math.floor(ownLimits.openFilesMax() * descriptorShare);
  const unit = 'file descriptors that the limit on open files leaves for connections';
  return sharedLimits.getOrInsertComputed(capacity, () => new Limit(capacity, unit));
}

class AcceptedConnection implements Connection {
  readonly address: string;
  readonly port: number;
  user: string | undefined;
  readonly #isTls: boolean;
  readonly #release: () => void;
  #socket: Socket;

  constructor(socket: Socket, isTls: boolean, release: () => void) {
    this.address = socket.remoteAddress?.replace(/^::ffff:/, '') ?? 'a local process';
    this.port = socket.localPort ?? 0;
    this.#socket = socket;
    this.#isTls = isTls;
    this.#release = release;
  }

  get receivedBytes(): number {
    return this.#socket.bytesRead;
  }

  secure(socket: Socket): void {
    this.#socket = socket;
    this.user = peerIdentity(socket)?.user ?? '';
  }

  evict(): void {
    this.#release();
    evictionsByPort.set(this.port, (evictionsByPort.get(this.port) ?? 0) + 1);
    // The TCP socket of an unfinished handshake may be shutting down, which forbids a reset.
    if (this.#isTls) return void this.#socket.destroy();
    breakSocket(this.#socket);
    // After an orderly close, the proxy would keep its own connection for a client that has finished sending.
    if (this.#socket.readableEnded && this.#socket.listenerCount('error') > 0)
      this.#socket.emit('error', new Error('the connection was evicted at the connection limit'));
  }
}

/** Keeps a pool within its capacity, and reports its largest client for as long as it is nearly full. */
class Limit {
  readonly #pool: ConnectionPool;
  readonly #unit: string;
  /** Set for `reportMillis` after a report. */
  #isPaused = false;
  #latestReport = { address: '', millis: 0 };

  constructor(capacity: number, unit: string) {
    this.#pool = new ConnectionPool(capacity);
    this.#unit = unit;
  }

  admit(connection: Connection, weight: number): void {
    this.#pool.add(connection, weight);
    this.#checkLoad();
    while (this.#pool.load > 1) this.#pool.chooseVictim().evict();
  }

  release(connection: Connection): void {
    this.#pool.delete(connection);
  }

  /** Call this before closing a connection that has sent nothing. */
  noteSilence(connection: Connection): void {
    if (!this.#isPaused && this.#pool.countOf(connection) >= reportedSilentConnections)
      this.#report(connection, 'without beginning a TLS handshake');
  }

  #checkLoad(): void {
    if (this.#isPaused || this.#pool.load <= reportedLoad) return;
    const problem = `while most of the ${this.#pool.capacity} ${this.#unit} were in use; at the limit, its old connections are closed`;
    this.#report(this.#pool.chooseVictim(), problem);
  }

  #report(connection: Connection, problem: string): void {
    const { address, port, user } = connection;
    const owner = user ? ` as the user ${JSON.stringify(user)}` : '';
    const cause = `it held ${this.#pool.countOf(connection)} connections${owner} ${problem}`;
    const [previous, millis] = [this.#latestReport, performance.now()];
    if (address !== previous.address || millis - previous.millis > errorLifetimeMillis)
      reporter?.logger.warn('a client has too many connections', { address, port, problem: cause });
    this.#latestReport = { address, millis };
    reporter?.lastingErrors?.publish({
      component: 'connections',
      object: `${address} on ${port === 0 ? 'a Unix socket' : `port ${port}`}`,
      cause,
      remedy: 'find the client with `ss -tnp` on its host, and make it close or reuse its connections',
      isImmediate: true,
      lifetimeMillis: errorLifetimeMillis,
    });
    this.#isPaused = true;
    setTimeout(() => {
      this.#isPaused = false;
      this.#checkLoad();
    }, reportMillis).unref();
  }
}
