import { equalJson } from '../../../src/api/formats/json.ts';
import { isPodReady } from '../../../src/api/pods/state.ts';
import type { Pod } from '../../../src/api/types/pod.ts';
import type { Service, ServicePort } from '../../../src/api/types/service.ts';
import { services } from '../../../src/client/resources.ts';
import type { ProxyEndpoint } from '../../../src/proxy/proxy-rule.ts';
import type { Host } from '../../engine/host.ts';
import { hasTrait } from '../causes/table.ts';
import { objectLabel } from '../cluster-state.ts';
import type { RunningContainer } from '../containers/running-container.ts';
import { fitsPod, selects } from '../containers/pod-ports.ts';
import { workloadOf } from '../pod-owner.ts';
import type { Diagnosis } from '../service-report.ts';
import { callKey, isLazy, type Call } from './dependencies.ts';
import { DnsPods, dnsServiceKey, usesClusterDns, type LookupTimer } from './dns-pods.ts';
import { wrongOrder } from './local-calls.ts';
import {
  dependencyFailed,
  dnsBlocked,
  missingPeers,
  mutualWait,
  noLocalEndpoint,
  portsOf,
  unknownName,
  unknownPort,
  wrongResolver,
  type RequestFailure,
} from './request-failures.ts';
import { connectionOf, delayed, type Connect, type FanOut, type ServiceNetwork } from './service-network.ts';

const checkTimeoutMillis = 1000;
/** One client request calls at most this many Services, so that the cost is linear in the application's size. */
const fanOutMax = 32;
/** A guessed wait that cannot end is abandoned after this time, in which the other objects are applied. */
const hopelessMillisMax = 10_000;
/** Timed requests follow a server's suggested calls at most this often, so that a high rate does not multiply the cost. */
const surveyMillis = 100;

/** Stands for the Service of a request to a pod's address. */
const noService: Service = { metadata: { name: '', uid: '' }, spec: {} } as Service;

/** The requests that containers send to their dependencies. */
export class DependencyCalls {
  readonly network: ServiceNetwork;
  readonly #dns: DnsPods;
  /** The Services that have responded to a call, by `callKey`. */
  readonly #responded = new Set<string>();
  /** The last failure on the route of a call, by the caller's container name and `callKey`. */
  readonly #blocked = new Map<string, RequestFailure>();
  /** The calls of running containers that have succeeded, and the time since which others cannot. */
  readonly #succeeded = new WeakSet<Call>();
  readonly #hopelessMillis = new WeakMap<Call, number>();
  /** The cause of each abandoned wait, by the caller's workload and `callKey`. */
  readonly #abandoned = new Map<string, Diagnosis | undefined>();
  /** The request that is following suggested calls, through all the servers that it reaches. */
  #survey: FanOut | undefined;
  /** When the suggested calls of a server were last followed for a timed request. */
  readonly #surveyedMillis = new WeakMap<RunningContainer, number>();

  constructor(network: ServiceNetwork) {
    this.network = network;
    this.#dns = new DnsPods(network);
  }

  /** Returns the state for one client request. */
  fanOut(retries: boolean, timeoutMillis: number): FanOut {
    const fanOut: FanOut = {
      retries,
      results: new Map(),
      serve: (server) => this.#serve(server, timeoutMillis, fanOut),
    };
    return fanOut;
  }

  /** Makes the calls that `server` needs for one request of its own clients, and returns the first failure. */
  #serve(server: RunningContainer, timeoutMillis: number, fanOut: FanOut): RequestFailure | undefined {
    if (server.program !== undefined) return undefined;
    const unprepared = this.prepare(server, timeoutMillis);
    if (unprepared !== undefined) return unprepared;
    for (const call of server.calls) {
      if (call.peers !== undefined || fanOut.results!.size >= fanOutMax) continue;
      const result = this.#send(server, call, timeoutMillis, fanOut);
      const failure = result && this.consequenceOf(server, call, result, !fanOut.retries);
      if (failure !== undefined) return failure;
    }
    return undefined;
  }

  /** Does what precedes a server's calls to Services: the calls within its pod, and the lookup of names. */
  prepare(server: RunningContainer, timeoutMillis: number, took?: LookupTimer): RequestFailure | undefined {
    if (server.suggested.length > 0) this.#followSuggested(server, took !== undefined);
    const local = this.#callLocally(server);
    if (local !== undefined) return local;
    const needsNames = server.calls.some(({ peers }) => peers === undefined);
    return needsNames ? this.#lookUp(server, timeoutMillis, took) : undefined;
  }

  /** Sends a request along each suggested call. The servers that it reaches make their stated and suggested calls too. */
  #followSuggested(server: RunningContainer, isTimed: boolean): void {
    const { now } = this.network.world;
    if (isTimed && now < (this.#surveyedMillis.get(server) ?? -Infinity) + surveyMillis) return;
    if (isTimed) this.#surveyedMillis.set(server, now);
    const outer = this.#survey;
    this.#survey ??= this.fanOut(true, checkTimeoutMillis);
    for (const call of server.suggested) this.#checkSuggested(server, call);
    this.#survey = outer;
  }

  #checkSuggested(server: RunningContainer, call: Call): void {
    const key = callKey(call, server.pod);
    if (this.#send(server, call, checkTimeoutMillis, this.#survey) === undefined || !this.#responded.has(key))
      return;
    const workload = objectLabel(workloadOf(server.pod, this.network.state));
    this.network.state.gaps.add({
      subject: `${workload} names Service ${key} in ${call.source}, but kept serving while that was down`,
      remedy: `add \`{service: ${call.service}}\` to the \`depends-on\` of its behaviour, with \`for: nothing\` if it can do without`,
    });
  }

  /**
   * Returns how a server's request fails if its call has failed, or undefined if it goes on. With `isPartial`, other
   * endpoints of the dependency may respond.
   */
  consequenceOf(
    server: RunningContainer,
    call: Call,
    failure: RequestFailure,
    isPartial: boolean,
  ): RequestFailure | undefined {
    // The route is reported when the run ends. Failing every request would hide the caller's other faults.
    if (
      isGuessed(server) &&
      !this.#succeeded.has(call) &&
      hasTrait(failure.diagnosis?.reason ?? '', 'broken-route')
    )
      return undefined;
    if (failure.isOfServer === true) return failure;
    const key = callKey(call, server.pod);
    const route = `${server.container.name} ${key}`;
    if (failure.diagnosis !== undefined && failure.diagnosis.reason !== 'dependency') {
      this.#blocked.set(route, failure);
      return failure;
    }
    // A route that has never worked remains the cause while a fault also stops the pod at its end.
    if (!this.#responded.has(key) && this.#blocked.has(route)) return this.#blocked.get(route);
    // A Service that has never responded is still being deployed, or is reported by itself.
    // A measurement has shown that requests fail without it, so a fault before its first response must not go unnoticed.
    const isAssumed = isGuessed(server) || (isLazy(call) && server.behaviour?.measured === undefined);
    if (isAssumed && !this.#responded.has(key)) return undefined;
    const diagnosis = dependencyFailed(workloadOf(server.pod, this.network.state), key, isPartial);
    const { service, dependency = service } = failure.diagnosis?.details ?? {};
    const details = { ...diagnosis.details, service: key, ...(dependency !== undefined && { dependency }) };
    return { error: diagnosis.cause, diagnosis: { ...diagnosis, reason: 'dependency', details } };
  }

  /** Routes one request of a container, or of a process on a host, to a Service or to the address of a pod. */
  connect(
    sender: RunningContainer | Host,
    to: Call | ProxyEndpoint,
    timeoutMillis: number,
  ): ReturnType<Connect> {
    const { network } = this;
    let lookupMillis = 0;
    const route = connectionOf((fanOut) => {
      if ('facts' in sender && 'service' in to)
        return (
          (sender.program && this.#lookUp(sender, timeoutMillis, (millis) => (lookupMillis = millis))) ??
          this.#send(sender, to, timeoutMillis, fanOut)
        );
      const [host, client] =
        'facts' in sender
          ? [network.world.host(sender.facts.node), network.podOf(sender)]
          : [sender, 'proxy' as const];
      const request = { host, client, timeoutMillis, fanOut };
      if ('ip' in to) return network.send({ ...request, service: noService, port: { port: to.port } }, [to]);
      const service = network.state.get(services, to.namespace ?? 'default', to.service);
      const port = service?.spec.ports?.find((one) => [undefined, one.port, one.name].includes(to.port));
      if (service === undefined || port === undefined)
        return { error: `Service ${to.service} does not exist, or lacks the port` };
      const all = network.endpoints.published(service, port);
      const tried = network.triedFrom(service, all, network.random.integer(all.length || 1));
      return network.send({ ...request, service, port }, tried);
    });
    return delayed(route, lookupMillis);
  }

  /** A guess does not show whether the caller caches names, and `sim test` reports an outage of DNS by itself. */
  #lookUp(caller: RunningContainer, timeoutMillis: number, took?: LookupTimer): RequestFailure | undefined {
    return isGuessed(caller) ? undefined : this.#dns.lookUp(caller, timeoutMillis, took);
  }

  /** Returns the `namespace/name` of the Service because of which a check of `call` has just failed. */
  failedService(caller: RunningContainer, call: Call): string {
    return this.#lookUp(caller, checkTimeoutMillis) === undefined ? callKey(call, caller.pod) : dnsServiceKey;
  }

  #callLocally(caller: RunningContainer): RequestFailure | undefined {
    const { network } = this;
    for (const call of caller.localCalls) {
      const { name } = call.callee;
      const callee = network
        .containersAt(caller.ip)
        .find(({ facts }) => facts.podUid === caller.facts.podUid && facts.container === name);
      if (callee !== undefined && callee.model?.isStarting !== true) continue;
      const pod = network.podOf(caller);
      const workload = workloadOf(pod, network.state);
      const isStopping = pod.metadata.deletionTimestamp !== undefined;
      if (isStopping && call.delaysExit) continue;
      // Containers with the same hook stop together, so their order is not the cause.
      const { preStop } = caller.container.lifecycle ?? {};
      const outlives =
        caller.behaviour?.stop !== undefined ||
        (preStop !== undefined && !equalJson(preStop, call.callee.lifecycle?.preStop));
      if (isStopping && outlives) return wrongOrder('stop', workload, caller.container, call);
      const isUnprobed = (call.callee.startupProbe ?? call.callee.readinessProbe) === undefined;
      return callee !== undefined && isUnprobed
        ? wrongOrder('start', workload, caller.container, call)
        : { error: `container ${name} refused a connection on localhost` };
    }
    return undefined;
  }

  /** Checks a dependency as a health check does. It fails only if no endpoint responds. */
  check(caller: RunningContainer, call: Call): RequestFailure | undefined {
    const failure =
      this.#lookUp(caller, checkTimeoutMillis) ?? this.#send(caller, call, checkTimeoutMillis, undefined);
    if (failure !== undefined && this.#abandons(caller, call, failure)) return undefined;
    if (failure === undefined || failure.diagnosis !== undefined || call.for === undefined) return failure;
    // An inference must not deadlock an application that may well start on a real cluster.
    const service = this.#serviceOf(call, caller.pod);
    if (service === undefined) return failure;
    const isIgnored = isLazy(call)
      ? this.#leadsTo(service, caller.pod) || (isGuessed(caller) && !this.network.hasWorkload(service))
      : !this.network.hasWorkload(service);
    return isIgnored ? undefined : failure;
  }

  /** Returns why containers would never have started, if their guessed dependencies are real. */
  abandonedWaits(): readonly Diagnosis[] {
    return [...this.#abandoned.values()].filter((one) => one !== undefined);
  }

  /** Reports whether a container starts without a guessed dependency, because it would wait forever. */
  #abandons(caller: RunningContainer, call: Call, { diagnosis }: RequestFailure): boolean {
    // Of the routes that a readiness probe has used, a fault can permanently break only one that is local to its node.
    const canStall = isLazy(call) ? diagnosis?.reason === 'traffic-policy' : diagnosis?.reason !== 'chaos';
    if (!isGuessed(caller) || !canStall) return false;
    const { state, world } = this.network;
    const workload = workloadOf(caller.pod, state);
    const service = this.#serviceOf(call, caller.pod);
    const isMutual =
      service !== undefined &&
      call.peers === undefined &&
      this.#leadsTo(service, caller.pod, (one) => !isLazy(one));
    if (diagnosis === undefined && service !== undefined && !isMutual) return false;
    const key = `${objectLabel(workload)} ${callKey(call, caller.pod)}`;
    const sinceMillis = this.#hopelessMillis.getOrInsertComputed(call, () => world.now);
    if (world.now - sinceMillis >= hopelessMillisMax && !this.#abandoned.has(key))
      this.#abandoned.set(
        key,
        diagnosis ?? (isMutual ? mutualWait(workload, callKey(call, caller.pod)) : undefined),
      );
    return this.#abandoned.has(key);
  }

  #send(
    caller: RunningContainer,
    call: Call,
    timeoutMillis: number,
    fanOut: FanOut | undefined,
  ): RequestFailure | undefined {
    const { network } = this;
    const { state, world } = network;
    const client = network.podOf(caller);
    const denial = network.dnsDenial(client);
    if (denial !== undefined) return dnsBlocked(denial, workloadOf(client, state));
    if (call.isExternal === true) return undefined;
    if (!usesClusterDns(client)) return wrongResolver(client, workloadOf(client, state), call);
    let service = this.#serviceOf(call, client);
    if (service === undefined) return unknownName(workloadOf(client, state), call, state);
    if (network.isWritten && service.spec.type === 'ExternalName') {
      const { externalName = '' } = service.spec;
      const [, name, namespace] = /([^.]+)\.([^.]+)\.svc\b/.exec(externalName) ?? [];
      // A host outside the cluster always responds.
      if (name === undefined) return undefined;
      service = state.get(services, namespace, name);
      if (service === undefined) return { error: `${externalName} does not exist` };
    }
    if (call.peers !== undefined) return this.#findPeers(service, client, call.peers);
    const { clusterIP = 'None', ports = [] } = service.spec;
    const matching = ports.filter(
      (one) => call.port === undefined || one.port === call.port || one.name === call.port,
    );
    // The clients of a headless Service connect to its pods, on any port.
    if (matching.length === 0 && clusterIP !== 'None')
      return unknownPort(workloadOf(client, state), service, call.port ?? '');
    const port = (matching.length > 0 ? matching : ports).find(({ protocol = 'TCP' }) => protocol === 'TCP');
    if (port === undefined)
      return this.#responded.has(callKey(call, client)) && network.isWritten
        ? unknownPort(workloadOf(client, state), service, call.port ?? 'for TCP')
        : undefined;
    const host = world.host(caller.facts.node);
    const rule = host.serviceRules.find(clusterIP, port.port);
    if (rule?.hasOnlyRemoteEndpoints === true) return noLocalEndpoint(service, workloadOf(client, state));
    if (fanOut?.results?.has(service) === true) return fanOut.results.get(service);
    fanOut?.results?.set(service, undefined);
    const all = rule?.endpoints ?? this.#addressesOf(service, port, call);
    const tried =
      fanOut?.retries === false && all.length > 1
        ? network.triedFrom(service, all, network.random.integer(all.length))
        : all;
    const failure = network.send({ host, client, service, port, timeoutMillis, fanOut }, tried);
    // The proxy can still have the node's last endpoint after its pod has stopped.
    if (failure !== undefined && this.#servesOnlyElsewhere(service, caller.facts.node))
      return noLocalEndpoint(service, workloadOf(client, state));
    fanOut?.results?.set(service, failure);
    if (failure !== undefined) return failure;
    if (!this.#succeeded.has(call)) this.#responded.add(callKey(call, client));
    this.#succeeded.add(call);
    return undefined;
  }

  #servesOnlyElsewhere(service: Service, node: string): boolean {
    if (service.spec.internalTrafficPolicy !== 'Local' || service.spec.clusterIP === 'None') return false;
    const ready = this.network.endpoints
      .members(service)
      .filter((pod) => isPodReady(pod) && pod.metadata.deletionTimestamp === undefined);
    return ready.length > 0 && ready.every(({ spec }) => spec.nodeName !== node);
  }

  /** If the port of a headless Service is only a placeholder, the caller uses a port of the pods. */
  #addressesOf(service: Service, port: ServicePort, call: Call): readonly ProxyEndpoint[] {
    const { endpoints } = this.network;
    const members = service.spec.clusterIP === 'None' ? endpoints.members(service) : [];
    if (members.length === 0 || members.some((pod) => fitsPod(port, pod)))
      return endpoints.published(service, port);
    return members
      .filter((pod) => service.spec.publishNotReadyAddresses === true || isPodReady(pod))
      .map(
        (pod) =>
          ({
            ip: pod.status?.podIP,
            port: portsOf(pod).find((one) => one === call.port) ?? portsOf(pod)[0] ?? port.port,
          }) as ProxyEndpoint,
      );
  }

  #findPeers(service: Service, member: Pod, peers: number): RequestFailure | undefined {
    const { endpoints, state } = this.network;
    const listed = endpoints
      .members(service)
      .filter((pod) => service.spec.publishNotReadyAddresses === true || isPodReady(pod));
    return listed.length >= peers ? undefined : missingPeers(service, workloadOf(member, state), peers);
  }

  #serviceOf({ service, namespace }: Call, client: Pod): Service | undefined {
    return this.network.state.get(services, namespace ?? client.metadata.namespace, service);
  }

  /** Reports whether the pods of `first` call a Service of `pod`, directly or through others. */
  #leadsTo(first: Service, pod: Pod, counts = (_call: Call) => true): boolean {
    const { network } = this;
    const found = new Set([first]);
    for (const service of found) {
      if (selects(service, pod)) return true;
      for (const member of network.endpoints.members(service)) {
        const calls = network.containersAt(member.status?.podIP ?? '').flatMap((one) => one.calls);
        for (const call of calls.filter(counts)) found.add(this.#serviceOf(call, member) ?? first);
      }
    }
    return false;
  }
}

function isGuessed({ behaviour }: RunningContainer): boolean {
  return behaviour?.guessed?.includes('depends-on') === true;
}
