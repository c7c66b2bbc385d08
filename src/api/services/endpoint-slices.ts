import type { EndpointSlice } from '../types/service.ts';

/** The label that names the Service of an EndpointSlice. */
const serviceNameLabel = 'kubernetes.io/service-name';

/** Groups EndpointSlices by the `namespace/name` of their Service. */
export function groupByService(
  slices: readonly EndpointSlice[],
): ReadonlyMap<string, readonly EndpointSlice[]> {
  const groups = new Map<string, EndpointSlice[]>();
  for (const slice of slices) {
    const name = slice.metadata.labels?.[serviceNameLabel];
    if (name === undefined) continue;
    const key = `${slice.metadata.namespace}/${name}`;
    const group = groups.get(key);
    if (group === undefined) groups.set(key, [slice]);
    else group.push(slice);
  }
  return groups;
}
