/**
 * sim/cluster/traffic carries the application's requests: through DNS, a proxy's rules, the hosts' network and
 * NetworkPolicies to a container, and on to its dependencies. A request's result is computed from the state of
 * these at the time that it is sent, so it costs no events, unless its server takes time (requests.ts).
 */

import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import {
  daemonSets,
  deployments,
  endpointSlices,
  namespaces,
  networkPolicies,
  persistentVolumeClaims,
  pods,
  services,
  statefulSets,
} from '../../../src/client/resources.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import type { RandomStream } from '../../engine/core/random-streams.ts';
import type { HostDisk } from '../../engine/disk/host-disk.ts';
import type { Host } from '../../engine/host.ts';
import type { World } from '../../engine/world.ts';
import { isKind, type ClusterState } from '../cluster-state.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import { selects } from '../containers/pod-ports.ts';
import {
  diskBottleneck,
  failsRequest,
  fullBottleneck,
  isSlow,
  mayFail,
  requestMillis,
} from '../load/claim-disk.ts';
import { workloadOf } from '../pod-owner.ts';
import { isReallyReady } from '../pod-problems.ts';
import { EndpointIndex, serviceKey } from './endpoint-index.ts';
import { connectionDenial, dnsDenial, type Denial, type Route } from './network-policies.ts';
import { isFaultyBetween, roundTripMillis } from './reachability.ts';
import {
  deniedByPolicy,
  impairedBy,
  overloaded,
  portsOf,
  strayEndpoint,
  wrongTargetPort,
  type RequestFailure,
} from './request-failures.ts';

export interface ServiceRequest {
  readonly host: Host;
  readonly client: Pod | Route;
  readonly service: Service;
  readonly port: ServicePort;
  readonly timeoutMillis: number;
  /** If unset, the request is a health check, for which the server does not call its own dependencies. */
  readonly fanOut?: FanOut | undefined;
}

/** The calls to dependencies that one client request causes. */
export interface FanOut {
  /** Whether a call tries every endpoint, which shows whether any request can succeed. */
  readonly retries: boolean;
  /** By Service. Each is called once, which bounds the cost and ends cycles. */
  readonly results?: Map<Service, RequestFailure | undefined>;
  /** Makes the calls of a container that has received the request. `delayMillis` is the network's round trip. */
  serve(server: RunningContainer, port: number, delayMillis: number): RequestFailure | undefined;
}

/** A request that has reached a container. */
export interface Connection {
  readonly server: RunningContainer;
  readonly port: number;
  /** The network's round trip. */
  readonly delayMillis: number;
  /** Set if the container is a proxy, which passes the request on. */
  readonly forward?: Connect;
}

/** Routes a request at the present time. Undefined is a success that needs no container. */
export type Connect = () => Connection | RequestFailure | undefined;

export function isConnection(route: Connection | RequestFailure): route is Connection {
  return 'server' in route;
}

/** Adds the time of an earlier hop to a connection, or to its refusal. */
export function delayed(route: ReturnType<Connect>, millis = 0): ReturnType<Connect> {
  return route === undefined || millis === 0
    ? route
    : { ...route, delayMillis: (route.delayMillis ?? 0) + millis };
}

/** Returns the container that a request reaches, instead of serving it. */
export function connectionOf(send: (fanOut: FanOut) => RequestFailure | undefined): ReturnType<Connect> {
  let connection: Connection | undefined;
  const serve: FanOut['serve'] = (server, port, delayMillis) =>
    void (connection = { server, port, delayMillis });
  return send({ retries: false, serve }) ?? connection;
}

/** The number of a headless Service's addresses that one call of a dependency tries, as the clients of databases do. */
const addressesTriedMax = 3;
const denialsCachedMax = 100_000;

export class ServiceNetwork {
  readonly world: World;
  readonly state: ClusterState;
  readonly random: RandomStream;
  readonly endpoints: EndpointIndex;
  /** The number of pods that must be up for a Service to respond, by `serviceKey`. */
  readonly quorums = new Map<string, number>();
  /** The scenario's `cluster.infer`. */
  readonly infers: boolean;
  /** Whether a user wrote the scenario. What a generated one lacks is a finding of its generator, and not a gap. */
  readonly isWritten: boolean;
  /** Counts the changes of modelled containers, some of which emit no fact. */
  containerUpdates = 0;
  readonly #containersByIp = new Map<string, readonly RunningContainer[]>();
  /** The decisions of the policies, by the versions of the pods and the port. */
  readonly #denials = new Map<string, Denial | undefined>();
  /** The disks that have been under a claim. */
  readonly #disks = new Set<HostDisk>();
  #hasPolicies = false;

  constructor(world: World, state: ClusterState, infers: boolean, isWritten = false) {
    this.isWritten = isWritten;
    this.world = world;
    this.state = state;
    this.infers = infers;
    this.random = world.random.stream('traffic');
    this.endpoints = new EndpointIndex(state);
  }

  /** Whether a fault of a pod's network or disk makes results random, so that no earlier one can be reused. */
  get isRandom(): boolean {
    for (const disk of this.#disks) if (mayFail(disk) || isSlow(disk, this.world.now)) return true;
    return this.state.podNetwork.active.size + this.state.fullClaims.size > 0;
  }

  hasFaultyDisk(node: string): boolean {
    const disk = this.world.hosts.find(({ name }) => name === node)?.disk;
    return disk !== undefined && (mayFail(disk) || isSlow(disk, this.world.now));
  }

  objectChanged(object: ApiObject, isDeleted: boolean): void {
    if (isKind(object, endpointSlices)) this.endpoints.update(object, isDeleted);
    else if (object.kind === networkPolicies.kind || object.kind === namespaces.kind) {
      this.#hasPolicies ||= object.kind === networkPolicies.kind;
      this.#denials.clear();
    }
  }

  containerChanged(running: RunningContainer, hasEnded: boolean): void {
    if (running.claim !== undefined) this.#disks.add(this.world.host(running.facts.node).disk);
    const others = this.containersAt(running.ip).filter((one) => one !== running);
    if (hasEnded && others.length === 0) this.#containersByIp.delete(running.ip);
    else this.#containersByIp.set(running.ip, hasEnded ? others : [...others, running]);
  }

  containersAt(ip: string): readonly RunningContainer[] {
    return this.#containersByIp.get(ip) ?? [];
  }

  containers(): readonly RunningContainer[] {
    return [...this.#containersByIp.values()].flat();
  }

  servicesNamed(name: string): readonly Service[] {
    return this.state
      .list(namespaces)
      .flatMap(({ metadata }) => this.state.get(services, metadata.name, name) ?? []);
  }

  /** Returns the current version of a container's pod, whose labels may have changed. */
  podOf({ pod }: RunningContainer): Pod {
    const current = this.state.byUid(pod.metadata.uid);
    return current !== undefined && isKind(current, pods) ? current : pod;
  }

  hasWorkload(service: Service): boolean {
    const { state } = this;
    return [...state.list(deployments), ...state.list(statefulSets), ...state.list(daemonSets)].some(
      ({ metadata, spec }) =>
        selects(service, { metadata: { ...metadata, labels: spec.template.metadata?.labels ?? {} } }),
    );
  }

  /** Samples the time for a request to a container and its response. It is Infinity if either is lost. */
  delayMillis(host: Host, client: Pod | undefined, { facts }: RunningContainer): number {
    return (
      roundTripMillis(this.world, host, this.world.host(facts.node), this.random) +
      this.state.podNetwork.delayMillis(client?.metadata.uid, facts.podUid)
    );
  }

  dnsDenial(client: Pod): Denial | undefined {
    return this.#hasPolicies
      ? this.#cached(versionOf(client), () => dnsDenial(client, this.state))
      : undefined;
  }

  /** Tries the endpoints in order. Returns undefined as soon as one responds, or else one failure. */
  send(request: ServiceRequest, endpoints: readonly ProxyEndpoint[]): RequestFailure | undefined {
    let failure: RequestFailure | undefined;
    for (const endpoint of endpoints) {
      const result = this.#sendTo(request, endpoint);
      // A lost pod must not hide that the surviving pods fail because of a dependency.
      if (result === undefined || failure?.diagnosis?.reason !== 'dependency') failure = result;
      if (failure === undefined) break;
    }
    if (endpoints.length === 0) failure = this.#withoutEndpoints(request);
    return failure?.diagnosis === undefined ? (this.#quorumFailure(request) ?? failure) : failure;
  }

  #sendTo(request: ServiceRequest, { ip, port }: ProxyEndpoint): RequestFailure | undefined {
    const { client, fanOut } = request;
    const containers = this.containersAt(ip);
    // On a healthy network, the fixed time of a refusal (requests.ts) already stands for the round trip.
    const refused = (failure: RequestFailure, delayMillis: number): RequestFailure =>
      this.#isDegraded(request, containers[0]!) ? { ...failure, delayMillis } : failure;
    const hostsMillis =
      containers.length === 0 ? Infinity : this.#roundTrip(request, containers[0]!.facts.node);
    if (hostsMillis > request.timeoutMillis)
      return { error: `no response from ${ip}:${port}`, isSilent: true };
    const server = containers.find(
      ({ program, model, programPort }) => (program ?? model)?.listensOn(port) ?? programPort === port,
    );
    if (server === undefined)
      return refused(
        this.#refusal(request, containers, port) ?? { error: `connection refused by ${ip}:${port}` },
        hostsMillis,
      );
    const pod = this.podOf(server);
    const podsMillis = this.#podDelay(request, pod);
    if (podsMillis > request.timeoutMillis) {
      const [experiment] = this.state.podNetwork.affecting(uidOf(client), pod.metadata.uid);
      return { ...impairedBy(experiment!.title, workloadOf(pod, this.state)), isSilent: true };
    }
    const delayMillis = hostsMillis + podsMillis;
    // A pod that declares no port is assumed to serve the Service, unless other pods of the Service declare it.
    const isUndeclared =
      (server.container.ports ?? server.container.readinessProbe ?? server.behaviour?.port) === undefined;
    const stray = isUndeclared ? this.#strayFailure(request.service, pod, port) : undefined;
    if (stray !== undefined) return stray;
    if (this.#hasPolicies) {
      const key = `${versionOf(client)} ${versionOf(pod)} ${port}`;
      const denial = this.#cached(key, () => connectionDenial(client, pod, port, this.state));
      if (
        denial !== undefined &&
        (selects(request.service, pod) || request.service.spec.selector === undefined)
      )
        return { ...deniedByPolicy(denial, client, pod, port, this.state), isSilent: true, isDenied: true };
    }
    if (server.model?.serves() === false || (fanOut === undefined && !server.facts.ready))
      return refused({ error: `${ip}:${port} responded with status 503`, status: 503 }, delayMillis);
    server.hasClients = true;
    this.state.slowestResponseMillis = Math.max(this.state.slowestResponseMillis, delayMillis);
    const lacking = fanOut && server.load?.holdings?.lacking;
    if (lacking !== undefined)
      return refused(server.load!.failure('failed requests', lacking.options), delayMillis);
    if (server.claim === undefined || fanOut === undefined) return fanOut?.serve(server, port, delayMillis);
    const disk = this.#useDisk(server, server.claim, request.timeoutMillis - delayMillis);
    return typeof disk === 'number' ? fanOut.serve(server, port, delayMillis + disk) : disk;
  }

  /** Returns the time that a server's disk adds to a request, or its failure. With a pool, a worker waits instead. */
  #useDisk(
    { facts, pod, load }: RunningContainer,
    claim: string,
    timeoutMillis: number,
  ): number | RequestFailure {
    const [{ disk }, { now }] = [this.world.host(facts.node), this.world];
    const { fullClaims } = this.state;
    const full =
      fullClaims.size === 0
        ? undefined
        : fullClaims.get(
            this.state.get(persistentVolumeClaims, pod.metadata.namespace, claim)?.metadata.uid ?? '',
          );
    if (full !== undefined) {
      full.onWrite();
      return overloaded(workloadOf(pod, this.state), 'failed requests', fullBottleneck(claim));
    }
    if (!mayFail(disk) && !isSlow(disk, now)) return 0;
    const workload = workloadOf(pod, this.state);
    if (failsRequest(disk))
      return overloaded(workload, 'failed requests', diskBottleneck(claim, 'returned errors'));
    const millis = load?.pool === undefined ? requestMillis(disk, now) : 0;
    if (millis <= timeoutMillis) {
      this.state.slowestResponseMillis = Math.max(this.state.slowestResponseMillis, millis);
      return millis;
    }
    const late = overloaded(workload, 'did not respond in time', diskBottleneck(claim, 'was slow'));
    return { ...late, status: undefined, isSilent: true };
  }

  #roundTrip({ host }: ServiceRequest, node: string): number {
    return roundTripMillis(this.world, host, this.world.host(node), this.random);
  }

  #isDegraded({ host, client }: ServiceRequest, { facts }: RunningContainer): boolean {
    return (
      isFaultyBetween(this.world, host, this.world.host(facts.node)) ||
      this.state.podNetwork.affecting(uidOf(client), facts.podUid).length > 0
    );
  }

  /** Samples the time that faults of the pods' networks add to a request. */
  #podDelay({ client }: ServiceRequest, { metadata }: Pod): number {
    return this.state.podNetwork.delayMillis(uidOf(client), metadata.uid);
  }

  /** Explains a closed port that the pod will never open. */
  #refusal(
    { service, port }: ServiceRequest,
    containers: readonly RunningContainer[],
    number: number,
  ): RequestFailure | undefined {
    const pod = containers.map((one) => this.podOf(one)).find((one) => selects(service, one));
    if (pod === undefined) return undefined;
    const isReady = isReallyReady(pod, this.state);
    if (pod.metadata.deletionTimestamp !== undefined && !isReady) return undefined;
    return (
      this.#strayFailure(service, pod, number) ?? (isReady ? wrongTargetPort(service, port, pod) : undefined)
    );
  }

  #strayFailure(service: Service, pod: Pod, port: number): RequestFailure | undefined {
    const other = this.endpoints.members(service).find((one) => portsOf(one).includes(port));
    if (other === undefined || portsOf(pod).includes(port) || !selects(service, pod)) return undefined;
    const [stray, intended] = [workloadOf(pod, this.state), workloadOf(other, this.state)];
    return stray === intended ? undefined : strayEndpoint(service, stray, intended);
  }

  #withoutEndpoints({ service, port }: ServiceRequest): RequestFailure {
    const members = typeof port.targetPort === 'string' ? this.endpoints.members(service) : [];
    const declares = ({ spec }: Pod): boolean =>
      [...spec.containers, ...(spec.initContainers ?? [])].some(({ ports = [] }) =>
        ports.some(({ name }) => name === port.targetPort),
      );
    // A pod without an address is not a member yet.
    return members.length === 0 ||
      members.some(declares) ||
      this.state.list(pods).some((one) => selects(service, one) && declares(one))
      ? { error: 'the Service has no endpoints' }
      : wrongTargetPort(service, port, members[0]!);
  }

  #quorumFailure(request: ServiceRequest): RequestFailure | undefined {
    const needed = this.quorums.size === 0 ? undefined : this.quorums.get(serviceKey(request.service));
    if (needed === undefined) return undefined;
    const available = this.endpoints
      .members(request.service)
      .filter(
        (pod) =>
          isReallyReady(pod, this.state) &&
          this.#roundTrip(request, pod.spec.nodeName!) <= request.timeoutMillis &&
          this.#podDelay(request, pod) <= request.timeoutMillis,
      ).length;
    if (available >= needed) return undefined;
    return {
      error: `${request.service.metadata.name} had ${available === 0 ? 'no working pod, which is too few for any quorum' : `${available} of the ${needed} pods that its quorum needs`}`,
      quorum: { needed, available },
    };
  }

  #cached(key: string, decide: () => Denial | undefined): Denial | undefined {
    if (this.#denials.size >= denialsCachedMax) this.#denials.clear();
    if (!this.#denials.has(key)) this.#denials.set(key, decide());
    return this.#denials.get(key);
  }

  /** Returns the endpoints that one request tries, beginning at the position `start`. */
  triedFrom({ spec }: Service, endpoints: readonly ProxyEndpoint[], start: number): readonly ProxyEndpoint[] {
    const tried: ProxyEndpoint[] = [];
    const count = Math.min(endpoints.length, spec.clusterIP === 'None' ? addressesTriedMax : 1);
    for (let i = 0; i < count; i++) tried.push(endpoints[(start + i) % endpoints.length]!);
    return tried;
  }
}

function uidOf(client: Pod | Route): string | undefined {
  return typeof client === 'string' ? undefined : client.metadata.uid;
}

function versionOf(client: Pod | Route): string {
  return typeof client === 'string' ? client : `${client.metadata.uid}@${client.metadata.resourceVersion}`;
}
