/** Attaches the rules of a route to the listeners of its Gateways, as the Gateway API specifies. */

import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { ApiObject, LabelSelector } from '../../../src/api/types/meta.ts';
import { namespaces } from '../../../src/client/resources.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { gatewayGroup, isGatewayObject } from '../../manifests/gateway-api.ts';
import { coversHost, rulesOf, type Rule, type Url } from './route-rules.ts';

const kindsByProtocol: Readonly<Record<string, readonly string[]>> = {
  HTTP: ['HTTPRoute', 'GRPCRoute'],
  HTTPS: ['HTTPRoute', 'GRPCRoute'],
  TLS: ['TLSRoute', 'TCPRoute'],
  TCP: ['TCPRoute'],
  UDP: ['UDPRoute'],
};

/** Returns a copy of each rule for each listener that accepts it. A Gateway that does not exist accepts all. */
export function attachedRules(route: ApiObject, state: ClusterState): readonly Rule[] {
  const rules = rulesOf(route);
  if (!isGatewayObject(route)) return rules;
  const references = listOf(fieldAt(route, 'spec', 'parentRefs')).map(mapOf);
  return references
    .filter(({ group = gatewayGroup, kind = 'Gateway' }) =>
      kind === 'Gateway' ? group === gatewayGroup : kind !== 'Service',
    )
    .flatMap((reference): readonly Rule[] => {
      const { sectionName, port } = reference;
      const namespace = textOf(reference['namespace']) || route.metadata.namespace;
      const parent = { group: gatewayGroup, kind: 'Gateway', namespace, name: textOf(reference['name']) };
      const entranceAt = (section: unknown): string => `${namespace}/${parent.name}:${String(section ?? '')}`;
      const gateway = state.get(parent, namespace, parent.name);
      if (gateway === undefined)
        return rules.map((rule) => ({
          ...rule,
          entrance: entranceAt(sectionName ?? port),
          parent: { ...parent, reference },
        }));
      const listeners = listOf(fieldAt(gateway, 'spec', 'listeners')).map(mapOf);
      return listeners
        .filter(
          (one) => (sectionName ?? one['name']) === one['name'] && (port ?? one['port']) === one['port'],
        )
        .filter((listener) => allows(listener, gateway, route, state))
        .flatMap((listener) =>
          rules.flatMap((rule) => {
            const own = textOf(listener['hostname']);
            if (!coversHost(own, rule.host) && !coversHost(rule.host, own)) return [];
            const host = coversHost(own, rule.host) ? rule.host : own;
            return {
              ...rule,
              host,
              entrance: entranceAt(listener['port']),
              parent: {
                ...parent,
                reference,
                listener,
                neighbours: listeners.filter((one) => sharePort(listener, one)),
              },
            };
          }),
        );
    });
}

function sharePort(a: JsonMap, b: JsonMap): boolean {
  const isKnown = [a, b].every(({ protocol }) => textOf(protocol) in kindsByProtocol);
  return (
    a !== b && isKnown && a['port'] === b['port'] && (a['protocol'] === 'UDP') === (b['protocol'] === 'UDP')
  );
}

/**
 * Returns why the listener of a rule does not receive the requests for a URL. A request goes only to the listener with
 * the most specific hostname, even if that has no routes. Controllers may be more lenient, but none has to be.
 */
export function whyNotListening({ parent }: Rule, { host }: Url): string | undefined {
  if (parent?.listener === undefined) return undefined;
  const { listener, neighbours = [] } = parent;
  const own = textOf(listener['hostname']);
  // HTTPS and TLS can share a port, because the server name distinguishes them.
  const familyOf = ({ protocol }: JsonMap): unknown => (protocol === 'HTTPS' ? 'TLS' : protocol);
  for (const other of neighbours) {
    const hostname = textOf(other['hostname']);
    const pair = `the listeners ${textOf(listener['name'])} and ${textOf(other['name'])} of Gateway ${parent.name}`;
    if (familyOf(other) !== familyOf(listener) || hostname === own)
      return `${pair} conflict on port ${String(other['port'])}`;
    if (coversHost(own, hostname) && coversHost(hostname, host))
      return `${pair} both match ${host}, and the more specific one has no rule for the request`;
  }
  return undefined;
}

function allows(listener: JsonMap, gateway: ApiObject, route: ApiObject, state: ClusterState): boolean {
  const listed = listOf(fieldAt(listener, 'allowedRoutes', 'kinds')).map(mapOf);
  const isListed = listed.some(
    ({ group = gatewayGroup, kind }) => group === gatewayGroup && kind === route.kind,
  );
  if (listed.length > 0 && !isListed) return false;
  if (kindsByProtocol[textOf(listener['protocol'])]?.includes(route.kind ?? '') === false) return false;
  const { from = 'Same', selector } = mapOf(fieldAt(listener, 'allowedRoutes', 'namespaces'));
  const { namespace = '' } = route.metadata;
  if (from !== 'Selector') return from === 'All' || namespace === gateway.metadata.namespace;
  const labels = state.get(namespaces, undefined, namespace)?.metadata.labels;
  return matchesLabelSelector(mapOf(selector) as LabelSelector, labels);
}
