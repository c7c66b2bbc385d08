import {
  internal,
  methodNotAllowed,
  requestEntityTooLarge,
  timeout,
  unknownResource,
} from '../api/meta/errors.ts';
import { ApiError } from '../api/meta/status.ts';
import { storeMembers } from '../api/meta/store-members.ts';
import type { MemberAnswer } from '../api/meta/store-members.ts';
import type { Node } from '../api/types/node.ts';
import { emptyBytes } from '../base/bytes.ts';
import type { ProcessFacts } from '../base/process-metrics.ts';
import type { EtcdClient } from '../etcd/client/client.ts';
import { EtcdError } from '../etcd/errors.ts';
import { runContained } from '../platform/containment.ts';
import type { CheckCertificateRequest, VerifyToken } from '../platform/credentials.ts';
import { requestBodyBytesMax, withoutQuery } from '../platform/http.ts';
import type { HttpResponse, HttpServeOptions, HttpServerRequest } from '../platform/http.ts';
import type { Address, Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import type { AdmissionOptions } from './admission/admission.ts';
import { Audit } from './audit/audit.ts';
import type { AuditOptions, AuditTrail } from './audit/audit.ts';
import { CachedObjects } from './admission/cached-objects.ts';
import { Aggregator } from './aggregation/aggregator.ts';
import { keepLocalServices } from './aggregation/local-services.ts';
import type { ClientCertificate } from './aggregation/remote-service.ts';
import { Authentication } from './authentication/authentication.ts';
import { clientCertificate } from './authentication/client-certificate.ts';
import { IssuerDocuments } from './authentication/issuer-documents.ts';
import { proxyAuthority, requestHeader } from './authentication/request-header.ts';
import type { RequestHeaderOptions } from './authentication/request-header.ts';
import { OpenIdTokens } from './authentication/openid/openid-tokens.ts';
import type { OpenIdIssuer } from './authentication/openid/openid-tokens.ts';
import { BearerTokens } from './authentication/tokens/bearer-tokens.ts';
import { bootstrapTokens } from './authentication/tokens/bootstrap-tokens.ts';
import { plainTokens } from './authentication/tokens/plain-tokens.ts';
import { withProtocolToken } from './authentication/tokens/protocol-token.ts';
import { ServiceAccountTokens } from './authentication/tokens/service-account-tokens.ts';
import type { ServiceAccountOptions } from './authentication/tokens/service-account-tokens.ts';
import { WebhookTokens } from './authentication/tokens/webhook-tokens.ts';
import type { TokenWebhook } from './authentication/tokens/webhook-tokens.ts';
import { userOf } from './authentication/user.ts';
import type { User } from './authentication/user.ts';
import { attributesOf, Authorization, forbiddenError } from './authorization/authorization.ts';
import type { AuthorizationMode } from './authorization/modes.ts';
import { WebhookAuthorizer } from './authorization/webhook-authorizer.ts';
import type { AuthorizationWebhook } from './authorization/webhook-authorizer.ts';
import { bootstrap } from './bootstrap/bootstrap.ts';
import { clientTrust } from './bootstrap/client-trust.ts';
import { serviceRange, type FirstObject } from './bootstrap/first-objects.ts';
import { keepSchemaStatus } from './flow-control/schema-status.ts';
import { Compactor } from './storage/compactor.ts';
import { DefinitionController } from './definitions/definition-controller.ts';
import { DocumentHandler } from './documents/document-handler.ts';
import { fromEtcdError } from './storage/etcd-failure.ts';
import { FlowControl } from './flow-control/flow-control.ts';
import type { Admitted } from './flow-control/flow-control.ts';
import { HealthHandler } from './health-handler.ts';
import { Impersonation } from './authentication/impersonation.ts';
import { asPodBinding, legacyBindings } from './requests/legacy-bindings.ts';
import { countedAddresses, leasedAddresses } from './presence/endpoint-addresses.ts';
import { keepPresence } from './presence/presence.ts';
import { Registries } from './registry/registries.ts';
import { servedResources } from './registry/served-resources.ts';
import { KubeletClient, tunnelStatusPath } from './kubelets/kubelet-client.ts';
import type { KubeletClientOptions, TunnelStatus } from './kubelets/kubelet-client.ts';
import { tunnelPath } from './kubelets/tunnels.ts';
import { parseRequestInfo } from './requests/request-info.ts';
import type { RequestInfo, ResourceRequest } from './requests/request-info.ts';
import { ResourceHandler } from './requests/resource-handler.ts';
import { unknownPathResponse } from './requests/unknown-path.ts';
import type { Annotate } from './requests/write-options.ts';
import { ServerMetrics } from './server-metrics.ts';
import { errorResponse, textResponse, valueResponse } from './requests/responses.ts';
import { negotiateOrJson } from './serialization/negotiation.ts';
import type { StorageMediaType } from './storage/stored-value.ts';
import { uuid } from './registry/uuid.ts';
import { accessReviews } from './virtual/access-reviews.ts';
import { identityReviews } from './virtual/identity-reviews.ts';
import { AddressRange } from './services/address-range.ts';
import type { PortRange } from './services/port-range.ts';
import { componentStatuses } from './virtual/component-statuses.ts';
import { usageResources } from './virtual/resource-metrics.ts';
import { VirtualHandler } from './virtual/virtual-handler.ts';

/**
 * apiserver/: the only door to the store: a request in, a response or a watch stream out.
 *
 * Boundary: sees `api` (what kinds are), `platform` and, of etcd, the EtcdClient alone. It keeps no state
 * that the store does not have: any number of servers may stand before one store, and one may die at any
 * point of any request.
 *
 * A request passes requestInfo → authentication → impersonation → flow control → authorization → requests/ (what HTTP says) → registry/ (the
 * verbs, and what becomes of a body, admission/ included) → storage/ (keys and values) or, for lists and watches, watch/ (the cache).
 *
 * Invariants
 *   A1  resourceVersion is the store's revision of the last change, and is never part of a stored value.
 *   A2  Every write is one transaction that compares what it was decided on. It is sent once: when its
 *       outcome is unknown the client hears a Timeout, and nothing is tried again behind its back.
 *   A3  What must be unique in the cluster (names, cluster IPs) is claimed in the transaction that uses it.
 *   A4  A watch sees, from its start on, every change that its selectors show, once, in revision order; or
 *       it ends. It never skips silently.
 *   A5  A read without resourceVersion is linearizable, wherever it is served from.
 *   A6  Every refusal is a Status; what is not served is absent from discovery and answers 404 or 405.
 *   A7  No client can make the server hold more than the named bounds: bodies, watcher queues, histories.
 */
export interface ApiServerOptions {
  readonly etcd: EtcdClient;
  readonly listen: Address;
  /** `none`: no certificates; everybody is trusted. For tests and for a network that is itself the lock. */
  readonly tls: HttpServeOptions['tls'];
  /** Where cluster IPs come from: `10.96.0.0/16`, and of a second family, where services can have both. */
  readonly serviceCidrs: readonly string[];
  /** The ports of services on nodes. Default 30000 to 32767. */
  readonly nodePorts?: PortRange;
  /** Plugins that are on or off against the default. */
  readonly admission?: AdmissionOptions;
  /** Whether all of the cluster is on this machine, with loopback addresses for its pods. Default false. */
  readonly isOnOneMachine?: boolean;
  /** Whether containers may be privileged. Default true. */
  readonly allowPrivileged?: boolean;
  /** How kubelets are reached, where it is not as by default. */
  readonly kubelets?: Omit<KubeletClientOptions, 'tls'>;
  /** Versions of groups that are not served: `batch/v1`. The server needs most groups itself (`optionalGroups`). */
  readonly switchedOff?: ReadonlySet<string>;
  /** Whether it tells that it is there: by a Lease, and as the service `kubernetes`. Default true. */
  readonly announces?: boolean;
  /** Who the endpoints of that service are: `leased`, those that renew a key in the store (default); a number: so many, whoever came last; `none`: somebody else keeps them. */
  readonly serviceEndpoints?: 'leased' | 'none' | number;
  /** The service's port on every node. Absent: it has none. */
  readonly serviceNodePort?: number | undefined;
  /** Where the others reach this server, and clients, unless there is an `externalHost`. */
  readonly advertise: Address;
  /** The host that documents tell clients. */
  readonly externalHost?: string | undefined;
  /** The Kubernetes version whose API this is, as /version says it. */
  readonly version?: string;
  /** How objects are written to the store; both forms are read. Default JSON. */
  readonly storageMediaType?: StorageMediaType;
  /** How long events are kept. Default an hour. */
  readonly eventTtlSeconds?: number | undefined;
  /** Between compactions of the store; 0: somebody else compacts it. Default five minutes. */
  readonly compactionIntervalMillis?: number | undefined;
  readonly serviceAccounts: ServiceAccountOptions;
  /** What this cluster has from its first start on, beside what every cluster has. */
  readonly firstObjects?: readonly FirstObject[];
  /** Hears when the first objects are there. */
  readonly onBootstrapped?: () => void;
  /** Answers at paths of its owner's, to whom RBAC lets there; undefined = it is none of them. */
  readonly ownPaths?: (request: HttpServerRequest) => Promise<HttpResponse | undefined>;
  /** Who reads certificate requests. Absent: they are taken as they are. */
  readonly checkCertificateRequest?: CheckCertificateRequest;
  /** Users by their tokens, for as long as the server runs. */
  readonly tokenAuthFile?: ReadonlyMap<string, User>;
  /** Proxies that name users in headers. Their certificates tell them: with `tls` none or mutual there are no such. */
  readonly requestHeader?: RequestHeaderOptions;
  /** Whether the tokens of nodes that join count. Default false. */
  readonly enableBootstrapTokenAuth?: boolean;
  /** Whose tokens count besides this server's, in this order. */
  readonly openId?: { readonly issuers: readonly OpenIdIssuer[]; readonly verify: VerifyToken };
  /** Who is asked about tokens that nobody else knows. */
  readonly tokenWebhook?: TokenWebhook;
  /** Whether who shows nothing is heard at all, as `system:anonymous`; a set: at these paths only. Default true. */
  readonly anonymousAuth?: boolean | ReadonlySet<string>;
  /** Absent: nobody writes down what is done. */
  readonly audit?: AuditOptions;
  /** Requests that are served at once, those of `system:masters` not counted. Default 120: one event loop serves them all. */
  readonly maxRequestsInflight?: number;
  /** What a request may take that is neither a watch nor a stream. Default a minute. */
  readonly requestTimeoutMillis?: number | undefined;
  /** How long a watch lasts at least whose client names no end. Default half an hour. */
  readonly watchSecondsMin?: number | undefined;
  /** What every answer says besides. */
  readonly headers?: Readonly<Record<string, string>>;
  /** What an answer is sent as. Absent: as it is. */
  readonly compress?: (request: HttpServerRequest, response: HttpResponse) => HttpResponse;
  /** What other API servers know this one by, which passes requests on to them. */
  readonly proxyClient?: ClientCertificate;
  /** What anybody may read, by its path: a page that shows nothing until somebody says in it who he is. */
  readonly files?: ReadonlyMap<string, HttpResponse>;
  /** How all members of the store are, asked whenever somebody reads it. Absent: this server knows its own alone. */
  readonly storeMembers?: () => Promise<readonly MemberAnswer[]>;
  /** For the metrics `process_…`; absent where there is no process. */
  readonly processFacts?: () => ProcessFacts;
  /** Who is asked whether a request may go on, in this order. Default `Node`, `RBAC`. */
  readonly authorizationMode?: readonly AuthorizationMode[];
  /** Who is asked in the mode `Webhook`. */
  readonly authorizationWebhook?: AuthorizationWebhook;
}

const requestTimeoutMillisDefault = 60_000;
const timeoutMessage = 'request did not complete within the allotted timeout';
const maxRequestsInflightDefault = 120;
const tooManyRequestsResponse = textResponse(429, 'Too many requests, please try again later.\n', {
  'retry-after': '1',
});
/** What lasts as long as the client wants; a watch has its seat until it has begun. */
const endless: ReadonlySet<string> = new Set(['attach', 'exec', 'log', 'portforward', 'proxy']);

function holdsSeatForever(info: RequestInfo): boolean {
  return info.isResource && info.subresource !== undefined && endless.has(info.subresource.split('/', 1)[0]!);
}

/** Prometheus' text format. */
const metricsType = 'text/plain; version=0.0.4; charset=utf-8';
export const defaultVersion = 'v1.36.0+drydock';

export class ApiServer {
  readonly #platform: Platform;
  readonly #options: ApiServerOptions;
  readonly #requestTimeoutMillis: number;
  readonly #authentication: Authentication;
  readonly #authorization = new Authorization();
  readonly #impersonation = new Impersonation(this.#authorization);
  readonly #flowControl: FlowControl;
  readonly #audit: Audit | undefined;
  readonly #metrics: ServerMetrics;
  readonly #registries: Registries;
  readonly #resources: ResourceHandler;
  readonly #virtual: VirtualHandler;
  readonly #documents: DocumentHandler;
  readonly #health: HealthHandler;
  readonly #definitions: DefinitionController;
  readonly #aggregator: Aggregator;
  readonly #issuer: IssuerDocuments;
  readonly #kubelets: KubeletClient;
  readonly #abort = new AbortController();
  #listener: Listener | undefined;
  #isBootstrapped = false;
  #isRetiring = false;

  constructor(platform: Platform, options: ApiServerOptions) {
    const { etcd, serviceCidrs, admission = {}, tls, advertise, version = defaultVersion } = options;
    const { authorizationMode = ['Node', 'RBAC'] } = options;
    this.#platform = platform;
    this.#options = options;
    this.#requestTimeoutMillis = options.requestTimeoutMillis ?? requestTimeoutMillisDefault;
    const publicAddress = { ...advertise, host: options.externalHost ?? advertise.host };
    const trust = tls === 'none' ? 'none' : 'mutual';
    this.#kubelets = new KubeletClient(platform, { ...options.kubelets, tls: trust });
    this.#metrics = new ServerMetrics(platform.clock, {
      version,
      isServed: (info) => this.#isServed(info),
      counts: () => this.#registries.all().map(({ resource, cache }) => [resource, cache.size] as const),
      processFacts: options.processFacts,
      containment: platform.containment,
    });
    this.#registries = new Registries(platform, {
      etcd,
      measured: (client, resource) => this.#metrics.measured(client, resource),
      resources: servedResources(options),
      serviceCidrs,
      ...(options.nodePorts !== undefined && { nodePorts: options.nodePorts }),
      authorization: this.#authorization,
      admission,
      ...(options.storageMediaType !== undefined && { storageMediaType: options.storageMediaType }),
      eventTtlSeconds: options.eventTtlSeconds,
    });
    const { authorizationWebhook } = options;
    this.#authorization.start(
      authorizationMode,
      this.#registries,
      authorizationWebhook && new WebhookAuthorizer(platform, authorizationWebhook),
    );
    this.#flowControl = new FlowControl(platform.clock, {
      seats: options.maxRequestsInflight ?? maxRequestsInflightDefault,
      patienceMillis: this.#requestTimeoutMillis / 4,
    });
    this.#flowControl.start(this.#registries);
    this.#audit = options.audit && new Audit(platform, options.audit, this.#metrics.audit);
    this.#definitions = new DefinitionController(platform, this.#registries, () =>
      keepLocalServices(this.#registries, [...this.#registries.resources, ...this.#virtual.served]),
    );
    this.#aggregator = new Aggregator(platform, this.#registries, options.proxyClient);
    const objects = new CachedObjects(this.#registries);
    const tokens = new ServiceAccountTokens(platform, objects, options.serviceAccounts);
    const { tokenAuthFile, enableBootstrapTokenAuth = false, openId, tokenWebhook } = options;
    const bearerTokens = new BearerTokens(platform.clock, [
      tokens,
      ...(tokenAuthFile === undefined
        ? []
        : [plainTokens(tokens.audiences, (token) => tokenAuthFile.get(token))]),
      ...(enableBootstrapTokenAuth
        ? [plainTokens(tokens.audiences, bootstrapTokens(platform.clock, objects))]
        : []),
      ...(openId?.issuers ?? []).map((issuer) => {
        const issued = new OpenIdTokens(platform, issuer, openId!.verify);
        return plainTokens(tokens.audiences, (token) => issued.userOf(token));
      }),
      ...(tokenWebhook === undefined ? [] : [new WebhookTokens(platform, tokenWebhook, tokens.audiences)]),
    ]);
    this.#authentication = new Authentication(
      trust,
      [
        ...(options.requestHeader === undefined ? [] : [requestHeader(options.requestHeader)]),
        clientCertificate,
        bearerTokens,
      ],
      options.anonymousAuth,
    );
    this.#issuer = new IssuerDocuments(tokens, publicAddress, options.serviceAccounts.keysUri);
    this.#resources = new ResourceHandler({
      platform,
      registries: this.#registries,
      tokens,
      authorization: this.#authorization,
      kubelets: this.#kubelets,
      watchSecondsMin: options.watchSecondsMin,
    });
    this.#health = new HealthHandler({
      etcd,
      logger: platform.logger,
      startHooks: {
        'start-system-namespaces-controller': () => this.#isBootstrapped,
        'crd-informer-synced': () => this.#definitions.isSynced,
      },
      // Kinds that clients define come and go while the server is ready.
      isSynced: () =>
        this.#registries.all().every(({ cache, resource }) => cache.ready || resource.isCustom === true),
      isStopping: () => this.#isRetiring || this.#abort.signal.aborted,
    });
    this.#virtual = new VirtualHandler(platform, [
      ...identityReviews(bearerTokens, tokens.audiences),
      ...accessReviews(this.#authorization),
      componentStatuses(platform.network.http, etcd),
      ...usageResources(platform, this.#registries, {
        kubelets: this.#kubelets,
        isServed: (groupVersion) =>
          options.switchedOff?.has(groupVersion) !== true && !this.#aggregator.has(groupVersion),
      }),
    ]);
    this.#documents = new DocumentHandler({
      served: () => [this.#registries.resources, this.#aggregator.resources, this.#virtual.passing],
      stale: () => this.#aggregator.stale,
      foreignSchemas: () => this.#aggregator.schemas(),
      virtual: [...this.#virtual.served, legacyBindings],
      clock: platform.clock,
      advertise: publicAddress,
      version,
      otherPaths: [...this.#health.paths, ...this.#issuer.paths, '/metrics', '/metrics/slis'],
    });
  }

  /**
   * Starts filling the caches and makes the system namespaces, and listens; `/readyz` tells when both are
   * done. Rejects with a NetworkError when the address cannot be had.
   */
  async start(): Promise<Listener> {
    const { listen, tls: given, requestHeader: proxies } = this.#options;
    const tls =
      typeof given === 'object' && proxies !== undefined
        ? { ...given, otherAuthorities: { [proxyAuthority]: proxies.ca } }
        : given;
    const { network, logger } = this.#platform;
    this.#registries.run();
    this.#runInBackground('definitions', (signal) => this.#definitions.run(signal));
    this.#runInBackground('aggregator', (signal) => this.#aggregator.run(signal));
    this.#runInBackground('flow-control', (signal) => this.#flowControl.run(signal));
    this.#runInBackground('bootstrap', (signal) => this.#bootstrap(signal));
    const { compactionIntervalMillis, etcd } = this.#options;
    if (compactionIntervalMillis !== 0) {
      const compactor = new Compactor(this.#platform, etcd, compactionIntervalMillis);
      this.#runInBackground('compactor', (signal) => compactor.run(signal));
    }
    this.#listener = await network.http.serve(listen, (request) => this.handle(request), {
      tls,
      upgrades: true,
      examinesCertificates: true,
      reportsLargeBodies: true,
    });
    const { host, port } = this.#listener.address;
    logger.info('API server listens', { host, port });
    return this.#listener;
  }

  /** Says at /readyz that it will stop, so that nobody new comes, and serves on. */
  retire(): void {
    this.#isRetiring = true;
  }

  /** Ends all watches and stops listening. Idempotent. */
  async stop(): Promise<void> {
    this.#abort.abort();
    this.#registries.stop();
    await this.#listener?.close();
    await this.#audit?.stop();
  }

  /** Responds to one request. An unexpected exception is contained, and the response is then a 500. */
  async handle(request: HttpServerRequest): Promise<HttpResponse> {
    try {
      return await this.#handle(request);
    } catch (error) {
      return this.#internalError(request, error);
    }
  }

  /** Always JSON, because the bug may be in content negotiation or in another serializer. */
  #internalError({ method, path }: HttpServerRequest, error: unknown): HttpResponse {
    this.#platform.containment.contain('request', error, { method, path: withoutQuery(path) });
    return valueResponse(500, internal("unexpected exception, see the API server's log").status);
  }

  #runInBackground(task: string, run: (signal: AbortSignal) => Promise<void>): void {
    void runContained(this.#platform, task, run, this.#abort.signal);
  }

  async #handle(request: HttpServerRequest): Promise<HttpResponse> {
    const info = parseRequestInfo(request.method, request.path);
    const id = request.headers['audit-id'] ?? uuid(this.#platform.random);
    const ended = this.#metrics.begin(info);
    const isReading = request.method === 'GET' || request.method === 'HEAD';
    const file = isReading ? this.#options.files?.get(info.path) : undefined;
    // Everybody on its way adds to them.
    const headers = { 'audit-id': id, 'cache-control': 'no-cache, private', ...this.#options.headers };
    let response: HttpResponse;
    try {
      response =
        file ??
        (await this.#withTimeout(this.#answer(request, info, id, headers))) ??
        errorResponse(timeout(timeoutMessage, 1), negotiateOrJson(request, info.query));
    } catch (error) {
      // Here too, so that the request is counted and no longer in flight.
      response = this.#internalError(request, error);
    }
    ended(response.status);
    Object.assign(headers, response.headers);
    if (request.method === 'HEAD') return { ...response, headers, body: emptyBytes };
    const whole = { ...response, headers };
    return this.#options.compress?.(request, whole) ?? whole;
  }

  async #answer(
    given: HttpServerRequest,
    info: RequestInfo,
    id: string,
    headers: Record<string, string>,
  ): Promise<HttpResponse> {
    let trail: AuditTrail | undefined;
    let admitted: Admitted | undefined;
    let isKnown = false;
    const marked = (response: HttpResponse): HttpResponse | Promise<HttpResponse> => {
      Object.assign(headers, admitted?.headers);
      return trail?.answered(response) ?? response;
    };
    try {
      const request = withProtocolToken(given);
      const asker = await this.#authentication.authenticate(request);
      isKnown = true;
      const asked = attributesOf(asker, info);
      trail = this.#audit?.begin(request, asked, id);
      if (trail?.received !== undefined && !(await trail.received))
        throw internal('failed to store audit event');
      const user = await this.#impersonation.userOf(request, asked);
      if (user !== asker) trail?.impersonated(user);
      const attributes = user === asker ? asked : attributesOf(user, info);
      if (!holdsSeatForever(info)) admitted = await this.#flowControl.admit(attributes);
      if (admitted !== undefined && admitted.seat === undefined) return marked(tooManyRequestsResponse);
      const verdict = await this.#authorization.authorize(attributes);
      trail?.judged(verdict);
      if (verdict.decision !== 'allow') throw forbiddenError(attributes, verdict.reason);
      // As in kube-apiserver, a client that may not make the request learns that first.
      if (request.isBodyTooLarge === true || request.body.length > requestBodyBytesMax)
        throw requestEntityTooLarge(requestBodyBytesMax);
      const answer =
        this.#aggregator.handle(request, info.path, user) ??
        (info.isResource
          ? this.#answerResource(request, info, user, (key, value) => trail?.annotated(key, value))
          : this.#answerOther(request, info, user));
      return marked(await answer);
    } catch (error) {
      const serializer = negotiateOrJson(given, info.query);
      if (!isKnown) trail = this.#audit?.begin(given, attributesOf(userOf('', []), info), id, true);
      if (error instanceof ApiError) return marked(errorResponse(error, serializer));
      if (!(error instanceof EtcdError)) return marked(this.#internalError(given, error));
      const { method, path } = info;
      this.#platform.logger.warn('the store failed a request', { method, path, error: error.message });
      return marked(errorResponse(fromEtcdError(error, method !== 'GET' && method !== 'HEAD'), serializer));
    } finally {
      const turn = admitted?.seat?.turn();
      if (turn !== undefined) await turn;
      admitted?.seat?.release();
    }
  }

  /** Throws, or rejects with, ApiError and EtcdError. */
  #answerResource(
    request: HttpServerRequest,
    info: ResourceRequest,
    user: User,
    annotate: Annotate,
  ): HttpResponse | Promise<HttpResponse> {
    const virtual = this.#virtual.find(info);
    if (virtual !== undefined) return this.#virtual.handle(virtual, request, info, user);
    const binding = asPodBinding(request, info);
    if (binding !== undefined) return this.#resources.handle(request, binding, user, annotate);
    if (this.#resources.serves(info.group, info.version))
      return this.#resources.handle(request, info, user, annotate);
    if (this.#virtual.serves(info.group, info.version)) throw unknownResource();
    // A resource of a group that is not served is not there, whatever the method.
    return unknownPathResponse(info.path, this.#options.switchedOff);
  }

  async #answerOther(request: HttpServerRequest, info: RequestInfo, user: User): Promise<HttpResponse> {
    const own = await this.#options.ownPaths?.(request);
    if (own !== undefined) return own;
    const { method, path, query } = info;
    if (method !== 'GET' && method !== 'HEAD') throw methodNotAllowed();
    const health = await this.#health.handle(path, query);
    if (health !== undefined) return health;
    if (path === '/metrics') return textResponse(200, this.#metrics.text(), { 'content-type': metricsType });
    if (path === '/metrics/slis')
      return textResponse(200, this.#health.metrics.text(), { 'content-type': metricsType });
    // drydock's own: how the store member behind this server stands (`drydock status`).
    if (path === '/debug/store') return valueResponse(200, await this.#options.etcd.status());
    if (path === '/debug/store/members') return valueResponse(200, storeMembers(await this.#askMembers()));
    if (path === tunnelPath) return this.#kubelets.tunnels.accept(request, user);
    if (path === tunnelStatusPath) return valueResponse(200, await this.#tunnelStatus());
    const document =
      this.#issuer.handle(request, path) ?? (await this.#documents.handle(request, path, query));
    return document ?? unknownPathResponse(info.path, this.#options.switchedOff);
  }

  async #tunnelStatus(): Promise<readonly TunnelStatus[]> {
    const nodes = this.#registries.core('nodes');
    await nodes.waitUntilReady();
    return this.#kubelets.tunnelStatus(nodes.cachedObjects() as readonly Node[]);
  }

  async #askMembers(): Promise<readonly MemberAnswer[]> {
    const { storeMembers: askAll, etcd, advertise } = this.#options;
    if (askAll !== undefined) return askAll();
    const status = await etcd.status();
    return [{ name: status.name, address: `${advertise.host}:${advertise.port}`, status }];
  }

  #isServed(info: RequestInfo): boolean {
    if (!info.isResource) return false;
    if (this.#virtual.find(info) !== undefined) return true;
    const resource = this.#registries.find(info.group, info.version, info.resource);
    return (
      resource !== undefined &&
      (info.subresource === undefined || resource.subresources.some(({ name }) => name === info.subresource))
    );
  }

  /**
   * Resolves with undefined when the request timeout passes first. The timeout ends with the response head, so a
   * watch or a followed log lasts as long as the client wants.
   */
  #withTimeout(answer: Promise<HttpResponse>): Promise<HttpResponse | undefined> {
    return new Promise((resolve, reject) => {
      const timer = this.#platform.clock.setTimer(this.#requestTimeoutMillis, () => resolve(undefined));
      answer.then(
        (response) => {
          timer.cancel();
          resolve(response);
        },
        (error: Error) => {
          timer.cancel();
          reject(error);
        },
      );
    });
  }

  async #bootstrap(signal: AbortSignal): Promise<void> {
    const { etcd, advertise, serviceCidrs, tls, announces = true } = this.#options;
    const clientCa = typeof tls === 'object' && tls.ca !== '' ? tls.ca : undefined;
    const trust = clientTrust(clientCa, this.#options.requestHeader);
    const { firstObjects = [] } = this.#options;
    const own = [serviceRange(serviceCidrs), ...(trust === undefined ? [] : [trust]), ...firstObjects];
    const registries = this.#registries;
    this.#isBootstrapped = await bootstrap(this.#platform, etcd, registries, own, signal);
    if (this.#isBootstrapped) this.#options.onBootstrapped?.();
    this.#runInBackground('flow-schema-status', (each) => keepSchemaStatus(this.#platform, registries, each));
    const serviceAddress = new AddressRange(serviceCidrs[0]!).first;
    if (!announces) return;
    const { serviceNodePort, serviceEndpoints = 'leased' } = this.#options;
    const endpointAddresses =
      serviceEndpoints === 'none'
        ? undefined
        : serviceEndpoints === 'leased'
          ? leasedAddresses(etcd)
          : countedAddresses(serviceEndpoints);
    const presence = { registries, advertise, serviceAddress, serviceNodePort, endpointAddresses };
    this.#runInBackground('presence', (each) => keepPresence(this.#platform, presence, each));
  }
}
