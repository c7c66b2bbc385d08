import { sum } from '../../../src/base/lists.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { services } from '../../../src/client/resources.ts';
import { type HttpRequest, type HttpResponse } from '../../../src/platform/http.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import { blame, type Diagnosis, type Measurement, type ServiceReport } from '../../cluster/service-report.ts';
import type { RequestFailure } from '../../cluster/traffic/request-failures.ts';
import { policyOf, type RequestPolicy } from '../../cluster/load/request-policy.ts';
import { whyUnsettled } from '../operations/settled.ts';
import { plainGet, responseOf } from '../../cluster/traffic/requests.ts';
import { connectionOf, delayed, type Connect, type FanOut } from '../../cluster/traffic/service-network.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { Host } from '../../engine/host.ts';
import { Callers, isNodeLocal } from './callers.ts';
import { LostRequests } from './lost-requests.ts';
import { EndpointLag } from './endpoint-lag.ts';
import { backendsOf, listRoutes } from './ingress-backends.ts';
import { causeOf, OutageTracker, type FailedRequest } from './outage-tracker.ts';
import type { Evidence } from './evidence.ts';
import { OutsidePath, type Entry, type Share } from './outside-path.ts';
import type { ClientDemand } from './client-rate.ts';
import { TimedSender, type Interval } from './timed-sender.ts';
import { ruleTimeoutMillis } from './route-rules.ts';
import { explainChange, routesEqually } from './service-change.ts';
import { ServiceDiagnosis } from './service-diagnosis.ts';
import {
  everyMillisOf,
  isOutside,
  isPort,
  targetLabel,
  testedPort,
  timeoutMillisOf,
  type ServiceTarget,
} from './service-workload.ts';

/** After this many successes in an unchanged cluster, beyond some for each endpoint and node, requests are only counted. */
const steadyRequestsMin = 50;

/** The last hop of a request. */
interface Plan extends Entry {
  readonly service: Service;
  readonly port: ServicePort;
  readonly published: readonly ProxyEndpoint[];
  /** The endpoints that the sender knows, and those of them that the request tries. */
  readonly endpoints: readonly ProxyEndpoint[];
  readonly tried: readonly ProxyEndpoint[];
}

/** A further Service to which the client's rule sends a share of the requests. */
interface Sibling {
  readonly service: Service;
  readonly port: ServicePort;
  readonly lag: EndpointLag;
  sent: number;
}

/** A client with a rate waits this long after the first response for the other pods, so that one does not get all the load. */
export const settleMillisMax = 10_000;

/**
 * Sends requests to one Service, each from the callers of a random node, or through one. As with kube-proxy, one endpoint
 * is selected, and a failed connection is not retried.
 */
export class ServiceClient {
  readonly everyMillis: number;
  readonly #target: ServiceTarget;
  /** Its timeout is the client's, or the route's if that is shorter. */
  readonly #policy: { -readonly [Key in keyof RequestPolicy]: RequestPolicy[Key] };
  readonly #context: Evidence;
  readonly #random: RandomStream;
  readonly #diagnosis: ServiceDiagnosis;
  readonly #callers: Callers;
  readonly #losses: LostRequests;
  readonly tracker: OutageTracker;
  /** Undefined for a client inside the cluster. */
  readonly path: OutsidePath | undefined;
  readonly #lag: EndpointLag;
  readonly #timedSender: TimedSender<Plan | RequestFailure>;
  /** Undefined if every result is computed at once. */
  readonly sender: TimedSender<Plan | RequestFailure> | undefined;
  /** The Service's last version, which outlives its deletion. */
  #service: Service | undefined;
  /** The version before the last change of its selector or target ports. */
  #previous: Service | undefined;
  #port: ReturnType<typeof testedPort> | undefined;
  #siblings = new Map<Share, Sibling>();
  #usedPort: number | undefined;
  #lastFailure: FailedRequest | undefined;
  #firstAnswerMillis = Infinity;
  #sent = 0;
  #successes = 0;
  #version = -1;
  #isSteady = false;

  constructor(target: ServiceTarget, context: Evidence, rate?: ClientDemand) {
    const { name, namespace = 'default', quorum, via = 'proxy', delay = '0s' } = target;
    const delayMillis = durationMillis(delay);
    this.everyMillis = everyMillisOf(target);
    this.#target = target;
    this.#policy = { ...policyOf(target, timeoutMillisOf(target)) };
    this.#context = context;
    this.#random = context.network.world.random.stream(`service/${targetLabel(target)}`);
    const entrance = {
      via,
      delayMillis,
      registrationMillis: via === 'proxy' ? 0 : durationMillis(target.registration ?? delay),
      hasRetries: this.#policy.retries > 0,
      port: target.port ?? target['main-port'],
    };
    this.#diagnosis = new ServiceDiagnosis(() => this.#service!, context, entrance);
    this.#losses = new LostRequests(context, entrance);
    this.tracker = new OutageTracker(this.everyMillis, this.#diagnosis, rate !== undefined);
    this.#callers = new Callers(target, context, {
      tracker: this.tracker,
      tested: () => (this.#port?.ok === true ? [this.#service!, this.#port.value] : undefined),
      probe: (node) => this.#probe(node),
    });
    this.path = isOutside(target) ? new OutsidePath(target, context) : undefined;
    const client = {
      policy: this.#policy,
      random: this.#random,
      plan: () => this.#plan(context.requests.agenda.now),
      connect: (plan: Plan | RequestFailure) => this.#connect(plan),
      record: (interval: Interval<Plan | RequestFailure>) => this.#record(interval),
    };
    this.#timedSender = new TimedSender(context.requests, client, rate);
    this.sender = context.requests.areTimed ? this.#timedSender : undefined;
    this.#lag = new EndpointLag(delayMillis);
    if (quorum !== undefined) context.network.quorums.set(`${namespace}/${name}`, quorum);
  }

  /** Sends one request. `version` changes with everything that can affect its result. */
  sample(nowMillis: number, version: number): void {
    if (version !== this.#version) {
      this.#version = version;
      this.#successes = 0;
      this.#isSteady = false;
      this.#refresh();
      this.#callers.findCutOff();
    }
    if (this.#isSteady) return this.tracker.succeeded(nowMillis);
    if (this.#service === undefined) return;
    this.#callers.findReconnected(nowMillis);
    if (this.sender !== undefined && this.#isUp(nowMillis))
      return this.sender.send(nowMillis, this.everyMillis, this.#request);
    const plan = this.#plan(nowMillis);
    const failure = 'published' in plan ? this.#send(plan, plan.tried, false) : plan;
    if (failure !== undefined) {
      const lost = this.#countLost([[plan, failure]], nowMillis);
      return this.tracker.failed(this.#noted(this.#describe(plan, failure, nowMillis)), 1, lost);
    }
    this.#losses.succeeded();
    if (nowMillis >= this.#lag.currentFromMillis) this.#successes++;
    this.#isSteady =
      this.sender === undefined &&
      !this.path?.keptNodes.length &&
      !this.#isSplit &&
      this.tracker.cutOffNodes.length === 0 &&
      this.#successes > steadyRequestsMin + (plan as Plan).published.length + 3 * this.#callers.nodes.length;
    this.#firstAnswerMillis = Math.min(this.#firstAnswerMillis, nowMillis);
    this.tracker.succeeded(nowMillis);
  }

  /**
   * Sends and counts an extension's request as one of this client's, by default with its URL. Returns undefined if
   * the request is not for this client's target or route.
   */
  fetch(
    { name, namespace = 'default', via, port }: ServiceTarget,
    sent: Omit<HttpRequest, 'path'> & { readonly path: string | undefined },
  ): Promise<HttpResponse> | undefined {
    const own = { namespace: 'default', via: 'proxy', ...this.#target };
    if (own.name !== name || own.namespace !== namespace || own.via !== via) return undefined;
    this.#refresh();
    if (port !== undefined && !(this.#port?.ok ? isPort(this.#port.value, port) : port === own.port))
      return undefined;
    if (this.#service === undefined)
      return responseOf((done) => done({ error: `there is no Service ${name}` }));
    const usual = this.#request;
    const request = {
      ...sent,
      path: sent.path ?? usual.path,
      headers: { ...usual.headers, ...sent.headers },
    };
    const conditions = [
      `method ${request.method}`,
      ...Object.entries(request.headers).map(([header, value]) => `header ${header.toLowerCase()}=${value}`),
      ...(this.path?.url?.conditions ?? []),
    ];
    const route =
      this.path?.compare({ host: request.headers['host']!, path: request.path, conditions }) ?? 'same';
    if (route === 'other') return undefined;
    const plan = () => (route === 'same' ? this.#plan(this.#context.requests.agenda.now) : route);
    return responseOf((done) => this.#timedSender.sendExtra(request, plan, done));
  }

  /** Whether its measurement has begun, which with a rate is when the load has. */
  get hasStarted(): boolean {
    return (
      this.tracker.hasAnswer && (this.#target.rate === undefined || this.sender!.startMillis !== undefined)
    );
  }

  #probe(node: Host): (() => FailedRequest) | undefined {
    const { now } = this.#context.network.world;
    const plan = this.#plan(now, true, undefined, node);
    const failure = 'published' in plan ? this.#send(plan, plan.endpoints, true) : plan;
    return failure && (() => this.#describe(plan, failure, now));
  }

  #countLost(failures: Interval<Plan | RequestFailure>['failures'], sentMillis: number): number {
    // Only a fault leaves the callers without a node.
    const hasNoNode = this.#callers.nodes.length === 0;
    if (!this.tracker.hasAnswer || hasNoNode) return 0;
    const { path } = this;
    const { faults } = this.#context;
    const verdicts = new Map<string, boolean>();
    return failures.filter(([plan, failure]) => {
      // No fault breaks a route.
      if (failure === path?.failure || path?.shares.some((share) => share.failure === failure)) return true;
      const sent = 'published' in plan ? plan : undefined;
      const tried = sent?.tried.map(({ ip }) => ip) ?? [];
      const key = `${tried.join()} ${sent?.host.name} ${failure.isSilent} ${failure.isOfServer} ${failure.isDenied}`;
      return verdicts.getOrInsertComputed(key, () =>
        this.#losses.isLost(
          sent?.service ?? this.#service!,
          { ...failure, sentMillis, tried },
          {
            controller: path?.controllerService,
            hasFaultyNode:
              (path?.keptNodes.length ?? 0) > 0 ||
              faults.since(sent?.host.name ?? '', sentMillis) !== undefined,
          },
        ),
      );
    }).length;
  }

  get #isSplit(): boolean {
    return (this.path?.shares.length ?? 0) > 1;
  }

  get #request(): HttpRequest {
    const { host = '', path = this.#target.path ?? '/' } = this.path?.url ?? {};
    return { ...plainGet, path, headers: { host: host || this.#target.name } };
  }

  /** Reports whether the load can begin. Until then, free requests find out when the Service responds. */
  #isUp(nowMillis: number): boolean {
    if (this.#target.rate === undefined || this.sender!.startMillis !== undefined) return true;
    const waitedMillis = nowMillis - this.#firstAnswerMillis;
    return (
      waitedMillis >= settleMillisMax ||
      (waitedMillis >= 0 && whyUnsettled(this.#context.state) === undefined)
    );
  }

  extend(): void {
    this.tracker.extend();
    this.sender?.extend();
  }

  finish(): ServiceReport {
    const { state, network } = this.#context;
    const report = serviceReportOf(this.#target, this.tracker.finish(network.world.now), this.#port, () =>
      this.#diagnosis.neverAnswered(this.#lastFailure),
    );
    if (report.status !== 'measured') return report;
    const gap = this.sender?.gap(report.service, network.world.now);
    if (gap !== undefined) state.gaps.add(gap);
    return { ...report, ...this.sender?.measurement(report.requests) };
  }

  /** Remembers a failure, and returns it with the change of the Service that explains it, if one does. */
  #noted(failure: FailedRequest): FailedRequest {
    this.#successes = 0;
    if (failure.diagnosis !== undefined || this.#lastFailure?.diagnosis === undefined)
      this.#lastFailure = failure;
    const diagnosis = this.#previous && explainChange(this.#previous, this.#service!, failure, this.#context);
    return diagnosis === undefined ? failure : { ...failure, diagnosis };
  }

  #connect(plan: Plan | RequestFailure): ReturnType<Connect> {
    if (!('published' in plan)) return plan;
    const forward: Connect = () => connectionOf((fanOut) => this.#send(plan, plan.tried, fanOut));
    return delayed(plan.proxy === undefined ? forward() : { ...plan.proxy, forward }, plan.entryMillis);
  }

  #record({ startMillis: sentMillis, successes, failures }: Interval<Plan | RequestFailure>): void {
    // The tracker needs results in order, and has already counted those that were computed at once.
    const startMillis = this.sender === undefined ? this.#context.requests.agenda.now : sentMillis;
    if (successes > 0) this.#firstAnswerMillis = Math.min(this.#firstAnswerMillis, startMillis);
    if (successes > 0) this.#losses.succeeded();
    if (failures.length === 0) return this.tracker.record(startMillis, successes, undefined, 0);
    const example = mostFrequent(failures);
    const failure = this.#describe(...example, startMillis);
    const others = failures.flatMap(([plan]) => ('published' in plan ? plan.tried.map(({ ip }) => ip) : []));
    const isPartial = failure.isPartial === true || successes > 0;
    const noted = this.#noted({ ...failure, isPartial, ...(!isPartial && { tried: [...new Set(others)] }) });
    this.tracker.record(
      startMillis,
      successes,
      noted,
      failures.length,
      this.#countLost(failures, startMillis),
    );
  }

  #refresh(): void {
    const { state, onPath } = this.#context;
    this.#readService();
    const { rule, shares = [], mainShare } = this.path ?? {};
    this.#policy.timeoutMillis = Math.min(
      timeoutMillisOf(this.#target),
      rule ? ruleTimeoutMillis(rule) : Infinity,
    );
    const earlier = [...this.#siblings.values()];
    this.#siblings = new Map();
    for (const share of shares.filter((one) => one !== mainShare && one.failure === undefined)) {
      const service = state.get(services, share.namespace, share.name);
      const port = service && testedPort(service, share.port);
      if (service === undefined || port?.ok !== true) continue;
      const known = earlier.find(
        (one) => one.service.metadata.uid === service.metadata.uid && one.port.port === port.value.port,
      );
      this.#siblings.set(share, {
        ...(known ?? this.#startSibling(service, port.value)),
        service,
        port: port.value,
      });
    }
    if (onPath === undefined || this.#service === undefined) return;
    const backends = [this.#service, ...[...this.#siblings.values()].map(({ service }) => service)];
    onPath(this.#target, [...(this.path?.hops ?? []), ...backends], this.tracker.hasAnswer);
  }

  /** The pods that a backend has when it joins the rule are already registered. */
  #startSibling(service: Service, port: ServicePort): Pick<Sibling, 'lag' | 'sent'> {
    const { network } = this.#context;
    const lag = new EndpointLag(durationMillis(this.#target.delay ?? '0s'));
    const published = network.endpoints.published(service, port);
    lag.update(published, network.world.now, () => 0);
    if (this.tracker.hasAnswer && published.length > 0) this.#checkSwitch(service);
    return { lag, sent: 0 };
  }

  #readService(): void {
    const { state, network } = this.#context;
    const { name, namespace = 'default', port } = this.#target;
    const named = state.get(services, namespace, name);
    const hasAnswered = this.tracker.hasAnswer;
    if ((named ?? this.#service) !== undefined) this.path?.refresh(named ?? this.#service!, hasAnswered);
    const rule = this.path?.mainShare;
    const service = rule === undefined ? named : state.get(services, rule.namespace, rule.name);
    // The Ingress may be created after the Service.
    if (service === undefined || (service === this.#service && hasAnswered && rule === undefined)) {
      this.#service ??= named;
      return;
    }
    if (hasAnswered && service.metadata.name !== this.#service?.metadata.name) this.#checkSwitch(service);
    const routed =
      rule ??
      (this.path === undefined ? [] : listRoutes(state))
        .flatMap(backendsOf)
        .find(
          (backend) =>
            backend.namespace === namespace && backend.name === name && testedPort(service, backend.port).ok,
        );
    if (this.#service !== undefined && !routesEqually(this.#service, service)) this.#previous = this.#service;
    this.#service = service;
    // Another version of the Service may not have the main port.
    const main = service.spec.ports?.find((one) => one.port === this.#target['main-port']);
    // A client does not learn of a new port, unless `sim test` has derived it from the new version.
    const used = hasAnswered ? this.#usedPort : undefined;
    this.#port = testedPort(service, port ?? routed?.port ?? used ?? main?.port);
    if (this.#port.ok && network.isWritten) this.#usedPort = this.#port.value.port;
  }

  /** A route may switch to another version of the application, or by mistake to another application. */
  #checkSwitch(next: Service): void {
    const imagesOf = (service: Service): readonly string[] =>
      this.#context.history
        .selectedBy(service)
        .map(({ pod }) => pod.spec.containers[0]!.image.replace(/[:@][^/]*$/, ''));
    if (imagesOf(next).some((image) => imagesOf(this.#service!).includes(image))) return;
    this.#context.state.gaps.add({
      subject: `the requests for ${targetLabel(this.#target)} went to Service ${next.metadata.name}, which runs another image, so its responses prove nothing`,
    });
  }

  /** Selects the sender and the endpoint of a request, or returns why it does not get that far. */
  #plan(
    sentMillis: number,
    retries = false,
    share = this.path?.draw(this.#random),
    from?: Host,
  ): Plan | RequestFailure {
    const { network } = this.#context;
    const sibling = share && this.#siblings.get(share);
    const service = sibling?.service ?? this.#service!;
    if (share?.failure !== undefined) return this.path?.failure ?? share.failure;
    if (this.#port?.ok !== true)
      return (
        this.path?.failure ??
        (this.#usedPort === undefined ? unsent(sentMillis) : lostPort(service, this.#usedPort))
      );
    const [port, lag] = [sibling?.port ?? this.#port.value, sibling?.lag ?? this.#lag];
    const published = network.endpoints.published(service, port);
    lag.update(published, sentMillis, this.#registrationMillisOf);
    const node = from ?? this.#chooseNode(service, port, retries);
    if (node === undefined) return { ...unsent(sentMillis), error: 'no node of its callers was running' };
    const entry: Entry | RequestFailure = this.path?.enter(node, service, retries) ?? {
      host: node,
      client: 'proxy',
    };
    if ('error' in entry) return entry;
    const endpoints =
      this.path?.healthy(service, lag.view(sentMillis)) ?? this.#endpointsAt(node, service, port, sentMillis);
    // Round robin instead of a random choice, so that a few failures in a row show that every endpoint is down.
    // But kube-proxy chooses at random, which under load makes queues longer.
    const isRandom =
      this.#target.rate !== undefined && this.#target.via !== 'ingress' && endpoints.length > 1;
    const nextTurn = (): number => (sibling ? sibling.sent++ : this.#sent++);
    // A probe from a given node must not shift the turns of the counted requests.
    let turn = 0;
    if (from === undefined) turn = isRandom ? this.#random.integer(endpoints.length) : nextTurn();
    const tried = endpoints.length === 0 ? [] : [endpoints[turn % endpoints.length]!];
    // A spread of `entry` would take a tenth of the time of a run under load.
    return {
      host: entry.host,
      client: entry.client,
      proxy: entry.proxy,
      entryMillis: entry.entryMillis,
      service,
      port,
      published,
      endpoints,
      tried,
    };
  }

  #send(
    { host, client, service, port }: Plan,
    to: readonly ProxyEndpoint[],
    use: FanOut | boolean,
  ): RequestFailure | undefined {
    const { network, calls } = this.#context;
    const { timeoutMillis } = this.#policy;
    const fanOut = typeof use === 'boolean' ? calls.fanOut(use, timeoutMillis) : use;
    return network.send({ host, client, service, port, timeoutMillis, fanOut }, to);
  }

  /** Finds out whether another request would have succeeded, and what the route has contributed. */
  #describe(plan: Plan | RequestFailure, failure: RequestFailure, sentMillis: number): FailedRequest {
    const request = this.#describeAtBackend(plan, failure, sentMillis);
    const { rule, shares = [] } = this.path ?? {};
    const isCutShort =
      request.isSilent === true && this.#policy.timeoutMillis < timeoutMillisOf(this.#target);
    if (rule === undefined || !(this.#isSplit || isCutShort)) return request;
    const isPartial =
      request.isPartial === true ||
      shares.some((share) => {
        const other = this.#plan(sentMillis, true, share);
        const isOther = 'published' in other && !('published' in plan && plan.service === other.service);
        return isOther && this.#send(other, other.endpoints, true) === undefined;
      });
    if (!('published' in plan)) return { ...request, isPartial };
    const { service } = plan;
    const entrance = { via: this.#target.via!, delayMillis: durationMillis(this.#target.delay ?? '0s') };
    const source = new ServiceDiagnosis(() => service, this.#context, entrance);
    const diagnosis = request.isPartial === true ? source.partial(request) : source.full(request);
    const own = shares.filter(({ name }) => name === service.metadata.name);
    const [weight, total] = [own, shares].map((some) => sum(some.map((one) => one.weight)));
    const effects = [
      ...(this.#isSplit
        ? [
            `sends ${Math.round((100 * weight!) / total!)}% of the requests to Service ${service.metadata.name}`,
          ]
        : []),
      ...(isCutShort ? [`times out after ${this.#policy.timeoutMillis} ms`] : []),
    ];
    const cause = `${rule.route.kind} ${rule.route.metadata.name} ${effects.join(' and ')}: ${diagnosis.cause}`;
    return { ...request, isPartial, diagnosis: { ...diagnosis, cause } };
  }

  #describeAtBackend(
    plan: Plan | RequestFailure,
    failure: RequestFailure,
    sentMillis: number,
  ): FailedRequest {
    if (!('published' in plan)) {
      if (this.path === undefined || 'sentMillis' in plan)
        return { ...unsent(sentMillis), ...failure, sentMillis };
      const isPartial = !('error' in this.#plan(sentMillis, true, this.path.mainShare));
      return { ...unsent(sentMillis), ...this.path.explain(failure, sentMillis, isPartial), isPartial };
    }
    const { service, published, endpoints, tried } = plan;
    // A pod that stops during a request says nothing about the others.
    if (failure.isReset === true)
      return { ...failure, sentMillis, tried: tried.map(({ ip }) => ip), inRotation: [], isPartial: true };
    const total = failure.isOfServer === true ? failure : this.#send(plan, endpoints, true);
    const mayBeOfNode =
      this.path === undefined && published.length > 0 && total !== undefined && !total.isOfServer;
    const isUnregistered = this.path !== undefined && endpoints.length === 0 && published.length > 0;
    // Topology hints restrict a node's rule to some of the endpoints.
    const inRotation =
      this.path === undefined && endpoints.length > 0 ? [...endpoints, ...published] : endpoints;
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
      ...(mayBeOfNode &&
        this.#callers.respondElsewhere(plan.host, published) && { cutOffNode: plan.host.name }),
    };
  }

  #chooseNode(
    { spec: { clusterIP = 'None' } }: Service,
    { port }: ServicePort,
    retries: boolean,
  ): Host | undefined {
    const [faultless, kept = []] = [this.#callers.nodes, this.path?.keptNodes];
    const healthy = kept.length === 0 || retries ? faultless : [...new Set([...faultless, ...kept])];
    if (healthy.length === 0) return undefined;
    const start = this.#random.integer(healthy.length);
    if (clusterIP === 'None' || kept.includes(healthy[start]!)) return healthy[start];
    // A proxy that has just started has no rules yet.
    for (let i = 0; i < healthy.length; i++) {
      const node = healthy[(start + i) % healthy.length]!;
      if (node.serviceRules.find(clusterIP, port) !== undefined) return node;
    }
    return healthy[start];
  }

  #endpointsAt(
    node: Host,
    service: Service,
    { port }: ServicePort,
    nowMillis: number,
  ): readonly ProxyEndpoint[] {
    const { clusterIP = 'None' } = service.spec;
    if (clusterIP === 'None') return this.#lag.view(nowMillis);
    const current = node.serviceRules.find(clusterIP, port)?.endpoints ?? [];
    const isKnown = (address: string): boolean =>
      !isNodeLocal(service) ||
      this.#context.history
        .selectedBy(service)
        .some(({ ip, pod }) => ip === address && pod.spec.nodeName === node.name);
    const stale = this.#lag
      .stale(nowMillis)
      .filter(({ ip }) => !current.some((one) => one.ip === ip) && isKnown(ip));
    return stale.length === 0 ? current : [...current, ...stale];
  }

  readonly #registrationMillisOf = ({ ip }: ProxyEndpoint): number => {
    const { via = 'proxy', delay = '0s', registration = delay } = this.#target;
    const { network, history } = this.#context;
    const pod = network.containersAt(ip)[0]?.pod;
    // The first pods stand for an application that is already running.
    if (via === 'proxy' || pod === undefined) return 0;
    return (history.of(pod.metadata.uid)?.createdMillis ?? 0) < this.#firstAnswerMillis
      ? 0
      : durationMillis(registration);
  };
}

/** Ends a client's measurement. `port` is undefined if the Service never existed. */
export function serviceReportOf(
  target: ServiceTarget,
  measurement: Measurement | undefined,
  port: ReturnType<typeof testedPort> | undefined,
  explainSilence: () => Diagnosis,
): ServiceReport {
  const [service, role] = [targetLabel(target), target.role !== undefined && { role: target.role }];
  if (measurement !== undefined) return { service, status: 'measured', ...measurement, ...role };
  if (port === undefined) return { service, status: 'never-answered', reason: 'it was not created', ...role };
  if (!port.ok) return { service, status: 'not-tested', reason: port.error, ...role };
  const diagnosis = explainSilence();
  return { service, status: 'never-answered', reason: diagnosis.cause, diagnosis, ...role };
}

/** Returns the first of the failures that have the most frequent cause. A known cause wins a tie. */
function mostFrequent<Route>(failures: Interval<Route>['failures']): Interval<Route>['failures'][number] {
  const counts = new Map<string, number>();
  for (const [, failure] of failures) counts.set(causeOf(failure), (counts.get(causeOf(failure)) ?? 0) + 1);
  const [cause] = [...counts].toSorted(([a, m], [b, n]) => n - m || Number(a === '') - Number(b === ''))[0]!;
  return failures.find(([, failure]) => causeOf(failure) === cause)!;
}

export function unsent(sentMillis: number): FailedRequest {
  return { sentMillis, tried: [], inRotation: [], error: 'the Service has no endpoints' };
}

function lostPort(service: Service, port: number): RequestFailure {
  const cause = `Service ${service.metadata.name} no longer has the port ${port}, which its clients use`;
  return { error: cause, diagnosis: blame(service, { reason: 'entry-point', cause }) };
}

function unregistered(service: Service): RequestFailure {
  const cause = `the old pods of ${service.metadata.name} were removed before the load balancer had registered the new ones`;
  const remedy =
    "add the load balancer's readiness gate to the pods or, by its label, to their Namespace in the input, or set minReadySeconds";
  return { error: cause, diagnosis: blame(service, { reason: 'load-balancer-registration', cause, remedy }) };
}
