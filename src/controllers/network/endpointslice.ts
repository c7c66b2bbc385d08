import { equalJson } from '../../api/formats/json.ts';
import type { ObjectKey } from '../../client/informer.ts';
import { nodes as nodeResource } from '../../client/resources.ts';
import type { Controller } from '../controller.ts';
import { reconcilingController } from '../reconcile-loop.ts';
import { managedBy, reconcileSlices, type AssignZones } from './endpointslice-decision.ts';
import { ManagedSlices } from './managed-slices.ts';
import { ServiceTracker } from './service-tracker.ts';
import { allocateZones, hasAutoTopology, zoneCapacityOf, zoneLabel } from './zone-allocation.ts';

const workers = 5;

/** Maintains the EndpointSlices of each Service that has a selector. */
export const endpointSlice: Controller = reconcilingController(
  'endpointslice-controller',
  workers,
  (context, queue) => {
    const slices = new ManagedSlices(context, queue, managedBy);
    // Only Services with `topology-mode: Auto` depend on nodes that run none of their pods.
    const autoServices = new Set<ObjectKey>();
    const services = new ServiceTracker(context, queue, (key) => {
      slices.forget(key);
      autoServices.delete(key);
    });
    const reallocate = (): void => {
      for (const key of autoServices) queue.add(key);
    };
    const nodeInformer = context.informers.get(nodeResource);
    nodeInformer.addHandler({
      added: reallocate,
      updated: (before, after) => {
        if (autoServices.size > 0 && !equalJson(zoneCapacityOf(before), zoneCapacityOf(after))) reallocate();
      },
      deleted: reallocate,
    });
    const nodes = nodeInformer.lister;
    const zoneOf = (name: string): string | undefined => nodes.get(name)?.metadata.labels?.[zoneLabel];
    return async (key) => {
      const service = services.get(key);
      if (service === undefined) return;
      if (hasAutoTopology(service)) autoServices.add(key);
      else autoServices.delete(key);
      const existing = slices.of(key);
      if (existing === undefined) return await slices.retry(key);
      const assignZones: AssignZones = (ready) => {
        const zones = allocateZones(ready, nodes.list());
        if (zones.ok) return zones.value;
        context.recorder.record(service, 'Warning', 'TopologyAwareHintsDisabled', zones.error);
        return new Map();
      };
      const pods = services.podsOf(service);
      const changes = reconcileSlices(service, pods, existing, zoneOf, assignZones, services.isOnSuspectNode);
      await slices.write(key, changes, service);
    };
  },
);
