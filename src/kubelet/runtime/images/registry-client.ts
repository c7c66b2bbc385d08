import { textOf } from '../../../api/formats/json.ts';
import { encodeBase64 } from '../../../base/base64.ts';
import { emptyBytes, encodeUtf8, readAllBytes } from '../../../base/bytes.ts';
import type { Timer } from '../../../platform/clock.ts';
import { NetworkError } from '../../../platform/errors.ts';
import type { HttpResponse } from '../../../platform/http.ts';
import type { Platform } from '../../../platform/platform.ts';
import { RuntimeError } from '../runtime.ts';
import type { RegistryCredentials } from '../runtime.ts';
import { manifestTypes, parseDocument } from './manifest.ts';
import type { ImageReference } from './reference.ts';

const jsonBytesMax = 4 * 1024 * 1024;
const redirectsMax = 5;
/** The idle timeout while reading a response body. A stalled pull blocks all other pulls on the node. */
const idleMillisMax = 60_000;

/** Fetches from one repository of a registry (OCI distribution spec, `/v2/`). */
export class RegistryClient {
  readonly #platform: Platform;
  /** Aborts the request in progress. */
  #current: AbortController | undefined;
  readonly #reference: ImageReference;
  readonly #credentials: RegistryCredentials;
  #authorization: string | undefined;

  constructor(platform: Platform, reference: ImageReference, credentials: RegistryCredentials = {}) {
    this.#platform = platform;
    this.#reference = reference;
    this.#credentials = credentials;
    if (credentials.registryToken !== undefined) this.#authorization = `Bearer ${credentials.registryToken}`;
  }

  async manifest(version: string): Promise<Uint8Array> {
    return await collect(this.#bodyOf(await this.#get(`manifests/${version}`, manifestTypes.join(', '))));
  }

  async blob(digest: string): Promise<AsyncIterable<Uint8Array>> {
    return this.#bodyOf(await this.#get(`blobs/${digest}`, '*/*'));
  }

  /** Aborts a response that has not been read completely. */
  close(): void {
    this.#current?.abort();
  }

  #begin(): AbortSignal {
    this.close();
    this.#current = new AbortController();
    return this.#current.signal;
  }

  async *#bodyOf({ body }: HttpResponse): AsyncGenerator<Uint8Array> {
    const wait = (): Timer => this.#platform.clock.setTimer(idleMillisMax, () => this.close());
    let idleTimer = wait();
    try {
      for await (const chunk of body instanceof Uint8Array ? [body] : body) {
        idleTimer.cancel();
        yield chunk;
        idleTimer = wait();
      }
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      throw new RuntimeError(
        'ImagePull',
        `cannot pull ${this.#reference.name}: the response was interrupted or timed out: ${error.message}`,
      );
    } finally {
      idleTimer.cancel();
    }
  }

  async #get(path: string, accept: string): Promise<HttpResponse> {
    const { registry, repository, name } = this.#reference;
    const host = registry === 'docker.io' ? 'registry-1.docker.io' : registry;
    // As in other runtimes, a registry on the loopback interface is reached over plain HTTP.
    const scheme = /^(localhost|127\.[\d.]+)(:|$)/.test(host) ? 'http' : 'https';
    const url = urlOf(`${scheme}://${host}/v2/${repository}/${path}`);
    let response = await this.#request(url, { accept });
    if (response.status === 401) {
      this.#authorization = await this.#authenticate(response.headers['www-authenticate'] ?? '');
      response = await this.#request(url, { accept });
    }
    if (response.status === 200) return response;
    const what = response.status === 404 ? 'not found' : `the registry returned status ${response.status}`;
    throw new RuntimeError('ImagePull', `cannot pull ${name}: ${what} (${url.href})`);
  }

  async #request(url: URL, headers: Readonly<Record<string, string>>): Promise<HttpResponse> {
    let target = url;
    for (let redirects = 0; redirects <= redirectsMax; redirects++) {
      const isOwn = target.host === url.host && this.#authorization !== undefined;
      const response = await this.#send(target, {
        ...headers,
        // Do not send the credentials to another host, such as a blob store.
        ...(isOwn && { authorization: this.#authorization! }),
      });
      const { location } = response.headers;
      if (response.status < 300 || response.status > 399 || location === undefined) return response;
      target = urlOf(location, target);
    }
    throw new RuntimeError('ImagePull', `too many redirects from ${url.href}`);
  }

  async #send(url: URL, headers: Readonly<Record<string, string>>): Promise<HttpResponse> {
    const isPlain = url.protocol === 'http:';
    const address = { host: url.hostname, port: Number(url.port || (isPlain ? 80 : 443)) };
    const request = {
      method: 'GET',
      path: url.pathname + url.search,
      headers: { host: url.host, 'user-agent': 'drydock', ...headers },
      body: emptyBytes,
    };
    try {
      const tls = isPlain ? 'none' : { ca: '', serverName: url.hostname };
      return await this.#platform.network.http.request(address, request, { tls, signal: this.#begin() });
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      throw new RuntimeError('ImagePull', `cannot pull ${this.#reference.name}: ${error.message}`, {
        cause: error,
      });
    }
  }

  /** Responds to a WWW-Authenticate challenge and returns the Authorization header to use. */
  async #authenticate(challenge: string): Promise<string> {
    const { username, password } = this.#credentials;
    const basic =
      username === undefined
        ? undefined
        : `Basic ${encodeBase64(encodeUtf8(`${username}:${password ?? ''}`))}`;
    const [, realm] = /\brealm="([^"]*)"/.exec(challenge) ?? [];
    if (!/^bearer /i.test(challenge) || realm === undefined) {
      if (basic !== undefined) return basic;
      throw new RuntimeError(
        'ImagePull',
        `cannot pull ${this.#reference.name}: the registry requires credentials; add a Secret to imagePullSecrets`,
      );
    }
    const url = urlOf(realm);
    for (const name of ['service', 'scope']) {
      const [, value] = new RegExp(`\\b${name}="([^"]*)"`).exec(challenge) ?? [];
      if (value !== undefined) url.searchParams.set(name, value);
    }
    const response = await this.#send(url, basic === undefined ? {} : { authorization: basic });
    if (response.status !== 200) {
      const message = `cannot pull ${this.#reference.name}: token request to ${url.host} failed with status ${response.status}`;
      throw new RuntimeError('ImagePull', message);
    }
    const tokenResponse = parseDocument(await collect(this.#bodyOf(response)), `the token of ${url.host}`);
    return `Bearer ${textOf(tokenResponse['token'] ?? tokenResponse['access_token'])}`;
  }
}

async function collect(body: AsyncIterable<Uint8Array>): Promise<Uint8Array> {
  const whole = await readAllBytes(body, jsonBytesMax);
  if (whole.length > jsonBytesMax)
    throw new RuntimeError('ImagePull', "the registry's response exceeds the size limit for a manifest");
  return whole;
}

function urlOf(text: string, base?: URL): URL {
  try {
    return new URL(text, base);
  } catch (cause) {
    throw new RuntimeError('ImagePull', `invalid registry URL ${JSON.stringify(text)}`, { cause });
  }
}
