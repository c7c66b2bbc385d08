import { ipOf, type IpFamily } from '../../api/formats/ip.ts';
import type { Endpoint, Endpoints, EndpointSlice } from '../../api/types/service.ts';
import { endpoints as endpointsResource, services } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { controllerReference } from '../ownership.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom } from '../triggers.ts';
import { endpointsManagedBy, endpointsManagedByLabel } from './endpoints.ts';
import { ManagedSlices } from './managed-slices.ts';
import {
  groupKey,
  managedByLabel,
  serviceNameLabel,
  sliceChanges,
  type SliceChanges,
  type SlicePorts,
} from './slice-changes.ts';

const workers = 5;
const managedBy = 'endpointslicemirroring-controller.k8s.io';
const skipLabel = 'endpointslice.kubernetes.io/skip-mirror';
/** Marks Endpoints that serve as legacy leader election locks. */
const leaderAnnotation = 'control-plane.alpha.kubernetes.io/leader';

/**
 * Mirrors the user-managed Endpoints of Services without a selector to EndpointSlices, because proxies read
 * only slices.
 */
export const endpointSliceMirroring: Controller = reconcilingController(
  'endpointslice-mirroring-controller',
  workers,
  (context, queue) => {
    const slices = new ManagedSlices(context, queue, managedBy);
    const endpointsLister = enqueueFrom(context.informers.get(endpointsResource), queue);
    const serviceLister = enqueueFrom(context.informers.get(services), queue);
    return async (key) => {
      const existing = slices.of(key);
      if (existing === undefined) return await slices.retry(key);
      const endpoints = endpointsLister.get(key);
      const service = serviceLister.get(key);
      const isMirrored =
        endpoints !== undefined &&
        service !== undefined &&
        service.spec.selector === undefined &&
        endpoints.metadata.labels?.[skipLabel] !== 'true' &&
        endpoints.metadata.labels?.[endpointsManagedByLabel] !== endpointsManagedBy &&
        endpoints.metadata.annotations?.[leaderAnnotation] === undefined;
      if (isMirrored) await slices.write(key, mirror(endpoints, existing), endpoints);
      else await slices.write(key, { create: [], update: [], delete: existing });
    };
  },
  'endpointslicemirroring-controller',
);

/** Returns the minimal changes that make `slices` match `endpoints`. */
export function mirror(endpoints: Endpoints, slices: readonly EndpointSlice[]): SliceChanges {
  const groups = new Map<
    string,
    { readonly addressType: IpFamily; readonly ports: SlicePorts; readonly endpoints: Map<string, Endpoint> }
  >();
  for (const { addresses = [], notReadyAddresses = [], ports = [] } of endpoints.subsets ?? []) {
    for (const [list, ready] of [
      [addresses, true],
      [notReadyAddresses, false],
    ] as const) {
      for (const { ip, hostname, nodeName, targetRef } of list) {
        const addressType = ipOf(ip)?.family;
        if (addressType === undefined) continue;
        const group = groups.get(groupKey({ addressType, ports })) ?? {
          addressType,
          ports,
          endpoints: new Map(),
        };
        groups.set(groupKey(group), group);
        group.endpoints.set(ip, {
          addresses: [ip],
          conditions: { ready },
          ...(hostname !== undefined && { hostname }),
          ...(nodeName !== undefined && { nodeName }),
          ...(targetRef !== undefined && { targetRef }),
        });
      }
    }
  }
  const { name, namespace = '', labels } = endpoints.metadata;
  const template = {
    service: name,
    namespace,
    labels: { ...labels, [serviceNameLabel]: name, [managedByLabel]: managedBy },
    owner: controllerReference(endpoints),
    placeholderTypes: [],
    keyOf: ({ addresses }: Endpoint): string => addresses[0] ?? '',
  };
  return sliceChanges(template, [...groups.values()], slices);
}
