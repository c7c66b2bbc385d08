/**
 * The hops of a request from outside the cluster until it is sent to a pod of its Service: the network to a node,
 * the load balancer, the rule of an Ingress or route, and a pod of the ingress controller.
 *
 * Invariants:
 * - A hop that the input has is needed, also after it has been deleted. One that it lacks is assumed to work, and
 *   `assumptions` says so.
 * - A client keeps its URL, whatever happens to the rule from which it was taken.
 * - A generated scenario has only the first hop, because `sim test` checks routes and controllers by themselves.
 */

import { listOf } from '../../../src/api/formats/json.ts';
import { isPodReady, isPodTerminating } from '../../../src/api/pods/state.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { nodes, pods, services } from '../../../src/client/resources.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import { objectLabel } from '../../cluster/cluster-state.ts';
import { selects } from '../../cluster/containers/pod-ports.ts';
import { durationMillis } from '../../cluster/input/schema.ts';
import { blame } from '../../cluster/service-report.ts';
import type { Route } from '../../cluster/traffic/network-policies.ts';
import { isFaultyBetween, roundTripMillis } from '../../cluster/traffic/reachability.ts';
import { portsOf, type RequestFailure } from '../../cluster/traffic/request-failures.ts';
import { connectionOf, isConnection, type Connection } from '../../cluster/traffic/service-network.ts';
import type { Host } from '../../engine/host.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { stringsIn } from '../../manifests/placeholders.ts';
import type { Evidence } from './evidence.ts';
import { isGranted, listRoutes } from './ingress-backends.ts';
import { controllerKinds, isIngressController, statedClassOf } from './ingress-controllers.ts';
import {
  bestRules,
  classOf,
  ingressClassKind,
  requirementsOf,
  rulesOf,
  urlOf,
  urlText,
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

export class OutsidePath {
  /** The rule that serves the client's URL, if the input has routes. */
  rule: Rule | undefined;
  /** Why no request can pass, whatever the pods do. */
  failure: RequestFailure | undefined;
  /** The faulty nodes that the load balancer keeps using, with the time at which it stops. */
  readonly #keptUntil = new Map<Host, number>();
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
  /** The settings at the first response, as JSON, by the name that a gap gives them. */
  readonly #settings = new Map<string, string>();
  #sent = 0;

  constructor(target: ServiceTarget, evidence: Evidence) {
    this.#target = target;
    this.#evidence = evidence;
  }

  get url(): Url | undefined {
    return this.#urls[0];
  }

  get keptNodes(): readonly Host[] {
    const { now } = this.#evidence.network.world;
    return [...this.#keptUntil].filter(([, untilMillis]) => now < untilMillis).map(([node]) => node);
  }

  /** Must be called when objects have changed. The path is still being deployed until the Service `hasAnswered`. */
  refresh(service: Service, hasAnswered: boolean): void {
    const { state, network } = this.#evidence;
    if (!network.isWritten) return;
    const { via, host, path } = this.#target;
    const all = listRoutes(state).flatMap(rulesOf);
    const rules = all.filter(({ route }) => this.#isServed(route, hasAnswered));
    this.failure = via === 'load-balancer' ? this.#checkExposure(service) : undefined;
    const isDirect = via === 'load-balancer' && this.#exposed.size > 0;
    if (!isDirect && (!hasAnswered || this.url === undefined)) {
      const isOwn = (rule: Rule): boolean => this.#isOwn(rule);
      const own = (rules.some(isOwn) ? rules : all).filter(isOwn).map(urlOf);
      const first = own.find((one) => one.host === (host ?? one.host));
      const stated = { host: host ?? first?.host ?? '', path: path ?? first?.path ?? '/' };
      if ((host ?? path) !== undefined) this.#urls = [stated];
      else if (own.length > 0) this.#urls = own;
    }
    if (!isDirect && this.url !== undefined)
      this.failure = this.#route(rules, this.url, service, hasAnswered);
    if (!hasAnswered) this.#implementation = this.rule && this.#implementationOf(this.rule.route);
    if (via === 'ingress') this.#findController(rules);
    this.#checkSettings(service, hasAnswered);
    this.#checkNodes(service);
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
    for (const { metadata } of state.list(nodes)) {
      const fault = faults.since(metadata.name, world.now);
      if (fault === undefined) continue;
      const [outside, node] = [world.host(outsideHost), world.host(metadata.name)];
      const passes =
        fault.kind === 'network' &&
        roundTripMillis(world, outside, node, random) <= timeoutMillisOf(this.#target);
      if (requests.areTimed && passes && isFaultyBetween(world, outside, node))
        this.#keptUntil.set(node, Infinity);
      else if (this.#usesNodes(service)) this.#keptUntil.set(node, fault.firstMillis + checkMillis);
      else if (checkMillis > 0)
        state.gaps.add(
          `the \`health-check\` of ${targetLabel(this.#target)} has no effect, because its load balancer sends requests only to the nodes of pods; use \`delay\``,
        );
    }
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
   * A client that names its controller reaches no other. That one serves the class or the implementation that its
   * arguments name, and otherwise the implementation with which it first responded.
   */
  #isServed(route: ApiObject, hasAnswered: boolean): boolean {
    const [workload] = this.#target.controller === undefined ? [] : this.#workloads.values();
    const implementation = workload && this.#implementationOf(route);
    if (workload === undefined || implementation === undefined) return true;
    const stated = statedClassOf(workload);
    if (
      stated === classOf(route) ||
      stringsIn(fieldAt(workload, 'spec')).some((text) => text.endsWith(implementation))
    )
      return true;
    return (
      stated === undefined && (!hasAnswered || implementation === (this.#implementation ?? implementation))
    );
  }

  #isOwn({ namespace, name }: Rule): boolean {
    return name === this.#target.name && namespace === (this.#target.namespace ?? 'default');
  }

  #route(
    rules: readonly Rule[],
    url: Url,
    service: Service,
    hasAnswered: boolean,
  ): RequestFailure | undefined {
    const { state } = this.#evidence;
    for (const other of this.#urls.slice(1).filter((one) => bestRules(rules, one).length === 0))
      state.gaps.add(
        `${urlText(other)} lost its route, but the client of ${targetLabel(this.#target)} requests ${urlText(url)}; add a client with its \`host\` and \`path\``,
      );
    const best = bestRules(rules, url);
    const rule = best.find((one) => this.#isOwn(one)) ?? best[0];
    if (rule === undefined) {
      const other = bestRules(listRoutes(state).flatMap(rulesOf), url)[0]?.route;
      if (other === undefined) return unrouted(this.rule?.route ?? service, url);
      return closed(
        other,
        `Ingress ${other.metadata.name} has the class ${classOf(other)}, but its clients reach ${this.#target.controller}, which does not serve that class`,
      );
    }
    this.rule = rule;
    const { route, namespace, name, port } = rule;
    const title = `${route.kind} ${route.metadata.name}`;
    const backend = state.get(services, namespace, name);
    if (backend === undefined || !testedPort(backend, port).ok)
      return closed(
        route,
        `${title} sends ${urlText(url)} to port ${port} of Service ${name}, which does not exist`,
      );
    if (namespace !== route.metadata.namespace && !isGranted(route, backend, state))
      return closed(route, `no ReferenceGrant allows ${title} to use Service ${name}`);
    for (const required of requirementsOf(route, url)) {
      const key = `${required.kind} ${required.name}`;
      const isServed =
        required.kind === 'IngressClass' && this.#controllersOf(required.name, true).length > 0;
      if (state.get(required, required.namespace, required.name) !== undefined) this.#seen.add(key);
      else if (!hasAnswered && !this.#seen.has(key)) this.#assumed.add(key);
      else if (this.#seen.has(key) || !(this.#assumed.has(key) || isServed))
        return closed(route, `${title} needs ${key}, which does not exist`);
    }
    return undefined;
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

  #findController(rules: readonly Rule[]): void {
    const { state, network } = this.#evidence;
    const all = state.list(services);
    const backends = all.filter(({ metadata }) =>
      rules.some(({ namespace, name }) => name === metadata.name && namespace === metadata.namespace),
    );
    for (const workload of controllerKinds.flatMap((kind) => state.list({ group: 'apps', kind })))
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
    const workload = candidates.find((one) => state.byUid(one.metadata.uid)) ?? candidates[0];
    this.#controller = undefined;
    if (workload === undefined) {
      if (first !== undefined && !this.#seen.has(`IngressClass ${className}`))
        this.failure ??= closed(this.rule!.route, `no ingress controller serves the class ${className}`);
      return;
    }
    const template = templateOf(workload);
    const service = [...all.filter(isExposed), ...this.#exposed.values()].find((one) =>
      selects(one, template),
    );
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

  /** Adds a gap if something changes that only the controller or the cloud would understand. */
  #checkSettings(service: Service, hasAnswered: boolean): void {
    const { state } = this.#evidence;
    if (this.failure !== undefined) return;
    const route = this.rule?.route;
    const balancer = this.#controller?.service ?? (route === undefined ? service : undefined);
    const specsOf = (kind: string): unknown =>
      (route === undefined ? [] : requirementsOf(route, this.url!))
        .filter((one) => one.kind === kind)
        .flatMap((one) => fieldAt(state.get(one, one.namespace, one.name), 'spec') ?? []);
    const settings = Object.entries({
      "the route's annotations": route?.metadata.annotations,
      "the route's filters": listOf(fieldAt(route, 'spec', 'rules')).flatMap((rule) =>
        listOf(fieldAt(rule, 'filters')),
      ),
      'the ingress class': specsOf('IngressClass'),
      'the Gateway': specsOf('Gateway'),
      'the load balancer or its annotations': balancer?.kind === 'Service' && [balancer.metadata.annotations],
      'the source ranges': fieldAt(balancer, 'spec', 'loadBalancerSourceRanges'),
    });
    for (const [name, value] of settings)
      if (!hasAnswered) this.#settings.set(name, JSON.stringify(value));
      else if (JSON.stringify(value) !== this.#settings.get(name))
        state.gaps.add(
          `${name} on the path to ${targetLabel(this.#target)} changed, but the effect is not simulated; inject the consequence, such as \`cut: ${outsideHost}\``,
        );
  }

  /** Returns `same` if a URL has the client's hops, `other` if another route or backend serves it, and else the failure. */
  compare(url: Url): 'same' | 'other' | RequestFailure {
    const { rule } = this;
    if (rule === undefined) return 'same';
    const best = bestRules(listRoutes(this.#evidence.state).flatMap(rulesOf), url);
    if (best.length === 0) return unrouted(rule.route, url);
    const isSame = best.some(({ route, name }) => route === rule.route && name === rule.name);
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
    const { endpoints, port } = controller;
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
      state.gaps.add(
        `no Ingress or route leads to Service ${label}, although its client is outside; add a rule for it`,
      );
    const proxy = this.#controller?.workload;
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

function isExposed({ spec: { type } }: Service): boolean {
  return type === 'LoadBalancer' || type === 'NodePort';
}

function templateOf(workload: ApiObject): Pick<Pod, 'metadata'> {
  const labels = fieldAt(workload, 'spec', 'template', 'metadata', 'labels') as Pod['metadata']['labels'];
  return { metadata: { ...workload.metadata, labels: labels ?? {} } };
}
