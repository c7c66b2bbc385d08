import type { ApiObject } from '../../api/types/meta.ts';
import type { ApiClient, ResourceRef } from '../../client/api-client.ts';
import { keyOf, type Informer } from '../../client/informer.ts';
import * as resources from '../../client/resources.ts';
import { createInformer } from '../../client/shared-informer.ts';
import type { Platform } from '../../platform/platform.ts';
import type { ObjectKinds, OwnerKind } from '../state/cluster-objects.ts';
import type { ObjectInput } from '../core.ts';

type InputHandler = (input: ObjectInput) => void;

/**
 * Creates informers for the kinds that plugins look up. `emit` receives the part of each object that plugins
 * use.
 */
export function createObjectInformers(
  client: ApiClient,
  platform: Platform,
  kinds: ReadonlySet<keyof ObjectKinds>,
  emit: InputHandler,
): readonly Informer<ApiObject>[] {
  const informers: Informer<ApiObject>[] = [];
  const addInformer = <K extends keyof ObjectKinds, T extends ApiObject>(
    kind: K,
    resource: ResourceRef<T>,
    valueOf: (object: T) => ObjectKinds[K] | undefined,
    nameOf: (object: T) => string = keyOf,
  ): void => {
    if (!kinds.has(kind)) return;
    const informer = createInformer(client, platform, resource);
    const emitChange = (object: T, value: ObjectKinds[K] | undefined): void =>
      // The value has the type for kind K, which the compiler cannot infer.
      emit({
        type: 'object',
        kind,
        name: nameOf(object),
        ...(value !== undefined && { value }),
      } as ObjectInput);
    informer.addHandler({
      added: (object) => emitChange(object, valueOf(object)),
      updated: (_, object) => emitChange(object, valueOf(object)),
      deleted: (object) => emitChange(object, undefined),
    });
    // The cast is safe, because only the typed handler above reads the objects.
    informers.push(informer as unknown as Informer<ApiObject>);
  };
  const ownerName = (kind: OwnerKind) => (owner: ApiObject) => `${kind}/${keyOf(owner)}`;
  addInformer('namespaces', resources.namespaces, ({ metadata }) => metadata.labels ?? {});
  addInformer('services', resources.services, ({ spec }) => spec.selector);
  addInformer(
    'owners',
    resources.replicationControllers,
    ({ spec }) => ({ matchLabels: spec.selector ?? {} }),
    ownerName('ReplicationController'),
  );
  addInformer('owners', resources.replicaSets, ({ spec }) => spec.selector, ownerName('ReplicaSet'));
  addInformer('owners', resources.statefulSets, ({ spec }) => spec.selector, ownerName('StatefulSet'));
  addInformer('disruptionBudgets', resources.podDisruptionBudgets, ({ spec, status }) => ({
    selector: spec.selector ?? {},
    disruptionsAllowed: status?.disruptionsAllowed ?? 0,
    disruptedPods: Object.keys(status?.disruptedPods ?? {}),
  }));
  addInformer('claims', resources.persistentVolumeClaims, withoutVersion);
  addInformer('volumes', resources.persistentVolumes, withoutVersion);
  addInformer('storageClasses', resources.storageClasses, withoutVersion);
  addInformer('volumeLimits', resources.csiNodes, ({ spec }) =>
    Object.fromEntries(
      (spec.drivers ?? []).flatMap(({ name, allocatable }) =>
        allocatable?.count === undefined ? [] : [[name, allocatable.count]],
      ),
    ),
  );
  return informers;
}

/** Strips the fields that change on every write, so that such updates compare as equal. */
function withoutVersion<T extends ApiObject>(object: T): T {
  const { managedFields: _, ...metadata } = object.metadata;
  return { ...object, metadata: { ...metadata, resourceVersion: '' } };
}
