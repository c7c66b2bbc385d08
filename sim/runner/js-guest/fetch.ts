import { EventEmitter } from 'node:events';
import { STATUS_CODES } from 'node:http';

import { startExchange } from './exchange.ts';
import type { Lifecycle } from './lifecycle.ts';
import type { Adopt } from './realm.ts';

const statusesWithoutBody = new Set([204, 205, 304]);

/** Returns `fetch` on the simulated network. */
export function createFetch(life: Lifecycle, adopt: Adopt): typeof fetch {
  const complete = (response: Response, url: string): Response =>
    Object.defineProperties(response, {
      url: { value: url },
      json: { value: async () => adopt(await Response.prototype.json.call(response)), writable: true },
      clone: { value: () => complete(Response.prototype.clone.call(response), url), writable: true },
    });
  // Some versions of Node cancel the body of a response that the garbage collector finds.
  const open = new Set<Response>();
  return async (input, init) => {
    const {
      signal = input instanceof Request ? input.signal : undefined,
      dispatcher: _,
      ...options
    } = init ?? {};
    const request = new Request(input, options);
    const body = request.body === null ? new Uint8Array() : new Uint8Array(await request.arrayBuffer());
    signal?.throwIfAborted();
    const { url, method } = request;
    return await new Promise<Response>((resolve, reject) => {
      let response: Response | undefined;
      let stream: ReadableStreamDefaultController<Uint8Array> | undefined;
      const close = (): void => {
        signal?.removeEventListener('abort', onAbort);
        open.delete(response!);
      };
      const stop = (): void => {
        close();
        cancel();
      };
      const onAbort = (): void => {
        stop();
        stream?.error(signal!.reason);
        reject(signal!.reason);
      };
      const cancel = startExchange(
        life,
        { url, method, headers: Object.fromEntries(request.headers), body },
        {
          response({ status, headers }) {
            const content = statusesWithoutBody.has(status)
              ? null
              : new ReadableStream<Uint8Array>({
                  start: (controller) => void (stream = controller),
                  cancel: stop,
                });
            response = new Response(content, { status, statusText: STATUS_CODES[status] ?? '', headers });
            open.add(complete(response, url));
            resolve(response);
          },
          data: (chunk) => stream?.enqueue(new Uint8Array(chunk)),
          end() {
            close();
            stream?.close();
          },
          error(cause) {
            close();
            stream?.error(new TypeError('terminated', { cause }));
            reject(new TypeError('fetch failed', { cause }));
          },
        },
      );
      signal?.addEventListener('abort', onAbort);
    });
  };
}

/** Returns the package `undici`, which client-node 2 uses. Its dispatchers have no effect on `fetch`. */
export function createUndici(life: Lifecycle, simulatedFetch: typeof fetch): object {
  const unsupported = (): never => life.denyAndThrow('use a function of undici other than fetch');
  class Dispatcher extends EventEmitter {
    readonly dispatch = unsupported;
    readonly request = unsupported;
    readonly compose = (): this => this;
    readonly close = async (): Promise<void> => {};
    readonly destroy = this.close;
  }
  let globalDispatcher = new Dispatcher();
  const dispatchers = [
    'Dispatcher',
    'Agent',
    'ProxyAgent',
    'EnvHttpProxyAgent',
    'RetryAgent',
    'Pool',
    'Client',
  ];
  const others = ['request', 'stream', 'pipeline', 'connect', 'upgrade'];
  return {
    ...Object.fromEntries([
      ...dispatchers.map((name) => [name, Dispatcher]),
      ...others.map((name) => [name, unsupported]),
    ]),
    fetch: simulatedFetch,
    Headers,
    Request,
    Response,
    FormData,
    getGlobalDispatcher: () => globalDispatcher,
    setGlobalDispatcher: (dispatcher: Dispatcher) => void (globalDispatcher = dispatcher),
  };
}
