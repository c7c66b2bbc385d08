import { NetworkError } from '../../../platform/errors.ts';
import type { Platform } from '../../../platform/platform.ts';
import { RuntimeError, type Keyring } from '../runtime.ts';
import { digestOf, type ImageSource } from './blob-download.ts';
import { EndpointClient } from './endpoint-client.ts';
import { manifestTypes, parseManifest } from './manifest.ts';
import type { ImageReference } from './reference.ts';
import { endpointsOf, type Registries } from './registries.ts';
import { readDocument, RegistryError, type RegistryResponse } from './registry-http.ts';

/** How often a broken download is resumed at one endpoint: in total, and in a row without receiving anything. */
const resumesMax = 200;
const fruitlessResumesMax = 3;
const resumeDelayMillis = 250;
const manifestHeaders = { accept: manifestTypes.join(', ') };

const remedies: Readonly<Partial<Record<NetworkError['code'], string>>> = {
  EUNTRUSTED: "; check the system trust store, and the registry's tls settings in registries.yaml",
  ENOTLS: '; to use plain HTTP, give the registry an http:// endpoint in registries.yaml',
};

/** Fetches one image from the first of its endpoints that has it. */
export class RegistryClient implements ImageSource {
  readonly #platform: Platform;
  readonly #name: string;
  /** The endpoint that last succeeded is first, so that a pull waits for a dead mirror only once. */
  #endpoints: readonly EndpointClient[];
  #isClosed = false;

  static create(
    platform: Platform,
    reference: ImageReference,
    registries: Registries,
    keyring?: Keyring,
  ): RegistryClient {
    const endpoints = endpointsOf(registries, reference).map(
      (endpoint) => new EndpointClient(platform, registries, endpoint, keyring),
    );
    return new RegistryClient(platform, reference.name, endpoints);
  }

  private constructor(platform: Platform, name: string, endpoints: readonly EndpointClient[]) {
    this.#platform = platform;
    this.#name = name;
    this.#endpoints = endpoints;
  }

  fork(): RegistryClient {
    const endpoints = this.#endpoints.map((endpoint) => endpoint.fork());
    return new RegistryClient(this.#platform, this.#name, endpoints);
  }

  manifest(version: string): Promise<Uint8Array> {
    return this.#fromFirstEndpoint((endpoint) => fetchManifest(endpoint, version));
  }

  /**
   * Returns the entry of `stored` for the digest that `version` resolves to, or else the manifest. It resolves with
   * HEAD, because Docker Hub counts each GET of a manifest as a pull.
   */
  manifestUnlessStored<T>(version: string, stored: ReadonlyMap<string, T>): Promise<T | Uint8Array> {
    return this.#fromFirstEndpoint(async (endpoint) => {
      const digest = stored.size === 0 ? undefined : await resolveDigest(endpoint, version);
      return stored.get(digest ?? '') ?? (await fetchManifest(endpoint, version));
    });
  }

  async #fromFirstEndpoint<T>(request: (endpoint: EndpointClient) => Promise<T>): Promise<T> {
    const failures: string[] = [];
    for (const endpoint of this.#endpoints) {
      try {
        const result = await request(endpoint);
        this.#prefer(endpoint, failures);
        return result;
      } catch (error) {
        failures.push(describe(endpoint, error));
      }
    }
    throw this.#failure(failures);
  }

  async *blob(digest: string, start: number): AsyncGenerator<Uint8Array> {
    const failures: string[] = [];
    let offset = start;
    for (const endpoint of this.#endpoints) {
      let hasBegun = false;
      for (let resumes = 0, fruitless = 0; ; resumes++) {
        const before = offset;
        try {
          const response = await requestBlob(endpoint, digest, offset);
          if (!hasBegun) this.#prefer(endpoint, failures);
          hasBegun = true;
          for await (const chunk of bytesFrom(response, offset)) {
            offset += chunk.length;
            yield chunk;
          }
          return;
        } catch (error) {
          const failure = describe(endpoint, error);
          if (this.#isClosed) throw this.#failure([failure]);
          fruitless = offset > before ? 0 : fruitless + 1;
          if (!hasBegun || fruitless === fruitlessResumesMax || resumes === resumesMax) {
            failures.push(failure);
            break;
          }
          await this.#platform.clock.sleep(fruitless * resumeDelayMillis);
        }
      }
    }
    throw this.#failure(failures);
  }

  abandonEndpoint(): boolean {
    if (this.#endpoints.length === 1) return false;
    this.#endpoints[0]!.close();
    this.#endpoints = this.#endpoints.slice(1);
    return true;
  }

  /** Aborts a response that has not been read completely. */
  close(): void {
    this.#isClosed = true;
    for (const endpoint of this.#endpoints) endpoint.close();
  }

  #prefer(endpoint: EndpointClient, failures: readonly string[]): void {
    if (failures.length === 0) return;
    this.#endpoints = [endpoint, ...this.#endpoints.filter((each) => each !== endpoint)];
    const fields = { image: this.#name, endpoint: endpoint.name, problem: failures.join(' | ') };
    this.#platform.logger.info('registry endpoint failed, using the next one', fields);
  }

  #failure(failures: readonly string[]): RuntimeError {
    return new RuntimeError('ImagePull', `cannot pull ${this.#name}: ${failures.join(' | ')}`);
  }
}

async function fetchManifest(endpoint: EndpointClient, version: string): Promise<Uint8Array> {
  const bytes = await readDocument(await endpoint.get(`manifests/${version}`, manifestHeaders));
  // A mirror that returns a login page or other content must not keep the next endpoint from being tried.
  parseManifest(bytes);
  if (version.startsWith('sha256:') && digestOf(bytes) !== version)
    throw new RegistryError(`the manifest is damaged: expected digest ${version}, got ${digestOf(bytes)}`);
  return bytes;
}

/** Returns undefined if HEAD yields no digest. A GET then either works or has the reason in its body. */
async function resolveDigest(endpoint: EndpointClient, version: string): Promise<string | undefined> {
  try {
    const { headers } = await endpoint.get(`manifests/${version}`, manifestHeaders, 'HEAD');
    const digest = headers['docker-content-digest'];
    return version.startsWith('sha256:') && digest !== version ? undefined : digest;
  } catch (error) {
    if (error instanceof RegistryError) return undefined;
    throw error;
  }
}

/** Describes the failure of an endpoint. Any other error is thrown again. */
function describe(endpoint: EndpointClient, error: unknown): string {
  if (error instanceof NetworkError) return `${endpoint.name}: ${error.message}${remedies[error.code] ?? ''}`;
  if (error instanceof RegistryError || error instanceof RuntimeError)
    return `${endpoint.name}: ${error.message}`;
  throw error;
}

/** Requests the whole blob if a range is rejected, because otherwise every later attempt would fail too. */
async function requestBlob(
  endpoint: EndpointClient,
  digest: string,
  offset: number,
): Promise<RegistryResponse> {
  const [path, accept] = [`blobs/${digest}`, '*/*'];
  try {
    if (offset > 0) return await endpoint.get(path, { accept, range: `bytes=${offset}-` });
  } catch (error) {
    if (!(error instanceof RegistryError)) throw error;
  }
  return await endpoint.get(path, { accept });
}

/** Yields a blob from `offset` on. A server may ignore the requested range and send the whole blob. */
async function* bytesFrom(
  { status, headers, body }: RegistryResponse,
  offset: number,
): AsyncGenerator<Uint8Array> {
  const range = headers['content-range'] ?? '';
  let unwanted = offset - (status === 206 ? Number(/^bytes (\d+)-/.exec(range)?.[1]) : 0);
  if (!(unwanted >= 0))
    throw new RegistryError(`requested the bytes from ${offset}, but received "${range}"`);
  for await (const chunk of body) {
    if (chunk.length > unwanted) yield chunk.subarray(unwanted);
    unwanted = Math.max(0, unwanted - chunk.length);
  }
}
