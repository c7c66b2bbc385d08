import { listOf, mapOf, textOf } from '../../../api/formats/json.ts';
import { decodeUtf8, emptyBytes, readAllBytes } from '../../../base/bytes.ts';
import type { Timer } from '../../../platform/clock.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { HttpResponse } from '../../../platform/http.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { RegistryConfig } from './registries.ts';

const documentBytesMax = 4 * 1024 * 1024;
const errorBytesMax = 16 * 1024;
const reasonLengthMax = 400;
const redirectsMax = 10;
/** The idle timeout while reading a response body. */
const idleMillisMax = 60_000;
/** Timeouts, rate limits and the errors of a server or gateway that is restarting. */
const transientStatuses = new Set([408, 429, 500, 502, 503, 504]);
/** The delays before the retries of a request that got such a status, or whose connection was reset. */
const retryDelaysMillis = [250, 750];
/** A longer Retry-After fails the request, so that the pod reports the cause and backs off. */
const retryAfterMillisMax = 5_000;

export type ReadMethod = 'GET' | 'HEAD';
export type Headers = Readonly<Record<string, string>>;

export interface RegistryResponse extends HttpResponse {
  /** The URL that responded, after any redirects. */
  readonly url: URL;
  /** Throws a NetworkError if the connection breaks or stalls. */
  readonly body: AsyncIterable<Uint8Array>;
  /** Sends the request again. */
  repeat(): Promise<RegistryResponse>;
}

/** An endpoint responded, but not with what was requested. */
export class RegistryError extends Error {
  override readonly name = 'RegistryError';
}

/** Sends the requests of one pull to one endpoint, one at a time. Rejects with NetworkError or RegistryError. */
export class RegistryHttp {
  readonly #platform: Platform;
  readonly #tlsAt: (host: string) => RegistryConfig['tls'];
  readonly #isOnLoopback: boolean;
  /** Aborts the request in progress. */
  #current: AbortController | undefined;
  #isClosed = false;

  /** Only an endpoint that `isOnLoopback` may lead to the machine of a local cluster, so that no other can redirect there. */
  constructor(platform: Platform, tlsAt: (host: string) => RegistryConfig['tls'], isOnLoopback: boolean) {
    this.#isOnLoopback = isOnLoopback;
    this.#platform = platform;
    this.#tlsAt = tlsAt;
  }

  /** Follows redirects. Each request has the Authorization header of its own origin, if there is one. */
  async get(
    url: URL,
    headers: Headers,
    authorizations: ReadonlyMap<string, string>,
    method: ReadMethod = 'GET',
  ): Promise<RegistryResponse> {
    let target = url;
    for (let redirects = 0; redirects <= redirectsMax; redirects++) {
      const authorization = authorizations.get(target.origin);
      const response = await this.send(method, target, {
        ...headers,
        ...(authorization && { authorization }),
      });
      const { location } = response.headers;
      if (response.status < 300 || response.status > 399 || location === undefined) return response;
      target = httpUrl(location, target);
    }
    throw new RegistryError(`more than ${redirectsMax} redirects`);
  }

  async send(method: string, url: URL, headers: Headers, body = emptyBytes): Promise<RegistryResponse> {
    for (const delayMillis of retryDelaysMillis) {
      let retryAfterMillis = 0;
      try {
        const response = await this.#sendOnce(method, url, headers, body);
        retryAfterMillis = Number(response.headers['retry-after']) * 1000 || 0;
        if (!transientStatuses.has(response.status) || retryAfterMillis > retryAfterMillisMax)
          return response;
      } catch (error) {
        if (!isReset(error)) throw error;
      }
      await this.#platform.clock.sleep(Math.max(delayMillis, retryAfterMillis), this.#current?.signal);
    }
    return await this.#sendOnce(method, url, headers, body);
  }

  async #sendOnce(method: string, url: URL, headers: Headers, body: Uint8Array): Promise<RegistryResponse> {
    if (this.#isClosed) throw new RegistryError('the pull has ended');
    const isPlain = url.protocol === 'http:';
    const host = url.hostname.replace(/^\[|\]$/g, '');
    const address = { host, port: Number(url.port || (isPlain ? 80 : 443)) };
    const request = {
      method,
      path: url.pathname + url.search,
      headers: { host: url.host, 'user-agent': 'drydock', ...headers },
      body,
    };
    this.#current?.abort();
    this.#current = new AbortController();
    const response = await this.#platform.network.http.request(address, request, {
      tls: isPlain ? 'none' : { ca: '', ...this.#tlsAt(url.host), trustsSystem: true, serverName: host },
      proxy: 'environment',
      reachesMachine: this.#isOnLoopback,
      signal: this.#current.signal,
    });
    return {
      ...response,
      url,
      body: this.#bodyOf(response),
      repeat: () => this.send(method, url, headers, body),
    };
  }

  /** Aborts a response that has not been read completely, and fails later requests. */
  close(): void {
    this.#isClosed = true;
    this.#current?.abort();
  }

  async *#bodyOf({ body }: HttpResponse): AsyncGenerator<Uint8Array> {
    let hasStalled = false;
    const wait = (): Timer =>
      this.#platform.clock.setTimer(idleMillisMax, () => {
        hasStalled = true;
        this.#current?.abort();
      });
    let idleTimer = wait();
    try {
      for await (const chunk of body instanceof Uint8Array ? [body] : body) {
        idleTimer.cancel();
        yield chunk;
        idleTimer = wait();
      }
    } catch (error) {
      if (!hasStalled) throw error;
      throw new NetworkError('ETIMEDOUT', `the response stalled for ${idleMillisMax / 1000} s`, {
        cause: error,
      });
    } finally {
      idleTimer.cancel();
    }
  }
}

/** Parses a URL that a registry supplied. @throws RegistryError */
export function httpUrl(text: string, base: URL): URL {
  try {
    const url = new URL(text, base);
    if (url.protocol === 'http:' || url.protocol === 'https:') return url;
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
  }
  throw new RegistryError(`the response has the invalid URL ${JSON.stringify(text.split('?')[0])}`);
}

function isReset(error: unknown): boolean {
  return error instanceof NetworkError && error.code === 'ECONNRESET';
}

/** Reads a manifest or a token. If its body breaks off, it is requested once more. */
export async function readDocument(response: RegistryResponse): Promise<Uint8Array> {
  const whole = await readAllBytes(response.body, documentBytesMax).catch(async (error: unknown) => {
    const repeated = isReset(error) ? await response.repeat() : undefined;
    if (repeated?.status !== 200) throw error;
    return await readAllBytes(repeated.body, documentBytesMax);
  });
  if (whole.length > documentBytesMax)
    throw new RegistryError(`the response exceeds ${documentBytesMax} bytes`);
  return whole;
}

/** Describes a failed response by its status and the reason in its body, such as the text of a rate limit. */
export async function describeFailure({ status, body }: RegistryResponse): Promise<string> {
  const bytes = await readAllBytes(body, errorBytesMax).catch((error: unknown) => {
    if (error instanceof NetworkError) return emptyBytes;
    throw error;
  });
  const reason = reasonIn(decodeUtf8(bytes))
    .replaceAll(/[\s\p{Cc}]+/gu, ' ')
    .trim()
    .slice(0, reasonLengthMax);
  return `${status === 404 ? 'not found' : `status ${status}`}${reason === '' ? '' : `: ${reason}`}`;
}

/** Understands the errors of the OCI distribution spec, of OAuth 2 and of Docker Hub's token service. */
function reasonIn(text: string): string {
  if (/^\s*</.test(text)) return /<(?:title|Message)>([^<]*)/i.exec(text)?.[1] ?? '';
  try {
    const document = mapOf(JSON.parse(text));
    const errors = listOf(document['errors']).map((each) => {
      const { code, message, detail } = mapOf(each);
      return [textOf(message) || textOf(code), textOf(detail)].filter((part) => part !== '').join(': ');
    });
    const { details, error_description: description, message, error } = document;
    return errors.join('; ') || textOf(details ?? description ?? message ?? error);
  } catch (error) {
    if (error instanceof SyntaxError) return text;
    throw error;
  }
}
