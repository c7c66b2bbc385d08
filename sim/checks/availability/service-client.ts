import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { emptyBytes } from '../../../src/base/bytes.ts';
import { endpointSlices, services } from '../../../src/client/resources.ts';
import { NetworkError } from '../../../src/platform/errors.ts';
import type { Http } from '../../../src/platform/http.ts';
import { selectEndpoints } from '../../../src/proxy/endpoint-selection.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { Fifo } from '../../../src/base/fifo.ts';
import type { Host } from '../../engine/host.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { World } from '../../engine/world.ts';
import type { NodeFaults } from './node-faults.ts';
import { ServiceDiagnosis } from './service-diagnosis.ts';
import { OutageTracker, type FailedRequest } from './outage-tracker.ts';
import type { PodHistory } from './pod-history.ts';
import type { ServiceReport } from '../../cluster/service-report.ts';
import {
  everyMillisOf,
  targetLabel,
  testedPort,
  timeoutMillisOf,
  type ServiceTarget,
} from './service-workload.ts';

export interface ClientContext {
  readonly world: World;
  readonly state: ClusterState;
  readonly faults: NodeFaults;
  readonly history: PodHistory;
  /** Returns an HTTP client that sends from the node. */
  httpOf(node: Host): Http;
}

interface Request {
  readonly sentMillis: number;
  /** Undefined while the request is in flight. It is `discarded` if the client's own node failed. */
  result?: 'succeeded' | 'discarded' | FailedRequest;
}

/** The number of a headless Service's addresses that one request tries, as resolvers' callers do. */
const addressesTriedMax = 3;

/**
 * Sends requests to one Service, each from a healthy node chosen at random. As with kube-proxy, the node's
 * rules select one endpoint, and a failed connection is not retried.
 */
export class ServiceClient {
  readonly #target: ServiceTarget;
  readonly #context: ClientContext;
  readonly #random: RandomStream;
  readonly #diagnosis: ServiceDiagnosis;
  readonly #tracker: OutageTracker;
  readonly #inFlight = new Fifo<Request>();
  /** The Service's last version, which outlives its deletion. */
  #service: Service | undefined;
  #lastFailure: FailedRequest | undefined;
  #sent = 0;
  #isFinished = false;

  constructor(target: ServiceTarget, context: ClientContext) {
    this.#target = target;
    this.#context = context;
    this.#random = context.world.random.stream(`service/${targetLabel(target)}`);
    this.#diagnosis = new ServiceDiagnosis(() => this.#service!, context);
    this.#tracker = new OutageTracker(everyMillisOf(target), this.#diagnosis);
  }

  /** Sends requests until `finish` is called. */
  start(): void {
    const everyMillis = everyMillisOf(this.#target);
    const tick = (): void => {
      if (this.#isFinished) return;
      this.#send();
      this.#context.world.schedule(everyMillis, 'service request', tick);
    };
    this.#context.world.schedule(everyMillis, 'service request', tick);
  }

  finish(): ServiceReport {
    this.#isFinished = true;
    const service = targetLabel(this.#target);
    const measurement = this.#tracker.finish();
    if (measurement !== undefined) return { service, status: 'measured', ...measurement };
    if (this.#service === undefined)
      return { service, status: 'never-answered', reason: 'it was not created' };
    const port = testedPort(this.#service, this.#target.port);
    if (!port.ok) return { service, status: 'not-tested', reason: port.error };
    return { service, status: 'never-answered', reason: this.#diagnosis.neverAnswered(this.#lastFailure) };
  }

  #send(): void {
    const { world, state } = this.#context;
    const { name, namespace = 'default' } = this.#target;
    const service = (this.#service = state.get(services, namespace, name) ?? this.#service);
    if (service === undefined) return;
    const request: Request = { sentMillis: world.now };
    const port = testedPort(service, this.#target.port);
    this.#inFlight.push(request);
    const route = port.ok ? this.#route(service, port.value) : undefined;
    if (!port.ok || route === undefined || route.endpoints.length === 0) {
      const { sentMillis } = request;
      this.#settle(request, { sentMillis, tried: [], inRotation: [], error: 'the Service has no endpoints' });
      return;
    }
    // Round robin instead of a random choice, so that a few failures in a row show that every endpoint is down.
    const start = this.#sent++ % route.endpoints.length;
    const order = [...route.endpoints.slice(start), ...route.endpoints.slice(0, start)];
    const tried = order.slice(0, isHeadless(service) ? addressesTriedMax : 1);
    void this.#request(route.node, tried).then((error) => {
      if (error === undefined) return this.#settle(request, 'succeeded');
      const { sentMillis } = request;
      if (this.#context.faults.since(route.node.name, sentMillis) !== undefined && route.isHealthy)
        return this.#settle(request, 'discarded');
      // Topology hints restrict a node's rule to some of the endpoints.
      const inRotation = new Set(
        [...order, ...this.#publishedEndpoints(service, port.value)].map(({ ip }) => ip),
      );
      return this.#settle(request, {
        sentMillis,
        tried: tried.map(({ ip }) => ip),
        inRotation: [...inRotation],
        error,
      });
    });
  }

  /** Chooses the client's node, and returns the endpoints that the Service has there. */
  #route(
    service: Service,
    port: ServicePort,
  ): { node: Host; isHealthy: boolean; endpoints: readonly ProxyEndpoint[] } | undefined {
    const { faults, world } = this.#context;
    const ruleOf = (node: Host) => node.serviceRules.find(service.spec.clusterIP ?? '', port.port);
    const healthy = faults.clientNodes();
    // A proxy that has just started has no rules yet. With internalTrafficPolicy Local, only the nodes that
    // have an endpoint are meant to use the Service.
    const suitable = healthy.filter((node) => {
      const rule = ruleOf(node);
      return rule !== undefined && rule.hasOnlyRemoteEndpoints !== true;
    });
    const candidates = suitable.length > 0 ? suitable : healthy;
    if (candidates.length === 0) return undefined;
    const node = candidates[this.#random.integer(candidates.length)]!;
    return {
      node,
      isHealthy: faults.since(node.name, world.now) === undefined,
      endpoints: isHeadless(service)
        ? this.#publishedEndpoints(service, port)
        : (ruleOf(node)?.endpoints ?? []),
    };
  }

  /** Returns the ready endpoints in the Service's EndpointSlices, which are also its DNS records. */
  #publishedEndpoints({ metadata }: Service, { name = '' }: ServicePort): readonly ProxyEndpoint[] {
    const slices = this.#context.state
      .list(endpointSlices)
      .filter(
        ({ metadata: { namespace, labels } }) =>
          namespace === metadata.namespace && labels?.['kubernetes.io/service-name'] === metadata.name,
      )
      .map((slice) => ({
        ...slice,
        endpoints: slice.endpoints?.filter(({ conditions }) => conditions?.ready !== false) ?? null,
      }));
    return selectEndpoints(name, 'TCP', slices, { nodeName: '' }).cluster;
  }

  /** Tries the endpoints in order. Returns undefined as soon as one answers, or else the last error. */
  async #request(node: Host, endpoints: readonly ProxyEndpoint[]): Promise<string | undefined> {
    const options = { tls: 'none', timeoutMillis: timeoutMillisOf(this.#target) } as const;
    let failure: string | undefined;
    for (const { ip, port } of endpoints) {
      try {
        const get = { method: 'GET', path: '/', headers: {}, body: emptyBytes } as const;
        const { status } = await this.#context.httpOf(node).request({ host: ip, port }, get, options);
        if (status < 500) return undefined;
        failure = `${ip}:${port} responded with status ${status}`;
      } catch (error) {
        if (!(error instanceof NetworkError)) throw error;
        failure = error.message;
      }
    }
    return failure;
  }

  /** Records a result, and passes on the results that no earlier request is still holding back. */
  #settle(request: Request, result: NonNullable<Request['result']>): void {
    if (this.#isFinished) return;
    request.result = result;
    for (let next = this.#inFlight.peek(); next?.result !== undefined; next = this.#inFlight.peek()) {
      this.#inFlight.shift();
      if (next.result === 'succeeded') this.#tracker.succeeded(next.sentMillis);
      else if (next.result !== 'discarded') this.#tracker.failed((this.#lastFailure = next.result));
    }
  }
}

function isHeadless({ spec }: Service): boolean {
  return spec.clusterIP === 'None';
}
