/** The part of the Fetch API that Go's package net/http uses on js/wasm. */

import { emptyBytes } from '../../../../src/base/bytes.ts';
import { NetworkError } from '../../../../src/platform/errors.ts';
import type { GuestEnvironment, GuestResponse } from '../guest.ts';

interface FetchOptions {
  readonly method: string;
  readonly headers: { readonly values: Readonly<Record<string, string>> };
  /** Go only passes it on, so it can be the whole controller. */
  readonly signal: AbortController;
  readonly body?: Uint8Array;
}

/** Calls one of the Go program's functions. */
type Settle = (result: unknown) => void;

/** `fetched` is called for each request, with a function that aborts it. */
export function goFetch(
  { request, invalidCall }: Pick<GuestEnvironment, 'request' | 'invalidCall'>,
  fetched: (url: string, abort: () => void) => void,
): object {
  return {
    fetch: (url: string, { method, headers, signal, body = emptyBytes }: FetchOptions) => {
      fetched(url, () => signal.abort());
      const error = urlErrorOf(url);
      if (error !== undefined) {
        invalidCall(`request an invalid URL (${error})`);
        return forGo(Promise.reject(new NetworkError('EOTHER', error)));
      }
      return forGo(
        request({ url, method, headers: headers.values, signal: signal.signal, body }).then(responseOf),
      );
    },
    Headers: () => {
      const values: Record<string, string> = {};
      const append = (name: string, value: string): void => {
        const key = name.toLowerCase();
        values[key] = Object.hasOwn(values, key) ? `${values[key]}, ${value}` : value;
      };
      return { values, append };
    },
    AbortController: () => {
      const controller = new AbortController();
      return { signal: controller, abort: () => controller.abort() };
    },
  };
}

/** Returns the error of Go's own transport, whose checks the port to js/wasm skips. */
function urlErrorOf(url: string): string | undefined {
  const [, scheme = '', host = ''] = /^([a-z][a-z\d+.-]*):(?:\/\/(?:[^/?#]*@)?([^/?#]*))?/.exec(url) ?? [];
  if (scheme !== 'http' && scheme !== 'https') return `unsupported protocol scheme "${scheme}"`;
  return host === '' ? 'http: no Host in request URL' : undefined;
}

/** Returns a promise as Go sees it. Any error other than a NetworkError is a bug, which fails the run. */
function forGo(promise: Promise<unknown>): object {
  const subscribe = (resolve: Settle, reject: Settle): void => {
    void promise.then(resolve, (error: unknown) => {
      if (!(error instanceof NetworkError)) throw error;
      // client-go recognizes these phrases, and retries.
      const phrases: Record<string, string> = {
        ECONNREFUSED: 'connection refused: ',
        ECONNRESET: 'connection reset by peer: ',
      };
      const message = `${phrases[error.code] ?? ''}${error.message}`;
      reject({ message, toString: () => message });
    });
  };
  // oxlint-disable-next-line unicorn/no-thenable -- Go calls it.
  return { then: subscribe };
}

function responseOf({ status, headers, body }: GuestResponse): object {
  const entries = Object.entries(headers).values();
  const chunks = body instanceof Uint8Array ? [body].values() : body[Symbol.asyncIterator]();
  const read = async (): Promise<object> => {
    const { done = false, value } = await chunks.next();
    return { done, value };
  };
  const cancel = (): void => void chunks.return?.();
  return {
    status,
    redirected: false,
    headers: { entries: () => ({ next: () => entries.next() }) },
    body: { getReader: () => ({ read: () => forGo(read()), cancel }) },
  };
}
