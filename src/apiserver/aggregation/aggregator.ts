import { withCondition } from '../../api/meta/conditions.ts';
import type { GroupVersion } from '../../api/meta/discovery.ts';
import { equalJson, mapOf, textOf } from '../../api/formats/json.ts';
import type { JsonMap } from '../../api/formats/json.ts';
import { apiServices, isLocal } from '../../api/kinds/apiservices.ts';
import type { ExtensionSchemas } from '../../api/openapi/extension-schemas.ts';
import { splitGroupVersion } from '../../api/meta/resource.ts';
import type { ServedResource } from '../../api/meta/resource.ts';
import { formatTime } from '../../api/formats/time.ts';
import type { ApiObject } from '../../api/types/meta.ts';
import type { HttpResponse, HttpServerRequest } from '../../platform/http.ts';
import type { Failure } from '../../platform/lasting-errors.ts';
import type { Platform } from '../../platform/platform.ts';
import type { User } from '../authentication/user.ts';
import { ChangeSignal } from '../custom-resources/change-signal.ts';
import { Retries } from '../registry/retries.ts';
import type { Registries } from '../registry/registries.ts';
import type { Registry } from '../registry/registry.ts';
import { textResponse } from '../requests/responses.ts';
import { ownWrites } from '../requests/write-options.ts';
import { RemoteService } from './remote-service.ts';
import type { Availability, ClientCertificate } from './remote-service.ts';

const recheckMillis = 30_000;
const retryMillis = 1000;
const disputeMillis = 1000;
const schemas = '/openapi/v3';

/** An APIService that is backed by a service, with the result of its last availability check. */
interface Remote {
  readonly spec: JsonMap;
  readonly service: RemoteService;
  availability: Availability | undefined;
}

/**
 * The aggregation layer: proxies requests for group versions that extension API servers serve.
 *
 * Invariants
 *   P1  This server authenticates and authorizes the request. The extension server receives the user's
 *       identity, never the credentials.
 *   P2  Requests are not proxied to a service that failed its last discovery check.
 */
export class Aggregator {
  readonly #platform: Platform;
  readonly #registries: Registries;
  readonly #apiServices: Registry;
  readonly #certificate: ClientCertificate | undefined;
  /** Keyed by `group/version`. */
  readonly #remotes = new Map<string, Remote>();
  #resources: readonly ServedResource[] = [];
  #stale: readonly GroupVersion[] = [];
  #schemas: readonly ExtensionSchemas[] = [];
  /** Whether the last pass replaced a condition although this server's own result had not changed. */
  #isDisputed = false;
  #hasStarted = false;

  /**
   * `certificate` is the front-proxy client certificate, which makes extension servers trust the identity
   * headers.
   */
  constructor(platform: Platform, registries: Registries, certificate?: ClientCertificate) {
    this.#platform = platform;
    this.#registries = registries;
    this.#apiServices = registries.of(apiServices);
    this.#certificate = certificate;
  }

  /** Whether the APIServices have been loaded. Their servers need not be available. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  /** The resources of extension servers. The array is replaced whenever they or `stale` change. */
  get resources(): readonly ServedResource[] {
    return this.#resources;
  }

  /** The group versions whose servers are unavailable. */
  get stale(): readonly GroupVersion[] {
    return this.#stale;
  }

  /** Returns the name of each APIService that has an extension server, and whether that is available. */
  availability(): readonly (readonly [name: string, isAvailable: boolean])[] {
    return Array.from(this.#remotes, ([groupVersion, { availability }]) => {
      const { group, version } = splitGroupVersion(groupVersion);
      return [`${version}.${group}`, availability?.condition.status === 'True'];
    });
  }

  /** Reports whether an extension server owns this `group/version`, even if it is unavailable. */
  has(groupVersion: string): boolean {
    return this.#remotes.has(groupVersion);
  }

  /**
   * Proxies a request below /apis, or for its OpenAPI v3 document, to the extension server that owns the
   * path. Returns undefined if the path is served locally.
   */
  handle(request: HttpServerRequest, path: string, user: User): Promise<HttpResponse> | undefined {
    if (this.#remotes.size === 0) return undefined;
    if (path.startsWith(`${schemas}/`)) {
      // Drop the query: its hash comes from this server's index and means nothing to the extension server.
      return this.handle({ ...request, path }, path.slice(schemas.length), user);
    }
    const [, root, group, version] = path.split('/');
    const remote = root === 'apis' ? this.#remotes.get(`${group}/${version}`) : undefined;
    if (remote === undefined) return undefined;
    if (remote.availability?.condition.status === 'True') return remote.service.proxy(request, user);
    return Promise.resolve(textResponse(503, 'service unavailable\n'));
  }

  /**
   * Fetches the OpenAPI v2 documents of the extension servers. Returns the same array while they are
   * unchanged.
   */
  async schemas(): Promise<readonly ExtensionSchemas[]> {
    const found = await Promise.all(
      Array.from(this.#remotes, async ([groupVersion, { service, availability }]) => {
        if (availability?.condition.status !== 'True') return [];
        const document = await service.fetchOpenApi();
        return document === undefined ? [] : [{ ...splitGroupVersion(groupVersion), document }];
      }),
    );
    const schemas = found.flat();
    const isSame =
      schemas.length === this.#schemas.length &&
      schemas.every(({ document }, i) => document === this.#schemas[i]!.document);
    return isSame ? this.#schemas : (this.#schemas = schemas);
  }

  /** Checks the availability of the services periodically and whenever an APIService changes. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock } = this.#platform;
    const changes = new ChangeSignal(this.#apiServices.cache);
    signal.addEventListener('abort', () => changes.stop(), { once: true });
    const retries = new Retries(this.#platform, retryMillis);
    while (!signal.aborted) {
      let pause = recheckMillis;
      try {
        await this.#apiServices.waitUntilReady();
        this.#hasStarted = true;
        changes.begin();
        if (!(await this.#checkAll())) pause = retryMillis;
        retries.succeeded();
      } catch (error) {
        pause = retries.failed('failed to reconcile APIServices, retrying', error);
      }
      // Each write triggers a check on every server, so servers that disagree would write without a pause.
      if (this.#isDisputed && !(await clock.sleep(disputeMillis, signal))) return;
      this.#isDisputed = false;
      const next = new AbortController();
      const stop = (): void => next.abort();
      signal.addEventListener('abort', stop, { once: true });
      // Without extension servers there is nothing to poll.
      const waits =
        this.#remotes.size === 0 && pause === recheckMillis ? [] : [clock.sleep(pause, next.signal)];
      await Promise.race([changes.next(), ...waits]);
      stop();
      signal.removeEventListener('abort', stop);
    }
  }

  /** Checks all services and reports whether all of them are available. */
  async #checkAll(): Promise<boolean> {
    const remote = this.#apiServices
      .cachedObjects()
      .filter((object) => !isLocal(object as unknown as JsonMap));
    const byGroupVersion = new Map(remote.map((object) => [groupVersionOf(object), object]));
    for (const groupVersion of this.#remotes.keys())
      if (!byGroupVersion.has(groupVersion)) this.#remotes.delete(groupVersion);
    const checks = [...byGroupVersion].map(([groupVersion, object]) =>
      this.#checkService(groupVersion, object),
    );
    // Use the results even if writing a status fails.
    await Promise.allSettled(checks);
    const resources = [...this.#remotes.values()].flatMap(
      ({ availability }) => availability?.resources ?? [],
    );
    const stale = [...this.#remotes]
      .filter(([, { availability }]) => availability?.condition.status !== 'True')
      .map(([groupVersion]) => splitGroupVersion(groupVersion));
    if (!equalJson([resources, stale], [this.#resources, this.#stale])) this.#resources = resources;
    this.#stale = stale;
    this.#platform.lastingErrors?.replace(
      'aggregation',
      stale.map((each) => this.#failureOf(each)),
    );
    await Promise.all(checks);
    return stale.length === 0;
  }

  #failureOf({ group, version }: GroupVersion): Omit<Failure, 'component'> {
    const name = `${version}.${group}`;
    const condition = this.#remotes.get(`${group}/${version}`)?.availability?.condition;
    return {
      object: `APIService ${name}`,
      cause: `it is unavailable, so no namespace can be deleted: ${condition?.message ?? 'its check failed'}`,
      remedy: `repair its Service, or run \`kubectl delete apiservice ${name}\``,
      // Pods take time to start, but an installation creates the Service at once.
      isImmediate: condition?.reason === 'ServiceNotFound',
    };
  }

  async #checkService(groupVersion: string, object: ApiObject): Promise<void> {
    const spec = mapOf((object as unknown as JsonMap)['spec']);
    let remote = this.#remotes.get(groupVersion);
    if (remote === undefined || !equalJson(remote.spec, spec)) {
      const service = new RemoteService(this.#platform, this.#registries, spec, this.#certificate);
      remote = { spec, service, availability: undefined };
      this.#remotes.set(groupVersion, remote);
    }
    const availability = await remote.service.check();
    const isUnchanged = equalJson(remote.availability?.condition, availability.condition);
    remote.availability = availability;
    const now = formatTime(this.#platform.clock.wallMillis());
    const next = (service: JsonMap): JsonMap =>
      withCondition(mapOf(service['status']), { type: 'Available', ...availability.condition }, now);
    if (equalJson(next(object as unknown as JsonMap), mapOf((object as unknown as JsonMap)['status'])))
      return;
    this.#isDisputed ||= isUnchanged;
    const change = (current: ApiObject | undefined): ApiObject => {
      const service = current as unknown as JsonMap;
      return { ...service, status: next(service) } as unknown as ApiObject;
    };
    const options = { ...ownWrites, scope: 'status', subresource: 'status' } as const;
    await this.#apiServices.update(undefined, object.metadata.name, change, options);
  }
}

function groupVersionOf(object: ApiObject): string {
  const { group, version } = mapOf((object as unknown as JsonMap)['spec']);
  return `${textOf(group)}/${textOf(version)}`;
}
