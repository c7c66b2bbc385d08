import { EventEmitter } from 'node:events';

import type { Lifecycle } from './lifecycle.ts';

const ephemeralPort = 49_152;

/** Returns `Server` and `createServer` for health and metrics endpoints. A server listens, but no client connects. */
export function createServers(life: Lifecycle): object {
  class Server extends EventEmitter {
    listening = false;
    #address: object | null = null;
    #hasRef = true;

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
      return this.#change(true, 'listening', args.at(-1));
    }

    close(onClose?: unknown): this {
      this.#address = null;
      return this.#change(false, 'close', onClose);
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

    closeAllConnections(): void {}
    closeIdleConnections(): void {}
    setSecureContext(): void {}

    #change(isListening: boolean, event: string, listener: unknown): this {
      this.listening = isListening;
      if (typeof listener === 'function') this.once(event, listener as () => void);
      life.later(() => this.emit(event));
      return this.#setRef(this.#hasRef);
    }

    #setRef(hasRef: boolean): this {
      this.#hasRef = hasRef;
      life.keepAlive(this, hasRef && this.listening);
      return this;
    }
  }
  const createServer = (): Server => new Server();
  return { Server, createServer, createSecureServer: createServer };
}
