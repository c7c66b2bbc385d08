import { encodeUtf8 } from '../../../../src/base/bytes.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { Http, HttpRequest, HttpResponse, HttpServerRequest } from '../../../../src/platform/http.ts';
import type { Platform } from '../../../../src/platform/platform.ts';
import type { Instance } from '../instance.ts';
import type { Run } from '../run.ts';

export const resetError = (): NetworkError => new NetworkError('ECONNRESET', 'connection reset');

/** `line` is a method and a path. */
export function httpRequestOf(line: string, body?: object): HttpServerRequest {
  const [method = '', path = ''] = line.split(' ');
  const headers = {
    'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
  };
  return { method, path, headers, body: encodeUtf8(JSON.stringify(body) ?? ''), remoteHost: 'client' };
}

export type Responder = (host: string, request: HttpRequest) => HttpResponse | Promise<HttpResponse>;

/** Returns a platform whose HTTP requests go to `respond`, as calls whose target is the host name. */
export function withResponder(run: Run, instance: Instance, respond: Responder): Platform {
  const { platform } = instance;
  const request: Http['request'] = ({ host }, sent, { signal, timeoutMillis = 30_000 }) =>
    new Promise((resolve, reject) => {
      const abort = (): void => reject(new NetworkError('ABORTED', 'request aborted'));
      if (signal?.aborted === true) return abort();
      signal?.addEventListener('abort', abort);
      const call = {
        target: host,
        verb: sent.method,
        key: sent.path,
        body: sent.body,
        isWrite: sent.method !== 'GET',
        timeoutMillis,
      };
      void run.calls
        .send(instance, call, () => respond(host, sent), resetError)
        .then(resolve, reject)
        .finally(() => signal?.removeEventListener('abort', abort));
    });
  const { http, links, streams } = platform.network;
  return { ...platform, network: { links, streams, http: { request, serve: http.serve.bind(http) } } };
}

/** The parts of each instance that serve requests. An index wraps around the hosts. */
export class Serving<T> {
  readonly #run: Run;
  readonly #parts = new Map<Instance, T>();

  constructor(run: Run) {
    this.#run = run;
  }

  get live(): readonly (readonly [Instance, T])[] {
    return [...this.#parts].filter(([{ incarnation }]) => incarnation.alive);
  }

  /** Resolves when `signal` aborts. */
  async serve(instance: Instance, parts: T, signal: AbortSignal): Promise<void> {
    this.#parts.set(instance, parts);
    if (!signal.aborted)
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
    this.#parts.delete(instance);
  }

  /** Runs `task` in an instance. Resolves with undefined if that is down, or ends first. */
  call<R>(index: number, task: (parts: T, instance: Instance) => Promise<R>): Promise<R | undefined> {
    const { hosts, phase, requests } = this.#run;
    const command = { hostIndex: index % hosts.length };
    const [instance, parts] = this.live.find(([{ host }]) => host.index === command.hostIndex) ?? [];
    // Later calls are polls, of which one may be in flight at any time.
    if (phase === 'faults') requests.commands.add(command);
    return new Promise<R | undefined>((resolve) => {
      if (instance === undefined) return resolve(undefined);
      instance.incarnation.attach({ incarnationEnded: () => resolve(undefined) });
      instance.host.runTask('serve', async () => resolve(await task(parts!, instance)));
    }).finally(() => requests.commands.delete(command));
  }

  *unsettled(): Iterable<string> {
    if (this.live.length < this.#run.hosts.length) yield 'an instance is down';
    if (this.#run.requests.commands.size > 0) yield 'a request has not ended';
  }
}
