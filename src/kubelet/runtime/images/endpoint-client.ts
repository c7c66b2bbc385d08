import { NetworkError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import type { Keyring, RegistryCredentials } from '../runtime.ts';
import { credentialsAt, isLoopbackRegistry, tlsAt, type Endpoint, type Registries } from './registries.ts';
import { describeFailure, RegistryError, RegistryHttp } from './registry-http.ts';
import type { Headers, ReadMethod, RegistryResponse } from './registry-http.ts';
import { isDowngrade, logIn } from './registry-login.ts';

/** The number of hosts in a chain of redirects that may each require a login. */
const loginHostsMax = 4;

/** Fetches from one repository at one endpoint (OCI distribution spec), and logs in to each host that asks. */
export class EndpointClient {
  readonly #endpoint: Endpoint;
  readonly #http: RegistryHttp;
  readonly #credentialsAt: (host: string) => readonly RegistryCredentials[];
  readonly #createSibling: () => EndpointClient;
  /** The Authorization headers, by origin. */
  readonly #authorizations = new Map<string, string>();
  #root: URL;
  /** Whether `#root` has the right scheme. */
  #hasResponded = false;

  constructor(platform: Platform, registries: Registries, endpoint: Endpoint, keyring: Keyring | undefined) {
    this.#endpoint = endpoint;
    this.#root = endpoint.root;
    const isOnLoopback = isLoopbackRegistry(endpoint.root.host);
    this.#http = new RegistryHttp(platform, (host) => tlsAt(registries, endpoint, host), isOnLoopback);
    this.#credentialsAt = (host) => credentialsAt(registries, keyring, endpoint, host);
    this.#createSibling = () => new EndpointClient(platform, registries, endpoint, keyring);
  }

  /** Returns a client for a concurrent request, which starts with this one's scheme and logins. */
  fork(): EndpointClient {
    const fork = this.#createSibling();
    fork.#root = this.#root;
    fork.#hasResponded = this.#hasResponded;
    for (const [origin, header] of this.#authorizations) fork.#authorizations.set(origin, header);
    return fork;
  }

  /** The repository's URL. */
  get name(): string {
    return `${this.#root.href}/${this.#endpoint.repository}`;
  }

  /** Returns a response with status 200 or 206. Rejects with NetworkError or RegistryError. */
  async get(path: string, headers: Headers, method: ReadMethod = 'GET'): Promise<RegistryResponse> {
    const send = (): Promise<RegistryResponse> => this.#send(method, path, headers);
    let response = await this.#sendWithAnyScheme(send);
    for (let hosts = 0; response.status === 401 && hosts < loginHostsMax; hosts++)
      response = await this.#sendWithLogin(response, send);
    if (response.status === 200 || response.status === 206) return response;
    throw new RegistryError(await this.#describe(response));
  }

  close(): void {
    this.#http.close();
  }

  async #sendWithAnyScheme(send: () => Promise<RegistryResponse>): Promise<RegistryResponse> {
    const { root, plainRoot } = this.#endpoint;
    try {
      return await send();
    } catch (error) {
      const hasNoTls =
        error instanceof NetworkError && ['ENOTLS', 'ECONNREFUSED', 'ECONNRESET'].includes(error.code);
      if (!hasNoTls || plainRoot === undefined || this.#root !== root || this.#hasResponded) throw error;
      this.#root = plainRoot;
      return await send();
    }
  }

  async #send(method: ReadMethod, path: string, headers: Headers): Promise<RegistryResponse> {
    const url = new URL(`${this.name}/${path}`);
    // A mirror of several registries learns from `ns` which one is meant.
    if (this.#endpoint.mirrored !== undefined) url.searchParams.set('ns', this.#endpoint.mirrored);
    const response = await this.#http.get(url, headers, this.#authorizations, method);
    this.#hasResponded = true;
    return response;
  }

  /** Tries the credentials for the host that sent `rejection`, until it accepts one. */
  async #sendWithLogin(
    rejection: RegistryResponse,
    send: () => Promise<RegistryResponse>,
  ): Promise<RegistryResponse> {
    const { host, origin } = rejection.url;
    const known = isDowngrade(this.#root, rejection.url) ? [] : this.#credentialsAt(host);
    const unauthorized = await this.#describe(rejection);
    const reasons = new Set<string>();
    for (const credentials of known.length === 0 ? [{}] : known) {
      try {
        const authorization = await logIn(this.#http, rejection, this.#endpoint.repository, credentials);
        if (authorization === undefined) throw new RegistryError(unauthorized);
        this.#authorizations.set(origin, authorization);
        const response = await send();
        // Some registries hide a repository from an account that may not read it.
        if (response.url.origin !== origin || ![401, 403, 404].includes(response.status)) return response;
        reasons.add(await this.#describe(response));
      } catch (error) {
        if (!(error instanceof RegistryError)) throw error;
        reasons.add(error.message);
      }
    }
    const reason = [...reasons].join('; ');
    const lacksCredentials = known.length === 0 && /status 40[13]/.test(reason);
    const remedy = `; no credentials are set for ${host}: add a Secret to imagePullSecrets, or auth to registries.yaml`;
    throw new RegistryError(lacksCredentials ? reason + remedy : reason);
  }

  /** Names the host after a redirect, but not the URL, whose query may be a signature. */
  async #describe(response: RegistryResponse): Promise<string> {
    const { host } = response.url;
    return `${host === this.#root.host ? '' : `redirected to ${host}: `}${await describeFailure(response)}`;
  }
}
