import { equalJson, listOf, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { parseEmbeddedJson } from '../../api/formats/nesting.ts';
import type { ServedResource, Subresource, Verb } from '../../api/meta/resource.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import { decodeBase64 } from '../../base/base64.ts';
import { decodeUtf8, emptyBytes } from '../../base/bytes.ts';
import { urlComponent } from '../../base/percent.ts';
import { latestOf, type Reloadable } from '../../base/reloadable.ts';
import { err, ok } from '../../base/result.ts';
import type { Result } from '../../base/result.ts';
import { NetworkError } from '../../platform/errors.ts';
import type { ExternalTls, HttpRequest, HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Address } from '../../platform/network.ts';
import type { Platform } from '../../platform/platform.ts';
import { CachedObjects } from '../admission/cached-objects.ts';
import { userOf } from '../authentication/user.ts';
import type { User } from '../authentication/user.ts';
import { readResponseText } from '../outbound-http.ts';
import { forwardRequest } from '../forward-request.ts';
import type { Registries } from '../registry/registries.ts';
import { textResponse } from '../requests/responses.ts';

export type ClientCertificate = Reloadable<NonNullable<ExternalTls['client']>>;

export interface Availability {
  readonly condition: {
    readonly status: 'True' | 'False';
    readonly reason: string;
    readonly message: string;
  };
  /** The resources that the service serves. Empty while it is unavailable. */
  readonly resources: readonly ServedResource[];
}

const services = { group: '', version: 'v1', resource: 'services' } as const;
const endpointSlices = { group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' } as const;
const discoveryTimeoutMillis = 5000;
const schemas = '/openapi/v2';
/** For comparison, Kubernetes' own document is 4 MB. */
const schemasBytesMax = 16 * 1024 * 1024;

/** The identity for this server's own requests. Every extension server authorizes `system:masters`. */
const aggregatorUser = userOf('system:kube-aggregator', ['system:masters']);

/** An extension API server behind the service that an APIService's `spec` names. */
export class RemoteService {
  readonly #platform: Platform;
  readonly #objects: CachedObjects;
  readonly #spec: JsonMap;
  readonly #namespace: string;
  readonly #name: string;
  readonly #port: number;
  readonly #trust: ExternalTls;
  readonly #client: ClientCertificate | undefined;
  /** The last OpenAPI document received, with its ETag for conditional requests. */
  #description: { readonly document: JsonMap; readonly etag: string | undefined } | undefined;

  constructor(platform: Platform, registries: Registries, spec: JsonMap, client?: ClientCertificate) {
    this.#platform = platform;
    this.#objects = new CachedObjects(registries);
    this.#spec = spec;
    const { namespace, name, port } = mapOf(spec['service']);
    this.#namespace = textOf(namespace);
    this.#name = textOf(name);
    this.#port = Number(port ?? 443);
    const ca = decodeBase64(textOf(spec['caBundle']));
    this.#client = client;
    this.#trust = {
      ca: ca === undefined ? '' : decodeUtf8(ca),
      serverName: `${this.#name}.${this.#namespace}.svc`,
      ...(spec['insecureSkipTLSVerify'] === true && { isUnchecked: true }),
    };
  }

  get #tls(): ExternalTls {
    if (this.#client === undefined) return this.#trust;
    const { cert, key } = latestOf(this.#client);
    return { ...this.#trust, client: { cert, key } };
  }

  /** Checks whether the service is available, and fetches its resources. */
  async check(): Promise<Availability> {
    const address = await this.#address();
    if (!address.ok) return unavailable(...address.error);
    const { group, version } = this.#spec;
    const path = `/apis/${textOf(group)}/${textOf(version)}`;
    const url = `https://${address.value.host}:${address.value.port}${path}`;
    try {
      const response = await this.#get(address.value, path);
      const text = await readResponseText(response.body);
      if (response.status < 200 || response.status >= 300) {
        const cause = `bad status from ${url}: ${response.status}`;
        return unavailable('FailedDiscoveryCheck', `failing or missing response from ${url}: ${cause}`);
      }
      return {
        condition: { status: 'True', reason: 'Passed', message: 'all checks passed' },
        resources: parseResourceList(text, textOf(group), textOf(version)),
      };
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      const cause = `Get "${url}": ${error.message}`;
      return unavailable('FailedDiscoveryCheck', `failing or missing response from ${url}: ${cause}`);
    }
  }

  /**
   * Returns the service's OpenAPI v2 document, which is the same object for as long as it is unchanged.
   * Returns undefined if the service has none or it cannot be parsed.
   */
  async fetchOpenApi(): Promise<JsonMap | undefined> {
    const address = await this.#address();
    if (!address.ok) return undefined;
    const { etag: known, document } = this.#description ?? {};
    try {
      const headers = { ...(known !== undefined && { 'if-none-match': known }) };
      const response = await this.#get(address.value, schemas, headers);
      // Read error responses too, because the connection cannot be reused until the body is consumed.
      const text = await readResponseText(response.body, schemasBytesMax);
      if (response.status === 304) return document;
      if (response.status !== 200) return undefined;
      const next = jsonIn(text);
      if (next === undefined) return undefined;
      if (equalJson(next, document)) return document;
      const { etag } = response.headers;
      this.#description = { document: next, etag };
      return next;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return undefined;
    }
  }

  /** Proxies a user's request and streams the response. */
  async proxy(request: HttpServerRequest, user: User): Promise<HttpResponse> {
    const address = await this.#address();
    if (!address.ok) return textResponse(503, 'service unavailable\n');
    const { method, path, body, disconnectSignal: left } = request;
    const identity = identityHeaders(user);
    const { http } = this.#platform.network;
    const options = { tls: this.#tls, ...(left !== undefined && { signal: left() }) };
    try {
      const response = await forwardRequest(request.headers, (kept, accept) => {
        const headers = { ...kept, ...identity.headers, host: this.#tls.serverName };
        const passed = { method, path, headers, repeated: identity.repeated, body };
        return http.request(address.value, passed, options, accept);
      });
      // The client trusts this server, so the extension server must not redirect it to an arbitrary location.
      if (response.status >= 300 && response.status < 400 && response.headers['location'] !== undefined)
        return textResponse(502, 'the backend attempted to redirect this request, which is not permitted');
      return response;
    } catch (error) {
      if (!(error instanceof NetworkError)) throw error;
      return textResponse(503, `error trying to reach service: ${error.message}`);
    }
  }

  /** Sends a GET as the aggregator itself. Rejects with NetworkError. */
  #get(address: Address, path: string, headers: HttpRequest['headers'] = {}): Promise<HttpResponse> {
    const identity = identityHeaders(aggregatorUser);
    const request = {
      method: 'GET',
      path,
      headers: { ...identity.headers, accept: 'application/json', ...headers },
      repeated: identity.repeated,
      body: emptyBytes,
    };
    const options = { tls: this.#tls, timeoutMillis: discoveryTimeoutMillis };
    return this.#platform.network.http.request(address, request, options);
  }

  /**
   * Resolves the service's address. On failure, returns the reason and message of the Available condition.
   */
  async #address(): Promise<Result<Address, [string, string]>> {
    const [namespace, name, port] = [this.#namespace, this.#name, this.#port];
    const service = await this.#objects.find<ApiObject>(services, namespace, name);
    const place = `service/${name} in ${JSON.stringify(namespace)}`;
    if (service === undefined) return err(['ServiceNotFound', `${place} is not present`]);
    const spec = mapOf((service as unknown as JsonMap)['spec']);
    if (spec['type'] === 'ExternalName') return ok({ host: textOf(spec['externalName']), port });
    const found = listOf(spec['ports'])
      .map(mapOf)
      .find((one) => one['port'] === port);
    if (found === undefined) return err(['ServicePortError', `${place} is not listening on port ${port}`]);
    const slices = (await this.#objects.list<ApiObject>(endpointSlices, namespace)).filter(
      ({ metadata }) => metadata.labels?.['kubernetes.io/service-name'] === name,
    );
    if (slices.length === 0) {
      return err(['EndpointsNotFound', `cannot find endpointslices for ${place}`]);
    }
    const portName = textOf(found['name']);
    if (!slices.some((slice) => isReady(slice as unknown as JsonMap, portName))) {
      const message = `endpointslices for ${place} have no addresses with port name ${JSON.stringify(portName)}`;
      return err(['MissingEndpoints', message]);
    }
    return ok({ host: textOf(spec['clusterIP']), port });
  }
}

function unavailable(reason: string, message: string): Availability {
  return { condition: { status: 'False', reason, message }, resources: [] };
}

function isReady(slice: JsonMap, portName: string): boolean {
  const endpoints = listOf(slice['endpoints']).map(mapOf);
  const ports = listOf(slice['ports']).map(mapOf);
  return (
    endpoints.some(({ conditions }) => mapOf(conditions)['ready'] !== false) &&
    ports.some((port) => textOf(port['name']) === portName && port['port'] !== undefined)
  );
}

/** Returns the front-proxy headers that identify the user to the extension server. */
function identityHeaders({
  name,
  uid,
  groups,
  extra,
}: User): Required<Pick<HttpRequest, 'headers' | 'repeated'>> {
  const more = Object.entries(extra).map(([key, values]) => [
    `x-remote-extra-${urlComponent(key).toLowerCase()}`,
    values,
  ]);
  return {
    headers: { 'x-remote-user': name, ...(uid !== '' && { 'x-remote-uid': uid }) },
    repeated: { 'x-remote-group': groups, ...Object.fromEntries(more) },
  };
}

/** Parses the resources of an APIResourceList. Returns none if `text` is not one. */
function parseResourceList(text: string, group: string, version: string): readonly ServedResource[] {
  const entries = listOf(jsonIn(text)?.['resources']).map(mapOf);
  const texts = (value: unknown): readonly string[] => listOf(value).map(textOf);
  const subresourcesOf = (resource: string): readonly Subresource[] =>
    entries
      .filter(({ name }) => textOf(name).startsWith(`${resource}/`))
      .map((entry) => ({
        name: textOf(entry['name']).slice(resource.length + 1),
        kind: textOf(entry['kind']),
        group: textOf(entry['group']) || group,
        version: textOf(entry['version']) || version,
        verbs: texts(entry['verbs']) as Verb[],
      }));
  return entries
    .filter(({ name }) => !textOf(name).includes('/'))
    .map((entry) => ({
      group,
      version,
      resource: textOf(entry['name']),
      singular: textOf(entry['singularName']),
      kind: textOf(entry['kind']),
      namespaced: entry['namespaced'] === true,
      shortNames: texts(entry['shortNames']),
      categories: texts(entry['categories']),
      verbs: texts(entry['verbs']) as Verb[],
      subresources: subresourcesOf(textOf(entry['name'])),
      storagePrefix: undefined,
      isCustom: true,
    }));
}

function jsonIn(text: string): JsonMap | undefined {
  const json = parseEmbeddedJson(text);
  return json === undefined ? undefined : mapOf(json);
}
