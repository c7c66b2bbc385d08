import type { EndpointSlice, Service } from '../types/service.ts';

/** The label that names the Service of an EndpointSlice. */
const serviceNameLabel = 'kubernetes.io/service-name';
/** Marks a Service that another proxy implements. */
export const proxyNameLabel = 'service.kubernetes.io/service-proxy-name';
/** Marks the endpoints of a headless Service, which proxies ignore. */
export const headlessLabel = 'service.kubernetes.io/headless';

/** Returns the labels that Endpoints and EndpointSlices inherit from their Service. */
export function inheritedLabels({ metadata, spec }: Service): Readonly<Record<string, string>> {
  const { [headlessLabel]: _reserved, ...labels } = metadata.labels ?? {};
  return spec.clusterIP === 'None' ? { ...labels, [headlessLabel]: '' } : labels;
}

/** Indexes EndpointSlices by the `namespace/name` of their Service. */
export function byService({ metadata }: EndpointSlice): readonly string[] {
  const name = metadata.labels?.[serviceNameLabel];
  return name === undefined ? [] : [`${metadata.namespace}/${name}`];
}

/** Groups EndpointSlices by the `namespace/name` of their Service. */
export function groupByService(
  slices: readonly EndpointSlice[],
): ReadonlyMap<string, readonly EndpointSlice[]> {
  const groups = new Map<string, EndpointSlice[]>();
  for (const slice of slices) {
    const [key] = byService(slice);
    if (key === undefined) continue;
    groups.getOrInsert(key, []).push(slice);
  }
  return groups;
}
