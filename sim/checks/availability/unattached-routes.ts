/** Finds the routes of the Gateway API that their Gateways do not serve, for the tests whose clients bypass routes. */

import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { blame, type Diagnosis } from '../../cluster/service-report.ts';
import { fieldAt } from '../../manifests/fields.ts';
import { gatewayGroup, isGatewayObject } from '../../manifests/gateway-api.ts';
import { attachedRules, whyNotListening } from './gateway-listeners.ts';
import { backendsOf, isGranted, listRoutes } from './ingress-backends.ts';
import { requirementsOf, rulesOf, type Rule } from './route-rules.ts';

export function unattachedRoutes(state: ClusterState): readonly Diagnosis[] {
  return listRoutes(state)
    .filter((route) => isGatewayObject(route) && rulesOf(route).length > 0 && hasKnownParents(route, state))
    .flatMap((route) => {
      const reasons = attachedRules(route, state).map(
        (rule) => whyNotListening(rule, rule) ?? missingGrant(rule, state),
      );
      if (reasons.includes(undefined)) return [];
      return blame(route, {
        reason: 'ingress-backend',
        cause: `${route.kind} ${route.metadata.name} gets no requests, because ${reasons[0] ?? 'no listener of a Gateway accepts it'}`,
        remedy: 'correct its parentRefs, or the listeners of its Gateway',
        details: { service: backendsOf(route)[0]?.name ?? '' },
      });
    });
}

/** The input may lack a Gateway, the labels of a namespace, or the namespace in which a route is applied. */
function hasKnownParents(route: ApiObject, state: ClusterState): boolean {
  const own = route.metadata.namespace;
  return listOf(fieldAt(route, 'spec', 'parentRefs'))
    .map(mapOf)
    .every(({ kind = 'Gateway', namespace = own, name }) => {
      const gateway = state.get({ group: gatewayGroup, kind: textOf(kind) }, textOf(namespace), textOf(name));
      const listeners = kind === 'Gateway' ? listOf(fieldAt(gateway, 'spec', 'listeners')) : [];
      const usesLabels = listeners.some(
        (one) => fieldAt(one, 'allowedRoutes', 'namespaces', 'from') === 'Selector',
      );
      return listeners.length > 0 && !usesLabels && (own !== 'default' || namespace === own);
    });
}

/** Another application may own the namespace of a certificate, unless the input has grants there. */
function missingGrant(rule: Rule, state: ClusterState): string | undefined {
  const { parent } = rule;
  const grants = state.list({ group: gatewayGroup, kind: 'ReferenceGrant' });
  const secret = requirementsOf(rule, rule).find(
    (one) =>
      one.kind === 'Secret' &&
      one.namespace !== parent?.namespace &&
      grants.some(({ metadata }) => metadata.namespace === one.namespace) &&
      !isGranted({ kind: 'Gateway', metadata: parent! }, { kind: 'Secret', metadata: one }, state),
  );
  return secret && `no ReferenceGrant allows Gateway ${parent!.name} to use Secret ${secret.name}`;
}
