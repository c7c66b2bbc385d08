/**
 * Sends real requests to one Service. The simulator's tracker and diagnosis turn their results into a report.
 *
 * Invariants:
 * - Requests overlap, but the tracker receives their results in the order in which they were sent.
 * - A request is not counted if its own node fails before the result.
 * - An outside client, or one whose requests cost anything, knows only what its own requests show.
 */

import { setTimeout as sleep } from 'node:timers/promises';

import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service } from '../../../src/api/types/service.ts';
import { services } from '../../../src/client/resources.ts';
import type { Address } from '../../../src/platform/network.ts';
import type { PodEvidence } from '../../checks/availability/evidence.ts';
import { isNodeLocal } from '../../checks/availability/callers.ts';
import { LostRequests } from '../../checks/availability/lost-requests.ts';
import { OutageTracker, type FailedRequest } from '../../checks/availability/outage-tracker.ts';
import type { ClientDemand } from '../../checks/availability/client-rate.ts';
import { serviceReportOf, settleMillisMax, unsent } from '../../checks/availability/service-client.ts';
import { ServiceDiagnosis } from '../../checks/availability/service-diagnosis.ts';
import {
  callerNodes,
  everyMillisOf,
  isOutside,
  targetLabel,
  testedPort,
  timeoutMillisOf,
  type ServiceTarget,
} from '../../checks/availability/service-workload.ts';
import { TimedSender, type Carrier, type Interval } from '../../checks/availability/timed-sender.ts';
import { isServing, whyUnsettled } from '../../checks/operations/settled.ts';
import { policyOf } from '../../cluster/load/request-policy.ts';
import { blame, type ServiceReport } from '../../cluster/service-report.ts';
import type { EndpointIndex } from '../../cluster/traffic/endpoint-index.ts';
import { plainGet } from '../../cluster/traffic/requests.ts';
import type { RandomStreams } from '../../engine/core/random-streams.ts';
import type { ClusterHost } from '../cluster-host.ts';
import { checkHeader, sendWithRetries, timeoutHeader } from '../stand-in/protocol.ts';
import type { TestHost } from '../../test-hosts/test-host.ts';
import { sendRequest } from './http-request.ts';
import { OutsideRoute } from './outside-route.ts';

/** A request that takes longer is likely to fail. The endpoints are probed then, because they may recover before its timeout. */
const suspectMillis = 100;
/** Bounds the probes for one failed request. The outage of a larger Service is full if this many endpoints fail. */
const probesMax = 16;
/** How long a proxy on a busy machine may still use an endpoint that has been removed. */
const staleMillisMax = 2000;

export interface ClientSurroundings {
  readonly evidence: PodEvidence;
  readonly endpoints: EndpointIndex;
  /** Returns the nodes that have no fault of their own. */
  readonly clientNodes: () => readonly ClusterHost[];
  readonly outside: TestHost | undefined;
  readonly random: RandomStreams;
  /** Whether the requests of any server cost anything. */
  readonly hasCost: boolean;
}

/** The node that sends a request, unless the client is outside. */
type Sender = ClusterHost | undefined;
type Attempt = Promise<FailedRequest | undefined>;

export class LiveServiceClient {
  readonly tracker: OutageTracker;
  readonly #target: ServiceTarget;
  readonly #surroundings: ClientSurroundings;
  readonly #diagnosis: ServiceDiagnosis;
  readonly #losses: LostRequests;
  /** When a request from each node last got a response, by the time at which it was sent. */
  readonly #answeredMillis = new Map<Sender, number>();
  readonly #route: OutsideRoute | undefined;
  readonly #sender: TimedSender<Sender, Attempt>;
  /** Before a rate begins, it finds out with free requests when the Service responds. */
  readonly #scout: TimedSender<Sender, Attempt>;
  readonly #pending = new Set<Promise<void>>();
  /** The Service's last version, which outlives its deletion. */
  #service: Service | undefined;
  #port: ReturnType<typeof testedPort> | undefined;
  #lastFailure: FailedRequest | undefined;
  #firstAnswerMillis = Infinity;
  /** When the Service last had more than one endpoint. */
  #severalMillis = -Infinity;
  #sent = 0;

  constructor(target: ServiceTarget, surroundings: ClientSurroundings, rate: ClientDemand | undefined) {
    const { evidence, hasCost } = surroundings;
    const entrance = {
      via: target.via ?? 'proxy',
      delayMillis: 0,
      hasRetries: (target.retries ?? 0) > 0,
      port: target.port ?? target['main-port'],
    };
    this.#target = target;
    this.#surroundings = surroundings;
    this.#diagnosis = new ServiceDiagnosis(() => this.#service!, evidence, entrance);
    this.#losses = new LostRequests(evidence, entrance, true);
    this.tracker = new OutageTracker(everyMillisOf(target), this.#diagnosis, rate !== undefined);
    this.#route = isOutside(target) ? new OutsideRoute(target, evidence.state) : undefined;
    const random = surroundings.random.stream(`service/${targetLabel(target)}`);
    const carrier: Carrier<Attempt> = {
      agenda: {
        get now() {
          return evidence.network.world.now;
        },
        run: (action) => action(),
        after: (millis, fire) => this.#track(sleep(millis).then(fire)),
      },
      send: (policy, connect, { totals }, complete) => {
        totals.hasCost = hasCost;
        this.#track(sendWithRetries(policy, random, connect).then(complete));
      },
    };
    const clientWith = (headers: Readonly<Record<string, string>>) => ({
      policy: policyOf(target, timeoutMillisOf(target)),
      random,
      plan: () => this.#callers[this.#sent++ % this.#callers.length],
      connect: (node: Sender) => this.#attempt(node, headers),
      record: (interval: Interval<Sender>) => this.#record(interval),
    });
    this.#sender = new TimedSender(carrier, clientWith({}), rate);
    this.#scout = new TimedSender(carrier, clientWith({ [checkHeader]: 'deep' }), undefined);
  }

  /** Sends the requests of the interval that begins now. */
  sample(nowMillis: number): void {
    const { name, namespace = 'default', port, 'main-port': mainPort, rate } = this.#target;
    const { state } = this.#surroundings.evidence;
    const service = (this.#service = state.get(services, namespace, name) ?? this.#service);
    if (service === undefined) return;
    this.#port = testedPort(service, port ?? service.spec.ports?.find((one) => one.port === mainPort)?.port);
    this.#route?.refresh(this.tracker.hasAnswer);
    const waitedMillis = nowMillis - this.#firstAnswerMillis;
    const isUp =
      rate === undefined ||
      this.#sender.startMillis !== undefined ||
      waitedMillis >= settleMillisMax ||
      (waitedMillis >= 0 && whyUnsettled(state) === undefined);
    (isUp ? this.#sender : this.#scout).send(nowMillis, everyMillisOf(this.#target), plainGet);
  }

  get #callers(): readonly ClusterHost[] {
    const { clientNodes, evidence } = this.#surroundings;
    return callerNodes(this.#target, clientNodes(), evidence.state);
  }

  extend(): void {
    this.tracker.extend();
    this.#sender.extend();
  }

  /** Waits for the pending requests, and ends the measurement. */
  async finish(): Promise<ServiceReport> {
    const { state, network } = this.#surroundings.evidence;
    while (this.#pending.size > 0) await Promise.all(this.#pending);
    const report = serviceReportOf(this.#target, this.tracker.finish(network.world.now), this.#port, () =>
      this.#diagnosis.neverAnswered(this.#lastFailure),
    );
    if (report.status !== 'measured') return report;
    const gap = this.#sender.gap(report.service, network.world.now);
    if (gap !== undefined) state.gaps.add(gap);
    return { ...report, ...this.#sender.measurement(report.requests) };
  }

  /** Work that rejects because of a bug stays pending, so that `finish` reports it. */
  #track(work: Promise<void>): void {
    this.#pending.add(work);
    work.then(
      () => this.#pending.delete(work),
      () => {},
    );
  }

  #record({ startMillis, successes, failures }: Interval<Sender>): void {
    if (successes > 0) this.#firstAnswerMillis = Math.min(this.#firstAnswerMillis, startMillis);
    const callers = this.#callers;
    for (const name of this.tracker.cutOffNodes) {
      const node = callers.find((one) => one.name === name);
      const isBack = node === undefined || (this.#answeredMillis.get(node) ?? -1) >= startMillis;
      if (isBack) this.tracker.reconnected(name, startMillis);
    }
    if (successes > 0) this.#losses.succeeded();
    const counted = failures.filter(([node]) => this.#route || node === undefined || callers.includes(node));
    if (counted.length === 0) return this.tracker.record(startMillis, successes, undefined, 0);
    const [node, failure] = counted[0]! as readonly [Sender, FailedRequest];
    this.#lastFailure = {
      ...failure,
      sentMillis: startMillis,
      ...(successes > 0 && { isPartial: true }),
      ...(node !== undefined && this.#isCutOff(node, failure, startMillis) && { cutOffNode: node.name }),
    };
    const lost = counted.filter(([, one]) =>
      this.#losses.isLost(this.#service!, one as FailedRequest),
    ).length;
    this.tracker.record(startMillis, successes, this.#lastFailure, counted.length, lost);
  }

  /** Reports whether no endpoint responds to a node, although another node has got a response in the same round. */
  #isCutOff(node: ClusterHost, { isPartial, probeErrors }: FailedRequest, sentMillis: number): boolean {
    const { evidence, endpoints } = this.#surroundings;
    const isLocalPod = (pod: Pod): boolean =>
      pod.spec.nodeName === node.name && isServing(pod, evidence.state);
    const hasNone = isNodeLocal(this.#service!)
      ? !endpoints.members(this.#service!).some(isLocalPod)
      : probeErrors !== undefined && isPartial !== true;
    const roundMillis = this.#callers.length * everyMillisOf(this.#target);
    const hasOthers = [...this.#answeredMillis].some(
      ([other, millis]) => other !== node && millis > sentMillis - roundMillis,
    );
    return this.#route === undefined && hasNone && hasOthers;
  }

  async #attempt(node: Sender, more: Readonly<Record<string, string>>): Attempt {
    const sentMillis = this.#surroundings.evidence.network.world.now;
    const failure = await this.#send(node, more);
    if (failure === undefined) this.#answeredMillis.set(node, sentMillis);
    return failure;
  }

  async #send(node: Sender, more: Readonly<Record<string, string>>): Attempt {
    const { evidence, endpoints: index, clientNodes, outside, hasCost } = this.#surroundings;
    const [service, route, sentMillis] = [this.#service!, this.#route, evidence.network.world.now];
    const from = route === undefined ? node?.machine : outside;
    if (this.#port?.ok !== true || from === undefined) return unsent(sentMillis);
    const { host = '', path = this.#target.path ?? '/' } = route?.url ?? {};
    const timeoutMillis = timeoutMillisOf(this.#target);
    const headers = { ...more, [timeoutHeader]: String(timeoutMillis), ...(host !== '' && { host }) };
    // An ingress controller responds with 404 if it has no rule.
    const failingStatus = route === undefined ? 500 : 400;
    const send = (to: Address): Promise<string | undefined> =>
      sendRequest(from.sockets, to, {
        protocol: this.#target.protocol,
        path,
        headers,
        timeoutMillis,
        failingStatus,
      });
    const port = this.#port.value;
    const endpoints = index
      .published(service, port)
      .map((one): Address => ({ host: one.ip, port: one.port }));
    const { clusterIP = 'None' } = service.spec;
    const inside =
      clusterIP === 'None' ? endpoints[this.#sent % endpoints.length] : { host: clusterIP, port: port.port };
    const address = route === undefined ? inside : route.choose(clientNodes(), this.#sent);
    if (address === undefined) return unsent(sentMillis);
    if (endpoints.length > 1) this.#severalMillis = sentMillis;
    const isOnly = endpoints.length === 1 && sentMillis > this.#severalMillis + staleMillisMax;
    const request = send(address);
    if (route !== undefined || hasCost) {
      const error = await request;
      const inRotation = endpoints.map((one) => one.host);
      const tried = route === undefined && isOnly ? inRotation : [];
      if (error === undefined) return undefined;
      // Any hop may have failed, so the state of the pods explains only a Service without endpoints.
      const cause = `a request from outside failed: ${error}`;
      const diagnosis = route &&
        endpoints.length > 0 && { diagnosis: blame(service, { reason: 'unknown', cause }) };
      return { sentMillis, error, tried, inRotation, ...diagnosis };
    }
    if ((await Promise.race([request, sleep(suspectMillis, 'pending')])) === undefined) return undefined;
    // The proxy does not reveal which endpoint it chose, so each one gets a request of its own.
    const probed = node!.hasPower ? endpoints.slice(0, probesMax) : [];
    const [error, ...results] = await Promise.all([request, ...probed.map(send)]);
    if (error === undefined) return undefined;
    // The only endpoint has failed the request, even if it has recovered since.
    const tried = probed.filter((_, i) => results[i] !== undefined || isOnly).map((one) => one.host);
    const inRotation = probed.map((one) => one.host);
    const probeErrors = new Map(probed.map(({ host: ip }, i) => [ip, results[i]]));
    return { sentMillis, error, tried, inRotation, probeErrors, isPartial: tried.length < probed.length };
  }
}
