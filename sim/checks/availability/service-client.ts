import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { services } from '../../../src/client/resources.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import { blame, type Diagnosis, type ServiceReport } from '../../cluster/service-report.ts';
import type { RequestFailure } from '../../cluster/traffic/request-failures.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Host } from '../../engine/host.ts';
import { EndpointLag } from './endpoint-lag.ts';
import { backendsOf, listRoutes } from './ingress-backends.ts';
import { OutageTracker, type FailedRequest } from './outage-tracker.ts';
import type { Evidence } from './evidence.ts';
import { explainChange, routesEqually } from './service-change.ts';
import { ServiceDiagnosis } from './service-diagnosis.ts';
import {
  everyMillisOf,
  targetLabel,
  testedPort,
  timeoutMillisOf,
  type ServiceTarget,
} from './service-workload.ts';

/** After this many successes in an unchanged cluster, beyond one for each endpoint, requests are only counted. */
const steadyRequestsMin = 50;

/**
 * Sends requests to one Service, each from a healthy node chosen at random. As with kube-proxy, one endpoint is
 * selected, and a failed connection is not retried.
 */
export class ServiceClient {
  readonly everyMillis: number;
  readonly #target: ServiceTarget;
  readonly #timeoutMillis: number;
  readonly #context: Evidence;
  readonly #random: RandomStream;
  readonly #diagnosis: ServiceDiagnosis;
  readonly tracker: OutageTracker;
  readonly #lag: EndpointLag;
  /** The Service's last version, which outlives its deletion. */
  #service: Service | undefined;
  /** The version before the last change of its selector or target ports. */
  #previous: Service | undefined;
  #port: ReturnType<typeof testedPort> | undefined;
  #lastFailure: FailedRequest | undefined;
  #firstAnswerMillis = Infinity;
  #sent = 0;
  #successes = 0;
  #version = -1;
  #isSteady = false;

  constructor(target: ServiceTarget, context: Evidence) {
    const { name, namespace = 'default', quorum, via = 'proxy', delay = '0s' } = target;
    const delayMillis = durationMillis(delay);
    this.everyMillis = everyMillisOf(target);
    this.#target = target;
    this.#timeoutMillis = timeoutMillisOf(target);
    this.#context = context;
    this.#random = context.network.world.random.stream(`service/${targetLabel(target)}`);
    this.#diagnosis = new ServiceDiagnosis(() => this.#service!, context, {
      via,
      delayMillis,
      port: target.port ?? target['main-port'],
    });
    this.tracker = new OutageTracker(this.everyMillis, this.#diagnosis);
    this.#lag = new EndpointLag(delayMillis);
    if (quorum !== undefined) context.network.quorums.set(`${namespace}/${name}`, quorum);
  }

  /** Sends one request. `version` changes with everything that can affect its result. */
  sample(nowMillis: number, version: number): void {
    if (version !== this.#version) {
      this.#version = version;
      this.#successes = 0;
      this.#isSteady = false;
      this.#readService();
    }
    if (this.#isSteady) return this.tracker.succeeded(nowMillis);
    if (this.#service === undefined) return;
    const failure =
      this.#port?.ok === true ? this.#send(this.#service, this.#port.value, nowMillis) : unsent(nowMillis);
    if (failure === undefined) {
      this.#firstAnswerMillis = Math.min(this.#firstAnswerMillis, nowMillis);
      return this.tracker.succeeded(nowMillis);
    }
    this.#successes = 0;
    if (failure.diagnosis !== undefined || this.#lastFailure?.diagnosis === undefined)
      this.#lastFailure = failure;
    const diagnosis = this.#previous && explainChange(this.#previous, this.#service, failure, this.#context);
    this.tracker.failed(diagnosis === undefined ? failure : { ...failure, diagnosis });
  }

  finish(): ServiceReport {
    return serviceReportOf(this.#target, this.tracker, this.#port, () =>
      this.#diagnosis.neverAnswered(this.#lastFailure),
    );
  }

  #readService(): void {
    const { state } = this.#context;
    const { name, namespace = 'default', port, via } = this.#target;
    const service = state.get(services, namespace, name);
    // The Ingress may be created after the Service.
    if (service === undefined || (service === this.#service && this.#firstAnswerMillis < Infinity)) return;
    const routed = ((via ?? 'proxy') === 'proxy' ? [] : listRoutes(state))
      .flatMap(backendsOf)
      .find(
        (backend) =>
          backend.namespace === namespace && backend.name === name && testedPort(service, backend.port).ok,
      );
    if (this.#service !== undefined && !routesEqually(this.#service, service)) this.#previous = this.#service;
    this.#service = service;
    // Another version of the Service may not have the main port.
    const main = service.spec.ports?.find((one) => one.port === this.#target['main-port']);
    this.#port = testedPort(service, port ?? routed?.port ?? main?.port);
  }

  #send(service: Service, port: ServicePort, sentMillis: number): FailedRequest | undefined {
    const { network, calls } = this.#context;
    const { via: client = 'proxy' } = this.#target;
    const published = network.endpoints.published(service, port);
    this.#lag.update(published, sentMillis, (endpoint) => this.#registrationMillisOf(endpoint));
    const host = this.#chooseNode(service, port);
    if (host === undefined) return unsent(sentMillis);
    const send = (to: readonly ProxyEndpoint[], retries: boolean): RequestFailure | undefined =>
      network.send(
        {
          host,
          client,
          service,
          port,
          timeoutMillis: this.#timeoutMillis,
          fanOut: calls.fanOut(retries, this.#timeoutMillis),
        },
        to,
      );
    const endpoints = this.#endpointsAt(host, service, port, sentMillis);
    // Round robin instead of a random choice, so that a few failures in a row show that every endpoint is down.
    const tried = network.triedFrom(service, endpoints, this.#sent++);
    const failure = send(tried, false);
    if (failure === undefined) {
      if (sentMillis >= this.#lag.currentFromMillis) this.#successes++;
      this.#isSteady = this.#successes > steadyRequestsMin + published.length;
      return undefined;
    }
    const total = send(endpoints, true);
    const isUnregistered = client !== 'proxy' && endpoints.length === 0 && published.length > 0;
    // Topology hints restrict a node's rule to some of the endpoints.
    const inRotation = client === 'proxy' && endpoints.length > 0 ? [...endpoints, ...published] : endpoints;
    return {
      ...(isUnregistered
        ? unregistered(service)
        : failure.diagnosis === undefined
          ? failure
          : (total ?? failure)),
      sentMillis,
      tried: tried.map(({ ip }) => ip),
      inRotation: [...new Set(inRotation.map(({ ip }) => ip))],
      isPartial: total === undefined,
    };
  }

  #chooseNode({ spec: { clusterIP = 'None' } }: Service, { port }: ServicePort): Host | undefined {
    const healthy = this.#context.faults.clientNodes();
    if (healthy.length === 0) return undefined;
    const start = this.#random.integer(healthy.length);
    if (clusterIP === 'None') return healthy[start];
    // A proxy that has just started has no rules yet. With internalTrafficPolicy Local, only the nodes that
    // have an endpoint are meant to use the Service.
    for (let i = 0; i < healthy.length; i++) {
      const node = healthy[(start + i) % healthy.length]!;
      const rule = node.serviceRules.find(clusterIP, port);
      if (rule !== undefined && rule.hasOnlyRemoteEndpoints !== true) return node;
    }
    return healthy[start];
  }

  #endpointsAt(
    node: Host,
    { spec: { clusterIP = 'None' } }: Service,
    { port }: ServicePort,
    nowMillis: number,
  ): readonly ProxyEndpoint[] {
    if ((this.#target.via ?? 'proxy') !== 'proxy' || clusterIP === 'None') return this.#lag.view(nowMillis);
    const current = node.serviceRules.find(clusterIP, port)?.endpoints ?? [];
    const stale = this.#lag.stale(nowMillis).filter(({ ip }) => !current.some((one) => one.ip === ip));
    return stale.length === 0 ? current : [...current, ...stale];
  }

  #registrationMillisOf({ ip }: ProxyEndpoint): number {
    const { via = 'proxy', delay = '0s', registration = delay } = this.#target;
    const { network, history } = this.#context;
    const pod = network.containersAt(ip)[0]?.pod;
    // The first pods stand for an application that is already running.
    if (via === 'proxy' || pod === undefined) return 0;
    return (history.of(pod.metadata.uid)?.createdMillis ?? 0) < this.#firstAnswerMillis
      ? 0
      : durationMillis(registration);
  }
}

/** Ends a client's measurement. `port` is undefined if the Service never existed. */
export function serviceReportOf(
  target: ServiceTarget,
  tracker: OutageTracker,
  port: ReturnType<typeof testedPort> | undefined,
  explainSilence: () => Diagnosis,
): ServiceReport {
  const [service, role] = [targetLabel(target), target.role !== undefined && { role: target.role }];
  const measurement = tracker.finish();
  if (measurement !== undefined) return { service, status: 'measured', ...measurement, ...role };
  if (port === undefined) return { service, status: 'never-answered', reason: 'it was not created', ...role };
  if (!port.ok) return { service, status: 'not-tested', reason: port.error, ...role };
  const diagnosis = explainSilence();
  return { service, status: 'never-answered', reason: diagnosis.cause, diagnosis, ...role };
}

export function unsent(sentMillis: number): FailedRequest {
  return { sentMillis, tried: [], inRotation: [], error: 'the Service has no endpoints' };
}

function unregistered(service: Service): RequestFailure {
  const cause = `the old pods of ${service.metadata.name} were removed before the load balancer had registered the new ones`;
  const remedy =
    "add the load balancer's readiness gate to the pods or, by its label, to their Namespace in the input, or set minReadySeconds";
  return { error: cause, diagnosis: blame(service, { reason: 'load-balancer-registration', cause, remedy }) };
}
