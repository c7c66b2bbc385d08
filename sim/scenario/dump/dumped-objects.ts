/** Completes the objects of a dump with what a cluster needs to run their pods where they were. */

import { mapOf } from '../../../src/api/formats/json.ts';
import { storageClassOf } from '../../../src/api/kinds/volumes.ts';
import { persistentSources } from '../../../src/api/pods/volume-sources.ts';
import { provisionedByAnnotation } from '../../../src/api/storage/binding.ts';
import type { ApiObject, NewObject } from '../../../src/api/types/meta.ts';
import type { PersistentVolume, PersistentVolumeClaim } from '../../../src/api/types/storage.ts';
import { classFieldsFor } from '../../manifests/storage-classes.ts';
import type { ClusterDump } from '../../manifests/dumps/cluster-dump.ts';
import type { Workload } from '../../manifests/dumps/pods.ts';
import { fieldAt, withoutFields } from '../../manifests/fields.ts';

/** Returns a function that turns volumes into static ones, so that each keeps its claim and its zone. */
export function volumeKeeper(dump: ClusterDump): (object: ApiObject) => ApiObject {
  const claims = new Map(
    dump.list<PersistentVolumeClaim>('PersistentVolumeClaim').map((one) => [one.spec.volumeName, one]),
  );
  return (object) => {
    if (object.kind === 'PersistentVolume')
      return staticVolume(object as PersistentVolume, claims.get(object.metadata.name));
    if (object.kind !== 'PersistentVolumeClaim') return object;
    const { spec } = object as PersistentVolumeClaim;
    const volume = dump.find('PersistentVolume', spec.volumeName);
    // Admission would give a claim without a class the default one, which its volume does not have.
    return { ...object, spec: { ...(volume && { storageClassName: storageClassOf(volume) }), ...spec } };
  };
}

/** A dump that was reduced to what scheduling needs may lack the source and the access modes. */
function staticVolume(volume: PersistentVolume, claim: PersistentVolumeClaim | undefined): PersistentVolume {
  const hasSource = persistentSources.some(({ name }) => name in mapOf(volume.spec));
  return {
    ...withoutFields(volume, [['metadata', 'annotations', provisionedByAnnotation]]),
    spec: {
      accessModes: claim?.spec.accessModes ?? ['ReadWriteOnce'],
      ...(!hasSource && { csi: { driver: 'cloud.drydock.dev', volumeHandle: volume.metadata.name } }),
      ...volume.spec,
      persistentVolumeReclaimPolicy: 'Retain',
    },
  };
}

/** Removes the cluster IPs before validation, because a support bundle redacts them. */
export function withoutClusterIps(object: ApiObject): ApiObject {
  if (object.kind !== 'Service' || fieldAt(object, 'spec', 'clusterIP') === 'None') return object;
  return withoutFields(object, [
    ['spec', 'clusterIP'],
    ['spec', 'clusterIPs'],
  ]);
}

/** Returns the PriorityClasses and StorageClasses that the dump's objects need, but that the dump lacks. */
export function missingClasses(dump: ClusterDump): readonly NewObject<ApiObject>[] {
  const classes = new Map<string, NewObject<ApiObject>>();
  const need = (apiVersion: string, kind: string, name: string, fields: object): void => {
    if (name !== '' && dump.find(kind, name) === undefined)
      classes.set(`${kind} ${name}`, { apiVersion, kind, metadata: { name }, ...fields });
  };
  for (const { priorityClassName: name = '', priority: value = 0 } of dump.pods.map(({ spec }) => spec))
    if (!name.startsWith('system-')) need('scheduling.k8s.io/v1', 'PriorityClass', name, { value });
  const claims = [
    ...dump.list<PersistentVolumeClaim>('PersistentVolumeClaim'),
    ...dump.list<Workload>('StatefulSet').flatMap(({ spec }) => spec.volumeClaimTemplates ?? []),
  ];
  // If the dump has classes, then its cluster lacks the missing ones too.
  for (const name of dump.kinds.has('StorageClass') ? [] : claims.map((claim) => storageClassOf(claim)))
    need('storage.k8s.io/v1', 'StorageClass', name, classFieldsFor(name));
  return [...classes.values()];
}
