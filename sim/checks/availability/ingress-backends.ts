import { listOf, mapOf, textOf } from '../../../src/api/formats/json.ts';
import { services } from '../../../src/client/resources.ts';
import type { ClusterState } from '../../cluster/cluster-state.ts';
import { blame, type Diagnosis } from '../../cluster/service-report.ts';
import { unknownPort } from '../../cluster/traffic/request-failures.ts';
import { isPort } from './service-workload.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { gatewayGroup, isGatewayObject, routeKinds } from '../../manifests/gateway-api.ts';

export interface Backend {
  /** The host and path of its rule. Empty ones match every request. */
  readonly host: string;
  readonly path: string;
  readonly isExact: boolean;
  readonly namespace: string;
  readonly name: string;
  readonly port: number | string;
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
  const { defaultBackend, rules, parentRefs, hostnames } = mapOf(mapOf(route)['spec']);
  const { namespace = 'default' } = route.metadata;
  // A route whose parents are Services configures a mesh.
  if (isGatewayObject(route) && listOf(parentRefs).some((parent) => mapOf(parent)['kind'] !== 'Service'))
    return listOf(rules)
      .map(mapOf)
      .flatMap(({ backendRefs, matches }) =>
        listOf(backendRefs)
          .map(mapOf)
          .filter(
            ({ group = '', kind = 'Service', weight }) => group === '' && kind === 'Service' && weight !== 0,
          )
          .flatMap((ref) =>
            matchesOf(listOf(hostnames), listOf(matches)).map((match) => ({
              ...match,
              namespace: textOf(ref['namespace']) || namespace,
              name: textOf(ref['name']),
              port: Number(ref['port'] ?? 0),
            })),
          ),
      );
  if (route.kind !== 'Ingress') return [];
  const paths = listOf(rules)
    .map(mapOf)
    .flatMap(({ host, http }) => listOf(mapOf(http)['paths']).map((path) => ({ ...mapOf(path), host })));
  return [{ backend: defaultBackend }, ...paths].map(mapOf).flatMap(({ backend, host, path, pathType }) => {
    const service = mapOf(mapOf(backend)['service']);
    const { number, name } = mapOf(service['port']);
    // With this port name, AWS's controller reads an action from an annotation instead.
    if (service['name'] === undefined || name === 'use-annotation') return [];
    const match = { host: textOf(host), path: textOf(path), isExact: pathType === 'Exact' };
    return { ...match, namespace, name: textOf(service['name']), port: textOf(name) || Number(number) };
  });
}

function matchesOf(
  hostnames: readonly unknown[],
  matches: readonly unknown[],
): readonly Pick<Backend, 'host' | 'path' | 'isExact'>[] {
  return (hostnames.length === 0 ? [''] : hostnames).flatMap((host) =>
    (matches.length === 0 ? [{}] : matches).map((match) => {
      const { type, value = '/' } = mapOf(mapOf(match)['path']);
      return { host: textOf(host), path: textOf(value), isExact: type === 'Exact' };
    }),
  );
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

export function isGranted(route: ApiObject, { metadata }: ApiObject, state: ClusterState): boolean {
  return state.list({ group: gatewayGroup, kind: 'ReferenceGrant' }).some((grant) => {
    const items = (side: string) => listOf(mapOf(mapOf(grant)['spec'])[side]).map(mapOf);
    return (
      grant.metadata.namespace === metadata.namespace &&
      items('from').some(
        ({ kind, namespace }) => kind === route.kind && namespace === route.metadata.namespace,
      ) &&
      items('to').some(({ kind, name = metadata.name }) => kind === 'Service' && name === metadata.name)
    );
  });
}
