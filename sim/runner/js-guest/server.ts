import { EventEmitter } from 'node:events';

import { NetworkError } from '../../../src/platform/errors.ts';
import type { HttpRequest } from '../../../src/platform/http.ts';
import type { GuestConnection, GuestServers } from '../../cluster/guests/guest.ts';
import { openRequest, type IncomingRequest } from './incoming-request.ts';
import type { Lifecycle } from './lifecycle.ts';

const ephemeralPort = 49_152;

type Protocol = ReturnType<GuestServers['protocolOf']>;

/** The servers of one process that other hosts can reach, by port. */
export class OpenPorts
  extends Map<number, { readonly protocol: Protocol; accept(request: HttpRequest): GuestConnection }>
  implements GuestServers
{
  protocolOf(port: number): Protocol {
    return this.get(port)?.protocol;
  }

  accept(port: number, request: HttpRequest): GuestConnection {
    const refuse = () => Promise.reject(new NetworkError('ECONNREFUSED', `port ${port} is closed`));
    return this.get(port)?.accept(request) ?? { result: refuse(), close() {} };
  }
}

/** Returns `Server` and `createServer`. A server of another protocol than `http` listens, but no client connects. */
export function createServers(life: Lifecycle, ports: OpenPorts, protocol: Protocol = 'other'): object {
  class Server extends EventEmitter {
    readonly protocol = protocol;
    listening = false;
    #address: { address: string; family: string; port: number } | null = null;
    #hasRef = true;
    readonly #requests = new Set<IncomingRequest>();

    constructor(...args: unknown[]) {
      super();
      const handler = args.find((one) => typeof one === 'function');
      if (handler !== undefined) this.on('request', handler as () => void);
    }

    listen(...args: unknown[]): this {
      const [first, second] = args;
      const options = typeof first === 'object' && first !== null ? first : { port: first, host: second };
      const { port, host } = options as { readonly port?: unknown; readonly host?: unknown };
      const address = typeof host === 'string' ? host.replace(/^localhost$/, '127.0.0.1') : '::';
      this.#address = {
        address,
        family: address.includes(':') ? 'IPv6' : 'IPv4',
        port: Number(port) || ephemeralPort,
      };
      if (!/^(127\.|::1$)/.test(address)) ports.set(this.#address.port, this);
      return this.#change(true, 'listening', args.at(-1));
    }

    close(onClose?: unknown): this {
      if (ports.get(this.#address?.port ?? 0) === this) ports.delete(this.#address!.port);
      this.#address = null;
      return this.#change(false, 'close', onClose);
    }

    accept(sent: HttpRequest): GuestConnection {
      const incoming = openRequest(sent);
      const { socket, request, response, result } = incoming;
      this.#requests.add(incoming);
      life.keepAlive(incoming, true);
      socket.once('close', () => {
        this.#requests.delete(incoming);
        if (!this.listening && this.#requests.size === 0) life.later(() => this.emit('close'));
        life.keepAlive(incoming, false);
      });
      life.call(() => this.emit('connection', socket));
      life.call(() => this.emit('request', request, response));
      return { result, close: () => void socket.destroy() };
    }

    address(): object | null {
      return this.#address;
    }

    ref(): this {
      return this.#setRef(true);
    }

    unref(): this {
      return this.#setRef(false);
    }

    setTimeout(): this {
      return this;
    }

    closeAllConnections(): void {
      for (const { socket } of this.#requests) socket.destroy();
    }

    closeIdleConnections(): void {}
    setSecureContext(): void {}

    #change(isListening: boolean, event: string, listener: unknown): this {
      this.listening = isListening;
      if (typeof listener === 'function') this.once(event, listener as () => void);
      // A server has closed only when its last request has ended.
      if (isListening || this.#requests.size === 0) life.later(() => this.emit(event));
      life.environment.portsChanged();
      return this.#setRef(this.#hasRef);
    }

    #setRef(hasRef: boolean): this {
      this.#hasRef = hasRef;
      life.keepAlive(this, hasRef && this.listening);
      return this;
    }
  }
  const createServer = (...args: unknown[]): Server => new Server(...args);
  return { Server, createServer, createSecureServer: createServer };
}
