import { headlessLabel, proxyNameLabel } from '../../../../src/api/services/endpoint-slices.ts';
import { isSuspectEndpoint } from '../../../../src/api/services/suspect-addresses.ts';
import type { ApiObject } from '../../../../src/api/types/meta.ts';
import type { Endpoint, EndpointSlice, Service, ServicePort } from '../../../../src/api/types/service.ts';
import type { ResourceRef } from '../../../../src/client/api-client.ts';
import { endpointSlices, nodes, services } from '../../../../src/client/resources.ts';
import type { ProxyEndpoint, ProxyRule } from '../../../../src/proxy/proxy-rule.ts';
import { isKind, type ClusterState } from '../../../cluster/cluster-state.ts';
import {
  tickMillis,
  type Checker,
  type FactType,
  type Observation,
  type Violation,
} from '../../../cluster/observations.ts';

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

  finish(): undefined {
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
    const zone = received(nodes)?.find(({ metadata }) => metadata.name === node)?.metadata.labels?.[
      'topology.kubernetes.io/zone'
    ];
    const surplus = new Set(rules.keys());
    for (const service of known) {
      const { namespace, name, labels } = service.metadata;
      if (labels?.[proxyNameLabel] !== undefined) continue;
      const { clusterIPs = [], ports = [] } = service.spec;
      for (const ip of clusterIPs.filter((one) => one !== 'None')) {
        const own = slices.filter(
          ({ metadata, addressType }) =>
            metadata.namespace === namespace &&
            metadata.labels?.['kubernetes.io/service-name'] === name &&
            metadata.labels[headlessLabel] === undefined &&
            addressType === (ip.includes(':') ? 'IPv6' : 'IPv4'),
        );
        for (const port of ports) {
          const key = `${ip}:${port.port}/${port.protocol ?? 'TCP'}`;
          surplus.delete(key);
          const problem = checkRule(rules.get(key), service, port, own, { nodeName: node, zone });
          if (problem !== undefined)
            return `${problem} for port ${port.port} of Service ${namespace}/${name}`;
        }
      }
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

function checkRule(
  rule: ProxyRule | undefined,
  { spec }: Service,
  { name = '', protocol = 'TCP', nodePort }: ServicePort,
  slices: readonly EndpointSlice[],
  { nodeName: node, zone }: { readonly nodeName: string; readonly zone: string | undefined },
): string | undefined {
  if (rule === undefined) return 'has no rule';
  const { timeoutSeconds = 10_800 } = spec.sessionAffinityConfig?.clientIP ?? {};
  if (rule.affinitySeconds !== (spec.sessionAffinity === 'ClientIP' ? timeoutSeconds : undefined))
    return 'has the wrong session affinity';
  if (rule.externalAccess?.nodePort !== nodePort) return 'has the wrong node port';
  const all = slices.flatMap((slice) => {
    const { ports, endpoints } = slice;
    const port = ports?.find(
      (one) => (one.name ?? '') === name && (one.protocol ?? 'TCP') === protocol,
    )?.port;
    return port === undefined
      ? []
      : (endpoints ?? []).map((one) => ({
          address: `${one.addresses[0]}:${port}`,
          isSuspect: isSuspectEndpoint(slice, one),
          ...one,
        }));
  });
  const check = (routed: readonly ProxyEndpoint[], policy: string | undefined): string | undefined => {
    const eligible = all.filter(({ nodeName }) => policy !== 'Local' || nodeName === node);
    const trusted = eligible.filter(({ conditions }) => conditions?.ready !== false);
    const ready = trusted.length > 0 ? trusted : eligible.filter(({ isSuspect }) => isSuspect);
    const usable =
      ready.length > 0
        ? ready
        : eligible.filter(({ conditions }) => conditions?.serving && conditions.terminating);
    const hasHints = ready.length > 0 && policy !== 'Local';
    const expected = [
      ...new Set((hasHints ? hinted(usable, node, zone) : usable).map(({ address }) => address)),
    ]
      .toSorted()
      .join(' ');
    const actual = routed
      .map(({ ip, port }) => `${ip}:${port}`)
      .toSorted()
      .join(' ');
    return actual === expected ? undefined : `routes to [${actual}] instead of [${expected}]`;
  };
  const external = rule.externalAccess;
  return (
    check(rule.endpoints, spec.internalTrafficPolicy) ??
    (external && check(external.localEndpoints ?? external.endpoints, spec.externalTrafficPolicy))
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
