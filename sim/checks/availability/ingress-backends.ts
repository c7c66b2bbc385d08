import { listOf, mapOf, textOf, type JsonMap } from '../../../src/api/formats/json.ts';
import { services } from '../../../src/client/resources.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { blame, type Diagnosis } from '../../cluster/service-report.ts';
import { unknownPort } from '../../cluster/traffic/request-failures.ts';
import { isPort } from './service-workload.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { gatewayGroup, isGatewayObject, routeKinds } from '../../manifests/gateway-api.ts';

export interface Backend {
  readonly namespace: string;
  readonly name: string;
  readonly port: number | string;
  /** Above 0. */
  readonly weight: number;
}

interface Reference {
  readonly kind?: string;
  readonly metadata: { readonly namespace?: string | undefined; readonly name: string };
}

/** One way in which a request can match a rule of a route. */
export interface RouteMatch {
  /** Empty ones match every request. */
  readonly host: string;
  readonly path: string;
  readonly isExact: boolean;
  /** What else the request must have, such as `method POST`, `header x-canary=1` or `query debug=1`. */
  readonly conditions: readonly string[];
  readonly backends: readonly Backend[];
  /** Set if a filter, or a backend that is not a Service, may respond instead of the `backends`. */
  readonly isOpaque: boolean;
  /** The fields that reduce the route's `spec` to this rule. */
  readonly part: JsonMap;
}

/** Returns the Ingresses, and the routes of the Gateway API. */
export function listRoutes(state: ClusterState): readonly ApiObject[] {
  return [
    ...state.list({ group: 'networking.k8s.io', kind: 'Ingress' }),
    ...routeKinds.flatMap((kind) => state.list({ group: gatewayGroup, kind })),
  ];
}

/** Returns the Service ports to which an object routes requests from outside the cluster. */
export function backendsOf(route: ApiObject | NewObject<ApiObject>): readonly Backend[] {
  return matchesOf(route).flatMap(({ backends }) => backends);
}

export function matchesOf(route: ApiObject | NewObject<ApiObject>): readonly RouteMatch[] {
  const spec = mapOf(mapOf(route)['spec']);
  const { namespace = 'default' } = route.metadata;
  // A route whose parents are Services configures a mesh.
  if (
    isGatewayObject(route) &&
    listOf(spec['parentRefs']).some((parent) => mapOf(parent)['kind'] !== 'Service')
  )
    return listOf(spec['rules']).flatMap((rule) =>
      gatewayMatches(mapOf(rule), listOf(spec['hostnames']), namespace),
    );
  return route.kind === 'Ingress' ? ingressMatches(spec, namespace) : [];
}

function ingressMatches({ defaultBackend, rules }: JsonMap, namespace: string): readonly RouteMatch[] {
  const matchOf = (host: unknown, { backend, path, pathType }: JsonMap, part: JsonMap): RouteMatch => {
    const service = mapOf(mapOf(backend)['service']);
    const { number, name } = mapOf(service['port']);
    // With this port name, AWS's controller reads an action from an annotation instead.
    const isOpaque = service['name'] === undefined || name === 'use-annotation';
    const port = textOf(name) || Number(number);
    const backends = isOpaque ? [] : [{ namespace, name: textOf(service['name']), port, weight: 1 }];
    return {
      host: textOf(host),
      path: textOf(path),
      isExact: pathType === 'Exact',
      conditions: [],
      backends,
      isOpaque,
      part,
    };
  };
  return [
    ...(defaultBackend === undefined ? [] : [matchOf('', { backend: defaultBackend }, { rules: [] })]),
    ...listOf(rules)
      .map(mapOf)
      .flatMap(({ host, http }) =>
        listOf(mapOf(http)['paths']).map((path) =>
          matchOf(host, mapOf(path), { defaultBackend: null, rules: [{ host, http: { paths: [path] } }] }),
        ),
      ),
  ];
}

function gatewayMatches(
  rule: JsonMap,
  hostnames: readonly unknown[],
  namespace: string,
): readonly RouteMatch[] {
  const references = listOf(rule['backendRefs'])
    .map(mapOf)
    .filter(({ weight }) => weight !== 0);
  const backends = references
    .filter(({ group = '', kind = 'Service' }) => group === '' && kind === 'Service')
    .map((one) => ({
      namespace: textOf(one['namespace']) || namespace,
      name: textOf(one['name']),
      port: Number(one['port'] ?? 0),
      weight: Number(one['weight'] ?? 1),
    }));
  const isOpaque = backends.length < references.length || listOf(rule['filters']).length > 0;
  const matches = listOf(rule['matches']);
  return (hostnames.length === 0 ? [''] : hostnames).flatMap((host) =>
    (matches.length === 0 ? [{}] : matches).map((match) => ({
      host: textOf(host),
      ...requestMatchOf(mapOf(match)),
      backends,
      isOpaque,
      part: { rules: [rule] },
    })),
  );
}

function requestMatchOf({
  path,
  method,
  headers,
  queryParams,
}: JsonMap): Pick<RouteMatch, 'path' | 'isExact' | 'conditions'> {
  const pairsOf = (list: unknown): readonly JsonMap[] => listOf(list).map(mapOf);
  // A gRPC call has the path /SERVICE/METHOD.
  const { service, method: call } = mapOf(method);
  const called = service === undefined ? '/' : `/${[service, call].filter(Boolean).join('/')}`;
  const { type, value = called } = mapOf(path);
  const verb = textOf(method) || (service === undefined ? textOf(call) : '');
  return {
    path: textOf(value),
    isExact: type === 'Exact',
    conditions: [
      ...(verb === '' ? [] : [`method ${verb}`]),
      ...pairsOf(headers).map((one) => `header ${textOf(one['name']).toLowerCase()}=${String(one['value'])}`),
      ...pairsOf(queryParams).map((one) => `query ${textOf(one['name'])}=${String(one['value'])}`),
    ],
  };
}

/** Returns the routes for which an ingress controller finds no Service port. */
export function unroutableBackends(state: ClusterState): readonly Diagnosis[] {
  return listRoutes(state).flatMap((ingress) =>
    backendsOf(ingress).flatMap(({ namespace, name, port }) => {
      const service = state.get(services, namespace, name);
      const subject = `${ingress.kind} ${ingress.metadata.name} routes to Service ${name}`;
      if (namespace !== ingress.metadata.namespace) {
        // Another application may own that namespace.
        if (service === undefined) return [];
        if (!isGranted(ingress, service, state))
          return blame(ingress, {
            reason: 'ingress-backend',
            cause: `${subject} in the namespace ${namespace}, where no ReferenceGrant allows that`,
            remedy: "add a ReferenceGrant to the Service's namespace",
            details: { service: name },
          });
      }
      if (service === undefined) {
        return blame(ingress, {
          reason: 'ingress-backend',
          cause: `${subject}, which does not exist in its namespace`,
          remedy: 'correct the name, or add the Service to the manifests',
          details: { service: name, isMissing: true },
        });
      }
      const { type, ports = [] } = service.spec;
      if (type === 'ExternalName' || ports.some((one) => isPort(one, port))) return [];
      return unknownPort(ingress, service, port, 'ingress-backend').diagnosis!;
    }),
  );
}

/** Reports whether a ReferenceGrant allows an object of the Gateway API to refer to a Service or Secret of another namespace. */
export function isGranted(from: Reference, to: Reference, state: ClusterState): boolean {
  return state.list({ group: gatewayGroup, kind: 'ReferenceGrant' }).some((grant) => {
    const items = (side: string) => listOf(mapOf(mapOf(grant)['spec'])[side]).map(mapOf);
    return (
      grant.metadata.namespace === to.metadata.namespace &&
      items('from').some(
        ({ group, kind, namespace }) =>
          group === gatewayGroup && kind === from.kind && namespace === from.metadata.namespace,
      ) &&
      items('to').some(
        ({ group = '', kind, name = to.metadata.name }) =>
          group === '' && kind === to.kind && name === to.metadata.name,
      )
    );
  });
}
