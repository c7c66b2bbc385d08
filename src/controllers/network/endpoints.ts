import { ipOf } from '../../api/formats/ip.ts';
import { equalJson } from '../../api/formats/json.ts';
import { canonicalSubsets } from '../../api/kinds/endpoints.ts';
import { isPodReady, isPodTerminal, isPodTerminating } from '../../api/pods/state.ts';
import { isApiError } from '../../api/meta/status.ts';
import { inheritedLabels } from '../../api/services/endpoint-slices.ts';
import type { NewObject } from '../../api/types/meta.ts';
import type { Pod } from '../../api/types/pod.ts';
import type { Endpoints, EndpointSubset, Service } from '../../api/types/service.ts';
import { endpoints as resource } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { enqueueFrom, recheckCreation } from '../triggers.ts';
import { hasOwnName, podsToAvoid, portsOf } from './endpointslice-decision.ts';
import { ServiceTracker } from './service-tracker.ts';

const workers = 5;
/**
 * Maximum number of addresses in an Endpoints object. Clients that need all of them must use EndpointSlices.
 */
const addressesMax = 1000;
const overCapacity = 'endpoints.kubernetes.io/over-capacity';
export const endpointsManagedByLabel = 'endpoints.kubernetes.io/managed-by';
export const endpointsManagedBy = 'endpoint-controller';

/** Maintains the legacy Endpoints object of each Service, for clients that do not use EndpointSlices. */
export const endpoints: Controller = reconcilingController(
  'endpoints-controller',
  workers,
  (context, queue) => {
    const services = new ServiceTracker(context, queue, (key) => queue.add(key));
    // A reconcile that compared with a cache without the previous write may have skipped a necessary one.
    const lister = enqueueFrom(context.informers.get(resource), queue);
    const client = context.client.resource(resource);
    return async (key) => {
      const service = services.get(key);
      const existing = lister.get(key);
      if (service === undefined) {
        if (existing === undefined || services.has(key)) return;
        // Do not delete Endpoints that a user created.
        if (!isManaged(existing)) return;
        const { name, namespace = '', uid } = existing.metadata;
        try {
          await client.delete(name, { namespace, uid });
        } catch (error) {
          if (!isApiError(error, 'NotFound')) throw error;
        }
        return;
      }
      const { name, namespace = '' } = service.metadata;
      const { subsets, isTruncated } = subsetsOf(service, services.podsOf(service), services.isOnSuspectNode);
      const { [overCapacity]: _before, ...others } = existing?.metadata.annotations ?? {};
      const annotations = { ...others, ...(isTruncated && { [overCapacity]: 'truncated' }) };
      const labels = { ...inheritedLabels(service), [endpointsManagedByLabel]: endpointsManagedBy };
      const desired: NewObject<Endpoints> = {
        apiVersion: 'v1',
        kind: 'Endpoints',
        metadata: { ...existing?.metadata, name, namespace, labels, annotations },
        subsets,
      };
      if (existing === undefined) {
        recheckCreation(queue, key);
        await client.create(desired);
      } else if (!isSame(existing, desired)) await client.update({ ...existing, ...desired } as Endpoints);
    };
  },
  'endpoint-controller',
);

function isManaged({ metadata }: Endpoints): boolean {
  return metadata.labels?.[endpointsManagedByLabel] === endpointsManagedBy;
}

function isSame(a: Endpoints, b: NewObject<Endpoints>): boolean {
  return (
    equalJson(canonicalSubsets(a.subsets ?? []), b.subsets) &&
    equalJson(a.metadata.labels ?? {}, b.metadata.labels) &&
    equalJson(a.metadata.annotations ?? {}, b.metadata.annotations)
  );
}

/** Builds the subsets. If they must be truncated, ready addresses take precedence. */
function subsetsOf(
  service: Service,
  pods: readonly Pod[],
  isOnSuspectNode: (pod: Pod) => boolean,
): { readonly subsets: readonly EndpointSubset[]; readonly isTruncated: boolean } {
  const publishNotReady = service.spec.publishNotReadyAddresses === true;
  const family = ipOf(service.spec.clusterIP ?? '')?.family ?? service.spec.ipFamilies?.[0] ?? 'IPv4';
  const avoided = podsToAvoid(service, pods, family, isOnSuspectNode);
  const found: { readonly isReady: boolean; readonly subset: EndpointSubset }[] = [];
  for (const pod of pods) {
    const ips = pod.status?.podIPs?.map((each) => each.ip) ?? [pod.status?.podIP ?? ''];
    const ip = ips.find((each) => ipOf(each)?.family === family);
    // The API server drops an empty name, so with one the stored object would never equal the desired one.
    const ports = portsOf(service, pod).map(({ name, ...port }) => ({ ...(name && { name }), ...port }));
    const servesNothing = ports.length === 0 && (service.spec.ports ?? []).length > 0;
    if (ip === undefined || isPodTerminal(pod) || servesNothing) continue;
    if (isPodTerminating(pod) && !publishNotReady) continue;
    const { name, namespace = '', uid } = pod.metadata;
    const { nodeName, hostname, subdomain } = pod.spec;
    const address = {
      ip,
      ...(hostname !== undefined && subdomain === service.metadata.name && { hostname }),
      ...(nodeName !== undefined && { nodeName }),
      targetRef: { kind: 'Pod', namespace, name, uid },
    };
    const isWithdrawn = avoided.has(pod) && !hasOwnName(service, pod);
    const isReady = publishNotReady || (isPodReady(pod) && !isWithdrawn);
    found.push({ isReady, subset: { [isReady ? 'addresses' : 'notReadyAddresses']: [address], ports } });
  }
  const kept = found.toSorted((a, b) => Number(b.isReady) - Number(a.isReady)).slice(0, addressesMax);
  return {
    subsets: canonicalSubsets(kept.map(({ subset }) => subset)) as readonly EndpointSubset[],
    isTruncated: kept.length < found.length,
  };
}
