/**
 * The hops of a request from outside the cluster until it is sent to a pod of its Service: the network to a node,
 * the load balancer, the rule of an Ingress or route, and a pod of the ingress controller.
 *
 * Invariants:
 * - A hop that the input has is needed, also after it has been deleted. One that it lacks is assumed to work, and
 *   `assumptions` says so.
 * - A client keeps its URL, whatever happens to the rule from which it was taken.
 * - A client keeps the address of the controller's Service, whichever pods that selects later.
 * - A generated scenario has only the first hop, because `sim test` checks routes and controllers by themselves.
 */

import { equalJson } from '../../../src/api/formats/json.ts';
import { isPodReady, isPodTerminating } from '../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { sum } from '../../../src/base/lists.ts';
import { nodes, pods, services } from '../../../src/client/resources.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import { workloadId } from '../../cluster/containers/behaviour.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import { isReallyReady } from '../../cluster/pod-problems.ts';
import { blame } from '../../cluster/service-report.ts';
import type { Route } from '../../cluster/traffic/network-policies.ts';
import { isFaultyBetween, roundTripMillis } from '../../cluster/traffic/reachability.ts';
import { portsOf, type RequestFailure } from '../../cluster/traffic/request-failures.ts';
import { connectionOf, isConnection, type Connection } from '../../cluster/traffic/service-network.ts';
import type { Host } from '../../engine/host.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { stringsIn } from '../../manifests/placeholders.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import { ControllerCandidates } from './controller-candidates.ts';
import type { Evidence } from './evidence.ts';
import { attachedRules, whyNotListening } from './gateway-listeners.ts';
import { isGranted, listRoutes, type Backend } from './ingress-backends.ts';
import {
  isExposed,
  isIngressController,
  listWorkloads,
  statedClassOf,
  templateOf,
} from './ingress-controllers.ts';
import {
  bestRules,
  classOf,
  hopsOf,
  ingressClassKind,
  leadsTo,
  requirementsOf,
  rulesOf,
  urlOf,
  urlText,
  type Requirement,
  type Rule,
  type Url,
} from './route-rules.ts';
import { ServiceDiagnosis } from './service-diagnosis.ts';
import {
  outsideHost,
  targetLabel,
  testedPort,
  timeoutMillisOf,
  type ServiceTarget,
} from './service-workload.ts';
import { defaults } from '../../cluster/defaults.ts';

/** The sender of the last hop. */
export interface Entry {
  readonly host: Host;
  readonly client: Pod | Route;
  /** The connection to the ingress controller, if the input has one. */
  readonly proxy?: Connection | undefined;
  /** The round trip from outside to the node that passes the request on, if one does. */
  readonly entryMillis?: number | undefined;
}

/** The pods of an ingress controller. Without a Service of type LoadBalancer or NodePort, clients use all that are ready. */
interface Controller {
  readonly workload: ApiObject;
  readonly service: Service;
  readonly port: ServicePort;
  readonly endpoints: readonly ProxyEndpoint[];
}

/** A backend of the rule that serves the client. */
export interface Share extends Backend {
  /** Set if the route cannot use it. */
  readonly failure: RequestFailure | undefined;
}

export class OutsidePath {
  /** The rule that serves the client's URL, if the input has routes. */
  rule: Rule | undefined;
  /** The backends of `rule`, and the one that is the client's Service, or else the first that the route can use. */
  shares: readonly Share[] = [];
  mainShare: Share | undefined;
  /** Why no request can pass, whatever the pods do. */
  failure: RequestFailure | undefined;
  /** The faulty nodes that the load balancer keeps using, with the time at which it stops. */
  readonly #keptUntil = new Map<Host, number>();
  /** The names of the nodes that fail the load balancer's health check, with the time at which it notices that. */
  readonly #droppedFrom = new Map<string, number>();
  readonly #target: ServiceTarget;
  readonly #evidence: Evidence;
  /** The client's URL, and then those of the other rules that led to the Service at its first response. */
  #urls: readonly Url[] = [];
  /** The objects that the first route requires, and that have never existed. */
  #assumed = new Set<string>();
  readonly #seen = new Set<string>();
  /** The last versions of the ingress controllers and of their Services, by `objectLabel`. */
  readonly #workloads = new Map<string, ApiObject>();
  readonly #exposed = new Map<string, Service>();
  #controller: Controller | undefined;
  /** The `spec.controller` of the route's IngressClass at the first response. */
  #implementation: string | undefined;
  /** The rules that match the client's URL best. Their controller may combine them, as for a canary. */
  #matching: readonly Rule[] = [];
  /** The controller's Service and workload at the first response. */
  #address: { readonly service: Service; readonly uid: string } | undefined;
  /** The workloads that `#address` has selected since its selector has changed. */
  #moved: readonly ApiObject[] = [];
  readonly #candidates: ControllerCandidates;
  #sent = 0;

  constructor(target: ServiceTarget, evidence: Evidence) {
    this.#target = target;
    this.#evidence = evidence;
    this.#candidates = new ControllerCandidates(evidence);
  }

  get url(): Url | undefined {
    return this.#urls[0];
  }

  get controllerService(): Service | undefined {
    return this.#controller?.service;
  }

  get keptNodes(): readonly Host[] {
    const { now } = this.#evidence.network.world;
    return [...this.#keptUntil].filter(([, untilMillis]) => now < untilMillis).map(([node]) => node);
  }

  /** Must be called when objects have changed. The path is still being deployed until the Service `hasAnswered`. */
  refresh(service: Service, hasAnswered: boolean): void {
    const { state, network } = this.#evidence;
    if (!network.isWritten) return this.#checkNodes(service);
    const { via } = this.#target;
    if (hasAnswered) this.#followAddress();
    const all = listRoutes(state).flatMap((route) => attachedRules(route, state));
    const rules = all.filter(({ route }) => this.#isServed(route, hasAnswered));
    this.failure = via === 'load-balancer' ? this.#checkExposure(service) : undefined;
    const isDirect = via === 'load-balancer' && this.#exposed.size > 0;
    if (!isDirect && (!hasAnswered || this.url === undefined))
      this.#chooseUrls([rules, all, listRoutes(state).flatMap(rulesOf)]);
    if (!isDirect && this.url !== undefined)
      this.failure = this.#route(rules, this.url, service, hasAnswered);
    if (!hasAnswered) this.#implementation = this.rule && this.#implementationOf(this.rule.route);
    if (via === 'ingress') this.#findController(rules, service, hasAnswered);
    this.#checkNodes(service);
  }

  /** The objects through which requests pass before they reach the Services of the route. */
  get hops(): readonly ApiObject[] {
    const { workload, service } = this.#controller ?? {};
    const routed = this.#matching.flatMap((rule) => hopsOf(rule, this.#evidence.state));
    // The class has no further effect if the controller at the client's address is known to serve it.
    const isKnown = (hop: ApiObject): boolean =>
      hop.kind === 'IngressClass' && this.#reached.some((one) => statedClassOf(one) === hop.metadata.name);
    return [
      ...(workload === undefined ? [] : [workload]),
      ...(service?.kind === 'Service' ? [service] : []),
      ...routed.map((hop) =>
        isKnown(hop) ? { ...hop, spec: { parameters: fieldAt(hop, 'spec', 'parameters') } } : hop,
      ),
    ];
  }

  /** Selects a backend by weight. Returns undefined if the rule has only one. */
  draw(random: RandomStream): Share | undefined {
    if (this.shares.length < 2) return undefined;
    let rest = random.between(0, sum(this.shares.map(({ weight }) => weight)));
    return this.shares.find(({ weight }) => (rest -= weight) < 0) ?? this.shares.at(-1);
  }

  /** Uses the first list that has a rule for the client's Service. A rule for plain requests comes before any other. */
  #chooseUrls(lists: readonly (readonly Rule[])[]): void {
    const { host, path } = this.#target;
    const own = (
      lists
        .map((rules) => rules.filter((rule) => leadsTo(rule, this.#target)))
        .find(({ length }) => length > 0) ?? []
    ).toSorted((a, b) => a.conditions.length - b.conditions.length);
    const urls = own.map(urlOf);
    const first = urls.find((one) => one.host === (host ?? one.host));
    const stated = { host: host ?? first?.host ?? '', path: path ?? first?.path ?? '/' };
    const serving = own.find((rule) => bestRules([rule], { ...urlOf(rule), ...stated }).length > 0);
    if ((host ?? path) !== undefined) this.#urls = [{ ...(serving && urlOf(serving)), ...stated }];
    else if (own.length > 0) this.#urls = urls;
  }

  /** Notices when the Service at the client's address selects the pods of another controller. */
  #followAddress(): void {
    const { state } = this.#evidence;
    if (this.#address === undefined) return;
    const { namespace, name } = this.#address.service.metadata;
    const service = state.get(services, namespace, name) ?? this.#address.service;
    const selected = listWorkloads(state).filter((one) => selects(service, templateOf(one)));
    const hasMoved = selected.some(({ metadata }) => metadata.uid !== this.#address!.uid);
    this.#address = { ...this.#address, service };
    if (selected.length > 0) this.#moved = hasMoved ? selected : [];
  }

  /** The only controllers that the client can reach. It is empty if the client follows the class of its route. */
  get #reached(): readonly ApiObject[] {
    return this.#moved.length > 0 || this.#target.controller === undefined
      ? this.#moved
      : [...this.#workloads.values()];
  }

  /**
   * Requests avoid a faulty node once the load balancer's health check has noticed the fault. If requests are
   * timed, a node that passes the check over a degraded path stays in use, so that its delay counts.
   */
  #checkNodes(service: Service): void {
    const { state, faults, network, requests } = this.#evidence;
    const { world, random } = network;
    const checkMillis = durationMillis(this.#target['health-check'] ?? defaults.healthCheck);
    this.#keptUntil.clear();
    const balanced = this.#controller?.service ?? service;
    const isLocal = balanced.spec.externalTrafficPolicy === 'Local';
    // A node that has recovered passes the check again when it has a ready pod.
    for (const [node, fromMillis] of this.#droppedFrom) {
      const isServing = (pod: Pod): boolean => pod.spec.nodeName === node && isReallyReady(pod, state);
      if (!isLocal || world.now < fromMillis || network.endpoints.members(balanced).some(isServing))
        this.#droppedFrom.delete(node);
    }
    if (!isLocal && !network.isWritten) return;
    for (const { metadata } of state.list(nodes)) {
      const fault = faults.since(metadata.name, world.now);
      if (fault === undefined) continue;
      const [outside, node] = [world.host(outsideHost), world.host(metadata.name)];
      const passes =
        fault.kind === 'network' &&
        roundTripMillis(world, outside, node, random) <= timeoutMillisOf(this.#target);
      if (isLocal && !passes) this.#droppedFrom.set(metadata.name, fault.firstMillis + checkMillis);
      if (!network.isWritten) continue;
      if (requests.areTimed && passes && isFaultyBetween(world, outside, node))
        this.#keptUntil.set(node, Infinity);
      else if (this.#usesNodes(service)) this.#keptUntil.set(node, fault.firstMillis + checkMillis);
      else if (checkMillis > 0 && !isLocal)
        state.gaps.add({
          subject: `the \`health-check\` of ${targetLabel(this.#target)} has no effect`,
          cause: 'its load balancer sends requests only to the nodes of pods',
          remedy: 'use `delay`',
        });
    }
  }

  /**
   * Omits the endpoints of a `Local` Service on the nodes that have failed the check of its `healthCheckNodePort`. If all
   * have, a load balancer keeps using them.
   */
  healthy(service: Service, endpoints: readonly ProxyEndpoint[]): readonly ProxyEndpoint[] {
    if (this.#droppedFrom.size === 0 || service !== (this.#controller?.service ?? service)) return endpoints;
    const { history, network } = this.#evidence;
    const dropped = history
      .selectedBy(service)
      .filter(({ pod }) => (this.#droppedFrom.get(pod.spec.nodeName ?? '') ?? Infinity) <= network.world.now);
    const healthy = endpoints.filter(({ ip }) => !dropped.some((record) => record.ip === ip));
    return healthy.length > 0 ? healthy : endpoints;
  }

  /** Reports whether any node passes requests on, instead of only those that have a pod. */
  #usesNodes(service: Service): boolean {
    const { kind, spec } = this.#controller?.service ?? service;
    return spec.externalTrafficPolicy !== 'Local' && (this.#controller === undefined || kind === 'Service');
  }

  #implementationOf(route: ApiObject): string | undefined {
    const ingressClass = this.#evidence.state.get(ingressClassKind, undefined, classOf(route));
    return fieldAt(ingressClass, 'spec', 'controller') as string | undefined;
  }

  /**
   * A controller that the client reaches serves the class or the implementation that its arguments name, and otherwise
   * the implementation with which the client first got a response.
   */
  #isServed(route: ApiObject, hasAnswered: boolean): boolean {
    const [reached, implementation] = [this.#reached, this.#implementationOf(route)];
    if (reached.length === 0 || implementation === undefined) return true;
    // Nothing shows which implementation a controller is that has taken over the address.
    const first = hasAnswered && this.#moved.length === 0 ? this.#implementation : undefined;
    return reached.some((workload) => {
      const stated = statedClassOf(workload);
      return (
        stated === classOf(route) ||
        stringsIn(fieldAt(workload, 'spec')).some((text) => text.endsWith(implementation)) ||
        (stated === undefined && implementation === (first ?? implementation))
      );
    });
  }

  #route(
    rules: readonly Rule[],
    url: Url,
    service: Service,
    hasAnswered: boolean,
  ): RequestFailure | undefined {
    const { state } = this.#evidence;
    const label = targetLabel(this.#target);
    for (const other of this.#urls.slice(1).filter((one) => bestRules(rules, one).length === 0))
      state.gaps.add({
        subject: `${urlText(other)} lost its route, but the client of ${label} requests ${urlText(url)}`,
        remedy: 'add a client with its `host` and `path`',
      });
    const listening = rules.filter((rule) => whyNotListening(rule, url) === undefined);
    const reached = bestRules(
      listening.filter(({ entrance }) => entrance === url.entrance),
      url,
    );
    this.#matching =
      reached.length > 0
        ? reached
        : bestRules(
            listening.filter(({ backends }) => backends.length > 0),
            url,
          );
    const [rule] = this.#matching;
    const [cutOff] = rule === undefined ? bestRules(rules, url) : [];
    const reason = cutOff && whyNotListening(cutOff, url);
    if (reason !== undefined) return closed(cutOff!.route, reason);
    if (rule === undefined) return this.#unmatched(url, service);
    const { route, backends } = rule;
    const title = `${route.kind} ${route.metadata.name}`;
    if (hasAnswered && rule.entrance !== (url.entrance ?? rule.entrance))
      state.gaps.add({
        subject: `${title} serves ${urlText(url)} at another Gateway or port than the client of ${label} has used, and DNS is not simulated`,
        remedy: 'accept this gap if the clients follow, or run with `--real`',
      });
    // The unread field is a gap, so requests go on as before.
    if (backends.length === 0)
      return rule.isOpaque ? undefined : closed(route, `${title} has no backend for ${urlText(url)}`);
    this.rule = rule;
    this.shares = backends.map((backend) => ({
      ...backend,
      failure: this.#checkBackend(route, backend, url),
    }));
    const usable = this.shares.filter(({ failure }) => failure === undefined);
    this.mainShare =
      usable.find((one) => leadsTo({ ...rule, backends: [one] }, this.#target)) ??
      usable[0] ??
      this.shares[0]!;
    if (usable.length === 0) return this.mainShare.failure;
    for (const required of requirementsOf(rule, url)) {
      const key = `${required.kind} ${required.name}`;
      const isServed =
        required.kind === 'IngressClass' && this.#controllersOf(required.name, true).length > 0;
      if (state.get(required, required.namespace, required.name) !== undefined) this.#seen.add(key);
      else if (!hasAnswered && !this.#seen.has(key)) this.#assumed.add(key);
      else if (this.#seen.has(key) || !(this.#assumed.has(key) || isServed))
        return closed(route, `${title} needs ${key}, which does not exist`);
      if (required.kind === 'Secret' && !this.#mayUse(rule, required))
        return closed(route, `no ReferenceGrant allows Gateway ${rule.parent!.name} to use ${key}`);
    }
    return undefined;
  }

  /** The grant for a certificate is assumed while the input has neither the Secret nor, at any time, the grant. */
  #mayUse({ parent }: Rule, secret: Requirement): boolean {
    if (parent === undefined || parent.namespace === secret.namespace) return true;
    const [from, to] = [
      { kind: parent.kind, metadata: parent },
      { kind: secret.kind, metadata: secret },
    ];
    const key = `ReferenceGrant for ${secret.namespace}/${secret.name}`;
    if (!isGranted(from, to, this.#evidence.state))
      return !this.#seen.has(key) && !this.#seen.has(`Secret ${secret.name}`);
    this.#seen.add(key);
    return true;
  }

  #checkBackend(route: ApiObject, { namespace, name, port }: Backend, url: Url): RequestFailure | undefined {
    const { state } = this.#evidence;
    const title = `${route.kind} ${route.metadata.name}`;
    const backend = state.get(services, namespace, name);
    if (backend === undefined || !testedPort(backend, port).ok)
      return closed(
        route,
        `${title} sends ${urlText(url)} to port ${port} of Service ${name}, which does not exist`,
      );
    return namespace === route.metadata.namespace || isGranted(route, backend, state)
      ? undefined
      : closed(route, `no ReferenceGrant allows ${title} to use Service ${name}`);
  }

  /** Explains why no rule that the client can reach matches its URL. */
  #unmatched(url: Url, service: Service): RequestFailure {
    const rules = listRoutes(this.#evidence.state).flatMap(rulesOf);
    const other = bestRules(
      rules.filter(({ backends }) => backends.length > 0),
      url,
    )[0]?.route;
    if (other === undefined) return unrouted(this.rule?.route ?? service, url);
    const title = `${other.kind} ${other.metadata.name}`;
    return closed(
      other,
      other.kind === 'Ingress'
        ? `${title} has the class ${classOf(other)}, but its clients reach ${this.#reached.map(workloadId).join(' and ')}, which does not serve that class`
        : `no listener of a Gateway accepts ${title} for ${urlText(url)}`,
    );
  }

  /** Returns a failure if a Service that has been exposed no longer is. */
  #checkExposure(service: Service): RequestFailure | undefined {
    const current = this.#evidence.state.get(services, service.metadata.namespace, service.metadata.name);
    const known = this.#exposed.get(objectLabel(service));
    if (
      current !== undefined &&
      isExposed(current) &&
      (known?.spec.type !== 'LoadBalancer' || current.spec.type !== 'NodePort')
    ) {
      this.#exposed.set(objectLabel(service), current);
      return undefined;
    }
    return known && closed(service, `Service ${service.metadata.name} no longer has a load balancer`);
  }

  /** With `isStated`, returns only the controllers whose arguments name the class. */
  #controllersOf(className: string, isStated: boolean): readonly ApiObject[] {
    return [...this.#workloads.values()].filter((one) =>
      isStated ? statedClassOf(one) === className : className === '' || statedClassOf(one) === undefined,
    );
  }

  #findController(rules: readonly Rule[], own: Service, hasAnswered: boolean): void {
    const { state, network } = this.#evidence;
    const all = state.list(services);
    const backends = all.filter(({ metadata }) => rules.some((rule) => leadsTo(rule, metadata)));
    for (const workload of listWorkloads(state))
      if (isIngressController(workload, this.#target)) {
        const isBackend = backends.some((one) => selects(one, templateOf(workload)));
        if (isBackend && this.#target.controller === undefined) this.#workloads.delete(objectLabel(workload));
        else this.#workloads.set(objectLabel(workload), workload);
      }
    const className = this.rule === undefined ? '' : classOf(this.rule.route);
    const candidates = [...this.#controllersOf(className, true), ...this.#controllersOf(className, false)];
    const [first] = this.#workloads.values();
    if (this.#target.controller !== undefined && this.#seen.has(`IngressClass ${className}`))
      candidates.push(...this.#workloads.values());
    candidates.unshift(...this.#moved);
    const workload = candidates.find((one) => state.byUid(one.metadata.uid)) ?? candidates[0];
    this.#controller = undefined;
    if (workload === undefined) {
      if (this.#target.controller === undefined) this.#candidates.refresh([own, ...backends], hasAnswered);
      if (first !== undefined && !this.#seen.has(`IngressClass ${className}`))
        this.failure ??= closed(this.rule!.route, `no ingress controller serves the class ${className}`);
      return;
    }
    const template = templateOf(workload);
    const isAtAddress =
      hasAnswered && (this.#moved.length > 0 || workload.metadata.uid === this.#address?.uid);
    const service = isAtAddress
      ? this.#address!.service
      : [...all.filter(isExposed), ...this.#exposed.values()].find((one) => selects(one, template));
    if (!hasAnswered) this.#address = service && { service, uid: workload.metadata.uid };
    const tested = service && testedPort(service);
    if (service !== undefined && tested?.ok === true) {
      this.failure ??= this.#checkExposure(service);
      const endpoints = network.endpoints.published(service, tested.value);
      this.#controller = { workload, service, port: tested.value, endpoints };
      return;
    }
    const direct = { metadata: workload.metadata, spec: { selector: template.metadata.labels } } as Service;
    const endpoints = state
      .list(pods)
      .filter((pod) => selects(direct, pod) && isPodReady(pod) && !isPodTerminating(pod))
      .map((pod) => ({ ip: pod.status?.podIP, port: portsOf(pod)[0] ?? 80 }) as ProxyEndpoint);
    this.#controller = { workload, service: direct, port: { port: 80 } as ServicePort, endpoints };
  }

  /** Returns `same` if a URL has the client's hops, `other` if another route or backend serves it, and else the failure. */
  compare(url: Url): 'same' | 'other' | RequestFailure {
    const { rule } = this;
    if (rule === undefined) return 'same';
    const best = bestRules(listRoutes(this.#evidence.state).flatMap(rulesOf), url);
    if (best.length === 0) return unrouted(rule.route, url);
    const isSame = best.some((one) => one.route === rule.route && equalJson(one.backends, rule.backends));
    return isSame ? 'same' : 'other';
  }

  /** Sends a request up to its last hop. `node` is healthy, or one of `keptNodes`. With `retries`, it tries every pod. */
  enter(node: Host, service: Service, retries = false): Entry | RequestFailure {
    const { network } = this.#evidence;
    const { world, random } = network;
    const [outside, timeoutMillis] = [world.host(outsideHost), timeoutMillisOf(this.#target)];
    const client = this.#target.via!;
    if (this.failure !== undefined) return this.failure;
    const controller = this.#controller;
    const host = this.#usesNodes(service) ? node : outside;
    const nodeMillis = roundTripMillis(world, outside, node, random);
    if (nodeMillis > timeoutMillis) {
      const cause =
        this.#keptUntil.has(node) && 'health-check' in this.#target
          ? `the load balancer kept sending requests to ${node.name}, which did not respond in time`
          : 'clients outside the cluster could not reach its nodes';
      return { ...closed(service, cause), isSilent: true };
    }
    // The next hop has its own round trip from outside if no node passes the request on.
    const entryMillis = host === outside ? 0 : nodeMillis;
    if (controller === undefined) return { host, client, entryMillis };
    const { port } = controller;
    const endpoints = this.healthy(controller.service, controller.endpoints);
    const tried = retries ? endpoints : network.triedFrom(controller.service, endpoints, this.#sent++);
    const request = {
      host,
      client: 'load-balancer',
      service: controller.service,
      port,
      timeoutMillis,
    } as const;
    const proxy = connectionOf((fanOut) => network.send({ ...request, fanOut }, tried))!;
    if (!isConnection(proxy)) return { ...proxy, delayMillis: entryMillis };
    return {
      host: world.host(proxy.server.facts.node),
      client: network.podOf(proxy.server),
      proxy,
      entryMillis,
    };
  }

  /** Explains a failure of `enter` by what has happened to the controller's pods. */
  explain(failure: RequestFailure, sentMillis: number, isPartial: boolean): RequestFailure {
    if (this.#controller === undefined || failure.diagnosis !== undefined) return failure;
    const { workload, service } = this.#controller;
    const subject = `the ingress controller ${workload.metadata.name}`;
    if (isPartial) return closed(workload, `a pod of ${subject} did not respond`);
    const source = new ServiceDiagnosis(() => service, this.#evidence, {
      via: 'load-balancer',
      delayMillis: 0,
    });
    const isDeleted = this.#evidence.state.byUid(workload.metadata.uid) === undefined;
    const { cause, remedy } = source.full({ ...failure, sentMillis, tried: [], inRotation: [] });
    return closed(workload, `${subject} ${isDeleted ? 'was deleted' : `was down: ${cause}`}`, remedy);
  }

  /** Returns what the input does not say about the path. It adds a gap if the input seems to have another path. */
  assumptions(): readonly string[] {
    const { state, network } = this.#evidence;
    if (!network.isWritten) return [];
    const [label, { via, controller }] = [targetLabel(this.#target), this.#target];
    const isRouted = this.url !== undefined || (via === 'load-balancer' && this.#exposed.size > 0);
    if (!isRouted && listRoutes(state).length > 0)
      state.gaps.add({
        subject: `no Ingress or route leads to Service ${label}, although its client is outside`,
        remedy: 'add a rule for it',
      });
    const proxy = this.#controller?.workload;
    const { affected } = this.#candidates;
    if (proxy === undefined && affected.length > 0)
      state.gaps.add({
        subject: `the ingress controller of ${label} was not recognized, so the state of ${affected.join(' and ')} did not affect its requests`,
        remedy: 'name yours with `controller`, or set `controller: none`',
      });
    return [
      !isRouted &&
        `assumed that ${via === 'ingress' ? 'an Ingress' : 'a load balancer'} leads to ${label}, because the input has none`,
      via === 'ingress' &&
        controller === undefined &&
        (proxy === undefined
          ? `assumed that the ingress controller of ${label} never fails, because none was found in the input; name yours with \`controller\``
          : `assumed that ${objectLabel(proxy)} is the ingress controller of ${label}; name another with \`controller\``),
    ].filter((text) => text !== false);
  }
}

function closed(culprit: ApiObject, cause: string, remedy?: string): RequestFailure {
  return {
    error: cause,
    diagnosis: blame(culprit, { reason: 'entry-point', cause, ...(remedy && { remedy }) }),
  };
}

function unrouted(culprit: ApiObject, url: Url): RequestFailure {
  return closed(culprit, `no Ingress or route has a rule for ${urlText(url)}`);
}
