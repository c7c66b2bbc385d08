import { suspectEndpointsAnnotation } from '../../api/services/suspect-addresses.ts';
import { defineLimit } from '../../base/limits.ts';
import { equalJson } from '../../api/formats/json.ts';
import type { NewObject, OwnerReference } from '../../api/types/meta.ts';
import type { Endpoint, EndpointSlice } from '../../api/types/service.ts';
import { controllerOf } from '../ownership.ts';

export const endpointsPerSliceMax = defineLimit('controllers.slice-endpoints', 100, [1, 3]);
export const serviceNameLabel = 'kubernetes.io/service-name';
export const managedByLabel = 'endpointslice.kubernetes.io/managed-by';

export interface SliceChanges {
  readonly create: readonly NewObject<EndpointSlice>[];
  readonly update: readonly EndpointSlice[];
  readonly delete: readonly EndpointSlice[];
}

export type AddressType = EndpointSlice['addressType'];
export type SlicePorts = NonNullable<EndpointSlice['ports']>;

/** Endpoints that can share a slice, because they have the same address type and ports. */
export interface SliceGroup {
  readonly addressType: AddressType;
  readonly ports: SlicePorts;
  /** Endpoints by identity: a pod's uid or an address. */
  readonly endpoints: ReadonlyMap<string, Endpoint>;
}

/** The fields that all slices of one Service share. */
export interface SliceTemplate {
  readonly service: string;
  readonly namespace: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly owner: OwnerReference;
  /** Address types that always have a slice, even an empty placeholder. */
  readonly placeholderTypes: readonly AddressType[];
  /** The endpoints that clients should avoid. Defaults to none. */
  readonly suspectAddresses?: ReadonlySet<string>;
  keyOf(endpoint: Endpoint): string;
}

/**
 * Returns a key that is equal for slices with the same address type and ports, regardless of JSON key order.
 */
export function groupKey({ addressType, ports }: Pick<EndpointSlice, 'addressType' | 'ports'>): string {
  const list = (ports ?? []).map(({ name, protocol, port, appProtocol }) => [
    name ?? '',
    protocol ?? 'TCP',
    port ?? 0,
    appProtocol ?? '',
  ]);
  return JSON.stringify([addressType, list]);
}

/** Returns the minimal changes that make `slices` match `groups`. Existing endpoints stay in their slice. */
export function sliceChanges(
  template: SliceTemplate,
  groups: readonly SliceGroup[],
  slices: readonly EndpointSlice[],
): SliceChanges {
  const desired = new Map(groups.map((group) => [groupKey(group), new Map(group.endpoints)]));
  // A slice of another owner is replaced, not adopted, because the cached owner may be the deleted one.
  const isOwned = (slice: EndpointSlice): boolean => controllerOf(slice)?.uid === template.owner.uid;
  const drafts = slices.filter(isOwned).map((slice) => {
    const key = groupKey(slice);
    const unassigned = desired.get(key);
    const endpoints: Endpoint[] = [];
    for (const old of slice.endpoints ?? []) {
      const id = template.keyOf(old);
      const endpoint = unassigned?.get(id);
      if (endpoint !== undefined) endpoints.push(endpoint);
      // Claim the endpoint, so that a duplicate in another slice, created from a stale cache, is dropped.
      unassigned?.delete(id);
    }
    return { slice, key, endpoints };
  });
  const create: NewObject<EndpointSlice>[] = [];
  for (const group of groups) {
    const key = groupKey(group);
    const rest = [...(desired.get(key)?.values() ?? [])];
    const own = drafts.filter((draft) => draft.key === key);
    // Fill non-empty slices first, then emptied ones, before creating new ones.
    for (const { endpoints } of own.toSorted(
      (a, b) => Number(b.endpoints.length > 0) - Number(a.endpoints.length > 0),
    ))
      endpoints.push(...rest.splice(0, endpointsPerSliceMax.value - endpoints.length));
    while (rest.length > 0)
      create.push(newSlice(template, group, rest.splice(0, endpointsPerSliceMax.value)));
  }
  const update: EndpointSlice[] = [];
  const remove = slices.filter((slice) => !isOwned(slice));
  const missing = new Set(template.placeholderTypes);
  for (const { addressType } of create) missing.delete(addressType);
  for (const { slice, endpoints } of drafts) if (endpoints.length > 0) missing.delete(slice.addressType);
  for (const { slice, endpoints } of drafts) {
    const { labels } = template;
    const ownerReferences = [template.owner];
    const metadataFor = (own: EndpointSlice['endpoints']): EndpointSlice['metadata'] => ({
      ...slice.metadata,
      labels,
      ownerReferences,
      ...annotate(template, own ?? [], slice.metadata.annotations),
    });
    if (endpoints.length === 0 && !missing.delete(slice.addressType)) {
      // One update replaces a creation and a deletion, so that clients never see both slices.
      const index = create.findIndex(({ addressType }) => addressType === slice.addressType);
      const [created] = index === -1 ? [] : create.splice(index, 1);
      if (created === undefined) remove.push(slice);
      else update.push({ ...created, metadata: metadataFor(created.endpoints) });
      continue;
    }
    const metadata = metadataFor(endpoints);
    const isSame =
      equalJson(slice.metadata.annotations, metadata.annotations) &&
      equalJson(slice.endpoints ?? [], endpoints) &&
      equalJson(slice.metadata.labels, labels) &&
      equalJson(slice.metadata.ownerReferences, ownerReferences);
    if (!isSame) update.push({ ...slice, metadata, endpoints });
  }
  for (const addressType of missing) create.push(newSlice(template, { addressType, ports: [] }, []));
  return { create, update, delete: remove };
}

/** Returns the annotations of a slice with `endpoints`, or nothing if it neither has nor had suspect ones. */
function annotate(
  { suspectAddresses }: SliceTemplate,
  endpoints: readonly Endpoint[],
  { [suspectEndpointsAnnotation]: before, ...others }: Readonly<Record<string, string>> = {},
): Pick<EndpointSlice['metadata'], 'annotations'> {
  const suspect = endpoints
    .flatMap(({ addresses }) => addresses)
    .filter((ip) => suspectAddresses?.has(ip) === true);
  if (suspect.length > 0)
    return { annotations: { ...others, [suspectEndpointsAnnotation]: suspect.join(',') } };
  return before === undefined ? {} : { annotations: others };
}

function newSlice(
  template: SliceTemplate,
  { addressType, ports }: Pick<SliceGroup, 'addressType' | 'ports'>,
  endpoints: readonly Endpoint[],
): NewObject<EndpointSlice> {
  const { service, namespace, labels, owner } = template;
  return {
    apiVersion: 'discovery.k8s.io/v1',
    kind: 'EndpointSlice',
    metadata: {
      generateName: `${service}-`,
      namespace,
      labels,
      ownerReferences: [owner],
      ...annotate(template, endpoints),
    },
    addressType,
    endpoints,
    ports,
  };
}
