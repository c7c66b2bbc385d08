import type { ApiObject } from '../../api/types/meta.ts';
import type { ApiClient, ResourceRef } from '../../client/api-client.ts';
import { keyOf, type Informer } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { createInformer } from '../../client/shared-informer.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ObjectKinds, OwnerKind } from '../state/cluster-objects.ts';
import type { ObjectInput } from '../core.ts';

/** A resource that plugins look up. */
interface ObjectSource {
  readonly kind: keyof ObjectKinds;
  readonly resource: ResourceRef<ApiObject>;
  /** Returns the part of the object that plugins use. */
  readonly inputOf: (object: ApiObject, isDeleted?: boolean) => ObjectInput;
}

function sourceOf<K extends keyof ObjectKinds, T extends ApiObject>(
  kind: K,
  resource: ResourceRef<T>,
  valueOf: (object: T) => ObjectKinds[K] | undefined,
  nameOf: (object: ApiObject) => string = keyOf,
): ObjectSource {
  const inputOf = (object: ApiObject, isDeleted = false): ObjectInput => {
    const value = isDeleted ? undefined : valueOf(object as T);
    // The value has the type for kind K, which the compiler cannot infer.
    return {
      type: 'object',
      kind,
      name: nameOf(object),
      ...(value !== undefined && { value }),
    } as ObjectInput;
  };
  return { kind, resource, inputOf };
}

const ownerName = (kind: OwnerKind) => (owner: ApiObject) => `${kind}/${keyOf(owner)}`;

export const objectSources: readonly ObjectSource[] = [
  sourceOf('namespaces', resources.namespaces, ({ metadata }) => metadata.labels ?? {}),
  sourceOf('services', resources.services, ({ spec }) => spec.selector),
  sourceOf(
    'owners',
    resources.replicationControllers,
    ({ spec }) => ({ matchLabels: spec.selector ?? {} }),
    ownerName('ReplicationController'),
  ),
  sourceOf('owners', resources.replicaSets, ({ spec }) => spec.selector, ownerName('ReplicaSet')),
  sourceOf('owners', resources.statefulSets, ({ spec }) => spec.selector, ownerName('StatefulSet')),
  sourceOf(
    'disruptionBudgets',
    resources.podDisruptionBudgets,
    ({ spec, status }) =>
      spec.selector && {
        selector: spec.selector,
        disruptionsAllowed: status?.disruptionsAllowed ?? 0,
        disruptedPods: Object.keys(status?.disruptedPods ?? {}),
      },
  ),
  sourceOf('claims', resources.persistentVolumeClaims, withoutVersion),
  sourceOf('volumes', resources.persistentVolumes, withoutVersion),
  sourceOf('storageClasses', resources.storageClasses, withoutVersion),
  sourceOf('volumeLimits', resources.csiNodes, ({ spec }) =>
    Object.fromEntries(
      (spec.drivers ?? []).flatMap(({ name, allocatable }) =>
        allocatable?.count === undefined ? [] : [[name, allocatable.count]],
      ),
    ),
  ),
  sourceOf('reportsCapacity', resources.csiDrivers, ({ spec }) => spec.storageCapacity),
  sourceOf('storageCapacities', resources.csiStorageCapacities, withoutVersion),
];

/** Creates informers for the given kinds, which pass each change to `emit`. */
export function createObjectInformers(
  client: ApiClient,
  platform: Platform,
  kinds: ReadonlySet<keyof ObjectKinds>,
  emit: (input: ObjectInput) => void,
): readonly Informer<ApiObject>[] {
  return objectSources
    .filter(({ kind }) => kinds.has(kind))
    .map(({ resource, inputOf }) => {
      const informer = createInformer(client, platform, resource);
      informer.addHandler({
        added: (object) => emit(inputOf(object)),
        updated: (_, object) => emit(inputOf(object)),
        deleted: (object) => emit(inputOf(object, true)),
      });
      return informer;
    });
}

/** Strips the fields that change on every write, so that such updates compare as equal. */
function withoutVersion<T extends ApiObject>(object: T): T {
  const { managedFields: _, ...metadata } = object.metadata;
  return { ...object, metadata: { ...metadata, resourceVersion: '' } };
}
