import { defineLimit } from '../base/limits.ts';
import { deriveReloadable, latestOf } from '../base/reloadable.ts';
import { runContained } from '../platform/containment.ts';
import type { HttpResponse, HttpServeOptions, HttpServerRequest, ServerTls } from '../platform/http.ts';
import type { Address, Listener } from '../platform/network.ts';
import type { Platform } from '../platform/platform.ts';
import { Wakeup } from '../platform/wakeup.ts';
import { CachedObjects } from './admission/cached-objects.ts';
import { Aggregator } from './aggregation/aggregator.ts';
import { reconcileLocalServices } from './aggregation/local-services.ts';
import type { ClientCertificate } from './aggregation/remote-service.ts';
import { Audit } from './audit/audit.ts';
import type { AuditOptions } from './audit/audit.ts';
import { createAuthenticators } from './authentication/authenticators.ts';
import type { AuthenticationOptions } from './authentication/authenticators.ts';
import { frontProxyCa } from './authentication/request-header.ts';
import { Authorization } from './authorization/authorization.ts';
import type { AuthorizationOptions } from './authorization/authorization.ts';
import { WebhookAuthorizer } from './authorization/webhook-authorizer.ts';
import { bootstrap, retryStep } from './bootstrap/bootstrap.ts';
import type { BootstrapOptions } from './bootstrap/bootstrap.ts';
import { clientTrust } from './bootstrap/client-trust.ts';
import { ensureObject, serviceRange, type BootstrapObject } from './bootstrap/bootstrap-objects.ts';
import { DefinitionController } from './custom-resources/definition-controller.ts';
import { FlowControl } from './flow-control/flow-control.ts';
import { ResponseBudget } from './flow-control/response-budget.ts';
import { reconcileSchemaStatus } from './flow-control/schema-status.ts';
import { HandlerChain, requestTimeoutMillisDefault } from './handler-chain.ts';
import type { HandlerChainOptions } from './handler-chain.ts';
import { HealthHandler } from './health-handler.ts';
import { KubeletClient } from './kubelets/kubelet-client.ts';
import type { KubeletClientOptions } from './kubelets/kubelet-client.ts';
import { withServiceRouting } from './kubelets/service-routing.ts';
import type { HeartbeatReceiver } from './kubelets/tunnels.ts';
import { countedAddresses, leasedAddresses, releaseAddress } from './registration/endpoint-addresses.ts';
import { EndpointReconciler } from './registration/endpoint-reconciler.ts';
import { maintainRegistration } from './registration/registration.ts';
import type { RegistrationOptions } from './registration/registration.ts';
import { Registries } from './registry/registries.ts';
import type { StorageOptions } from './registry/registries.ts';
import { servedResources } from './registry/served-resources.ts';
import type { ServedResourcesOptions } from './registry/served-resources.ts';
import { Router } from './router.ts';
import type { RouterOptions } from './router.ts';
import { ServerMetrics } from './server-metrics.ts';
import { AddressRange } from './services/address-range.ts';
import { startHooksOf } from './start-hooks.ts';
import { StallGate } from './stall-gate.ts';
import { Compactor } from './storage/compactor.ts';
import { HistoryBudget } from './watch/event-history.ts';

/**
 * The Kubernetes API server: the only component that reads and writes the store.
 *
 * It depends on `api` for the kinds, on `platform`, and on etcd's EtcdClient interface. All durable state is
 * in the store, so any number of servers can share one store, and a server may crash at any point of any
 * request.
 *
 * A request passes through handler-chain.ts (authentication, impersonation, flow control, authorization) and
 * router.ts to requests/ (HTTP decoding), then to registry/ (the verbs, validation and admission), and
 * finally to storage/ (keys and values) or, for lists and watches, to watch/ (the watch cache).
 *
 * Invariants
 *   A1  An object's resourceVersion is the store revision of its last change. It is never part of a stored
 *       value.
 *   A2  Every write is one transaction, conditional on the state that it was computed from. It is sent once:
 *       if its outcome is unknown, the client receives a Timeout and the server does not retry.
 *   A3  Values that must be unique in the cluster (names, cluster IPs) are claimed in the transaction that
 *       uses them.
 *   A4  A watch delivers every change that matches its selectors exactly once and in revision order, or it
 *       ends. It never skips an event silently.
 *   A5  A read without a resourceVersion is linearizable, whether the cache or the store serves it.
 *   A6  Every error response is a Status. What is not served is absent from discovery and returns 404 or 405.
 *   A7  Named limits bound the memory that a client can use: request bodies, unread responses, watcher
 *       queues and event histories.
 */

/** The options of all parts of the server. Each group is declared beside the part that uses it. */
export interface ApiServerOptions
  extends
    AuthenticationOptions,
    AuthorizationOptions,
    BootstrapOptions,
    HandlerChainOptions,
    RegistrationOptions,
    RouterOptions,
    ServedResourcesOptions,
    StorageOptions {
  readonly listen: Address;
  /** `none` disables TLS and treats every client as the superuser. It is for tests and trusted networks. */
  readonly tls: HttpServeOptions['tls'];
  /** The Kubernetes version that /version reports. */
  readonly version?: string;
  /** Overrides how kubelets are reached. */
  readonly kubelets?: Omit<KubeletClientOptions, 'tls'>;
  /** If unset, agents send no heartbeats through their tunnels. */
  readonly heartbeats?: HeartbeatReceiver | undefined;
  /**
   * Sends requests for webhooks and aggregated APIs to an endpoint instead of the Service's ClusterIP, so that
   * this host needs no proxy. Defaults to false.
   */
  readonly routesToEndpoints?: boolean;
  /** The client certificate that this server presents when it proxies to aggregated API servers. */
  readonly proxyClient?: ClientCertificate;
  /** If unset, audit logging is disabled. */
  readonly audit?: AuditOptions;
  /**
   * The limit on concurrent requests, excluding those of `system:masters`. It defaults to only 120 because
   * one event loop serves them all.
   */
  readonly maxRequestsInflight?: number;
  /** The memory of the machine or cgroup, which sizes the limits on responses and histories. Defaults to 4 GiB. */
  readonly memoryBytes?: number;
  /** The interval between store compactions, or 0 to disable them. Defaults to five minutes. */
  readonly compactionIntervalMillis?: number | undefined;
  /** Further conditions of the health endpoints, by name. Each reports whether its hook has finished. */
  readonly startHooks?: Readonly<Record<string, () => boolean>>;
  /** Lets a simulation call the registries without a request, until `signal` aborts. */
  readonly onStarted?: (registries: Registries, signal: AbortSignal) => void;
}

export const defaultVersion = 'v1.36.0+drydock';
const maxRequestsInflightDefault = defineLimit('apiserver.seats', 120, [40, 120]);
const memoryBytesDefault = 4 * 1024 ** 3;
/** The limits stop growing here, because Node's heap limit does too. */
const memoryBytesMax = 8 * 1024 ** 3;
/** The parts of the memory for each pool of unread responses, and for all watch histories. */
const [responsesShare, historyShare] = [1 / 16, 1 / 64];
const historyBytesMax = defineLimit('apiserver.watch-history-bytes', memoryBytesMax * historyShare, [
  65_536,
  1024 * 1024,
]);

/** Wires the parts of the server together, and starts and stops them. */
export class ApiServer {
  readonly stall: StallGate;
  readonly #platform: Platform;
  readonly #options: ApiServerOptions;
  readonly #registries: Registries;
  readonly #flowControl: FlowControl;
  readonly #audit: Audit | undefined;
  readonly #definitions: DefinitionController;
  readonly #aggregator: Aggregator;
  readonly #router: Router;
  readonly #chain: HandlerChain;
  readonly #abort = new AbortController();
  readonly #stopPresence = new AbortController();
  readonly #missing: Wakeup | undefined;
  #listener: Listener | undefined;
  #isBootstrapped = false;
  #isRetiring = false;

  constructor(platform: Platform, options: ApiServerOptions) {
    this.#platform = platform;
    this.#options = options;
    this.#missing = options.heartbeats && new Wakeup(platform.clock);
    const { version = defaultVersion, authorizationMode = ['Node', 'RBAC'], authorizationWebhook } = options;
    const trust = options.tls === 'none' ? 'none' : 'mutual';
    const kubelets = new KubeletClient(platform, { ...options.kubelets, tls: trust }, options.heartbeats);
    const routed =
      options.routesToEndpoints === true
        ? withServiceRouting(platform, () => new CachedObjects(this.#registries), kubelets.tunnels)
        : platform;
    const memoryBytes = Math.min(options.memoryBytes ?? memoryBytesDefault, memoryBytesMax);
    const responses = new ResponseBudget(platform, memoryBytes * responsesShare);
    const metrics = this.#createMetrics(version, responses);
    const authorization = new Authorization();
    const registries = new Registries(routed, {
      ...options,
      measured: (client, resource) => metrics.measured(client, resource),
      resources: servedResources(options),
      historyBudget: new HistoryBudget(Math.min(memoryBytes * historyShare, historyBytesMax.value)),
      authorization,
    });
    this.#registries = registries;
    authorization.start(
      authorizationMode,
      registries,
      authorizationWebhook && new WebhookAuthorizer(platform, authorizationWebhook),
    );
    const flowControl = new FlowControl(platform.clock, {
      metrics: platform.metrics && metrics.registry,
      seats: options.maxRequestsInflight ?? maxRequestsInflightDefault.value,
      queueTimeoutMillis: (options.requestTimeoutMillis ?? requestTimeoutMillisDefault) / 4,
    });
    this.#flowControl = flowControl;
    flowControl.start(registries);
    this.#audit = options.audit && new Audit(platform, options.audit, metrics.audit);
    this.#definitions = new DefinitionController(routed, registries, () =>
      reconcileLocalServices(
        registries,
        [...registries.resources, ...this.#router.virtualResources].filter(
          ({ isCustom }) => isCustom === true || options.isBare !== true,
        ),
      ),
    );
    this.#aggregator = new Aggregator(routed, registries, options.proxyClient);
    const authenticators = createAuthenticators(platform, new CachedObjects(registries), trust, options);
    const shared = { version, registries, authorization, kubelets, metrics };
    this.#router = new Router(
      platform,
      {
        ...shared,
        authenticators,
        aggregator: this.#aggregator,
        definitions: this.#definitions,
        health: this.#createHealthHandler(),
      },
      options,
    );
    const { authentication } = authenticators;
    this.stall = new StallGate(platform.clock, () => this.#listener?.disconnectClients?.());
    this.#chain = new HandlerChain(
      platform,
      {
        metrics: metrics.requests,
        authentication,
        audit: this.#audit,
        flowControl,
        responses,
        authorization,
        router: this.#router,
        stall: this.stall,
      },
      options,
    );
  }

  /**
   * Starts the caches, the background controllers and the bootstrap, then listens. `/readyz` succeeds once
   * the caches are filled and the bootstrap is done. Rejects with a NetworkError if the address cannot be
   * bound.
   */
  async start(): Promise<Listener> {
    const { listen, tls: given, requestHeader: proxies } = this.#options;
    const tls =
      typeof given === 'object' && proxies !== undefined
        ? deriveReloadable<ServerTls>([given, proxies], () => ({
            ...latestOf(given),
            otherAuthorities: { [frontProxyCa]: latestOf(proxies).ca },
          }))
        : given;
    if (typeof tls === 'object') tls.updates?.subscribe(() => this.#publishClientTrust());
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
      servesInProcess: true,
    });
    const { host, port } = this.#listener.address;
    logger.info('API server is listening', { host, port });
    this.#options.onStarted?.(this.#registries, this.#abort.signal);
    return this.#listener;
  }

  /** Makes /readyz fail, so that clients move to other servers. The server keeps serving. */
  retire(): void {
    this.#isRetiring = true;
  }

  get cachedObjects(): CachedObjects {
    return new CachedObjects(this.#registries);
  }

  /**
   * Removes a server from the `kubernetes` Service, or returns false if no other one would remain. Another server
   * adds itself again if it runs, but this one does not. Rejects with ApiError or EtcdError.
   */
  async withdrawEndpoint(host: string): Promise<boolean> {
    const { etcd, advertise, isOnOneMachine } = this.#options;
    // There, a host does not identify a server, and the agents' relays skip a server that has stopped.
    if (isOnOneMachine === true) return false;
    if (host === advertise.host) this.#stopPresence.abort();
    const others = await releaseAddress(etcd, host);
    if (others.length === 0) return false;
    await new EndpointReconciler(() => Promise.resolve(others), this.#registries, advertise).reconcile();
    return true;
  }

  /** Adds this server to the `kubernetes` Service now, after another one has removed it. */
  restoreEndpoint(): void {
    this.#missing?.notify();
  }

  /** Ends all watches and stops listening. Idempotent. */
  async stop(): Promise<void> {
    this.#abort.abort();
    this.#stopPresence.abort();
    this.#registries.stop();
    await this.#listener?.close();
    await this.#audit?.stop();
  }

  /** Responds to one request. An unexpected exception is contained, and the response is then a 500. */
  handle(request: HttpServerRequest): Promise<HttpResponse> {
    return this.#chain.handle(request);
  }

  #createMetrics(version: string, responses: ResponseBudget): ServerMetrics {
    return new ServerMetrics(this.#platform, {
      version,
      isServed: (info) => this.#router.isServed(info),
      counts: () =>
        this.#registries
          .all()
          .flatMap(({ resource, cache }) => (cache.ready ? [[resource, cache.size] as const] : [])),
      quotaShare: this.#options.quota && (() => this.#registries.quota!.share),
      unreadBytes: () => responses.bytes,
      apiServices: () => this.#aggregator.availability(),
    });
  }

  #createHealthHandler(): HealthHandler {
    return new HealthHandler({
      etcd: this.#options.etcd,
      logger: this.#platform.logger,
      startHooks: {
        ...startHooksOf({
          bootstrap: () => this.#isBootstrapped,
          definitions: () => this.#definitions.isSynced,
          aggregator: () => this.#aggregator.hasStarted,
        }),
        ...this.#options.startHooks,
      },
      // Adding a custom resource must not make the server unready.
      isSynced: () =>
        this.#registries.all().every(({ cache, resource }) => cache.ready || resource.isCustom === true),
      isStopping: () => this.#isRetiring || this.#abort.signal.aborted,
    });
  }

  #runInBackground(task: string, run: (signal: AbortSignal) => Promise<void>): void {
    void runContained(this.#platform, task, run, this.#abort.signal);
  }

  #clientTrust(): BootstrapObject | undefined {
    const { tls, requestHeader } = this.#options;
    const clientCa = typeof tls === 'object' && tls.ca !== '' ? latestOf(tls).ca : undefined;
    return clientTrust(clientCa, requestHeader && latestOf(requestHeader));
  }

  /** Publishes reloaded CAs to extension servers. */
  #publishClientTrust(): void {
    const trust = this.#clientTrust();
    if (trust === undefined) return;
    this.#runInBackground('client-trust', async (signal) => {
      await retryStep(this.#platform, 'client CAs', () => ensureObject(this.#registries, trust), signal);
    });
  }

  async #bootstrap(signal: AbortSignal): Promise<void> {
    const { etcd, advertise, serviceCidrs, announces = true } = this.#options;
    const trust = this.#clientTrust();
    const { bootstrapObjects = [] } = this.#options;
    const own = [serviceRange(serviceCidrs), ...(trust === undefined ? [] : [trust]), ...bootstrapObjects];
    const registries = this.#registries;
    this.#isBootstrapped = await bootstrap(
      this.#platform,
      etcd,
      registries,
      own,
      signal,
      this.#options.isBare,
    );
    if (this.#isBootstrapped) this.#options.onBootstrapped?.();
    this.#runInBackground('flow-schema-status', (each) =>
      reconcileSchemaStatus(this.#platform, registries, each),
    );
    const serviceAddress = new AddressRange(serviceCidrs[0]!).first;
    if (!announces) return;
    const { serviceNodePort, serviceEndpoints = 'leased', isOnOneMachine } = this.#options;
    const endpointAddresses =
      serviceEndpoints === 'none'
        ? undefined
        : serviceEndpoints === 'leased'
          ? leasedAddresses(etcd)
          : countedAddresses(serviceEndpoints);
    const presence = { registries, advertise, serviceAddress, serviceNodePort, endpointAddresses };
    const announce = (each: AbortSignal): Promise<void> =>
      maintainRegistration(this.#platform, { ...presence, isOnOneMachine, missing: this.#missing }, each);
    void runContained(this.#platform, 'presence', announce, this.#stopPresence.signal);
  }
}
