/** Implements `HttpRequestOptions.isInProcess` for real and simulated hosts. */

import type { Clock } from './clock.ts';
import { NetworkError } from './errors.ts';
import type { HttpHandler, HttpRequestOptions, HttpResponse, HttpServerRequest } from './http.ts';
import type { Address, Listener } from './network.ts';

const timeoutMillisDefault = 30_000;

/** Passes requests to a handler on the caller's thread. They end as they would on a connection. */
export class InProcessServer {
  readonly #clock: Pick<Clock, 'setTimer'>;
  readonly #handle: HttpHandler;
  /** The function that breaks off each open request. */
  readonly #open = new Set<(error: Error) => void>();

  constructor(clock: Pick<Clock, 'setTimer'>, handle: HttpHandler) {
    this.#clock = clock;
    this.#handle = handle;
  }

  /** Behaves like `Http.request`. */
  request(request: HttpServerRequest, options: HttpRequestOptions): Promise<HttpResponse> {
    const { signal, acceptsValues, timeoutMillis = timeoutMillisDefault } = options;
    return new Promise((resolve, reject) => {
      let body: RelayedBody | undefined;
      const release = (): void => {
        this.#open.delete(fail);
        signal?.removeEventListener('abort', abort);
        timer.cancel();
      };
      const fail = (error: Error): void => {
        release();
        reject(error);
        body?.fail(error);
      };
      const abort = (): void => fail(new NetworkError('ABORTED', 'the request was aborted'));
      const expire = (): void => fail(new NetworkError('ETIMEDOUT', `no response in ${timeoutMillis} ms`));
      const respond = (response: HttpResponse): void => {
        timer.cancel();
        if (response.body instanceof Uint8Array) release();
        else body = new RelayedBody(response.body, release);
        if (!this.#open.has(fail)) void body?.return();
        resolve(body === undefined ? response : { ...response, body });
      };
      // A request starts in a later iteration of the event loop, so that a busy caller cannot starve sockets and timers.
      let timer = this.#clock.setTimer(0, () => {
        timer = this.#clock.setTimer(timeoutMillis, expire);
        this.#handle({ ...request, acceptsValues }).then(respond, fail);
      });
      this.#open.add(fail);
      if (signal?.aborted === true) abort();
      else signal?.addEventListener('abort', abort);
    });
  }

  /** Breaks off all open requests. */
  close(): void {
    for (const fail of this.#open) fail(new NetworkError('ECONNRESET', 'the server has stopped'));
  }
}

/** A streamed body that can fail while its reader waits for a chunk. */
class RelayedBody implements AsyncIterableIterator<Uint8Array> {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #ended: () => void;
  #error: Error | undefined;
  #rejectReader: ((error: Error) => void) | undefined;

  constructor(body: AsyncIterable<Uint8Array>, ended: () => void) {
    this.#chunks = body[Symbol.asyncIterator]();
    this.#ended = ended;
  }

  next(): Promise<IteratorResult<Uint8Array>> {
    if (this.#error !== undefined) return Promise.reject(this.#error);
    return new Promise((resolve, reject) => {
      this.#rejectReader = reject;
      const deliver = (step: IteratorResult<Uint8Array>): void => {
        if (step.done === true) this.#ended();
        resolve(step);
      };
      this.#chunks.next().then(deliver, (error: Error) => this.fail(error));
    });
  }

  async return(): Promise<IteratorResult<Uint8Array>> {
    this.#ended();
    await this.#chunks.return?.();
    return { done: true, value: undefined };
  }

  fail(error: Error): void {
    this.#error = error;
    this.#rejectReader?.(error);
    void this.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }
}

/** The listeners of one process that have `HttpServeOptions.servesInProcess`. */
export class InProcessListeners {
  readonly #byPort = new Map<number, InProcessServer>();

  /** Makes `server` reachable at the port of `listener`, until the returned listener closes. */
  add(listener: Listener, server: InProcessServer): Listener {
    const { address } = listener;
    this.#byPort.set(address.port, server);
    const close = (): Promise<void> => {
      if (this.#byPort.get(address.port) === server) this.#byPort.delete(address.port);
      server.close();
      return listener.close();
    };
    return { ...listener, address, close };
  }

  at({ port }: Address): InProcessServer | undefined {
    return this.#byPort.get(port);
  }
}
