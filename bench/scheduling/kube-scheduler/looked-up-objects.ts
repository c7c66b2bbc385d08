/** Restores the API objects that plugins look up, as the inverse of scheduler/driver/object-informers.ts. */

import type { ApiObject } from '../../../src/api/types/meta.ts';
import type { ResourceRef } from '../../../src/client/api-client.ts';
import * as resources from '../../../src/client/resources.ts';
import type { ClusterObjects, OwnerKind } from '../../../src/scheduler/state/cluster-objects.ts';
import type { Change } from './scheduler-relay.ts';

const ownerResources = {
  ReplicationController: resources.replicationControllers,
  ReplicaSet: resources.replicaSets,
  StatefulSet: resources.statefulSets,
} satisfies Record<OwnerKind, unknown>;

export function lookedUpObjects(objects: ClusterObjects): readonly Change[] {
  const whole = (value: object): object => value;
  return [
    ...restore(resources.namespaces, objects.namespaces, (labels) => ({ metadata: { labels } })),
    ...restore(resources.services, objects.services, (selector) => ({ spec: { selector } })),
    ...objects.owners.entries().flatMap(([key, selector]) => {
      const kind = key.slice(0, key.indexOf('/')) as OwnerKind;
      const spec = { selector: kind === 'ReplicationController' ? selector.matchLabels : selector };
      return restore(ownerResources[kind], [[key.slice(kind.length + 1), { spec }]], whole);
    }),
    ...restore(
      resources.podDisruptionBudgets,
      objects.disruptionBudgets,
      ({ selector, disruptionsAllowed }) => ({
        spec: { selector },
        status: { disruptionsAllowed },
      }),
    ),
    ...restore(resources.persistentVolumeClaims, objects.claims, whole),
    ...restore(resources.persistentVolumes, objects.volumes, whole),
    ...restore(resources.storageClasses, objects.storageClasses, whole),
    ...restore(resources.csiNodes, objects.volumeLimits, (limits) => ({
      spec: { drivers: Object.entries(limits).map(([name, count]) => ({ name, allocatable: { count } })) },
    })),
    ...restore(resources.csiDrivers, objects.reportsCapacity, (storageCapacity) => ({
      spec: { storageCapacity },
    })),
    ...restore(resources.csiStorageCapacities, objects.storageCapacities, whole),
  ];
}

function restore<T>(
  { group, version, resource, kind, namespaced }: ResourceRef<ApiObject>,
  values: Iterable<readonly [key: string, value: T]>,
  fieldsOf: (value: T) => { readonly metadata?: object; readonly spec?: object },
): readonly Change[] {
  return Array.from(values, ([key, value]) => {
    const fields = fieldsOf(value);
    const slash = key.indexOf('/');
    const metadata = {
      ...fields.metadata,
      name: key.slice(slash + 1),
      ...(namespaced && { namespace: key.slice(0, slash) }),
    };
    return {
      resource,
      object: { ...fields, apiVersion: group === '' ? version : `${group}/${version}`, kind, metadata },
    };
  });
}
