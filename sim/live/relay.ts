import { createServer, connect, type AddressInfo, type Server, type Socket } from 'node:net';

import type { Address } from '../../src/platform/network.ts';
import type { Lane, RelayPath } from './relay-path.ts';

/** The paths for the two directions of a connection. */
export interface PathPair {
  /** From the dialler to the listener. */
  readonly there: RelayPath;
  readonly back: RelayPath;
}

/**
 * Identifies a connection's paths from the first bytes that its dialler sends. It returns undefined until
 * they are known, and data passes without faults meanwhile.
 */
export type Recognize = (bytes: Uint8Array) => PathPair | undefined;

/** The maximum number of bytes buffered per direction. Anything more stays in the sender's kernel. */
const waitingBytesMax = 256 * 1024;
/**
 * A connection whose bytes are held longer than this breaks at the sender (TCP_USER_TIMEOUT, as in
 * sim/engine/network).
 */
const brokenAfterMillis = 5000;
const loopback = '127.0.0.1';

/**
 * A TCP relay whose paths can be cut, clogged and slowed in each direction. Like TCP, it delivers every byte
 * in order or breaks the connection. Data that a cut holds is delivered if the cut heals in time.
 */
export class Relay {
  readonly #server: Server;
  readonly #target: Address;
  readonly #recognize: () => Recognize;
  readonly #connections = new Set<Connection>();

  private constructor(target: Address, recognize: () => Recognize) {
    this.#target = target;
    this.#recognize = recognize;
    this.#server = createServer({ allowHalfOpen: true, noDelay: true }, (near) => this.#accept(near));
  }

  /** Listens on an ephemeral port. `recognize` is called once for each connection. */
  static async open(target: Address, recognize: () => Recognize): Promise<Relay> {
    const relay = new Relay(target, recognize);
    await new Promise<void>((resolve, reject) => {
      relay.#server.once('error', reject);
      relay.#server.listen({ host: loopback, port: 0 }, resolve);
    });
    return relay;
  }

  get address(): Address {
    return { host: loopback, port: (this.#server.address() as AddressInfo).port };
  }

  close(): void {
    this.#server.close();
    for (const connection of this.#connections) connection.destroy();
  }

  #accept(near: Socket): void {
    const far = connect({ ...this.#target, allowHalfOpen: true, noDelay: true });
    const connection = new Connection(near, far, this.#recognize(), () => {
      this.#connections.delete(connection);
    });
    this.#connections.add(connection);
  }
}

class Connection {
  readonly #near: Socket;
  readonly #far: Socket;
  readonly #there: RelayLane;
  readonly #back: RelayLane;
  readonly #onClosed: () => void;
  #recognize: Recognize | undefined;
  #open = 2;

  constructor(near: Socket, far: Socket, recognize: Recognize, onClosed: () => void) {
    this.#near = near;
    this.#far = far;
    this.#onClosed = onClosed;
    this.#recognize = recognize;
    this.#there = new RelayLane(near, far, () => this.destroy());
    this.#back = new RelayLane(far, near, () => this.destroy());
    near.on('data', (bytes: Buffer) => {
      this.#tryRecognize(bytes);
      this.#there.take(bytes);
    });
    far.on('data', (bytes: Buffer) => this.#back.take(bytes));
    for (const [socket, lane] of [
      [near, this.#there],
      [far, this.#back],
    ] as const) {
      // The `close` event follows and handles the failure.
      socket.on('error', () => {});
      socket.on('end', () => lane.end());
      socket.on('close', (failed) => {
        lane.close(failed);
        if (--this.#open > 0) return;
        this.#there.leave();
        this.#back.leave();
        this.#onClosed();
      });
    }
    // A connection that the port alone identifies is recognized before it sends anything.
    this.#tryRecognize(new Uint8Array(0));
  }

  /**
   * Closes both sockets at once, dropping unwritten data. resetAndDestroy would wait for a paused process.
   */
  destroy(): void {
    this.#near.destroy();
    this.#far.destroy();
  }

  #tryRecognize(bytes: Uint8Array): void {
    const paths = this.#recognize?.(bytes);
    if (paths === undefined) return;
    this.#recognize = undefined;
    this.#there.usePath(paths.there);
    this.#back.usePath(paths.back);
  }
}

type Piece =
  | { readonly type: 'bytes'; readonly bytes: Uint8Array; readonly dueMillis: number }
  | { readonly type: 'end' | 'break'; readonly dueMillis: number };

/** One direction of a connection. It forwards data when its path allows. */
class RelayLane implements Lane {
  readonly #from: Socket;
  readonly #to: Socket;
  readonly #destroy: () => void;
  #path: RelayPath | undefined;
  #waiting: Piece[] = [];
  #waitingBytes = 0;
  #lastDueMillis = 0;
  #timer: NodeJS.Timeout | undefined;
  /** Runs while a blocked path holds data. */
  #breakTimer: NodeJS.Timeout | undefined;
  #ended = false;

  constructor(from: Socket, to: Socket, destroy: () => void) {
    this.#from = from;
    this.#to = to;
    this.#destroy = destroy;
    to.on('drain', () => this.#applyBackpressure());
  }

  /** Routes all further data over `path`. */
  usePath(path: RelayPath): void {
    this.#path = path;
    path.attach(this);
  }

  leave(): void {
    this.#path?.detach(this);
    clearTimeout(this.#timer);
    clearTimeout(this.#breakTimer);
  }

  take(bytes: Uint8Array): void {
    this.#push({ type: 'bytes', bytes, dueMillis: this.#due(bytes.length) });
    this.#waitingBytes += bytes.length;
    this.#pump();
  }

  /** Handles the sender's end of stream. */
  end(): void {
    this.#ended = true;
    this.#push({ type: 'end', dueMillis: this.#due(0) });
    this.#pump();
  }

  /** Handles the closing of the sender's socket. */
  close(failed: boolean): void {
    if (this.#ended && !failed) return;
    this.#push({ type: 'break', dueMillis: this.#due(0) });
    this.#pump();
  }

  resume(): void {
    this.#pump();
  }

  reset(): void {
    this.#destroy();
  }

  #push(piece: Piece): void {
    if (this.#path?.isBlocked === true) this.#path.held();
    this.#waiting.push(piece);
  }

  #due(bytes: number): number {
    const now = performance.now();
    const delay = this.#path?.delayMillis(bytes, now) ?? 0;
    // A stream is never reordered.
    this.#lastDueMillis = Math.max(this.#lastDueMillis, now + delay);
    return delay === 0 && this.#waiting.length === 0 ? now : this.#lastDueMillis;
  }

  #pump(): void {
    clearTimeout(this.#timer);
    while (this.#waiting.length > 0) {
      if (this.#path?.isBlocked === true) {
        this.#breakTimer ??= setTimeout(() => this.#from.destroy(), brokenAfterMillis);
        break;
      }
      clearTimeout(this.#breakTimer);
      this.#breakTimer = undefined;
      const [piece] = this.#waiting as [Piece];
      const waitMillis = piece.dueMillis - performance.now();
      if (waitMillis > 0) {
        this.#timer = setTimeout(() => this.#pump(), Math.ceil(waitMillis));
        break;
      }
      this.#waiting.shift();
      this.#deliver(piece);
    }
    this.#applyBackpressure();
  }

  #deliver(piece: Piece): void {
    if (piece.type === 'bytes') this.#waitingBytes -= piece.bytes.length;
    if (this.#to.destroyed) return;
    switch (piece.type) {
      case 'bytes':
        this.#to.write(piece.bytes);
        break;
      case 'end':
        this.#to.end();
        break;
      case 'break':
        this.#to.destroy();
    }
  }

  /** Applies backpressure to the sender while too much data is buffered. */
  #applyBackpressure(): void {
    if (this.#waitingBytes > waitingBytesMax || this.#to.writableNeedDrain) this.#from.pause();
    else if (this.#from.isPaused()) this.#from.resume();
  }
}
