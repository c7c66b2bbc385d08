/**
 * The ports of a Go program, and the requests to its net/http servers. The program's side is
 * sim/runner/go-overlay/servers.go.
 *
 * Invariants:
 * - A port is open from `Listen` until `Close`, and speaks HTTP from the call of `Serve`.
 * - Each request has its own connection, and its response is delivered whole.
 */

import { concatBytes, encodeUtf8 } from '../../../../src/base/bytes.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { HttpRequest, HttpResponse } from '../../../../src/platform/http.ts';
import type { GuestConnection, GuestServers } from '../guest.ts';
import type { GoMemory } from './go-memory.ts';

interface Exchange {
  readonly port: number;
  readonly method: string;
  /** The request in HTTP/1.1. */
  readonly request: Uint8Array;
  respond(status: number, headers: Record<string, string>, body: Uint8Array): void;
  reset(): void;
  /** The program sets it while the connection is open. */
  readonly abort?: () => void;
}

type Support = readonly [
  served: (index: number, report: (port: number) => void) => void,
  exchange: (exchange: Exchange) => void,
  serveCallsAddress: number,
  /** The first word of an interface value that holds a `drydockListener`. */
  ownListenerType: number,
];

/** The length of `drydockServeCalls`, and the size of an entry. An entry is free again once the program is idle. */
const serveCallsMax = 16;
const serveCallBytes = 24;

export class GoServers implements GuestServers {
  readonly #ports = new Map<number, 'http' | 'other'>();
  readonly #changed: () => void;
  #support: Support | undefined;
  #serveCalls = 0;

  /** The global functions that the program calls. */
  readonly globals = {
    drydockRegisterServers: (...support: Support) => void (this.#support = support),
    drydockClosed: (port: number) => void (this.#ports.delete(port) && this.#changed()),
  };

  constructor(changed: () => void) {
    this.#changed = changed;
  }

  /** False for a module that drydock has not built. */
  get isSupported(): boolean {
    return this.#support !== undefined;
  }

  protocolOf(port: number): 'http' | 'other' | undefined {
    return this.#ports.get(port);
  }

  /** Handles a call of `Listen` with the net.TCPAddr at `at`. */
  listened(m: GoMemory, at: number): void {
    const [ip, port] = [m.bytes(at).join('.'), m.integer(at + 24)];
    const isLoopback = /^((0\.){10}255\.255\.)?127(\.\d+){3}$|^(0\.){15}1$/.test(ip);
    if (!isLoopback && !this.#ports.has(port)) this.#ports.set(port, 'other');
    this.#changed();
  }

  /** Handles a call of http.Server.Serve, whose arguments are at `at`. */
  served(m: GoMemory, at: number): void {
    if (this.#support === undefined) return;
    const [served, , address, ownListenerType] = this.#support;
    if (m.integer(at + 8) === ownListenerType) return;
    const index = this.#serveCalls++ % serveCallsMax;
    m.bytesAt(address + serveCallBytes * index, serveCallBytes).set(m.bytesAt(at, serveCallBytes));
    served(index, (port) => {
      if (this.#ports.has(port)) this.#ports.set(port, 'http');
      this.#changed();
    });
  }

  accept(port: number, { method, path, headers, body }: HttpRequest): GuestConnection {
    const { promise: result, resolve, reject } = Promise.withResolvers<HttpResponse>();
    const lines = Object.entries({ host: 'localhost', ...headers, 'content-length': body.length }).map(
      ([name, value]) => `${name}: ${value}\r\n`,
    );
    const exchange: Exchange = {
      port,
      method,
      request: concatBytes([encodeUtf8(`${method} ${path} HTTP/1.1\r\n${lines.join('')}\r\n`), body]),
      respond: (status, fields, bytes) => resolve({ status, headers: fields, body: bytes }),
      reset: () =>
        reject(new NetworkError('ECONNRESET', 'the program closed the connection without a response')),
    };
    if (this.protocolOf(port) === 'http') this.#support![1](exchange);
    else reject(new NetworkError('ECONNREFUSED', `port ${port} is closed`));
    return { result, close: () => exchange.abort?.() };
  }
}
