/** Creates the objects that a real cluster would provide for an application, but its manifests do not contain. */

import { listOf, mapOf } from '../../../src/api/formats/json.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import { localPathProvisioner } from '../../../src/api/storage/binding.ts';
import { namespaceOf, type Manifest } from '../../cluster/manifests/manifest.ts';
import { specOf, type Workload } from '../../cluster/manifests/workloads.ts';

export interface StandIn {
  readonly object: NewObject<ApiObject>;
  readonly notice: string;
}

export function standInsFor(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
): readonly StandIn[] {
  const standIns = (
    apiVersion: string,
    kind: string,
    names: readonly unknown[],
    fields: object,
    what: string,
  ) =>
    [...new Set(names)]
      .filter((name) => typeof name === 'string' && name !== '')
      .filter(
        (name) => !manifests.some(({ object }) => object.kind === kind && object.metadata.name === name),
      )
      .map((name) => ({
        object: { apiVersion, kind, metadata: { name: String(name) }, ...fields },
        notice: `${kind} ${String(name)} is created ${what}, because no manifest defines it`,
      }));
  return [
    ...standIns(
      'storage.k8s.io/v1',
      'StorageClass',
      storageClassesOf(manifests, workloads).filter((name) => name !== 'local-path'),
      { provisioner: localPathProvisioner, volumeBindingMode: 'WaitForFirstConsumer' },
      'with volumes on the nodes',
    ),
    ...standIns(
      'scheduling.k8s.io/v1',
      'PriorityClass',
      workloads
        .map(({ spec }) => spec.priorityClassName)
        .filter((name) => name?.startsWith('system-') !== true),
      { value: 0 },
      'with priority 0',
    ),
    ...manifests.flatMap((manifest) => sharedVolumeFor(manifest, manifests)),
  ];
}

/** Returns a volume that every node can mount, for a claim that local volumes cannot satisfy. */
function sharedVolumeFor(claim: Manifest, manifests: readonly Manifest[]): readonly StandIn[] {
  const { accessModes, resources, storageClassName = 'local-path', volumeName } = specOf(claim);
  const isShared = listOf(accessModes).some((mode) => mode === 'ReadWriteMany' || mode === 'ReadOnlyMany');
  if (claim.object.kind !== 'PersistentVolumeClaim' || !isShared || volumeName !== undefined) return [];
  if (manifests.some(({ object }) => object.kind === 'PersistentVolume')) return [];
  const [namespace, { name }] = [namespaceOf(claim), claim.object.metadata];
  const spec = {
    accessModes,
    storageClassName,
    capacity: mapOf(resources)['requests'],
    claimRef: { namespace, name },
    hostPath: { path: `/mnt/shared/${namespace}/${name}`, type: 'DirectoryOrCreate' },
  };
  const object = {
    apiVersion: 'v1',
    kind: 'PersistentVolume',
    metadata: { name: `${namespace}.${name}` },
    spec,
  };
  return [{ object, notice: `PersistentVolumeClaim ${name} gets a volume that every node can mount` }];
}

/** Returns the classes that claims name, except those of the application's own PersistentVolumes. */
function storageClassesOf(
  manifests: readonly Manifest[],
  workloads: readonly Workload[],
): readonly unknown[] {
  const ofKind = (kind: string) => manifests.filter(({ object }) => object.kind === kind).map(specOf);
  const claims = [
    ...ofKind('StatefulSet').flatMap((spec) => listOf(spec['volumeClaimTemplates'])),
    ...workloads.flatMap(({ spec }) =>
      (spec.volumes ?? []).map(({ ephemeral }) => mapOf(ephemeral)['volumeClaimTemplate']),
    ),
  ].map((claim) => mapOf(mapOf(claim)['spec']));
  const provided = new Set(ofKind('PersistentVolume').map((spec) => spec['storageClassName']));
  return [...ofKind('PersistentVolumeClaim'), ...claims]
    .map((spec) => spec['storageClassName'])
    .filter((name) => !provided.has(name));
}
