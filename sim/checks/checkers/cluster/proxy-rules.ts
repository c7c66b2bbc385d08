import { headlessLabel, proxyNameLabel } from '../../../../src/api/services/endpoint-slices.ts';
import { isSuspectEndpoint } from '../../../../src/api/services/suspect-addresses.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Node } from '../../../../src/api/types/node.ts';
import type { Endpoint, EndpointSlice, Service, ServicePort } from '../../../../src/api/types/service.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import { endpointSlices, nodes, services } from '../../../../src/client/resources.ts';
import type { ProxyEndpoint, ProxyRule } from '../../../../src/proxy/proxy-rule.ts';
import { isKind, objectLabel, type ClusterState } from '../../../cluster/cluster-state.ts';
import {
  tickMillis,
  type Checker,
  type FactType,
  type Observation,
  type Violation,
} from '../../../cluster/observations.ts';
import { unlessAny, type Problem } from '../workloads/workload-checker.ts';
import { familyOf, slicesOf, zoneOf } from './endpoint-rules.ts';

/** A proxy must have applied what it has received after this many ticks without further events. */
const syncTicks = 3;
/** A proxy applies a table at most this long after it has read its caches. */
const applyMillis = 20;

interface RunningProxy {
  readonly rules: Map<string, ProxyRule>;
  /** The revision of each informer, by resource. */
  readonly revisions: Map<string, number>;
  readonly isAlive: () => boolean;
  readonly pausedUntilMillis: () => number;
  receivedAtMillis: number;
  quietTicks: number;
}

/** Checks that each proxy's rules are those of the Services and EndpointSlices that it has received. */
export class ProxyRules implements Checker {
  readonly name = 'proxy-rules';
  readonly factTypes: readonly FactType[] = ['proxy-changed', 'cache-moved', 'health-sampled'];
  exercised = false;
  readonly #proxies = new Map<string, RunningProxy>();

  observe(observation: Observation, state: ClusterState): Violation | undefined {
    const { atMillis } = observation;
    if (observation.type === 'proxy-changed') return this.#changed(observation, state);
    if (observation.type === 'cache-moved') {
      if (observation.informer?.component !== 'kube-proxy') return undefined;
      const { host, resource } = observation.informer;
      const proxy = this.#proxies.get(host);
      if (proxy === undefined) return undefined;
      proxy.revisions.set(resource, observation.resourceVersion);
      proxy.receivedAtMillis = atMillis;
      proxy.quietTicks = 0;
    } else if (observation.type === 'health-sampled') {
      const { fault, clockErrorMillis } = observation.health;
      for (const [node, proxy] of this.#proxies) {
        const isRunning = proxy.isAlive() && proxy.pausedUntilMillis() <= Math.max(0, atMillis - tickMillis);
        proxy.quietTicks =
          isRunning && (fault === undefined || clockErrorMillis === 0) ? proxy.quietTicks + 1 : 0;
        const problem = proxy.quietTicks === syncTicks ? this.#compare(node, proxy, state) : undefined;
        if (problem !== undefined) return this.#violation(node, problem, atMillis);
      }
    }
    return undefined;
  }

  #changed(
    { node, change, isAlive, pausedUntilMillis, atMillis }: Observation & { type: 'proxy-changed' },
    state: ClusterState,
  ): Violation | undefined {
    const proxy = this.#proxies.get(node);
    if (change === 'started')
      this.#proxies.set(node, {
        rules: new Map(),
        revisions: new Map(),
        isAlive,
        pausedUntilMillis,
        receivedAtMillis: 0,
        quietTicks: 0,
      });
    else if (change === 'stopped') this.#proxies.delete(node);
    else if (proxy !== undefined) {
      if (!proxy.revisions.has('services') || !proxy.revisions.has('endpointslices'))
        return this.#violation(
          node,
          'replaced the rules before it had listed Services and EndpointSlices',
          atMillis,
        );
      for (const key of change.removed) proxy.rules.delete(key);
      for (const rule of change.set) proxy.rules.set(rule.key, rule);
      proxy.quietTicks = 0;
      const isCurrent = atMillis > Math.max(proxy.receivedAtMillis, pausedUntilMillis()) + applyMillis;
      const problem = isCurrent ? this.#compare(node, proxy, state) : undefined;
      if (problem !== undefined) return this.#violation(node, problem, atMillis);
    }
    return undefined;
  }

  #compare(node: string, { rules, revisions }: RunningProxy, { history }: ClusterState): string | undefined {
    const received = <T extends ApiObject>(ref: ResourceRef<T>): readonly T[] | undefined => {
      const revision = revisions.get(ref.resource);
      if (revision === undefined || !history.isRetained(ref.kind, revision)) return undefined;
      return history
        .versionsAt(ref.kind, revision)
        .flatMap(({ object }) => (isKind(object, ref) ? [object] : []));
    };
    const [known, slices] = [received(services), received(endpointSlices)];
    if (known === undefined || slices === undefined) return undefined;
    this.exercised = true;
    if (revisions.has('nodes') && received(nodes) === undefined) return undefined;
    const own = received(nodes)?.find(({ metadata }) => metadata.name === node);
    const surplus = new Set(rules.keys());
    const all = known.flatMap((service) => routesOf(service, slices, node, own, rules));
    for (const route of all) {
      surplus.delete(route.key);
      // If several Services claim one address, any of them may get it.
      const rivals = all.filter(({ key }) => key === route.key);
      const problem = unlessAny(rivals, (one) => checkRule(rules.get(one.key), one, all));
      if (problem !== undefined) return `${problem} for port ${route.port} of ${objectLabel(route.service)}`;
    }
    return surplus.size === 0
      ? undefined
      : `still has rules for ${[...surplus].join(', ')}, which no Service has`;
  }

  #violation(node: string, problem: string, atMillis: number): Violation {
    return {
      checker: this.name,
      atMillis,
      message: `the proxy on ${node} ${problem}`,
      objects: [`Node ${node}`],
    };
  }
}

type Route = ReturnType<typeof routesOf>[number];

/**
 * Returns each address and port of a Service, with the endpoints to which a node must send its clients. The endpoints
 * that `rules` avoid are omitted, unless they are the last. `avoidance-rules` checks the reasons.
 */
export function routesOf(
  service: Service,
  slices: readonly EndpointSlice[],
  nodeName: string,
  node?: Node,
  rules?: ReadonlyMap<string, ProxyRule>,
) {
  const { metadata, spec } = service;
  const ips = metadata.labels?.[proxyNameLabel] === undefined ? (spec.clusterIPs ?? []) : [];
  const own = slicesOf(service, slices).filter((one) => one.metadata.labels![headlessLabel] === undefined);
  const routeOf = (ip: string, { name = '', protocol = 'TCP', port, nodePort }: ServicePort) => {
    const all = own.flatMap((slice) => {
      const target = slice.ports?.find(
        (one) => (one.name ?? '') === name && (one.protocol ?? 'TCP') === protocol,
      )?.port;
      if (target === undefined || slice.addressType !== familyOf(ip)) return [];
      return (slice.endpoints ?? []).map((one) => ({ ...one, slice, ip: one.addresses[0]!, port: target }));
    });
    const avoided = new Set<string>(rules?.get(`${ip}:${port}/${protocol}`)?.avoidedIps);
    const reachable = (from: typeof all): typeof all =>
      from.every((one) => avoided.has(one.ip)) ? from : from.filter((one) => !avoided.has(one.ip));
    const select = (policy: string | undefined): string[] => {
      const eligible = all.filter((one) => policy !== 'Local' || one.nodeName === nodeName);
      const trusted = eligible.filter(({ conditions }) => conditions?.ready !== false);
      const ready =
        trusted.length > 0 ? trusted : eligible.filter((one) => isSuspectEndpoint(one.slice, one));
      const near = policy === 'Local' ? ready : hinted(reachable(ready), nodeName, zoneOf(node));
      const draining = eligible.filter(({ conditions }) => conditions?.serving && conditions.terminating);
      return [...new Set((near.length > 0 ? near : reachable(draining)).map(addressOf))].toSorted();
    };
    const [internal, external] = [select(spec.internalTrafficPolicy), select(spec.externalTrafficPolicy)];
    return { key: `${ip}:${port}/${protocol}`, service, ip, port, protocol, nodePort, internal, external };
  };
  return ips.flatMap((ip) => (ip === 'None' ? [] : (spec.ports ?? []).map((port) => routeOf(ip, port))));
}

export function addressOf({ ip, port }: { readonly ip: string; readonly port: number }): string {
  return `${ip}:${port}`;
}

function checkRule(rule: ProxyRule | undefined, route: Route, all: readonly Route[]): Problem {
  if (rule === undefined) return 'has no rule';
  const { sessionAffinity, sessionAffinityConfig } = route.service.spec;
  const { timeoutSeconds = 10_800 } = sessionAffinityConfig?.clientIP ?? {};
  if (rule.affinitySeconds !== (sessionAffinity === 'ClientIP' ? timeoutSeconds : undefined))
    return 'has the wrong session affinity';
  const external = rule.externalAccess;
  const isDisputed = all.some((one) => one.service !== route.service && one.nodePort === route.nodePort);
  if (external?.nodePort !== route.nodePort && (external?.nodePort || !isDisputed))
    return 'has the wrong node port';
  const check = (routed: readonly ProxyEndpoint[], wanted: readonly string[]): Problem => {
    const [actual, expected] = [routed.map(addressOf).toSorted().join(' '), wanted.join(' ')];
    return actual === expected ? undefined : `routes to [${actual}] instead of [${expected}]`;
  };
  return (
    check(rule.endpoints, route.internal) ??
    (external && check(external.localEndpoints ?? external.endpoints, route.external))
  );
}

/** Applies the node hints or else the zone hints, if every endpoint has them and some match. */
function hinted<T extends Endpoint>(
  ready: readonly T[],
  node: string,
  zone: string | undefined,
): readonly T[] {
  for (const [field, own] of [
    ['forNodes', node],
    ['forZones', zone],
  ] as const) {
    const near = ready.filter(({ hints }) => hints?.[field]?.some(({ name }) => name === own));
    if (near.length > 0 && ready.every(({ hints }) => (hints?.[field] ?? []).length > 0)) return near;
  }
  return ready;
}
