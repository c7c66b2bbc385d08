import { methodNotAllowed, unknownResource } from '../api/meta/errors.ts';
import type { HttpResponse, HttpServerRequest } from '../platform/http.ts';
import { metricsResponse, serveMetricsPage, type Collector } from '../platform/metrics-page.ts';
import type { Platform } from '../platform/platform.ts';
import type { Aggregator } from './aggregation/aggregator.ts';
import type { AuthenticationOptions, Authenticators } from './authentication/authenticators.ts';
import { IssuerDocuments } from './authentication/issuer-documents.ts';
import type { User } from './authentication/user.ts';
import type { Authorization } from './authorization/authorization.ts';
import { DebugHandler } from './debug-handler.ts';
import type { DebugOptions } from './debug-handler.ts';
import { DocumentHandler } from './discovery/document-handler.ts';
import type { HealthHandler } from './health-handler.ts';
import type { KubeletClient } from './kubelets/kubelet-client.ts';
import { tunnelPath } from './kubelets/tunnels.ts';
import type { Registries } from './registry/registries.ts';
import type { ServedResourcesOptions } from './registry/served-resources.ts';
import { asPodBinding, legacyBindings } from './requests/legacy-bindings.ts';
import type { RequestInfo, ResourceRequest } from './requests/request-info.ts';
import { ResourceHandler } from './requests/resource-handler.ts';
import { valueResponse } from './requests/responses.ts';
import { unknownPathResponse } from './requests/unknown-path.ts';
import type { RequestObserver } from './requests/write-options.ts';
import type { ServerMetrics } from './server-metrics.ts';
import type { DefinitionController } from './custom-resources/definition-controller.ts';
import { accessReviews } from './virtual/access-reviews.ts';
import { componentStatuses } from './virtual/component-statuses.ts';
import { identityReviews } from './virtual/identity-reviews.ts';
import { usageResources } from './virtual/resource-metrics.ts';
import { VirtualHandler } from './virtual/virtual-handler.ts';
import { bodyLimitsOf, customLimits, messageLimits } from './limits/body-limits.ts';
import type { BodyLimits } from './limits/body-limits.ts';
import { isLongRunning } from './requests/long-running.ts';

export interface RouterOptions
  extends
    DebugOptions,
    Pick<ServedResourcesOptions, 'disabledGroupVersions'>,
    Pick<AuthenticationOptions, 'serviceAccounts'> {
  /** The host name that discovery and OIDC documents give to clients. Defaults to the advertised host. */
  readonly externalHost?: string | undefined;
  /** The metrics of the other components in this process, which /metrics serves too. */
  readonly componentMetrics?: ReadonlyMap<string, Collector>;
  /** The minimum duration of a watch whose client sets no timeout. Defaults to 30 minutes. */
  readonly watchSecondsMin?: number | undefined;
  /**
   * Handles additional non-resource paths, after authorization. Resolves with undefined for any other path.
   */
  readonly extraHandler?: (request: HttpServerRequest, user: User) => Promise<HttpResponse | undefined>;
}

interface RouterParts {
  readonly version: string;
  readonly registries: Registries;
  readonly aggregator: Aggregator;
  readonly definitions: Pick<DefinitionController, 'catchUp' | 'waitUntilLoaded' | 'statusDelay'>;
  readonly authenticators: Authenticators;
  readonly authorization: Authorization;
  readonly kubelets: KubeletClient;
  readonly metrics: ServerMetrics;
  readonly health: HealthHandler;
}

/** Dispatches an authorized request to the handler for its path. */
export class Router {
  readonly #platform: Platform;
  readonly #parts: RouterParts;
  readonly #options: RouterOptions;
  readonly #issuer: IssuerDocuments;
  readonly #resources: ResourceHandler;
  readonly #virtual: VirtualHandler;
  readonly #documents: DocumentHandler;
  readonly #debug: DebugHandler;

  constructor(platform: Platform, parts: RouterParts, options: RouterOptions) {
    const { version, registries, aggregator, authorization, kubelets, health } = parts;
    const { tokens, bearerTokens } = parts.authenticators;
    const { etcd, advertise, watchSecondsMin } = options;
    const publicAddress = { ...advertise, host: options.externalHost ?? advertise.host };
    this.#platform = platform;
    this.#parts = parts;
    this.#options = options;
    this.#issuer = new IssuerDocuments(tokens, publicAddress, options.serviceAccounts.keysUri);
    this.#resources = new ResourceHandler({
      platform,
      registries,
      tokens,
      authorization,
      kubelets,
      watchSecondsMin,
    });
    this.#virtual = new VirtualHandler(platform, [
      ...identityReviews(bearerTokens, tokens.audiences),
      ...accessReviews(authorization),
      componentStatuses(platform.network.http, etcd),
      ...usageResources(platform, registries, {
        kubelets,
        isServed: (groupVersion) =>
          options.disabledGroupVersions?.has(groupVersion) !== true && !aggregator.has(groupVersion),
      }),
    ]);
    this.#documents = new DocumentHandler({
      served: () => [registries.resources, aggregator.resources, this.#virtual.conditional],
      stale: () => aggregator.stale,
      foreignSchemas: () => aggregator.schemas(),
      virtual: [...this.#virtual.served, legacyBindings],
      clock: platform.clock,
      advertise: publicAddress,
      version,
      otherPaths: [...health.paths, ...this.#issuer.paths, '/metrics', '/metrics/slis'],
    });
    this.#debug = new DebugHandler(platform, registries, kubelets, options);
  }

  /** The resources that are served without storage, such as TokenReview. */
  get virtualResources(): VirtualHandler['served'] {
    return this.#virtual.served;
  }

  /** Reports whether this server serves the requested resource and subresource itself. */
  isServed(info: RequestInfo): boolean {
    if (!info.isResource) return false;
    if (this.#virtual.find(info) !== undefined) return info.subresource === undefined;
    const resource = this.#parts.registries.find(info.group, info.version, info.resource);
    return (
      resource !== undefined &&
      (info.subresource === undefined || resource.subresources.some(({ name }) => name === info.subresource))
    );
  }

  /** Returns the limits of a request's body, or undefined if no handler of this server decodes it. */
  bodyLimitsOf(info: RequestInfo, isController: boolean): BodyLimits | undefined {
    if (!info.isResource || info.method === 'GET' || info.method === 'HEAD' || isLongRunning(info))
      return undefined;
    const { registries, aggregator } = this.#parts;
    if (aggregator.has(`${info.group}/${info.version}`)) return undefined;
    if (this.#virtual.find(info) !== undefined) return messageLimits;
    const resource = registries.find(info.group, info.version, info.resource);
    if (resource === undefined) return info.group.includes('.') ? customLimits : messageLimits;
    const stored =
      info.name === undefined ? undefined : registries.of(resource).cached(info.namespace, info.name);
    return bodyLimitsOf(info, resource, stored, isController);
  }

  /** Returns the handler's response. Throws, or rejects with, ApiError or EtcdError. */
  route(
    request: HttpServerRequest,
    info: RequestInfo,
    user: User,
    observer: RequestObserver,
  ): HttpResponse | Promise<HttpResponse> {
    return (
      this.#parts.aggregator.handle(request, info.path, user) ??
      (info.isResource
        ? this.#routeResource(request, info, user, observer)
        : this.#routeNonResource(request, info, user, observer))
    );
  }

  #routeResource(
    request: HttpServerRequest,
    info: ResourceRequest,
    user: User,
    observer: RequestObserver,
  ): HttpResponse | Promise<HttpResponse> {
    const virtual = this.#virtual.find(info);
    if (virtual !== undefined) return this.#virtual.handle(virtual, request, info, user, observer.runStep);
    const binding = asPodBinding(request, info);
    if (binding !== undefined) return this.#resources.handle(request, binding, user, observer);
    const { registries, definitions } = this.#parts;
    if (info.resource === 'customresourcedefinitions' && info.method !== 'GET')
      definitions.statusDelay.recordWriteRequest();
    const route = (): HttpResponse | Promise<HttpResponse> =>
      this.#routeStored(request, info, user, observer);
    // The group of a CustomResourceDefinition must contain a dot.
    const mayBeNew =
      info.group.includes('.') && registries.find(info.group, info.version, info.resource) === undefined;
    return mayBeNew ? definitions.catchUp(info.group).then(route) : route();
  }

  #routeStored(
    request: HttpServerRequest,
    info: ResourceRequest,
    user: User,
    observer: RequestObserver,
  ): HttpResponse | Promise<HttpResponse> {
    if (this.#resources.serves(info.group, info.version))
      return this.#resources.handle(request, info, user, observer);
    if (this.#virtual.serves(info.group, info.version)) throw unknownResource();
    // A group that is not served returns 404 for every method.
    return unknownPathResponse(info.path, this.#options.disabledGroupVersions);
  }

  async #routeNonResource(
    request: HttpServerRequest,
    info: RequestInfo,
    user: User,
    { runStep }: RequestObserver,
  ): Promise<HttpResponse> {
    const own = await this.#options.extraHandler?.(request, user);
    if (own !== undefined) return own;
    const { method, path, query } = info;
    if (method !== 'GET' && method !== 'HEAD') throw methodNotAllowed();
    const health = await this.#parts.health.handle(path, query);
    if (health !== undefined) return health;
    if (path === '/metrics') {
      const collect: Collector = () => Promise.resolve(this.#parts.metrics.collect());
      const page = { name: 'apiserver', collect, host: this.#platform.metrics };
      return await serveMetricsPage({ ...page, others: this.#options.componentMetrics }, query);
    }
    if (path === '/metrics/slis') return metricsResponse(this.#parts.health.metrics.collect());
    const status = this.#debug.read(path);
    if (status !== undefined) return valueResponse(200, await status);
    if (path === tunnelPath) return this.#parts.kubelets.tunnels.accept(request, user);
    if (path.startsWith('/apis') || path.startsWith('/openapi/'))
      await this.#parts.definitions.waitUntilLoaded();
    const document =
      this.#issuer.handle(request, path) ?? (await this.#documents.handle(request, path, query, runStep));
    return document ?? unknownPathResponse(info.path, this.#options.disabledGroupVersions);
  }
}
