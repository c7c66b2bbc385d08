/** Attaches the rules of a route to the listeners of its Gateways, as the Gateway API specifies. */

import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { matchesLabelSelector } from '../../../src/api/meta/selector.ts';
import type { ApiObject, LabelSelector } from '../../../src/api/types/meta.ts';
import { namespaces } from '../../../src/client/resources.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { gatewayGroup, isGatewayObject } from '../../manifests/gateway-api.ts';
import { coversHost, rulesOf, type Rule } from './route-rules.ts';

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
    .filter(({ kind }) => kind !== 'Service')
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
      return listOf(fieldAt(gateway, 'spec', 'listeners'))
        .map(mapOf)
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
              parent: { ...parent, reference, listener },
            };
          }),
        );
    });
}

function allows(listener: JsonMap, gateway: ApiObject, route: ApiObject, state: ClusterState): boolean {
  const listed = listOf(fieldAt(listener, 'allowedRoutes', 'kinds')).map((one) => mapOf(one)['kind']);
  const kinds: readonly unknown[] | undefined =
    listed.length > 0 ? listed : kindsByProtocol[textOf(listener['protocol'])];
  if (kinds?.includes(route.kind) === false) return false;
  const { from = 'Same', selector } = mapOf(fieldAt(listener, 'allowedRoutes', 'namespaces'));
  const { namespace = '' } = route.metadata;
  if (from !== 'Selector') return from === 'All' || namespace === gateway.metadata.namespace;
  const labels = state.get(namespaces, undefined, namespace)?.metadata.labels;
  return matchesLabelSelector(mapOf(selector) as LabelSelector, labels);
}
