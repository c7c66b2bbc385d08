import type { Endpoint, EndpointSlice, Service } from '../api/types/service.ts';
import { keyOf } from '../client/informer.ts';

/** Returns the endpoints of each Service, by the Service's key. */
export function endpointsByService(
  slices: readonly EndpointSlice[],
): ReadonlyMap<string, readonly Endpoint[]> {
  const byService = new Map<string, Endpoint[]>();
  for (const { metadata, endpoints } of slices) {
    const key = `${metadata.namespace}/${metadata.labels?.['kubernetes.io/service-name']}`;
    byService.getOrInsert(key, []).push(...(endpoints ?? []));
  }
  return byService;
}

/** An endpoint whose readiness is unknown counts as ready, as it does for the proxy. */
export function isEndpointReady({ conditions }: Endpoint): boolean {
  return conditions?.ready !== false;
}

/** The displayed fields of a Service. */
export interface ServiceSummary {
  readonly type: string;
  readonly clusterIp: string;
  readonly external: string;
  readonly ports: string;
  readonly endpoints: string;
  /** Whether clients of the Service reach nothing. */
  readonly isUnreachable: boolean;
}

/** `all` is undefined while the EndpointSlices are unknown. */
export function summarizeService(
  service: Service,
  all: ReadonlyMap<string, readonly Endpoint[]> | undefined,
): ServiceSummary {
  const { type = 'ClusterIP', clusterIP = '', externalIPs = [], externalName, ports = [] } = service.spec;
  const ingress: readonly { readonly ip?: string; readonly hostname?: string }[] =
    service.status?.loadBalancer?.ingress ?? [];
  const external = [...ingress.map(({ ip, hostname }) => ip ?? hostname ?? ''), ...externalIPs].join(', ');
  const endpoints =
    type === 'ExternalName' || all === undefined ? undefined : (all.get(keyOf(service)) ?? []);
  const ready = endpoints?.filter(isEndpointReady).length;
  return {
    type,
    clusterIp: clusterIP === 'None' ? 'headless' : clusterIP,
    external: externalName ?? (external === '' && type === 'LoadBalancer' ? 'pending' : external),
    ports: ports
      .map(
        ({ port, nodePort, protocol = 'TCP' }) =>
          `${port}${nodePort === undefined ? '' : `:${nodePort}`}/${protocol}`,
      )
      .join(', '),
    endpoints:
      endpoints === undefined
        ? ''
        : endpoints.length === 0
          ? 'none'
          : `${ready} of ${endpoints.length} ready`,
    isUnreachable: ready === 0 && service.spec.selector !== undefined,
  };
}
