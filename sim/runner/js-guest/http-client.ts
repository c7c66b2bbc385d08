import { IncomingMessage, STATUS_CODES, type RequestOptions } from 'node:http';
import type { Socket } from 'node:net';
import { Duplex, Stream } from 'node:stream';
import { urlToHttpOptions } from 'node:url';

import type { ByteStream, StreamEvents } from '../../../src/platform/streams.ts';
import { startExchange } from './exchange.ts';
import type { Lifecycle } from './lifecycle.ts';
import { abortError, type Timers } from './timers.ts';

type Callback = (...args: unknown[]) => void;

const isCallback = (value: unknown): value is Callback => typeof value === 'function';
const reset = (message: string): Error => Object.assign(new Error(message), { code: 'ECONNRESET' });

/** Returns `request` and `get` of `node:http` or `node:https`. Agents and TLS options have no effect. */
export function createHttpClient(life: Lifecycle, timers: Timers, protocol: 'http:' | 'https:') {
  const request = (...args: unknown[]): ClientRequest => {
    const url = typeof args[0] === 'string' ? new URL(args[0]) : args[0];
    const [first, second] = [url instanceof URL ? urlToHttpOptions(url) : url, args[1]] as RequestOptions[];
    const created = new ClientRequest(life, timers, { protocol, ...first, ...second });
    const onResponse = args.find(isCallback);
    return onResponse === undefined ? created : created.once('response', onResponse);
  };
  return { request, get: (...args: unknown[]) => request(...args).end(), ClientRequest };
}

/** Collects a request's body, and sends the request when it ends. */
class ClientRequest extends Stream {
  readonly method: string;
  readonly path: string;
  readonly host: string;
  readonly socket: Socket;
  readonly connection: Socket;
  readonly writable = true;
  res: IncomingMessage | undefined;
  writableEnded = false;
  headersSent = false;
  destroyed = false;
  aborted = false;
  readonly #life: Lifecycle;
  readonly #timers: Timers;
  readonly #url: string;
  readonly #headers = new Map<string, unknown>();
  readonly #chunks: Uint8Array[] = [];
  #cancel: (() => void) | undefined;
  #serverEnd: StreamEvents | undefined;
  #idleTimer: ReturnType<Timers['setTimeout']> | undefined;

  constructor(life: Lifecycle, timers: Timers, options: RequestOptions) {
    super();
    const { protocol, hostname, host, port, socketPath, signal, timeout, auth } = options;
    if (socketPath) life.denyAndThrow(`connect to the socket ${socketPath}`);
    this.#life = life;
    this.#timers = timers;
    this.method = (options.method || 'GET').toUpperCase();
    this.path = options.path || '/';
    this.host = hostname || host || 'localhost';
    const name = /:.*:/.test(this.host) && !this.host.startsWith('[') ? `[${this.host}]` : this.host;
    this.#url = `${protocol ?? 'http:'}//${name}${port ? `:${port}` : ''}${this.path}`;
    if (auth) this.setHeader('authorization', `Basic ${Buffer.from(auth).toString('base64')}`);
    for (const [key, value] of Object.entries(options.headers ?? {})) this.setHeader(key, value);
    this.socket = this.connection = this.#createSocket(protocol === 'https:');
    if (timeout !== undefined) this.setTimeout(timeout);
    if (signal !== undefined) {
      const onAbort = (): void => void this.destroy(abortError(signal));
      signal.addEventListener('abort', onAbort);
      this.once('close', () => signal.removeEventListener('abort', onAbort));
      if (signal.aborted) onAbort();
    }
    process.nextTick(() => this.destroyed || this.emit('socket', this.socket));
  }

  setHeader(name: string, value: unknown): this {
    this.#headers.set(name.toLowerCase(), value);
    return this;
  }

  getHeader(name: string): unknown {
    return this.#headers.get(name.toLowerCase());
  }

  getHeaders(): object {
    return Object.fromEntries(this.#headers);
  }

  hasHeader(name: string): boolean {
    return this.#headers.has(name.toLowerCase());
  }

  removeHeader(name: string): void {
    this.#headers.delete(name.toLowerCase());
  }

  flushHeaders(): void {}
  setNoDelay(): void {}
  setSocketKeepAlive(): void {}

  setTimeout(millis: number, onTimeout?: Callback): this {
    if (onTimeout !== undefined) this.once('timeout', onTimeout);
    this.#idleTimer?.close();
    const fire = (): void => {
      for (const emitter of [this.socket, this, this.res] as (Stream | undefined)[]) emitter?.emit('timeout');
    };
    this.#idleTimer =
      millis > 0 && !this.destroyed ? this.#timers.setTimeout(fire, millis).unref() : undefined;
    return this;
  }

  write(chunk: string | Uint8Array, ...rest: unknown[]): boolean {
    const encoding = typeof rest[0] === 'string' ? (rest[0] as BufferEncoding) : undefined;
    this.#chunks.push(typeof chunk === 'string' ? Buffer.from(chunk, encoding) : Buffer.from(chunk));
    const onWritten = rest.find(isCallback);
    if (onWritten !== undefined) process.nextTick(onWritten);
    return true;
  }

  end(...args: unknown[]): this {
    if (this.writableEnded) return this;
    if (args[0] && !isCallback(args[0]))
      this.write(args[0] as string, ...args.slice(1, 2).filter((one) => !isCallback(one)));
    const onFinish = args.find(isCallback);
    if (onFinish !== undefined) this.once('finish', onFinish);
    this.writableEnded = this.headersSent = true;
    process.nextTick(() => this.destroyed || this.#send());
    return this;
  }

  abort(): void {
    if (!this.aborted) process.nextTick(() => this.emit('abort'));
    this.aborted = true;
    this.destroy();
  }

  destroy(error?: Error): this {
    if (this.destroyed) return this;
    this.destroyed = true;
    this.#cancel?.();
    this.#idleTimer?.close();
    process.nextTick(() => {
      const { res } = this;
      if (error !== undefined || res === undefined) this.emit('error', error ?? reset('socket hang up'));
      if (res?.complete === false) res.destroy(reset('aborted'));
      this.emit('close');
    });
    return this;
  }

  #send(): void {
    const headers = Object.fromEntries(
      [...this.#headers].map(([name, value]) => [
        name,
        Array.isArray(value) ? value.join(', ') : String(value),
      ]),
    );
    const request = {
      url: this.#url,
      method: this.method,
      headers,
      body: new Uint8Array(Buffer.concat(this.#chunks)),
    };
    this.#cancel = startExchange(this.#life, request, {
      response: (head) => {
        this.#idleTimer?.refresh();
        this.res = Object.assign(new IncomingMessage(this.socket), {
          req: this,
          statusCode: head.status,
          statusMessage: STATUS_CODES[head.status] ?? '',
          headers: { ...head.headers },
          rawHeaders: Object.entries(head.headers).flat(),
          httpVersion: '1.1',
          httpVersionMajor: 1,
          httpVersionMinor: 1,
        });
        if (head.upgrade !== undefined) this.#upgrade(head.upgrade);
        else if (!this.emit('response', this.res)) this.res.resume();
      },
      data: (chunk) => {
        this.#idleTimer?.refresh();
        this.res!.push(chunk);
      },
      end: () => {
        this.#cancel = undefined;
        this.#idleTimer?.close();
        this.res!.complete = true;
        this.res!.once('close', () => this.destroy()).push(null);
      },
      error: (error) => this.destroy(error),
    });
    this.emit('finish');
  }

  /** Passes the socket to the guest, and connects it to the server's end. */
  #upgrade(accept: (stream: ByteStream) => StreamEvents): void {
    const { socket } = this;
    this.#cancel?.();
    this.#idleTimer?.close();
    this.destroyed = true;
    if (!this.emit('upgrade', this.res, socket, Buffer.alloc(0))) return;
    const push = (chunk: Buffer | null): void => void this.#timers.setTimeout(() => socket.push(chunk), 1);
    this.#serverEnd = accept({
      remoteHost: this.host,
      isWrittenOut: false,
      write: (bytes) => {
        push(Buffer.from(bytes));
        return true;
      },
      end: () => push(null),
      destroy: () => push(null),
      pause() {},
      resume() {},
    });
  }

  /** Returns a socket for clients that configure or destroy it. It carries data only after an upgrade. */
  #createSocket(isEncrypted: boolean): Socket {
    const socket = new Duplex({
      read() {},
      write: (chunk: Buffer, _encoding, done) => {
        this.#serverEnd?.data(new Uint8Array(chunk));
        done();
      },
      destroy: (error, done) => {
        this.destroy(this.res?.destroyed === true ? undefined : (error ?? undefined));
        done(null);
      },
    });
    const ignore = (): Duplex => socket;
    return Object.assign(socket, {
      connecting: false,
      ...(isEncrypted && { encrypted: true, authorized: true }),
      setKeepAlive: ignore,
      setNoDelay: ignore,
      ref: ignore,
      unref: ignore,
      setTimeout: (millis: number, onTimeout?: Callback) => this.setTimeout(millis, onTimeout).socket,
    }) as unknown as Socket;
  }
}
